package dev.skein.cli.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.cli.train.FakeDaemon;
import dev.skein.cli.train.FakeDaemon.Answer;
import dev.skein.cli.train.FakeDaemon.Request;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.cluster.VersionSkew;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

@Timeout(180)
class OldDaemonTest {
  @TempDir Path directory;

  static Stream<String> refused() {
    return Stream.of(
        "Server: Skein/0.1.0-SNAPSHOT (linux)",
        "Server: Skein/0.1.0+2494.24eb938c (linux)",
        VersionSkew.HEADER + ": " + (FeatureLevels.OLDEST_PEER - 1));
  }

  static Stream<String> accepted() {
    return Stream.of(
        "Server: Skein/" + FeatureLevels.PREVIOUS_RELEASE + " (linux)",
        "Server: Skein/" + FeatureLevels.PREVIOUS_RELEASE + "~3015.afe7a415 (linux)",
        "Server: Docker/28.0.1 (linux)",
        VersionSkew.HEADER + ": " + FeatureLevels.OLDEST_PEER,
        VersionSkew.HEADER + ": " + (FeatureLevels.PROGRAM + 1));
  }

  private FakeDaemon daemon(int status, String header) throws IOException {
    var answer = new Answer(status, "application/json\r\n" + header, "{}".getBytes(UTF_8), false);
    return new FakeDaemon(directory.resolve("s"), _ -> answer);
  }

  private EngineClient client() {
    return new EngineClient(DaemonAddress.unix(directory.resolve("s")), null);
  }

  @ParameterizedTest
  @MethodSource("refused")
  void anOldDaemonIsRefusedAndGetsNoChange(String header) throws IOException {
    try (var daemon = daemon(200, header);
        var client = client()) {
      List<ThrowingCallable> calls =
          List.of(
              () -> client.object("/info"),
              () -> client.post("/swarm/leave", null),
              () -> client.delete("/services/web"),
              () -> client.duplex("/exec/e/start"),
              () -> client.transmit("POST", "/images/load", out -> out.write(1)));
      for (var call : calls) {
        assertThatThrownBy(call)
            .isInstanceOf(OldDaemonException.class)
            .hasMessageContainingAll(
                "a client of the daemon's release",
                "every node to " + FeatureLevels.PREVIOUS_RELEASE + " first");
      }
      assertThat(daemon.requests()).extracting(Request::method).containsOnly("GET");
    }
  }

  @ParameterizedTest
  @MethodSource("refused")
  void anOldDaemonStillTellsItsVersionAndItsDiagnosis(String header) throws IOException {
    try (var daemon = daemon(200, header);
        var client = client()) {
      client.object("/version");
      client.object("/skein/v1/doctor");
      assertThatThrownBy(() -> client.post("/networks/create", null))
          .isInstanceOf(OldDaemonException.class);
      assertThat(daemon.requests()).extracting(Request::method).containsOnly("GET");
    }
  }

  @Test
  void anErrorResponseTellsTheReleaseToo() throws IOException {
    try (var _ = daemon(404, "Server: Skein/0.1.0 (linux)");
        var client = client()) {
      assertThatThrownBy(() -> client.find("/services/web")).isInstanceOf(OldDaemonException.class);
    }
  }

  @ParameterizedTest
  @MethodSource("accepted")
  @SuppressWarnings("try") // A closed client connects again.
  void onlyAChangeThatBeginsAConnectionCostsAnotherRequest(String header) throws IOException {
    try (var daemon = daemon(200, header);
        var client = client()) {
      client.object("/a");
      client.post("/b", null);
      client.close();
      client.post("/c", null);
      client.post("/d", null);
      assertThat(daemon.requests())
          .extracting(Request::line)
          .containsExactly("GET /a", "POST /b", "GET /_ping", "POST /c", "POST /d");
    }
  }

  @Test
  void theStatedLevelIsThePrograms() {
    assertThat(VersionSkew.LEVEL).isEqualTo(FeatureLevels.PROGRAM);
  }
}
