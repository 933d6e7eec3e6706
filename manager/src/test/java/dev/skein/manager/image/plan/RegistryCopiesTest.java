package dev.skein.manager.image.plan;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.crypto.Sha256;
import dev.skein.common.time.Times;
import dev.skein.manager.image.admission.RegistryCopyReport;
import dev.skein.manager.image.state.RegistryCopies;
import dev.skein.manager.image.state.ServiceImages;
import dev.skein.manager.image.transfer.BlobLocator;
import dev.skein.manager.plan.World;
import dev.skein.manager.stack.weakpoint.WeakPoints;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.image.RegistryAuths;
import dev.skein.proto.v1.AllowRequest;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.HolderState;
import dev.skein.proto.v1.Holding;
import dev.skein.proto.v1.HoldingReport;
import dev.skein.proto.v1.LocateRequest;
import dev.skein.proto.v1.Location;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Peer;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.RegistryCopy;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.WeakPoint;
import dev.skein.proto.v1.WeakPointKind;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// The copies of registry images: their planner, the nodes' reports, access, and the weak point.
class RegistryCopiesTest {
  private static final Duration MOMENT = Duration.ofSeconds(2);
  private static final RegistryAuth LOGIN = RegistryAuth.newBuilder().setUsername("ci").build();
  private static final Blob LAYER = Blob.newBuilder().setDigest(digest("layer")).setSize(9).build();

  private final World world = new World();
  private final BlobLocator locator = new BlobLocator(_ -> List.of());

  @BeforeEach
  void nodes() {
    world.cluster(5);
    List.of("a", "b", "c").forEach(name -> node(name, "x86_64"));
  }

  private void node(String name, String architecture) {
    world.node(
        name,
        node -> {
          var description = node.getDescriptionBuilder();
          description.getPlatformBuilder().setArchitecture(architecture);
          description.addCapabilitiesBuilder().setName("container").setAvailable(true);
          return node;
        });
  }

  private void down(String name) {
    world.node(
        name,
        node -> {
          node.getStatusBuilder()
              .setState(NodeState.NODE_STATE_DOWN)
              .setSince(Times.timestamp(world.now()));
          return node;
        });
  }

  private static String digest(String text) {
    return "sha256:" + Sha256.hex(text.getBytes(UTF_8));
  }

  private static String image(int version) {
    return "reg.example/app:1@" + digest("version " + version);
  }

  private static ServiceSpec.Builder spec(String name, String image, String... constraints) {
    var spec = World.replicated(name, 1).putLabels("com.docker.stack.namespace", "shop");
    var task = spec.getTaskTemplateBuilder().setRuntime("container");
    task.getContainerSpecBuilder().setImage(image);
    task.getPlacementBuilder().addAllConstraints(List.of(constraints));
    return spec;
  }

  private void run(String name, String node) {
    world.create(spec(name, image(1), "node.hostname==" + node)).passWorking(MOMENT);
  }

  private void logIn(String name) {
    world.change(ChangeSets.update(ServiceImages.withAuth(world.service(name), LOGIN)));
  }

  private void deploy(int version) {
    world.update(
        "web",
        spec -> {
          spec.getTaskTemplateBuilder().getContainerSpecBuilder().setImage(image(version));
          return spec;
        });
    world.passWorking(MOMENT.multipliedBy(5));
  }

  private List<RegistryCopy> copies(String service) {
    return RegistryCopies.all(world.state()).stream()
        .filter(copy -> copy.getServiceId().equals(service))
        .toList();
  }

  private RegistryCopy copy(String service) {
    assertThat(copies(service)).hasSize(1);
    return copies(service).getFirst();
  }

  private List<String> holders(String service) {
    return copy(service).getImage().getHoldersList().stream()
        .map(each -> each.getNodeId() + " " + each.getState().name().replace("HOLDER_STATE_", ""))
        .toList();
  }

  private void report(RegistryCopy copy, String node, String error) {
    var report = HoldingReport.newBuilder().setDigest(copy.getId()).setError(error);
    report.addBlobsBuilder().setDigest(copy.getImage().getId()).setSize(1);
    report(report.addBlobs(LAYER).build(), node);
  }

  private void report(HoldingReport report, String node) {
    new RegistryCopyReport(report, node, world.now())
        .decide(world.state())
        .changes()
        .forEach(world::change);
    world.settle();
  }

  /// Lets the nodes finish the first and the second copies that they are asked for.
  private void finish(String service, String error) {
    for (var round = 0; round < 2; round++) {
      for (var copy : copies(service)) {
        copy.getImage().getHoldersList().stream()
            .filter(holder -> holder.getState() == HolderState.HOLDER_STATE_COPYING)
            .forEach(holder -> report(copy, holder.getNodeId(), error));
      }
    }
  }

  private Location locate(String node, String user) {
    var request = LocateRequest.newBuilder().setImage(image(1)).addUsers(user);
    return locator.locate(world.state(), node, request.build());
  }

  private boolean mayFetchLayer(String node, String sender) {
    var request = AllowRequest.newBuilder().setNodeId(node);
    request.getRequestBuilder().setDigest(LAYER.getDigest());
    return locator.allow(world.state(), sender, request.build()).getDigestsCount() > 0;
  }

  private List<WeakPoint> weakPoints() {
    return WeakPoints.of(world.state(), "shop", world.now()).stream()
        .filter(point -> point.getKind() == WeakPointKind.WEAK_POINT_KIND_ONE_IMAGE_COPY)
        .toList();
  }

  @Test
  void anImageThatIsNeverPulledIsNotCopiedAndAvoidsNodesThatWouldPullIt() {
    for (var name : List.of("a", "b")) {
      world.node(
          name,
          node -> {
            node.getDescriptionBuilder().setFeatureLevel(FeatureLevels.OLDEST_PEER);
            return node;
          });
    }
    var spec = spec("web", image(1));
    spec.getModeBuilder().getReplicatedBuilder().setReplicas(3);
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().putLabels("skein.pull-policy", "never");
    world.create(spec).passWorking(MOMENT);

    assertThat(world.state().tasksOfService("web")).extracting(Task::getNodeId).containsOnly("c");
    assertThat(copies("web")).isEmpty();
  }

  @Test
  void theNodeThatHasPulledTheImageMakesTheFirstCopyAndOnlyItGetsTheLogin() {
    world.create(spec("web", image(1), "node.hostname!=a"));
    logIn("web");
    world.pass(MOMENT.multipliedBy(3));
    assertThat(holders("web")).as("while the task pulls").isEmpty();
    world.passWorking(MOMENT);
    var first = world.slot("web", 1).getNodeId();
    var id = copy("web").getId();
    assertThat(holders("web")).containsExactly(first + " COPYING");
    assertThat(RegistryCopies.holdings(world.state(), first))
        .map(Holding::getDownload)
        .containsExactly(true);
    assertThat(ServiceImages.authFor(world.state(), first, id)).isEqualTo(LOGIN);
    assertThat(weakPoints().getFirst().getNodesList()).containsExactly(first);

    report(copy("web"), first, "");
    assertThat(holders("web")).containsExactly(first + " COMPLETE", "a COPYING");
    assertThat(RegistryCopies.holdings(world.state(), "a"))
        .map(Holding::getDownload)
        .containsExactly(false);
    assertThat(List.of(first, "a"))
        .allMatch(
            node -> ServiceImages.authFor(world.state(), node, id).equals(RegistryAuths.NONE));
    report(copy("web"), "a", "");
    assertThat(weakPoints()).isEmpty();
  }

  @Test
  void aDeadNodesReplacementIsSentToTheOtherHolderWhichIsThenCopiedAgain() {
    world.create(spec("web", image(1), "node.hostname!=a")).passWorking(MOMENT);
    finish("web", "");
    var dead = world.slot("web", 1).getNodeId();
    down(dead);
    world.changeLeader().pass(Duration.ofSeconds(20));
    var task = world.live("web").stream().filter(it -> !it.getNodeId().equals(dead)).toList();
    var next = task.getFirst().getNodeId();
    var location = locate(next, task.getFirst().getId());
    assertThat(location.getCopyList()).contains(LAYER);
    assertThat(location.getHoldersList())
        .filteredOn(peer -> !peer.getDown())
        .map(Peer::getNodeId)
        .containsExactly("a");
    assertThat(weakPoints()).hasSize(1);

    world.pass(ImagePlacement.DOWN_MAX);
    assertThat(holders("web")).contains("a COMPLETE", next + " COPYING");
  }

  @Test
  void aServiceWhoseLoginTheRegistryRefusesGetsNothingOfAnotherServicesCopy() {
    run("web", "a");
    finish("web", "");
    assertThat(holders("web")).containsExactly("a COMPLETE", "b COMPLETE");
    world.create(spec("thief", image(1), "node.hostname==c")).pass(DownloadPlacement.PULL_MAX);
    world.pass(MOMENT);
    finish("thief", "denied");
    var task = world.slot("thief", 1).getId();
    assertThat(holders("thief")).containsExactly("c FAILED");
    assertThat(locate("c", task).getCopyList()).isEmpty();
    assertThat(locate("c", world.slot("web", 1).getId()).getCopyList()).isEmpty();
    assertThat(locate("c", "web").getCopyList()).isEmpty();
    assertThat(mayFetchLayer("c", "a")).isFalse();
    assertThat(mayFetchLayer("b", "a")).isTrue();
    assertThat(mayFetchLayer("b", "c")).as("c is no holder").isFalse();

    // Not on a node that has the copy and a task that may use it either.
    run("neighbour", "a");
    assertThat(locate("a", world.slot("neighbour", 1).getId()).getCopyList()).isEmpty();
    assertThat(locate("a", world.slot("web", 1).getId()).getCopyList()).isNotEmpty();
    report(copy("thief"), "a", "");
    assertThat(copy("thief").getImage().getBlobsList()).as("a was not asked").isEmpty();
  }

  @Test
  void aRefusedDownloadIsRepeatedEverMoreRarelyUntilTheServiceGetsANewLogin() {
    world.create(spec("web", image(1))).passWorking(MOMENT);
    var attempts = 0;
    for (var seconds = 0; seconds < 1000; seconds += 5) {
      attempts += holders("web").toString().contains("COPYING") ? 1 : 0;
      finish("web", "the login has expired");
      world.pass(Duration.ofSeconds(5));
    }
    assertThat(attempts).isBetween(7, 9);
    assertThat(weakPoints().getFirst().getAdvice()).endsWith(": the login has expired");
    logIn("web");
    world.pass(MOMENT);
    finish("web", "");
    assertThat(holders("web")).hasSize(2).allMatch(holder -> holder.endsWith("COMPLETE"));
  }

  @Test
  void copiesLastForOneRollbackAndGoWithTheirService() {
    run("web", "a");
    for (var version = 2; version <= 20; version++) {
      finish("web", "");
      deploy(version);
    }
    assertThat(copies("web"))
        .map(copy -> copy.getImage().getId())
        .containsExactlyInAnyOrder(digest("version 19"), digest("version 20"));
    deploy(21);
    assertThat(copy("web").getImage().getId())
        .as("20 was never copied")
        .isEqualTo(digest("version 21"));
    world.removeService("web").passWorking(MOMENT);
    assertThat(RegistryCopies.all(world.state())).isEmpty();
  }

  @Test
  void aServiceWithoutTasksIsCopiedForEachArchitectureOnWhichItCanRun() {
    node("arm", "aarch64");
    node("risc", "riscv64");
    world.create(spec("web", image(1), "node.hostname!=risc")).scale("web", 0).pass(MOMENT);
    assertThat(copies("web"))
        .map(copy -> copy.getArchitecture() + " " + copy.getDownloader())
        .containsExactlyInAnyOrder("aarch64 arm", "x86_64 a");
  }

  @Test
  void aTagWithoutADigestIsNotCopiedAndIsAWeakPointOnOneNode() {
    world.create(spec("web", "reg.example/app:1")).passWorking(MOMENT);
    assertThat(copies("web")).isEmpty();
    assertThat(weakPoints().getFirst().getAdvice()).contains("pinned to a digest");
    world.scale("web", 2).passWorking(MOMENT);
    assertThat(weakPoints()).isEmpty();
  }

  @Test
  void aSingleNodeKeepsNoCopyUntilAnotherJoins() {
    world.removeNode("b").removeNode("c");
    run("web", "a");
    assertThat(copies("web")).isEmpty();
    assertThat(weakPoints().getFirst().getAdvice()).startsWith("Add a second node");
    node("d", "x86_64");
    world.pass(MOMENT);
    assertThat(holders("web")).containsExactly("a COPYING");
  }

  @Test
  void aListOfBlobsForAnotherImageIsAFailure() {
    run("web", "a");
    report(HoldingReport.newBuilder().setDigest(copy("web").getId()).addBlobs(LAYER).build(), "a");
    assertThat(holders("web")).containsExactly("a FAILED");
    assertThat(copy("web").getImage().getBlobsList()).isEmpty();
  }

  @Test
  void aLargeFirstDownloadIsNotRepeatedOnOtherNodes() {
    world.create(spec("web", image(1))).passWorking(MOMENT);
    var first = holders("web");
    world.pass(ImagePlacement.COPY_MAX.multipliedBy(3));
    assertThat(holders("web")).hasSize(1).isEqualTo(first);
    world.pass(ImagePlacement.DOWNLOAD_MAX).pass(Duration.ofSeconds(10));
    assertThat(holders("web")).hasSize(2).anyMatch(holder -> holder.endsWith("FAILED"));
  }

  @Test
  void aCopyThatAlwaysFailsSparesTheRateLimitAndIsListedDespiteTwoReplicas() {
    world.create(spec("web", image(1))).scale("web", 2).passWorking(MOMENT);
    var attempts = 0;
    for (var minutes = 0; minutes < 12 * 60; minutes += 10) {
      attempts += holders("web").toString().contains("COPYING") ? 1 : 0;
      finish("web", "not enough disk space");
      world.pass(Duration.ofMinutes(10));
    }
    assertThat(attempts).isBetween(12, 17);
    assertThat(weakPoints().getFirst().getText()).startsWith("No node is known to have a copy");
  }
}
