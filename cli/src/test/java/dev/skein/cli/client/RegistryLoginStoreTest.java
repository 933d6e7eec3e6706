package dev.skein.cli.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RegistryLoginStoreTest {
  @Test
  void aMissingHelperIsNamedAndThePasswordIsNotStored(@TempDir Path directory) throws IOException {
    var config = "{\"credsStore\": \"uninstalled\"}";
    var file = Files.writeString(directory.resolve("config.json"), config);
    var store = new RegistryLoginStore(Map.of("DOCKER_CONFIG", directory.toString()));
    assertThatIOException()
        .isThrownBy(() -> store.put("registry.test", "ann", "sesame"))
        .withMessageContainingAll(file.toString(), "docker-credential-uninstalled", "credsStore");
    assertThat(file).hasContent(config);
  }
}
