package dev.skein.node.identity;

import static dev.skein.proto.v1.HolderState.HOLDER_STATE_COMPLETE;
import static dev.skein.proto.v1.HolderState.HOLDER_STATE_COPYING;
import static dev.skein.proto.v1.HolderState.HOLDER_STATE_FAILED;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.host.file.DiskCaches;
import dev.skein.host.process.Programs;
import dev.skein.node.identity.TransferLab.Member;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.ImageHolder;
import dev.skein.proto.v1.RegistryCopy;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import dev.skein.state.StoredImages;
import dev.skein.worker.transfer.RegistryCopier;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// The copies of registry images on the nodes' disks.
@Timeout(120)
class CopiedTransferTest {
  private static final byte[] CONTENT = "a private layer".getBytes(UTF_8);
  private static final Blob LAYER = TransferLab.blob(CONTENT);

  private TransferLab lab;
  private Member first;
  private volatile Runnable beforeLayer = () -> {};

  @BeforeEach
  void open(@TempDir Path directory) throws IOException {
    lab = new TransferLab(directory);
    first = lab.worker("first");
  }

  @AfterEach
  void close() {
    lab.close();
  }

  private record Registry(Map<Blob, byte[]> blobs, Runnable beforeLayer)
      implements RegistryCopier.Content {
    @Override
    public InputStream open(Blob blob) throws IOException {
      if (blob.equals(LAYER)) {
        beforeLayer.run();
      }
      var bytes = blobs.get(blob);
      if (bytes == null) {
        throw new IOException("the registry lacks the layer");
      }
      return new ByteArrayInputStream(bytes);
    }

    @Override
    public boolean wasWrong(Blob blob) {
      return false;
    }
  }

  /// Lets the first node download an image of one layer. Returns its result.
  ///
  /// @param id of the copy; the manifest of "lie" does not name the layer
  /// @param served what the registry sends for the layer; empty if it lacks the layer
  private ImageHolder download(String id, String repository, Blob layer, byte[] served) {
    var manifest = (id.equals("lie") ? id : id + layer.getDigest()).getBytes(UTF_8);
    var top = TransferLab.blob(manifest);
    var registry =
        new Registry(
            served.length == 0 ? Map.of(top, manifest) : Map.of(top, manifest, layer, served),
            beforeLayer);
    first
        .transfers()
        .copier()
        .useRegistries((_, sink) -> {
          sink.store(List.of(top, layer), registry);
          return List.of(top, layer);
        });
    var copy =
        RegistryCopy.newBuilder()
            .setId(id)
            .setName("reg.example/" + repository + "@" + top.getDigest())
            .setDownloader(first.id());
    copy.getImageBuilder().setId(top.getDigest());
    lab.commit(ChangeSets.create(Kinds.REGISTRY_COPY, copy.build()));
    return ask(id, first);
  }

  private ImageHolder ask(String id, Member node) {
    var copy = copy(id).toBuilder();
    copy.getImageBuilder().addHoldersBuilder().setNodeId(node.id()).setState(HOLDER_STATE_COPYING);
    lab.commit(ChangeSets.update(Kinds.REGISTRY_COPY, copy.build()));
    node.transfers().holdings().check();
    TransferLab.await("it reports", () -> holder(id, node).getState() != HOLDER_STATE_COPYING);
    return holder(id, node);
  }

  private RegistryCopy copy(String id) {
    return Objects.requireNonNull(lab.store.state().objects(Kinds.REGISTRY_COPY).get(id));
  }

  private ImageHolder holder(String id, Member node) {
    return StoredImages.holder(copy(id).getImage(), node.id());
  }

  @Test
  void theSecondCopyComesFromTheFirstAndStaysUntilItsRecordGoes() throws IOException {
    assertThat(download("one", "app", LAYER, CONTENT).getState()).isEqualTo(HOLDER_STATE_COMPLETE);
    var second = lab.worker("second");
    assertThat(ask("one", second).getState()).isEqualTo(HOLDER_STATE_COMPLETE);

    // The removal of a blob that nothing needs shows that a collection has run.
    var stray = TransferLab.blob(new byte[1]);
    second.blobs().write(stray.getDigest(), 1, new ByteArrayInputStream(new byte[1]));
    lab.ahead = Duration.ofDays(1);
    second.transfers().holdings().check();
    TransferLab.await("the stray blob goes", () -> !second.blobs().has(stray.getDigest()));
    assertThat(second.file(LAYER)).hasBinaryContent(CONTENT);

    lab.commit(ChangeSets.remove(Kinds.REGISTRY_COPY, "one"));
    second.transfers().holdings().check();
    TransferLab.await("the layer goes", () -> !second.blobs().has(LAYER.getDigest()));
  }

  @Test
  void aLayerOnTheDiskCountsOnlyForTheRepositoryThatItCameFrom() {
    download("one", "app", LAYER, CONTENT);
    assertThat(download("two", "app", LAYER, new byte[0]).getState())
        .isEqualTo(HOLDER_STATE_COMPLETE);

    assertThat(download("foreign", "thief", LAYER, new byte[0]).getError())
        .isEqualTo("the registry lacks the layer");
    assertThat(download("forged", "thief", LAYER, new byte[CONTENT.length]).getState())
        .isEqualTo(HOLDER_STATE_FAILED);
    assertThat(copy("foreign").getImage().getBlobsList()).isEmpty();
    assertThat(first.file(LAYER)).hasBinaryContent(CONTENT);
  }

  @Test
  void aSecondHolderRefusesAListWithABlobThatTheManifestDoesNotName() throws IOException {
    var second = lab.worker("second");
    lab.push("private:1", CONTENT, second);
    download("lie", "app", LAYER, CONTENT);
    assertThat(ask("lie", second).getError()).endsWith("is not a part of the image");
  }

  @Test
  void aCopyThatWouldFillTheDiskIsNotBegun() throws IOException {
    var huge = LAYER.toBuilder().setSize(Long.MAX_VALUE).build();
    assertThat(download("one", "app", huge, CONTENT).getError()).contains("not enough disk space");
    assertThat(first.blobs().list()).isEmpty();
  }

  @Test
  @Tag("slow")
  @Tag("programs")
  void aSmallDiskDeletesItsCachesForACopy() throws IOException {
    assumeTrue(System.getProperty("user.name").equals("root"), "only root mounts disks");
    download("one", "app", LAYER, CONTENT);
    var second = lab.worker("second");
    var disk = Files.createDirectories(second.directory());
    var unused = disk.resolve("unused");
    var cache =
        new DiskCaches.Cache() {
          @Override
          public DiskCaches.Amount reclaimable(Path path) {
            return DiskCaches.Amount.NONE;
          }

          @Override
          public boolean reclaim(Path path, DiskCaches.Goal goal) {
            return DiskCaches.isSameDisk(path, unused) && unused.toFile().delete();
          }
        };
    Programs.output("mount", "-t", "tmpfs", "-o", "size=32m", "small", disk.toString());
    DiskCaches.register(cache);
    try {
      Files.write(unused, new byte[30 << 20]);
      assertThat(ask("one", second).getError()).isEmpty();
      assertThat(second.file(LAYER)).hasBinaryContent(CONTENT);
      assertThat(unused).doesNotExist();
    } finally {
      DiskCaches.unregister(cache);
      Programs.output("umount", "--lazy", disk.toString());
    }
  }

  @Test
  void aDownloadThatTakesHoursKeepsItsFirstBlobs() throws IOException {
    var stray = TransferLab.blob(new byte[1]);
    first.blobs().write(stray.getDigest(), 1, new ByteArrayInputStream(new byte[1]));
    beforeLayer =
        () -> {
          lab.ahead = Duration.ofHours(3);
          first.transfers().holdings().check();
          TransferLab.await("a collection runs", () -> !first.blobs().has(stray.getDigest()));
        };
    download("one", "app", LAYER, CONTENT);
    assertThat(copy("one").getImage().getBlobsList())
        .hasSize(2)
        .allMatch(blob -> first.blobs().has(blob.getDigest()));
  }
}
