package dev.skein.manager.image.plan;

import static dev.skein.proto.v1.NodeState.NODE_STATE_DOWN;
import static dev.skein.proto.v1.NodeState.NODE_STATE_READY;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.crypto.Sha256;
import dev.skein.common.time.Times;
import dev.skein.manager.image.admission.ImageAdmission;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.World;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Holding;
import dev.skein.proto.v1.HoldingReport;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.ImageRef;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import dev.skein.state.StoreException;
import dev.skein.state.StoredImages;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// The admission and the planner of images together.
class ClusterImagesTest {
  private static final Duration MOMENT = Duration.ofSeconds(2);
  private static final String ONE = digest("one");
  private static final String TWO = digest("two");

  private final World world = new World();

  @BeforeEach
  void nodes() {
    world.nodes("a", "b", "c", "d");
  }

  private void state(String name, NodeState state) {
    world.node(
        name,
        node ->
            node.setStatus(
                node.getStatus().toBuilder()
                    .setState(state)
                    .setSince(Times.timestamp(world.now()))));
    world.pass(MOMENT);
  }

  private static String digest(String text) {
    return "sha256:" + Sha256.hex(text.getBytes(UTF_8));
  }

  private List<Change> apply(Mutation.WithRules mutation) throws Rejection {
    var changes = mutation.decide(world.state()).changes();
    changes.forEach(world::change);
    world.settle();
    return changes;
  }

  /// All images share their large layer.
  private ImageAdmission.Commit commit(String node, String digest, String... tags) {
    var image = Image.newBuilder().setId(digest).addAllTags(List.of(tags));
    image.addBlobsBuilder().setDigest(digest).setSize(100);
    image.addBlobsBuilder().setDigest(digest("base")).setSize(1 << 20);
    return new ImageAdmission.Commit(image.build(), node, world.now());
  }

  private List<Change> report(String node, String digest, String error) throws Rejection {
    var report = HoldingReport.newBuilder().setDigest(digest).setError(error).build();
    return apply(new ImageAdmission.Report(report, node, world.now()));
  }

  private void remove(String ref, boolean force) throws Rejection {
    apply(new ImageAdmission.Remove(ImageRef.newBuilder().setRef(ref).setForce(force).build()));
  }

  private Image image(String digest) {
    return Objects.requireNonNull(world.state().objects(Kinds.IMAGE).get(digest));
  }

  private List<String> digests() {
    return world.state().objects(Kinds.IMAGE).values().stream().map(Image::getId).toList();
  }

  private List<String> holders(String digest) {
    return image(digest).getHoldersList().stream()
        .map(each -> each.getNodeId() + " " + each.getState().name().replace("HOLDER_STATE_", ""))
        .toList();
  }

  private static ServiceSpec.Builder running(String name, String image) {
    var spec = World.replicated(name, 0);
    spec.getTaskTemplateBuilder().setRuntime("container").getContainerSpecBuilder().setImage(image);
    return spec;
  }

  private void heldByAAndB() throws Rejection {
    apply(commit("a", ONE, "web:1"));
    report("b", ONE, "");
  }

  @Test
  void aSecondReadyNodeIsAskedForACopy() throws Rejection {
    world.nodeState("b", NodeState.NODE_STATE_DOWN);
    apply(commit("a", ONE, "web:1"));
    assertThat(holders(ONE)).containsExactly("a COMPLETE", "c COPYING");
    assertThat(StoredImages.holdings(world.state(), "c")).map(Holding::getCopy).containsOnly(true);
    assertThat(StoredImages.holdings(world.state(), "d")).isEmpty();
    assertThat(report("d", ONE, "")).as("a node that was not asked").isEmpty();
    report("c", ONE, "");
    assertThat(holders(ONE)).containsExactly("a COMPLETE", "c COMPLETE");
    assertThat(apply(commit("a", ONE, "docker.io/library/web:1"))).as("again").isEmpty();
  }

  @Test
  void aChangedImageGoesToTheNodeThatHasMostOfIt() throws Rejection {
    heldByAAndB();
    apply(commit("a", TWO, "web:1"));
    assertThat(holders(TWO)).containsExactly("a COMPLETE", "b COPYING");
    assertThat(image(ONE).getTagsList()).isEmpty();
    assertThat(image(TWO).getTagsList()).containsExactly("docker.io/library/web:1");
  }

  @Test
  void aHolderThatStaysDownIsReplacedAndRememberedAndItsCopyIsSurplusLater() throws Rejection {
    heldByAAndB();
    state("b", NODE_STATE_DOWN);
    assertThat(holders(ONE)).containsExactly("a COMPLETE", "b COMPLETE");
    assertThat(StoredImages.shortage(world.state(), image(ONE)))
        .isEqualTo("image web:1 has only one copy, on a; b is down");
    world.changeLeader().pass(ImagePlacement.DOWN_MAX);
    report("c", ONE, "");
    assertThat(holders(ONE)).containsExactly("a COMPLETE", "b COMPLETE", "c COMPLETE");
    state("b", NODE_STATE_READY);
    assertThat(holders(ONE)).containsExactly("a COMPLETE", "c COMPLETE");
  }

  @Test
  void aHolderThatIsRemovedOrLacksBlobsIsReplacedAtOnce() throws Rejection {
    heldByAAndB();
    world.removeNode("b").pass(MOMENT);
    report("c", ONE, "");
    report("a", ONE, "a blob is damaged");
    assertThat(holders(ONE)).containsExactly("a FAILED", "c COMPLETE", "d COPYING");
    report("d", ONE, "");
    assertThat(holders(ONE)).containsExactly("c COMPLETE", "d COMPLETE");
  }

  @Test
  void aFailedOrEndlessCopyIsTriedElsewhereAndThenAgainAfterGrowingPauses() throws Rejection {
    world.removeNode("d");
    apply(commit("a", ONE, "web:1"));
    world.pass(ImagePlacement.COPY_MAX.plusSeconds(1));
    assertThat(holders(ONE)).containsExactly("a COMPLETE", "b FAILED", "c COPYING");
    world.removeNode("b");
    report("c", ONE, "no room");
    assertThat(StoredImages.shortage(world.state(), image(ONE))).endsWith("; c: no room");
    world.pass(ImagePlacement.PAUSE);
    assertThat(holders(ONE)).containsExactly("a COMPLETE", "c COPYING");
    report("c", ONE, "no room");
    world.pass(ImagePlacement.PAUSE);
    assertThat(holders(ONE)).containsExactly("a COMPLETE", "c FAILED");
    world.pass(ImagePlacement.PAUSE);
    assertThat(holders(ONE)).containsExactly("a COMPLETE", "c COPYING");
  }

  @Test
  void aLostImageStaysAndAnyNodeMayFindIt() throws Rejection {
    heldByAAndB();
    world.removeNode("a").removeNode("b").pass(Duration.ofDays(1));
    assertThat(holders(ONE)).isEmpty();
    assertThat(StoredImages.holdings(world.state(), "d")).map(Holding::getLost).containsOnly(true);
    assertThat(report("c", ONE, "lacks it")).isEmpty();
    report("d", ONE, "");
    assertThat(holders(ONE)).containsExactly("d COMPLETE", "c COPYING");
  }

  @Test
  void onlyAnImageWithoutTagAndUserGoesAndOnlyAfterTheGraceTime() throws Rejection {
    var kept = List.of(digest("tagged"), digest("run"), digest("before"), digest("mounted"));
    apply(commit("a", kept.getFirst(), "web:1"));
    for (var digest : List.of(kept.get(1), kept.get(2), kept.get(3), ONE)) {
      apply(commit("a", digest));
    }
    world.create(running("web", "web:1@" + kept.get(2)));
    var spec = running("web", "other@" + kept.get(1));
    var mount = spec.getTaskTemplateBuilder().getContainerSpecBuilder().addMountsBuilder();
    mount.setType(MountType.MOUNT_TYPE_IMAGE).setSource("files@" + kept.get(3));
    world.update("web", _ -> spec).pass(StoredImages.GRACE.minus(MOMENT));
    apply(commit("a", ONE));
    world.pass(StoredImages.GRACE.minus(MOMENT));
    assertThat(digests()).as("a commit begins the time again").contains(ONE);
    world.pass(MOMENT);
    assertThat(digests()).containsExactlyInAnyOrderElementsOf(kept);
    world.removeService("web").pass(StoredImages.GRACE.plus(MOMENT));
    assertThat(digests()).containsExactly(kept.getFirst());
  }

  @Test
  void theStateDecidesRacesForATagAndBetweenARemovalAndAService() throws Rejection {
    var rival = commit("a", TWO, "web:1").decide(world.state()).changes().getFirst();
    apply(commit("a", ONE, "web:1"));
    assertThatThrownBy(() -> world.change(rival)).isInstanceOf(StoreException.class);
    world.create(running("web", "web@" + ONE));
    assertThatThrownBy(() -> world.change(ChangeSets.remove(Kinds.IMAGE, ONE)))
        .hasMessageContaining("in use by service");
  }

  @Test
  void removalTakesOneTagAtATimeAndNeverTheBlobsOfAService() throws Rejection {
    apply(commit("a", ONE, "web:1", "web:2", "web"));
    assertThatThrownBy(() -> remove(ONE.substring(7, 19), false)).hasMessageEndingWith("tags");
    world.create(running("shop", "web:1@" + ONE));
    remove("web:latest", false);
    remove("web:2", false);
    assertThatThrownBy(() -> remove("web:1", false))
        .hasMessage("conflict: unable to remove web:1 (must be forced): service shop names it");
    remove("web:1", true);
    assertThat(image(ONE).getTagsList()).isEmpty();
    assertThatThrownBy(() -> remove(ONE, true)).hasMessageContaining("cannot be forced");
    apply(commit("a", TWO, "db"));
    apply(new ImageAdmission.Prune(List.of(ONE, TWO)));
    assertThat(digests()).containsExactly(ONE);
    world.removeService("shop");
    remove(ONE, false);
    assertThatThrownBy(() -> remove(ONE, false)).hasMessage("No such image: " + ONE);
  }

  @Test
  void tagsAreChecked() {
    for (var tag : List.of("Web", "", "web@" + ONE, "web:a b")) {
      assertThatThrownBy(() -> apply(commit("a", ONE, tag))).hasMessageStartingWith("invalid tag");
    }
  }
}
