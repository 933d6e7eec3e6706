package dev.skein.worker.image.store;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonObject;
import java.io.IOException;
import java.util.Collections;
import org.junit.jupiter.api.Test;

class ManifestsTest {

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
}
