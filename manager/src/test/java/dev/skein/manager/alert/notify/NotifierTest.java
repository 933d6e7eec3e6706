package dev.skein.manager.alert.notify;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.alert.query.ChannelProblems;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.AlertChannelSpec;
import dev.skein.proto.v1.AlertChannelStatus;
import dev.skein.proto.v1.AlertFormat;
import dev.skein.proto.v1.AlertMessage;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.OutdatedImage;
import dev.skein.proto.v1.OutdatedImageList;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackRevision;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import io.grpc.Status;
import io.grpc.StatusException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class NotifierTest {
  private static final Problem DOWN =
      Problems.failing(ProblemType.PROBLEM_TYPE_NODE_DOWN, "node", "w1", "It is down.", "Start it.")
          .build();

  private static final OutdatedImage NEWER =
      OutdatedImage.newBuilder().setService("db").setNewer("16.4").build();
  private static final OutdatedImage UNREACHABLE =
      OutdatedImage.newBuilder().setService("db").setUnchecked("no route").setFailed(true).build();

  private final InMemoryStore store = new InMemoryStore();
  private final Map<String, List<AlertMessage>> received = new HashMap<>();
  private final Map<String, Notifier.Served> served = new HashMap<>();
  private final List<Runnable> hanging = new ArrayList<>();
  private Instant now = Instant.parse("2026-03-01T10:00:00Z");
  private List<Problem> problems = List.of();
  private boolean hasQuorum = true;
  private boolean hangs;
  private boolean hasBug;
  private String refusing = "";
  private int messages;
  private Notifier notifier;
  private CompletableFuture<OutdatedImageList> images = found(NEWER);
  private int imageChecks;
  private final Stack.Builder stack = Stack.newBuilder().setId("stack");

  /// As the leader's source, without a tracker.
  private final class Leader implements AlertSource {
    @Override
    public List<AlertChannel> channels() {
      return List.copyOf(store.state().objects(Kinds.ALERT_CHANNEL).values());
    }

    @Override
    public List<Problem> problems() {
      if (hasBug) {
        throw new IllegalStateException("a bug");
      }
      var all = new ArrayList<>(problems);
      all.addAll(ChannelProblems.of(new Observation(store.state(), Map.of(), List.of(), now)));
      return all;
    }

    @Override
    public Future<OutdatedImageList> checkImages() {
      imageChecks++;
      return images;
    }

    @Override
    public Collection<Stack> stacks() {
      return List.of(stack.build());
    }

    @Override
    public void store(AlertChannel channel, AlertChannelStatus status)
        throws StatusException, InterruptedException {
      if (!hasQuorum) {
        throw Status.UNAVAILABLE.asException();
      }
      new LeaderAlerts(store, null, null, () -> now).store(channel, status);
    }
  }

  @BeforeEach
  void start() {
    begin(new Leader());
  }

  private void begin(AlertSource source) {
    served.clear();
    notifier =
        new Notifier(
            store,
            source,
            (channel, message) -> {
              if (channel.getName().equals(refusing)) {
                throw new IOException("the receiver answered 500");
              }
              received.get(channel.getName()).add(message);
            },
            attempt -> {
              if (hangs) {
                hanging.add(attempt);
                hangs = false;
              } else {
                attempt.run();
              }
            },
            () -> AlertMessage.newBuilder().setId("m" + ++messages),
            () -> now,
            () -> now);
  }

  private void add(String name, AlertFormat format) {
    add(name, AlertChannelSpec.newBuilder().setFormat(format));
  }

  private void addWeekly() {
    add("ops", AlertChannelSpec.newBuilder().setOutdatedImages(true));
  }

  private static CompletableFuture<OutdatedImageList> found(OutdatedImage... rows) {
    return CompletableFuture.completedFuture(
        OutdatedImageList.newBuilder().addAllServices(List.of(rows)).build());
  }

  private List<OutdatedImage> reported() {
    return received.get("ops").stream()
        .flatMap(message -> message.getOutdatedImages().getServicesList().stream())
        .toList();
  }

  private void add(String name, AlertChannelSpec.Builder spec) {
    spec.setName(name);
    spec.getAfterBuilder().setSeconds(30);
    var channel = AlertChannel.newBuilder().setId(name).setSpec(spec).build();
    store.propose(ChangeSets.of(now, ChangeSets.create(Kinds.ALERT_CHANNEL, channel))).join();
    received.put(name, new ArrayList<>());
  }

  private void pass(int seconds) throws InterruptedException {
    for (var i = 0; i < seconds; i++) {
      notifier.round(served);
      now = now.plusSeconds(1);
    }
  }

  private List<String> told(String channel) {
    var told = new ArrayList<String>();
    for (var message : received.get(channel)) {
      message.getProblemsList().forEach(it -> told.add("+" + it.getId()));
      message.getRecoveredList().forEach(it -> told.add("-" + it.getId()));
    }
    return told;
  }

  @Test
  void aCopySendsNeitherAlertsNorHeartbeats() throws Exception {
    var copy = Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM);
    copy.getRestorationBuilder().setCopy(true);
    store.commit(ChangeSets.of(now, ChangeSets.create(copy.build())));
    add("ops", AlertFormat.ALERT_FORMAT_JSON);
    add("beat", AlertFormat.ALERT_FORMAT_HEARTBEAT);
    problems = List.of(DOWN);

    pass(120);
    assertThat(received.values()).allMatch(List::isEmpty);

    var real = store.state().clusterOrEmpty().toBuilder().clearRestoration().build();
    store.commit(ChangeSets.of(now, ChangeSets.update(real)));
    pass(120);
    assertThat(received.values()).noneMatch(List::isEmpty);
  }

  @Test
  void aQuietClusterSendsAndWritesNothing() throws Exception {
    add("ops", AlertFormat.ALERT_FORMAT_JSON);
    var index = store.state().index();
    pass(3600);
    assertThat(received.get("ops")).isEmpty();
    assertThat(store.state().index()).isEqualTo(index);
    assertThat(imageChecks).isZero();
  }

  @Test
  void outdatedImagesAreReportedOnceAWeekWhoeverLeads() throws Exception {
    addWeekly();
    for (var day = 0; day < 20; day++) {
      pass(60);
      assertThat(reported()).hasSize(1 + day / 7);
      now = now.plus(Duration.ofDays(1));
      if (day % 10 == 3) {
        begin(new Leader());
      }
    }
    assertThat(imageChecks).isEqualTo(3);
  }

  @Test
  void aReportSurvivesLeaderChangesDuringTheCheckTheWriteAndTheDelivery() throws Exception {
    addWeekly();
    images = new CompletableFuture<>();
    pass(60);
    images = found(NEWER);
    hasQuorum = false;
    begin(new Leader());
    pass(60);
    hasQuorum = true;
    hangs = true;
    begin(new Leader());
    pass(60);
    assertThat(reported()).isEmpty();
    begin(new Leader());
    pass(600);
    assertThat(reported()).containsExactly(NEWER);
    assertThat(imageChecks).isEqualTo(3);
  }

  @Test
  void aSlowCheckDelaysNoAlert() throws Exception {
    addWeekly();
    images = new CompletableFuture<>();
    problems = List.of(DOWN);
    pass(31);
    assertThat(told("ops")).containsExactly("+node-down/w1");
  }

  @Test
  void anUnsentReportAndUnsentAlertsKeepEachOther() throws Exception {
    addWeekly();
    refusing = "ops";
    images = new CompletableFuture<>();
    problems = List.of(DOWN);
    pass(60);
    images.complete(found(NEWER).join());
    pass(60);
    problems = List.of();
    pass(120);
    refusing = "";
    pass(120);
    assertThat(told("ops")).containsExactly("+node-down/w1", "-node-down/w1");
    assertThat(reported()).containsExactly(NEWER);
  }

  @Test
  void aFailedCheckIsRepeatedOnceBeforeItIsReported() throws Exception {
    addWeekly();
    images = found(UNREACHABLE);
    pass(60);
    images = found(NEWER);
    pass(600);
    assertThat(reported()).containsExactly(NEWER);
    now = now.plus(ImageReport.PERIOD);
    images = found(UNREACHABLE);
    pass(600);
    assertThat(reported()).containsExactly(NEWER, UNREACHABLE);
    assertThat(imageChecks).isEqualTo(4);
  }

  @Test
  void aWeekWithoutUpdatesSendsNothing() throws Exception {
    addWeekly();
    images = found(OutdatedImage.newBuilder().setUnchecked("a cluster image").build());
    pass(600);
    assertThat(received.get("ops")).isEmpty();
    assertThat(imageChecks).isOne();
  }

  @Test
  void aLongReportIsCutAndCounted() throws Exception {
    addWeekly();
    images =
        found(Collections.nCopies(ImageReport.LISTED_MAX + 3, NEWER).toArray(OutdatedImage[]::new));
    pass(5);
    assertThat(reported()).hasSize(ImageReport.LISTED_MAX);
    assertThat(received.get("ops").getFirst().getOutdatedImages().getOmitted()).isEqualTo(3);
  }

  @Test
  void theNextLeaderSendsAMessageThatWasUnderWayWithTheSameId() throws Exception {
    add("ops", AlertFormat.ALERT_FORMAT_JSON);
    problems = List.of(DOWN);
    hangs = true;
    pass(40);
    assertThat(received.get("ops")).isEmpty();
    begin(new Leader());
    pass(600);
    assertThat(told("ops")).containsExactly("+node-down/w1");
    assertThat(received.get("ops").getFirst().getId()).isEqualTo("m1");
  }

  @Test
  void aChannelThatHangsDelaysNoOther() throws Exception {
    add("a", AlertFormat.ALERT_FORMAT_JSON);
    add("b", AlertFormat.ALERT_FORMAT_JSON);
    problems = List.of(DOWN);
    hangs = true;
    pass(31);
    assertThat(hanging).hasSize(1);
    assertThat(List.of(told("a"), told("b")))
        .containsExactlyInAnyOrder(List.of(), List.of("+node-down/w1"));
  }

  @Test
  void aChannelThatFailsIsAProblemForTheOthersAndCatchesUp() throws Exception {
    add("broken", AlertFormat.ALERT_FORMAT_JSON);
    add("ops", AlertFormat.ALERT_FORMAT_JSON);
    refusing = "broken";
    problems = List.of(DOWN);
    pass(120);
    assertThat(told("ops")).containsExactly("+node-down/w1", "+channel-failing/broken");
    assertThat(received.get("ops").getLast().getProblems(0).getCause()).contains("answered 500");
    problems = List.of();
    pass(120);
    refusing = "";
    pass(120);
    assertThat(told("broken")).containsExactly("+node-down/w1", "-node-down/w1");
    assertThat(told("ops")).endsWith("-node-down/w1", "-channel-failing/broken");
  }

  @Test
  void aRoundThatThrowsEndsNoNotifications() throws Exception {
    add("ops", AlertFormat.ALERT_FORMAT_JSON);
    problems = List.of(DOWN);
    hasBug = true;
    pass(1);
    hasBug = false;
    pass(40);
    assertThat(told("ops")).containsExactly("+node-down/w1");
  }

  @Test
  void aHeartbeatIsSentEachMinuteButOnlyWithAQuorum() throws Exception {
    add("pulse", AlertFormat.ALERT_FORMAT_HEARTBEAT);
    problems = List.of(DOWN);
    pass(150);
    assertThat(received.get("pulse")).hasSize(3);
    assertThat(told("pulse")).isEmpty();
    hasQuorum = false;
    pass(600);
    assertThat(received.get("pulse")).hasSize(3);
    hasQuorum = true;
    pass(1);
    assertThat(received.get("pulse")).hasSize(4);
  }

  @Test
  void aManagerWithoutALeaderTellsThatAndTheRecoveryAfterItsRestart(@TempDir Path files)
      throws Exception {
    add("ops", AlertFormat.ALERT_FORMAT_JSON);
    add("pulse", AlertFormat.ALERT_FORMAT_HEARTBEAT);
    begin(new LeaderlessAlerts(store, "m1", () -> hasQuorum, files, () -> now));
    pass(60);
    hasQuorum = false;
    pass(5);
    hasQuorum = true;
    pass(60);
    assertThat(told("ops")).as("an election").isEmpty();
    hasQuorum = false;
    pass(600);
    assertThat(told("ops")).singleElement().asString().startsWith("+quorum-lost/");
    hasQuorum = true;
    begin(new LeaderlessAlerts(store, "m1", () -> hasQuorum, files, () -> now));
    pass(600);
    assertThat(told("ops")).hasSize(2).last().asString().startsWith("-quorum-lost/");
    assertThat(received.get("pulse")).isEmpty();
  }

  private StackRevision.Builder addRevision(DeploymentState state) {
    var number = stack.getRevisionsCount() + 1;
    var revision = stack.addRevisionsBuilder().setNumber(number).setState(state);
    revision.getTimeoutBuilder().setSeconds(600);
    return revision.setCreatedAt(Times.timestamp(now));
  }

  private List<String> announced(String channel) {
    return received.get(channel).stream()
        .flatMap(message -> message.getDeploymentsList().stream())
        .map(each -> each.getRevision() + " " + each.getResult().name().substring(18))
        .toList();
  }

  @Test
  void eachDeploymentIsAnnouncedOnceWhenItEndsWhoeverLeads() throws Exception {
    addRevision(DeploymentState.DEPLOYMENT_STATE_DEPLOYED);
    pass(1);
    add("ops", AlertChannelSpec.newBuilder().setDeployments(true));
    add("pager", AlertFormat.ALERT_FORMAT_JSON);
    addRevision(DeploymentState.DEPLOYMENT_STATE_DEPLOYED).clearTimeout();
    addRevision(DeploymentState.DEPLOYMENT_STATE_SUPERSEDED);
    var running = addRevision(DeploymentState.DEPLOYMENT_STATE_DEPLOYING);
    pass(60);
    assertThat(received.get("ops")).isEmpty();

    running.setState(DeploymentState.DEPLOYMENT_STATE_FAILED);
    pass(5);
    addRevision(DeploymentState.DEPLOYMENT_STATE_DEPLOYED).setRestores(1);
    begin(new Leader());
    pass(60);
    begin(new Leader());
    pass(60);

    assertThat(announced("ops")).containsExactly("4 FAILED", "5 ROLLED_BACK");
    assertThat(received.get("pager")).isEmpty();
  }

  @Test
  void announcementsOutlastAnOutageOfTheReceiverInMessagesOfLimitedSize() throws Exception {
    add("ops", AlertChannelSpec.newBuilder().setDeployments(true));
    refusing = "ops";
    for (var i = 0; i < 6; i++) {
      addRevision(DeploymentState.DEPLOYMENT_STATE_DEPLOYED);
    }
    pass(5);
    problems = List.of(DOWN);
    pass(120);
    refusing = "";
    pass(180);

    assertThat(announced("ops")).hasSize(6).doesNotHaveDuplicates().isSorted();
    assertThat(told("ops")).containsExactly("+node-down/w1");
    assertThat(received.get("ops"))
        .extracting(AlertMessage::getDeploymentsCount)
        .containsExactly(4, 2);
  }
}
