package dev.skein.worker.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class DockerSocketTest {
  private static Path socketAt(Path path) throws IOException {
    try (var channel = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      channel.bind(UnixDomainSocketAddress.of(path));
    }
    return path;
  }

  @ParameterizedTest
  @CsvSource({
    "AUTO, nothing file directory link",
    "ALWAYS, nothing file directory link dockers",
    "NEVER, ''"
  })
  void theModeSaysWhatTheDaemonStandsInFor(
      DockerSocket.Mode mode, String expected, @TempDir Path run) throws IOException {
    var own = socketAt(run.resolve("own"));
    Files.createDirectory(run.resolve("directory"));
    Files.createSymbolicLink(run.resolve("link"), own);
    Files.createFile(run.resolve("file"));
    socketAt(run.resolve("dockers"));
    var socket = new DockerSocket(mode, CompletableFuture.completedFuture(own));

    var replaced =
        Stream.of("nothing", "file", "directory", "link", "dockers")
            .filter(name -> socket.standsInFor(run.resolve(name)));
    assertThat(String.join(" ", replaced.toList())).isEqualTo(expected);
    var anothers =
        Stream.of("nothing", "file", "directory", "link", "dockers")
            .filter(name -> socket.isAnothers(run.resolve(name)));
    assertThat(anothers)
        .isEqualTo(mode == DockerSocket.Mode.ALWAYS ? List.of() : List.of("dockers"));
  }
}
