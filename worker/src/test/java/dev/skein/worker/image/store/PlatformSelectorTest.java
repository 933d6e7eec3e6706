package dev.skein.worker.image.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.skein.model.image.ImageName;
import java.io.IOException;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

class PlatformSelectorTest {
  private static final String HERE = named("amd64") + "," + named("arm64");
  private static final String UNNAMED = "{'mediaType': 'm', 'digest': 'unnamed', 'size': 1}";

  private final Map<String, JsonObject> documents = new HashMap<>();

  @Test
  void aManifestWithoutAPlatformIsTakenWhenNoOtherFits() throws IOException {
    assertThat(search().path(index(UNNAMED))).containsExactly("unnamed");
    assertThat(search().path(index(UNNAMED, HERE))).containsExactly("named");
    assertThat(search().path(index(named("vax"), UNNAMED))).containsExactly("unnamed");
  }

  @Test
  void theVariantForAllProcessorsIsTaken() throws IOException {
    var tuned = HERE.replace("named", "tuned").replace("'os'", "'variant': 'v9', 'os'");
    assertThat(search().path(index(tuned, HERE))).containsExactly("named");
  }

  @Test
  void innerIndexesAreSearchedInTurn() throws IOException {
    var top = index(inner("other", named("vax")), inner("outer", inner("own", HERE)));

    assertThat(search().path(top)).containsExactly("outer", "own", "named");
    assertThat(search().platforms(top))
        .extracting(platform -> platform.getArchitecture())
        .containsExactly("vax", "amd64", "arm64");
    assertThat(search().platforms(index(HERE, inner("anywhere", UNNAMED)))).isEmpty();
  }

  @Test
  void thePlatformsOfAnImageThatDoesNotFitAreNamed() throws IOException {
    var attestation = named("unknown").replace("linux", "unknown");
    var search = search();

    assertThat(search.path(index(named("mips"), inner("other", named("vax"), attestation))))
        .isNull();
    assertThat(search.mismatch()).hasMessageEndingWith("it is made for linux/mips, linux/vax");
  }

  @Test
  void depthAndBreadthAreLimited() throws IOException {
    var entry = HERE;
    for (var i = 1; i < PlatformSelector.DEPTH_MAX; i++) {
      entry = inner("level" + i, entry);
    }
    assertThat(search().path(index(entry))).hasSize(PlatformSelector.DEPTH_MAX);
    var deep = index(inner("more", entry));
    assertThatThrownBy(() -> search().path(deep)).hasMessageEndingWith("more than 8 indexes");
    assertThatThrownBy(() -> search().platforms(deep)).hasMessageEndingWith("more than 8 indexes");

    var empty =
        String.join(",", Collections.nCopies(PlatformSelector.DOCUMENTS_MAX, inner("empty")));
    assertThat(search().path(index(empty))).isNull();
    assertThatThrownBy(() -> search().path(index(empty, inner("empty"))))
        .hasMessageContaining("more than 64 documents");
  }

  private PlatformSelector search() {
    return new PlatformSelector(
        ImageName.parse("image"), digest -> documents.getOrDefault(digest, new JsonObject()));
  }

  private static String named(String architecture) {
    var platform = "{'os': 'linux', 'architecture': '" + architecture + "'}";
    return "{'mediaType': 'm', 'digest': 'named', 'size': 1, 'platform': " + platform + "}";
  }

  private String inner(String digest, String... entries) {
    documents.put(digest, index(entries));
    return "{'mediaType': 'application/vnd.oci.image.index.v1+json', 'digest': '%s', 'size': 1}"
        .formatted(digest);
  }

  private static JsonObject index(String... entries) {
    return JsonParser.parseString("{'manifests': [" + String.join(",", entries) + "]}")
        .getAsJsonObject();
  }
}
