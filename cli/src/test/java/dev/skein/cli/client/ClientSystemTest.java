package dev.skein.cli.client;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.process.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ClientSystemTest {
  @ParameterizedTest
  @ValueSource(strings = {"setsid", "perl"})
  void aDetachedCommandLeadsAProcessGroup(String tool, @TempDir Path bin) throws IOException {
    var script = "read -r pid _ _ _ group _ </proc/$$/stat; echo $((pid == group)) \"$1\"";
    var command = List.of("sh", "-c", script, "sh", "-a $b");
    assertThat(Programs.output(ClientSystem.detached(command, bin.toString())))
        .isEqualTo("0 -a $b");
    Files.createSymbolicLink(bin.resolve(tool), Path.of(Programs.require(tool)));
    assertThat(Programs.output(ClientSystem.detached(command, bin.toString())))
        .isEqualTo("1 -a $b");
  }
}
