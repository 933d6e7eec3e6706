package dev.skein.node.identity;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import dev.skein.model.image.ImageName;
import dev.skein.node.identity.TransferLab.Member;
import dev.skein.proto.v1.Blob;
import dev.skein.worker.image.registry.RegistryConfig;
import dev.skein.worker.transfer.RegistryImageSource;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// The layers of a registry's images, which one node downloads for all.
@Timeout(120)
class PulledTransferTest {
  private final byte[] content = new byte[300_000];

  /// The first byte of each request for the layer.
  private final List<Integer> downloads = new CopyOnWriteArrayList<>();

  private final List<AutoCloseable> opened = new CopyOnWriteArrayList<>();
  private Path directory;
  private TransferLab lab;
  private HttpServer registry;
  private Blob blob;
  private Member first;
  private Member second;

  @BeforeEach
  void open(@TempDir Path temporary) throws IOException {
    directory = temporary;
    new Random(1).nextBytes(content);
    blob = TransferLab.blob(content);
    registry = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    registry.setExecutor(Executors.newVirtualThreadPerTaskExecutor());
    registry.createContext(
        "/",
        exchange -> {
          var range = exchange.getRequestHeaders().getFirst("Range");
          var from = range == null ? 0 : Integer.parseInt(range.replaceAll("\\D", ""));
          downloads.add(from);
          try (exchange) {
            exchange.sendResponseHeaders(from == 0 ? 200 : 206, content.length - from);
            exchange.getResponseBody().write(content, from, content.length - from);
          }
        });
    registry.start();
    lab = new TransferLab(directory);
    first = lab.worker("first");
    assertThat(first.transfers().locate(name("app")).getShared()).isFalse();
    lab.run(name("app").toString(), first);
    assertThat(first.transfers().locate(name("app")).getShared()).as("alone").isFalse();
    second = lab.worker("second");
    lab.run(name("app").toString(), second);
    assertThat(first.transfers().locate(name("app")).getShared()).isTrue();
  }

  @AfterEach
  void close() throws Exception {
    for (var each : opened) {
      each.close();
    }
    lab.close();
    registry.stop(0);
  }

  private ImageName name(String repository) {
    return ImageName.parse(
        "127.0.0.1:%d/%s".formatted(registry.getAddress().getPort(), repository));
  }

  private RegistryImageSource source(Member node, String repository) throws IOException {
    var registries =
        new RegistryConfig(
            directory.resolve("none"), Map.of(RegistryConfig.DIRECTORIES_VARIABLE, ""));
    var remote = registries.open(name(repository), List::of, Duration.ZERO);
    var source = node.transfers().pulled(name(repository), remote);
    opened.addAll(List.of(source, remote));
    return source;
  }

  private byte[] read(RegistryImageSource source) throws IOException {
    try (var layer = source.layer(blob, 0)) {
      return layer.readAllBytes();
    }
  }

  @Test
  void nodesThatStartTogetherDownloadALayerOnce() throws Exception {
    var third = lab.worker("third");
    lab.run(name("app").toString(), third);
    var nodes = List.of(first, second, third);
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var pulls = nodes.stream().<Callable<byte[]>>map(node -> () -> read(source(node, "app")));
      for (var pull : threads.invokeAll(pulls.toList())) {
        assertThat(pull.get()).isEqualTo(content);
      }
    }
    assertThat(downloads).containsExactly(0);
  }

  @Test
  void aDownloadIsPassedOnAsItArrivesAndTheRegistrySendsWhatItLacks() throws IOException {
    var received = new ByteArrayOutputStream();
    try (var follower = source(second, "app").layer(blob, 0)) {
      try (var download = source(first, "app").layer(blob, 0)) {
        assertThat(download.readNBytes(1000)).hasSize(1000);
        received.write(follower.readNBytes(1000));
      }
      follower.transferTo(received);
    }
    assertThat(received.toByteArray()).isEqualTo(content);
    assertThat(downloads).containsExactly(0, 1000);
  }

  @Test
  void aLayerGoesOnlyToTasksOfTheRepositoryThatItCameFrom() throws IOException {
    read(source(first, "app"));
    var other = lab.worker("other");
    lab.run(name("mine").toString(), other);

    assertThat(other.transfers().locate(name("app")).getShared()).isFalse();
    assertThat(read(source(other, "app"))).isEqualTo(content);
    assertThat(read(source(other, "mine"))).isEqualTo(content);
    assertThat(downloads).hasSize(3);
    assertThat(first.sent()).isZero();
  }

  @Test
  void theNextNodeTakesOverFromADownloaderThatIsGone() throws IOException {
    read(source(first, "app"));
    first.transfers().close();
    var third = lab.worker("third");
    lab.run(name("app").toString(), third);

    assertThat(read(source(second, "app"))).isEqualTo(content);
    assertThat(read(source(third, "app"))).isEqualTo(content);
    assertThat(downloads).hasSize(2);
  }

  @Test
  void aDamagedCopyIsRemovedAndTheRegistryAsked() throws IOException {
    read(source(first, "app"));
    var key = first.transfers().cache().keys().getFirst().replace("sha256:", "");
    Files.write(first.directory().resolve("layers").resolve(key), new byte[content.length]);

    var source = source(second, "app");
    assertThat(read(source)).isNotEqualTo(content);
    assertThat(source.wasWrong(blob)).isTrue();
    assertThat(read(source)).isEqualTo(content);
    assertThat(source.wasWrong(blob)).as("the registry's word is final").isFalse();
    assertThat(first.transfers().cache().keys()).isEmpty();
  }

  @Test
  void aCacheThatCannotBeWrittenFailsNoPull() throws IOException {
    Files.createFile(Files.createDirectories(first.directory()).resolve("layers"));
    assertThat(read(source(first, "app"))).isEqualTo(content);
    assertThat(read(source(second, "app"))).isEqualTo(content);
    assertThat(downloads).containsExactly(0, 0);
  }
}
