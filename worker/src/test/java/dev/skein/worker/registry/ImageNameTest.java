package dev.skein.worker.registry;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.ImageName;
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
}
