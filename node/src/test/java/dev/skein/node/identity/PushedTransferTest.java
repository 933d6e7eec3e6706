package dev.skein.node.identity;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.model.image.ImageName;
import dev.skein.node.identity.TransferLab.Member;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.HolderState;
import dev.skein.proto.v1.Location;
import dev.skein.proto.v1.NodeState;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import dev.skein.worker.image.registry.ImageSource;
import dev.skein.worker.transfer.ClusterImageSource;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.stream.Stream;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// The blobs of pushed images on their way between nodes.
@Timeout(120)
class PushedTransferTest {
  private static final ImageName WEB = ImageName.parse("web:1");

  private final byte[] content = new byte[300_000];
  private TransferLab lab;

  @BeforeEach
  void open(@TempDir Path directory) {
    new Random(1).nextBytes(content);
    lab = new TransferLab(directory);
  }

  @AfterEach
  void close() {
    lab.close();
  }

  private static ClusterImageSource source(Member node) throws IOException {
    return node.transfers().pushed(WEB, node.transfers().locate(WEB));
  }

  private static byte[] read(ClusterImageSource source, Blob blob) throws IOException {
    try (source;
        var layer = source.layer(blob, 0)) {
      return layer.readAllBytes();
    }
  }

  /// A location that names only this holder, and has it down after its first failure.
  private Location lastChance(Member holder, Member receiver) throws IOException {
    var location = receiver.transfers().locate(WEB);
    var node = Objects.requireNonNull(lab.store.state().node(holder.id())).toBuilder();
    node.getStatusBuilder().setState(NodeState.NODE_STATE_DOWN);
    lab.commit(ChangeSets.update(node.build()));
    return location;
  }

  @Test
  void aNodeGetsOnlyTheImagesOfItsTasksAndOpensNoPortForThat() throws IOException {
    var holder = lab.worker("holder");
    var node = lab.worker("node");
    var blob = lab.push("web:1", content, holder);
    assertThat(node.transfers().locate(WEB))
        .isEqualTo(Location.newBuilder().setWithheld(true).build());

    lab.run("web:1", node);
    assertThat(read(source(node), blob)).isEqualTo(content);
    assertThat(node.transfers().port()).isZero();
    assertThat(node.blobs().exists()).isFalse();
  }

  @Test
  void aHolderSendsNothingWithoutAGrant() throws IOException {
    var holder = lab.worker("holder");
    var node = lab.worker("node");
    var other = lab.worker("other");
    var blob = lab.push("web:1", content, holder);
    lab.run("web:1", node);
    var location = node.transfers().locate(WEB);

    assertThatThrownBy(() -> read(other.transfers().pushed(WEB, location), blob))
        .isInstanceOf(ImageSource.Exhausted.class);
    lab.commit(ChangeSets.remove(Kinds.NODE, "node"));
    assertThatThrownBy(() -> read(node.transfers().pushed(WEB, location), blob))
        .isInstanceOf(ImageSource.Exhausted.class);
    assertThat(holder.sent()).isZero();
  }

  @Test
  void bothEndsNeedACertificateOfTheClusterAndARenewedOneCountsAtOnce() throws IOException {
    var holder = lab.worker("holder");
    var node = lab.worker("node");
    var blob = lab.push("web:1", content, holder);
    lab.run("web:1", node);
    var location = lastChance(holder, node);
    var foreign = new TestAuthority("c1", Instant.now());

    for (var end : List.of(node, holder)) {
      // It trusts both roots, so only the other end can refuse.
      var forged = foreign.worker(end.id());
      end.tls()
          .use(
              new NodeIdentity(
                  forged.key(),
                  forged.certificate(),
                  Stream.concat(forged.roots().stream(), end.tls().identity().roots().stream())
                      .toList(),
                  null));
      assertThatThrownBy(() -> read(node.transfers().pushed(WEB, location), blob))
          .isInstanceOf(ImageSource.Exhausted.class);
      end.tls().use(lab.authority.worker(end.id()));
    }
    assertThat(holder.sent()).isZero();
    assertThat(read(node.transfers().pushed(WEB, location), blob)).isEqualTo(content);
  }

  @Test
  void aTransferGoesOnAtTheSameByteWhenItsHolderDies() throws IOException {
    var first = lab.worker("first", 0, 1_000);
    var second = lab.worker("second");
    var node = lab.worker("node");
    var blob = lab.push("web:1", content, first, second);
    lab.run("web:1", node);

    try (var source = node.transfers().pushed(WEB, preferring(first, node));
        var layer = source.layer(blob, 0)) {
      var received = new ByteArrayOutputStream();
      received.write(layer.readNBytes(100));
      first.transfers().close();
      layer.transferTo(received);
      assertThat(received.toByteArray()).isEqualTo(content);
    }
    TransferLab.await("the rest is counted", () -> second.sent() > content.length / 2);
    assertThat(second.sent()).isLessThanOrEqualTo(content.length - 100);
  }

  private static Location preferring(Member holder, Member node) throws IOException {
    var location = node.transfers().locate(WEB);
    var holders =
        location.getHoldersList().stream()
            .sorted(Comparator.comparing(peer -> !peer.getNodeId().equals(holder.id())));
    return location.toBuilder().clearHolders().addAllHolders(holders.toList()).build();
  }

  @Test
  @Tag("slow")
  void aHolderThatHangsIsSkipped() throws IOException {
    var first = lab.worker("first");
    var node = lab.worker("node");
    var blob = lab.push("web:1", content, first, lab.worker("second"));
    lab.run("web:1", node);

    try (var silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      var location = preferring(first, node).toBuilder();
      location.getHoldersBuilder(0).setPort(silent.getLocalPort());
      assertThat(read(node.transfers().pushed(WEB, location.build()), blob)).isEqualTo(content);
    }
  }

  @Test
  void holdersWithADamagedOrMissingBlobAreSkippedAndStopCounting() throws IOException {
    var damaged = lab.worker("damaged");
    var empty = lab.worker("empty");
    var sound = lab.worker("sound");
    var node = lab.worker("node");
    var blob = lab.push("web:1", content, damaged, empty, sound);
    lab.run("web:1", node);
    Files.write(damaged.file(blob), new byte[content.length]);
    Files.delete(empty.file(blob));

    for (var bad : List.of(damaged, empty)) {
      try (var source = node.transfers().pushed(WEB, preferring(bad, node))) {
        assertThat(source.<byte[]>config(blob, (bytes, _) -> bytes)).isEqualTo(content);
      }
      TransferLab.await(
          "it has failed", () -> lab.holderState(blob, bad) == HolderState.HOLDER_STATE_FAILED);
    }
    assertThat(lab.holderState(blob, sound)).isEqualTo(HolderState.HOLDER_STATE_COMPLETE);
  }

  @Test
  void aCallerThatSpeaksNoTlsDisturbsNobodyAndTheDoctorFindsAClosedPort() throws IOException {
    var holder = lab.worker("holder");
    var node = lab.worker("node");
    assertThat(node.transfers().probe()).isEmpty();
    lab.push("web:1", content, holder);
    try (var plain = new Socket(InetAddress.getLoopbackAddress(), holder.transfers().port())) {
      plain.getOutputStream().write(content, 0, 100);
      assertThat(node.transfers().probe()).containsExactly("");
    }

    holder.transfers().close();
    assertThat(node.transfers().probe())
        .singleElement(InstanceOfAssertFactories.STRING)
        .startsWith("host-holder (127.0.0.1, TCP port %d): ".formatted(holder.transfers().port()));
  }

  @Test
  void theRateLimitsWhatANodeSends() throws IOException {
    var node = lab.worker("node");
    var blob = lab.push("web:1", content, lab.worker("holder", 0, 500_000));
    lab.run("web:1", node);

    var start = System.nanoTime();
    assertThat(read(source(node), blob)).isEqualTo(content);
    assertThat(Duration.ofNanos(System.nanoTime() - start)).isGreaterThan(Duration.ofMillis(400));
  }

  @Test
  void withoutAHolderThatIsUpTheErrorNamesThemAndThePort() throws IOException {
    var holder = lab.worker("holder");
    var node = lab.worker("node");
    var blob = lab.push("web:1", content, holder);
    lab.run("web:1", node);
    var _ = lastChance(holder, node);

    assertThatThrownBy(() -> read(source(node), blob))
        .hasMessage(
            "no node that holds web:1 can send it: host-holder (127.0.0.1, TCP port %d): it is"
                + " down",
            holder.transfers().port());
  }

  @Test
  void aNodeCopiesWhatItIsToHoldFromWhereItStoppedAndDropsItLater() throws IOException {
    var holder = lab.worker("holder");
    var blob = lab.push("web:1", content, holder);
    // Its port is taken.
    var node = lab.worker("node", holder.transfers().port(), 0);
    try (var partial = node.blobs().resume(blob.getDigest(), content.length)) {
      partial.append(content, 0, 200_000);
    }
    var image = lab.image(blob).toBuilder();
    image.addHoldersBuilder().setNodeId("node").setState(HolderState.HOLDER_STATE_COPYING);
    lab.commit(ChangeSets.update(Kinds.IMAGE, image.build()));

    node.transfers().holdings().check();
    TransferLab.await(
        "it holds it", () -> lab.holderState(blob, node) == HolderState.HOLDER_STATE_COMPLETE);
    assertThat(node.file(blob)).hasBinaryContent(content);
    assertThat(holder.sent()).isLessThanOrEqualTo(content.length - 200_000);
    assertThat(node.transfers().port()).isNotIn(0, holder.transfers().port());

    lab.commit(ChangeSets.remove(Kinds.IMAGE, blob.getDigest()));
    node.transfers().holdings().check();
    TransferLab.await("the blob is gone", () -> !node.blobs().has(blob.getDigest()));
  }

  @Test
  void anAbandonedUploadGoesAfterAnHour() throws IOException {
    var node = lab.worker("node");
    var held = lab.push("web:1", content, node);
    var blobs = new ArrayList<String>();
    for (var upload : List.of(new byte[1], new byte[2])) {
      blobs.add(TransferLab.blob(upload).getDigest());
      node.blobs().write(blobs.getLast(), -1, new ByteArrayInputStream(upload));
    }
    lab.ahead = Duration.ofMinutes(61);
    node.blobs().touch(blobs.getLast(), node.transfers().wallTime());

    node.transfers().holdings().check();
    TransferLab.await("the old one is gone", () -> !node.blobs().has(blobs.getFirst()));
    assertThat(node.blobs().list()).containsExactlyInAnyOrder(held.getDigest(), blobs.getLast());
  }

  @Test
  void withoutALeaderNoRegistryIsAskedForATagOfTheCluster() throws IOException {
    var node = lab.worker("node");
    var blob = lab.push("web:1", content, lab.worker("holder"));
    assertThat(node.transfers().locate(WEB).getWithheld()).isTrue();

    lab.leaderFails = true;
    assertThatThrownBy(() -> node.transfers().locate(WEB))
        .hasMessageStartingWith("web:1 is an image of the cluster, but ");
    for (var other : List.of(WEB.withDigest(blob.getDigest()), ImageName.parse("web:2"))) {
      assertThat(node.transfers().locate(other)).isEqualTo(Location.getDefaultInstance());
    }

    lab.leaderFails = false;
    lab.commit(ChangeSets.remove(Kinds.IMAGE, blob.getDigest()));
    assertThat(node.transfers().locate(WEB).getWithheld()).isFalse();
    lab.leaderFails = true;
    assertThat(node.transfers().locate(WEB)).isEqualTo(Location.getDefaultInstance());
  }

  @Test
  void theLastCopyOutlastsARestoredStateThatNamesOtherHolders() throws IOException {
    var node = lab.worker("node");
    var blob = lab.push("web:1", content, node);
    awaitCheck(node, "first");

    lab.ahead = Duration.ofHours(2);
    var former = lab.worker("former");
    var restored = lab.image(blob).toBuilder();
    restored.getHoldersBuilder(0).setNodeId(former.id());
    lab.commit(ChangeSets.update(Kinds.IMAGE, restored.build()));
    node.transfers().sessionBegan();
    awaitCheck(node, "second");
    assertThat(node.file(blob)).exists();

    lab.commit(ChangeSets.remove(Kinds.NODE, former.id()));
    node.transfers().holdings().check();
    TransferLab.await(
        "it is a holder again",
        () -> lab.holderState(blob, node) == HolderState.HOLDER_STATE_COMPLETE);
  }

  /// A check ends with its copies, so the node is asked for one.
  private void awaitCheck(Member node, String name) throws IOException {
    var blob = lab.push(name, name.getBytes(StandardCharsets.UTF_8), lab.worker(name));
    var image = lab.image(blob).toBuilder();
    image.addHoldersBuilder().setNodeId(node.id()).setState(HolderState.HOLDER_STATE_COPYING);
    lab.commit(ChangeSets.update(Kinds.IMAGE, image.build()));
    node.transfers().holdings().check();
    TransferLab.await(
        "it has copied " + name,
        () -> lab.holderState(blob, node) == HolderState.HOLDER_STATE_COMPLETE);
  }
}
