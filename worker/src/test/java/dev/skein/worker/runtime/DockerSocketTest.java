package dev.skein.worker.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class DockerSocketTest {
  @ParameterizedTest
  @CsvSource({
    "AUTO, nothing directory link",
    "ALWAYS, nothing directory link dockers",
    "NEVER, ''"
  })
  void theModeSaysWhatTheDaemonStandsInFor(
      DockerSocket.Mode mode, String expected, @TempDir Path run) throws IOException {
    var own = Files.createFile(run.resolve("own"));
    Files.createDirectory(run.resolve("directory"));
    Files.createSymbolicLink(run.resolve("link"), own);
    Files.createFile(run.resolve("dockers"));
    var socket = new DockerSocket(mode, CompletableFuture.completedFuture(own));

    var replaced =
        Stream.of("nothing", "directory", "link", "dockers")
            .filter(name -> socket.standsInFor(run.resolve(name)));
    assertThat(String.join(" ", replaced.toList())).isEqualTo(expected);
  }
}
