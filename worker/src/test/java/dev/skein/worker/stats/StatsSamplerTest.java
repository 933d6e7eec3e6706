package dev.skein.worker.stats;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.skein.host.cgroup.TaskUsage;
import dev.skein.ingress.MeshStats;
import dev.skein.ingress.PortKey;
import dev.skein.metrics.LatencyHistogram;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.NodeUsage;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.ProxyStats;
import dev.skein.proto.v1.ServiceTraffic;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStats;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.worker.agent.task.WorkerTask;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Rates out of counters. The clock, the tasks' counters and the machine's are the test's.
final class StatsSamplerTest {
  private static final long SECOND = 1_000_000_000;

  private final Map<String, WorkerTask> tasks = new HashMap<>();
  private final Map<String, TaskUsage> used = new HashMap<>();
  private final List<MeshStats.Port> ports = new ArrayList<>();
  private final ProxyStats.Builder http = ProxyStats.newBuilder();
  private HostCounters machine = new HostCounters(0, 0, 0, 0, 0, 0);
  private long now;
  private int context;
  private long readingTakesNanos;
  private final StatsSampler sampler = new StatsSampler(() -> now, () -> machine);

  /// A new context lets no sample be skipped.
  private NodeStats sampleAfter(long seconds) {
    context++;
    return Objects.requireNonNull(checkAfter(seconds));
  }

  private @Nullable NodeStats checkAfter(long seconds) {
    now += seconds * SECOND;
    return sampler.sample(tasks, this::usage, new MeshStats(ports), http.build(), context);
  }

  /// Lets the machine and its task `a` use CPU time for a period.
  private @Nullable NodeStats checkAfterUsing(long millis) {
    machine = new HostCounters(machine.cpuNanos() + millis * 1_000_000, 0, 0, 0, 0, 0);
    used.put("a", new TaskUsage(Duration.ofNanos(machine.cpuNanos()), 1, 1, 0, 0));
    return checkAfter(2);
  }

  private void becomeIdle() {
    task("a", TaskState.TASK_STATE_RUNNING, null);
    assertThat(checkAfterUsing(20)).isNotNull();
    assertThat(checkAfterUsing(20)).as("the first rates of a new task").isNotNull();
    assertThat(checkAfterUsing(20)).isNull();
  }

  private TaskUsage usage(String taskId) throws IOException {
    now += readingTakesNanos;
    var usage = used.get(taskId);
    if (usage == null) {
      throw new IOException("task " + taskId + " has ended");
    }
    return usage;
  }

  private void task(String id, TaskState state, @Nullable TaskUsage usage) {
    var assigned = AssignedTask.newBuilder();
    assigned.getTaskBuilder().setId(id);
    var status = TaskStatus.newBuilder().setState(state).build();
    tasks.put(
        id,
        new WorkerTask(
            assigned.build(),
            status,
            TaskState.TASK_STATE_RUNNING,
            WorkerTask.Operation.NONE,
            true,
            false,
            null,
            false,
            null));
    if (usage == null) {
      used.remove(id);
    } else {
      used.put(id, usage);
    }
  }

  private static TaskUsage usage(long cpuMillis, long memory, long read, long written) {
    return new TaskUsage(Duration.ofMillis(cpuMillis), memory, 3, read, written);
  }

  private static MeshStats.Port port(String service, int number, int open, int held, long total) {
    var key = new PortKey(number, Protocol.PROTOCOL_TCP);
    return new MeshStats.Port(
        service,
        key,
        open,
        held,
        total,
        total * 100,
        total * 1000,
        0,
        0,
        0,
        new LatencyHistogram());
  }

  @Test
  void aTasksRatesAreItsCountersDifferencesPerSecond() {
    task("a", TaskState.TASK_STATE_RUNNING, usage(1_000, 10, 100, 1_000));
    assertThat(sampleAfter(2).getTasksList()).as("there is nothing to compare with").isEmpty();

    task("a", TaskState.TASK_STATE_RUNNING, usage(2_000, 20, 140, 5_000));
    assertThat(sampleAfter(4).getTasksList())
        .containsExactly(
            TaskStats.newBuilder()
                .setTaskId("a")
                .setNanoCpus(SECOND / 4)
                .setMemoryBytes(20)
                .setReadBytesPerSecond(10)
                .setWrittenBytesPerSecond(1_000)
                .setProcesses(3)
                .build());
  }

  @Test
  void countersThatWentBackAreNoNegativeRate() {
    task("a", TaskState.TASK_STATE_RUNNING, usage(1_000, 10, 100, 1_000));
    sampleAfter(2);
    // The process that had read and written has ended, and its counters with it.
    task("a", TaskState.TASK_STATE_RUNNING, usage(900, 10, 0, 0));
    var task = sampleAfter(2).getTasks(0);
    assertThat(task.getNanoCpus()).isZero();
    assertThat(task.getReadBytesPerSecond()).isZero();
    assertThat(task.getWrittenBytesPerSecond()).isZero();
  }

  @Test
  void onlyTasksWithAProcessAreMeasured() {
    task("begins", TaskState.TASK_STATE_STARTING, usage(0, 1, 0, 0));
    task("waits", TaskState.TASK_STATE_READY, usage(0, 1, 0, 0));
    task("failed", TaskState.TASK_STATE_FAILED, usage(0, 1, 0, 0));
    task("just ended", TaskState.TASK_STATE_RUNNING, null);
    sampleAfter(2);
    assertThat(sampleAfter(2).getTasksList())
        .extracting(TaskStats::getTaskId)
        .containsExactly("begins");

    // One that could not be measured once begins anew: its old counters are too old by now.
    task("begins", TaskState.TASK_STATE_RUNNING, null);
    assertThat(sampleAfter(2).getTasksList()).isEmpty();
    task("begins", TaskState.TASK_STATE_RUNNING, usage(8_000, 1, 0, 0));
    assertThat(sampleAfter(2).getTasksList()).isEmpty();
    assertThat(sampleAfter(2).getTasks(0).getNanoCpus()).isZero();
  }

  @Test
  void theMachinesRatesBeginWithTheFirstSample() {
    machine = new HostCounters(3 * SECOND, 77, 20, 40, 60, 80);
    assertThat(sampleAfter(2).getNode())
        .isEqualTo(
            NodeUsage.newBuilder()
                .setNanoCpus(3 * SECOND / 2)
                .setMemoryBytes(77)
                .setReadBytesPerSecond(10)
                .setWrittenBytesPerSecond(20)
                .setReceivedBytesPerSecond(30)
                .setSentBytesPerSecond(40)
                .setRequestsPerSecond(0)
                .setErrorsPerSecond(0)
                .build());
    assertThat(sampleAfter(2).getNode())
        .isEqualTo(
            NodeUsage.newBuilder()
                .setMemoryBytes(77)
                .setRequestsPerSecond(0)
                .setErrorsPerSecond(0)
                .build());
  }

  @Test
  void clientsOutsideAnAllowListAreNoRefusalsOfTheService() {
    var key = new PortKey(80, Protocol.PROTOCOL_TCP);
    ports.add(new MeshStats.Port("web", key, 0, 0, 0, 0, 0, 0, 2, 20, new LatencyHistogram()));
    assertThat(sampleAfter(2).getServices(0).getRefusedPerSecond()).isEqualTo(1);
  }

  @Test
  void theTrafficOfAServiceIsThatOfItsPortsTogether() {
    ports.add(port("web", 80, 3, 1, 10));
    ports.add(port("web", 443, 2, 0, 30));
    ports.add(port("api", 81, 0, 0, 0));
    assertThat(sampleAfter(4).getServicesList())
        .as("a port that is new counts from 0")
        .containsExactly(
            ServiceTraffic.newBuilder().setServiceId("api").build(),
            ServiceTraffic.newBuilder()
                .setServiceId("web")
                .setOpen(5)
                .setWaiting(1)
                .setConnectionsPerSecond(10)
                .setReceivedBytesPerSecond(1_000)
                .setSentBytesPerSecond(10_000)
                .build());

    // One port is closed and its counters with it.
    ports.subList(0, 2).clear();
    ports.add(port("web", 443, 0, 0, 32));
    assertThat(sampleAfter(1).getServicesList())
        .filteredOn(traffic -> traffic.getServiceId().equals("web"))
        .singleElement()
        .satisfies(web -> {
          assertThat(web.getOpen()).isZero();
          assertThat(web.getConnectionsPerSecond()).isZero();
          assertThat(web.getReceivedBytesPerSecond()).isZero();
        });
    ports.set(ports.size() - 1, port("web", 443, 0, 0, 33));
    assertThat(sampleAfter(2).getServices(1).getConnectionsPerSecond())
        .isCloseTo(0.5, within(1e-9));
  }

  @Test
  void samplesThatTakeLongAreTakenLessOftenButLeaveNoGap() {
    sampleAfter(2);
    assertThat(sampler.pauseNanos()).isEqualTo(StatsSampler.PERIOD_NANOS);
    task("a", TaskState.TASK_STATE_RUNNING, usage(0, 0, 0, 0));
    readingTakesNanos = SECOND / 5;
    sampleAfter(2);
    assertThat(sampler.pauseNanos()).isEqualTo(4 * SECOND);
    readingTakesNanos = 2 * SECOND;
    sampleAfter(4);
    assertThat(sampler.pauseNanos()).isEqualTo(6 * SECOND);
    readingTakesNanos = 0;
    sampleAfter(20);
    assertThat(sampler.pauseNanos()).isEqualTo(StatsSampler.PERIOD_NANOS);
  }

  @Test
  void anIdleNodeSamplesEverySixSeconds() {
    becomeIdle();
    assertThat(checkAfterUsing(50)).isNull();
    var sample = Objects.requireNonNull(checkAfterUsing(50));
    assertThat(sample.getTasks(0).getNanoCpus()).isEqualTo(20_000_000);
    assertThat(checkAfterUsing(20)).isNull();
  }

  @Test
  void aBurstOnAnIdleNodeIsSampledAtOnceWithItsFullRateAndSoIsItsEnd() {
    becomeIdle();
    var burst = Objects.requireNonNull(checkAfterUsing(2_000));
    assertThat(burst.getTasks(0).getNanoCpus()).isEqualTo(SECOND);
    assertThat(burst.getNode().getNanoCpus()).isEqualTo(SECOND);
    assertThat(Objects.requireNonNull(checkAfterUsing(0)).getTasks(0).getNanoCpus()).isZero();
  }

  @Test
  void aRisingLoadGetsNoHigherRateThanItHad() {
    becomeIdle();
    assertThat(checkAfterUsing(180)).isNull();
    var sample = Objects.requireNonNull(checkAfterUsing(220));
    assertThat(sample.getTasks(0).getNanoCpus()).isEqualTo(110_000_000);
    assertThat(sample.getNode().getNanoCpus()).isEqualTo(110_000_000);
  }

  @Test
  void aTransferThatNeedsLittleCpuEndsTheIdleTime() {
    becomeIdle();
    machine = new HostCounters(machine.cpuNanos(), 0, 0, 100_000_000, 0, 0);
    assertThat(checkAfter(2))
        .isNotNull()
        .extracting(sample -> sample.getNode().getWrittenBytesPerSecond())
        .isEqualTo(50_000_000L);
  }

  @Test
  void longPausesDoNotAddUpOnAnIdleNode() {
    readingTakesNanos = 180_000_000;
    task("a", TaskState.TASK_STATE_RUNNING, usage(0, 0, 0, 0));
    for (var i = 0; i < 4; i++) {
      now += sampler.pauseNanos();
      assertThat(checkAfter(0)).as("two pauses would take over seven seconds").isNotNull();
    }
  }

  @Test
  void trafficNewTasksAndANewContextEndTheIdleTime() {
    var route = http.addCountersBuilder().setServiceId("web").setHost("shop.test");
    becomeIdle();
    route.setHeld(1);
    assertThat(checkAfterUsing(0)).isNotNull();
    for (var i = 0; i < 2; i++) {
      route.addAnswers(1);
      assertThat(checkAfterUsing(0)).as("answers at a steady rate").isNotNull();
    }
    assertThat(checkAfterUsing(0)).isNotNull();
    assertThat(checkAfterUsing(0)).isNull();
    context++;
    assertThat(checkAfterUsing(0)).isNotNull();
    task("b", TaskState.TASK_STATE_RUNNING, usage(0, 0, 0, 0));
    assertThat(checkAfterUsing(0)).isNotNull();
  }

  @Test
  void aRouteCountsRequestsAndNotItsIdleConnections() {
    http.setOpenConnections(50);
    var route = http.addCountersBuilder().setServiceId("web").setHost("shop.test");
    route.setRequests(40).setActive(3).setHeld(1).setBytesFromClients(20).setBytesToClients(60);
    assertThat(sampleAfter(2).getServicesList())
        .containsExactly(
            ServiceTraffic.newBuilder()
                .setServiceId("web")
                .setOpen(3)
                .setWaiting(1)
                .setRequestsPerSecond(20)
                .setReceivedBytesPerSecond(10)
                .setSentBytesPerSecond(30)
                .build());

    route.setActive(0).setHeld(0);
    assertThat(sampleAfter(2).getServicesList())
        .containsExactly(ServiceTraffic.newBuilder().setServiceId("web").build());
  }

  @Test
  void anHttpPortKeepsItsConnectionsForOlderLeadersAndPassedTlsHasOnlyConnections() {
    ports.add(port("web", 80, 3, 0, 10));
    var port = http.addCountersBuilder().setServiceId("web").setPort(80);
    port.setOpenConnections(3).setConnections(10).setActive(2).setRequests(500);
    var passed = http.addCountersBuilder().setServiceId("web").setHost("db.test");
    passed.setOpenConnections(4).setConnections(6);

    var web = sampleAfter(2).getServices(0);

    assertThat(web.getOpen()).isEqualTo(7);
    assertThat(web.getConnectionsPerSecond()).isEqualTo(8);
    assertThat(web.getHttpConnectionsPerSecond()).isEqualTo(5);
    assertThat(web.getRequestsPerSecond()).isEqualTo(250);
  }

  @Test
  void aTaskWithItsOwnNetworkReportsItsBytes() {
    task("a", TaskState.TASK_STATE_RUNNING, usage(0, 1, 0, 0).withLinks(100, 1_000));
    sampleAfter(2);
    task("a", TaskState.TASK_STATE_RUNNING, usage(0, 1, 0, 0).withLinks(100, 1_400));
    var task = sampleAfter(2).getTasks(0);
    assertThat(task.hasReceivedBytesPerSecond()).isTrue();
    assertThat(task.getReceivedBytesPerSecond()).isZero();
    assertThat(task.getSentBytesPerSecond()).isEqualTo(200);
  }

  @Test
  void answersFrom500AreErrorsOfTheServiceAndOfTheNode() {
    http.addCountersBuilder().setServiceId("api").setRequests(4);
    http.addCountersBuilder()
        .setServiceId("web")
        .setRequests(20)
        .addAllAnswers(List.of(0L, 10L, 0L, 4L, 6L));
    var stats = sampleAfter(2);
    assertThat(stats.getServicesList())
        .map(ServiceTraffic::getErrorsPerSecond)
        .containsExactly(0.0, 3.0);
    assertThat(stats.getNode().getRequestsPerSecond()).isEqualTo(12);
    assertThat(stats.getNode().getErrorsPerSecond()).isEqualTo(3);
  }
}
