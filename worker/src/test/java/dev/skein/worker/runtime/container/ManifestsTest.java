package dev.skein.worker.runtime.container;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.skein.model.ImageName;
import java.io.IOException;
import java.util.Collections;
import org.junit.jupiter.api.Test;

class ManifestsTest {

  private static final String UNNAMED = "{'mediaType': 'm', 'digest': 'unnamed', 'size': 1}";

  @Test
  void aManifestWithoutAPlatformIsTakenWhenNoOtherFits() throws IOException {
    assertThat(chosen(UNNAMED)).isEqualTo("unnamed");
    assertThat(chosen(UNNAMED + "," + named("amd64") + "," + named("arm64"))).isEqualTo("named");
    assertThat(chosen(named("vax") + "," + UNNAMED)).isEqualTo("unnamed");
  }

  @Test
  void theVariantForAllProcessorsIsTaken() throws IOException {
    var plain = named("amd64") + "," + named("arm64");
    var tuned = plain.replace("named", "tuned").replace("'os'", "'variant': 'v9', 'os'");
    assertThat(chosen(tuned + "," + plain)).isEqualTo("named");
  }

  @Test
  void aDocumentOfCountlessValuesIsRefusedBeforeItFillsTheMemory() throws IOException {
    // The object, the list and the look at the document's beginning count too.
    var most = ContentStore.VALUES_MAX - 3;
    assertThat(parsed(most).getAsJsonArray("list")).hasSize(most);
    assertThatThrownBy(() -> parsed(most + 1))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("it has more than 20000 values");
  }

  private static JsonObject parsed(int values) throws IOException {
    var list = String.join(",", Collections.nCopies(values, "1"));
    return ContentStore.parse(("{\"list\": [" + list + "]}").getBytes(UTF_8), "document");
  }

  private static String named(String architecture) {
    var platform = "{'os': 'linux', 'architecture': '" + architecture + "'}";
    return "{'mediaType': 'm', 'digest': 'named', 'size': 1, 'platform': " + platform + "}";
  }

  private static String chosen(String manifests) throws IOException {
    var index = JsonParser.parseString("{'manifests': [" + manifests + "]}").getAsJsonObject();
    return Manifests.choose(index, ImageName.parse("image")).getDigest();
  }
}
