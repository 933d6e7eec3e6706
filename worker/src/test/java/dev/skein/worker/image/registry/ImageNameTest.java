package dev.skein.worker.image.registry;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.image.ImageName;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ImageNameTest {

  @ParameterizedTest
  @CsvSource({
    "nginx, docker.io/library/nginx:latest, https://registry-1.docker.io",
    "grafana/grafana:12, docker.io/grafana/grafana:12, https://registry-1.docker.io",
    "docker.io/nginx, docker.io/library/nginx:latest, https://registry-1.docker.io",
    "ghcr.io/a/b/c:1, ghcr.io/a/b/c:1, https://ghcr.io",
    "localhost/a, localhost/a:latest, http://localhost",
    "127.0.0.1:5000/a:1, 127.0.0.1:5000/a:1, http://127.0.0.1:5000",
    "Registry/a, Registry/a:latest, https://Registry",
    "registry:5000/a, registry:5000/a:latest, https://registry:5000",
    "a@sha256:0123012301230123012301230123012301230123012301230123012301230123,"
        + " docker.io/library/a@sha256:0123012301230123012301230123012301230123012301230123012301230123,"
        + " https://registry-1.docker.io",
    "a:1@sha256:0123012301230123012301230123012301230123012301230123012301230123,"
        + " docker.io/library/a:1@sha256:0123012301230123012301230123012301230123012301230123012301230123,"
        + " https://registry-1.docker.io"
  })
  void whatDockersUsersLeaveOutIsFilledIn(String written, String full, String endpoint) {
    var name = ImageName.parse(written);
    assertThat(name).hasToString(full);
    assertThat(name.endpoint()).isEqualTo(endpoint);
  }

  @ParameterizedTest
  @CsvSource({
    "docker.io/library/nginx:1, nginx:1",
    "docker.io/library/a.b:1, a.b:1",
    "docker.io/a/b.c:1, a/b.c:1",
    "docker.io/a.b/c:1, docker.io/a.b/c:1",
    "docker.io/localhost/c:1, docker.io/localhost/c:1",
    "ghcr.io/a.b/c:1, ghcr.io/a.b/c:1"
  })
  void aFamiliarNameKeepsItsRegistry(String full, String familiar) {
    assertThat(ImageName.parse(full).familiar()).isEqualTo(familiar);
  }

  @ParameterizedTest
  @CsvSource({
    "-a/b, false",
    "a-/b, false",
    "[1]/b, false",
    "[::1]/b, true",
    "a-a/b, true",
    "a--a:1/b, true"
  })
  void aFirstWordMustBeARegistryOrPartOfARepository(String name, boolean valid) {
    assertThat(ImageName.isValid(name)).isEqualTo(valid);
  }
}
