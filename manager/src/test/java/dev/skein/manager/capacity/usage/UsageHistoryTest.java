package dev.skein.manager.capacity.usage;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.withinPercentage;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.plan.World;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.capacity.UsageMetric;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.UsageHistory;
import dev.skein.proto.v1.UsageQuery;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.LongUnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Managers with real files and a clock that the test moves. The service `web` runs on node `a`.
class UsageHistoryTest {
  private static final int HOUR = 3600;
  private static final int DAY = 24 * HOUR;
  private static final long START = 20_000L * DAY;

  @TempDir Path root;

  private final World world = new World().cluster(0).nodes("a").create(inStack("web", 1)).work();
  private boolean room = true;
  private long now = START;

  private static ServiceSpec.Builder inStack(String name, int replicas) {
    return World.replicated(name, replicas).putLabels(Stacks.LABEL, "shop");
  }

  private UsageStore manager(String name) {
    return new UsageStore(root.resolve(name), () -> room);
  }

  /// Each running task of `web` has this much memory.
  private Map<String, NodeStats> reports(long memory) {
    var report = NodeStats.newBuilder();
    report.getNodeBuilder().setMemoryBytes(2 * memory).setRequestsPerSecond(1);
    for (var task : world.running("web")) {
      report.addTasksBuilder().setTaskId(task.getId()).setMemoryBytes(memory);
    }
    return Map.of("a", report.build());
  }

  /// One leadership, with a sample every `pause` seconds.
  private void lead(UsageStore store, long seconds, int pause, LongUnaryOperator memoryAt) {
    var recorder = new UsageRecorder(store);
    for (var end = now + seconds; now < end; now += pause) {
      recorder.sample(now, world.state(), reports(memoryAt.applyAsLong(now)));
    }
    recorder.sample(now, world.state(), Map.of());
  }

  private UsageHistory web(UsageStore store, int range) {
    return new UsageChart(store, List.of("web"), now + 2)
        .read(range, List.of(UsageMetric.MEMORY))
        .build();
  }

  private int copy(UsageStore from, UsageStore to) {
    var records = 0;
    for (var again = true; again; ) {
      var answer = new UsageReplication(from).answer(new UsageReplication(to).inventory(now));
      records += answer.getRecordsCount();
      again = new UsageReplication(to).take(answer);
    }
    return records;
  }

  private List<Path> files(String manager) throws IOException {
    try (var files = Files.list(root.resolve(manager))) {
      return files.sorted().toList();
    }
  }

  @Test
  void sixWeeksLeaveFiveInBoundedFilesWithPeaksAndGaps() throws IOException {
    var store = manager("m");
    lead(store, 30 * DAY, HOUR, _ -> 100);
    now += 2 * DAY;
    lead(store, 10 * DAY - HOUR, HOUR, _ -> 100);
    lead(store, HOUR, 10, time -> time == START + 42 * DAY - 600 ? 900 : 100);

    var weeks = web(manager("m"), 35 * DAY);
    assertThat(weeks.getStart().getSeconds()).isEqualTo(START + 7 * DAY);
    assertThat(weeks.getStepSeconds()).isEqualTo(3 * HOUR);
    assertThat(weeks.getMemoryBytesList().subList(0, 23 * 8)).containsOnly(100.0);
    assertThat(weeks.getMemoryBytesList().subList(23 * 8, 25 * 8)).containsOnly(UsageMetric.GAP);
    assertThat(weeks.getMemoryBytesList().subList(25 * 8, 279)).containsOnly(100.0);
    assertThat(weeks.getMemoryBytes(279)).isEqualTo(102);
    assertThat(weeks.getSummaries(0).getPeak()).isEqualTo(900);
    assertThat(weeks.getSummaries(0).getNow()).isEqualTo(100);
    assertThat(files("m"))
        .filteredOn(file -> file.toString().contains("/3600s-"))
        .hasSize(841 - 48);
    for (var range :
        new int[] {300, 901, HOUR, 5 * HOUR, 6 * HOUR, DAY, 2 * DAY, 7 * DAY, 9 * DAY}) {
      var history = web(store, range);
      assertThat(history.getMemoryBytesCount()).isEqualTo(history.getSteps()).isBetween(30, 360);
      assertThat(history.getSteps() * history.getStepSeconds()).isGreaterThanOrEqualTo(range);
      assertThat(history.getMemoryBytesList().getLast()).isGreaterThanOrEqualTo(100);
    }
  }

  @Test
  void aNewLeaderGetsWhatItMissedAndCorrectsItsCoarseSteps() throws IOException {
    var first = manager("first");
    var second = manager("second");
    lead(first, 300, 10, _ -> 100);
    lead(second, HOUR - 300, 10, _ -> 700);
    assertThat(web(second, 35 * DAY).getSummaries(0).getAverage()).isEqualTo(700);

    copy(first, second);
    lead(second, 10, 10, _ -> 650);
    assertThat(web(second, 35 * DAY).getSummaries(0).getAverage()).isEqualTo(650);

    var joined = manager("joined");
    for (var follower : List.of(first, joined)) {
      assertThat(copy(second, follower)).isPositive();
      assertThat(copy(second, follower) + copy(follower, second)).isZero();
      for (var range : new int[] {HOUR, DAY, 35 * DAY}) {
        assertThat(web(follower, range)).isEqualTo(web(second, range));
      }
    }
  }

  @Test
  void damageMakesGapsButNoWrongNumbersAndACopyMendsIt() throws IOException {
    var good = manager("good");
    lead(good, 300, 10, time -> 100 + time % 900);
    var expected = web(good, 300);
    var gaps = 0L;
    for (var seed = 0; seed < 6; seed++) {
      var random = new Random(seed);
      var running = manager("m" + seed);
      copy(good, running);
      for (var file : files("m" + seed)) {
        var bytes = Files.readAllBytes(file);
        var at = random.nextInt(bytes.length);
        switch (random.nextInt(8)) {
          case 0 -> bytes = Arrays.copyOf(bytes, at);
          case 1 -> Arrays.fill(bytes, at, Math.min(bytes.length, at + 512), (byte) 0);
          case 2 -> bytes = Files.readAllBytes(files("good").getLast());
          case 3 -> bytes[at] = (byte) ~bytes[at];
          default -> {}
        }
        Files.write(file, bytes);
      }
      var damaged = seed % 2 == 0 ? running : manager("m" + seed);
      var values = web(damaged, 300).getMemoryBytesList();
      for (var i = 0; i < values.size(); i++) {
        assertThat(values.get(i))
            .as("seed %d", seed)
            .isIn(UsageMetric.GAP, expected.getMemoryBytes(i));
      }
      gaps += values.stream().filter(value -> value < 0).count();
      copy(good, damaged);
      assertThat(web(damaged, 300)).as("seed %d", seed).isEqualTo(expected);
    }
    assertThat(gaps).isPositive();
  }

  @Test
  void aCopyMendsAClocksJumpAheadAndAClockSetBackShowsThePresent() throws IOException {
    var store = manager("m");
    var follower = manager("follower");
    lead(store, 1200, 10, _ -> 100);
    copy(store, follower);
    // The fine ring has 2,161 slots, so these steps replace the first ones.
    var jump = 1000 * 21_610 - 1200;
    now += jump;
    lead(store, 600, 10, _ -> 999);
    now -= jump + 600;
    assertThat(web(store, 1200).getMemoryBytesList()).containsOnly(UsageMetric.GAP, 100.0);
    copy(follower, store);
    assertThat(web(store, 1200).getMemoryBytesList()).containsOnly(100.0);

    now -= 600;
    lead(store, 600, 10, _ -> 300);
    copy(store, follower);
    for (var each : List.of(store, follower, manager("m"))) {
      assertThat(web(each, 600).getMemoryBytesList()).containsOnly(300.0);
      assertThat(web(each, 7 * DAY).getSummaries(0).getAverage()).isEqualTo(200);
    }
  }

  @Test
  void aFullDiskMakesAGapAndIsNamed() throws IOException {
    var store = manager("m");
    room = false;
    lead(store, 300, 10, _ -> 100);
    assertThat(store.trouble()).endsWith("is nearly full");
    assertThat(web(store, 300).getMemoryBytesList()).isEmpty();

    room = true;
    lead(store, 10, 10, _ -> 100);
    assertThat(store.trouble()).isEmpty();
    assertThat(web(store, 300).getMemoryBytesList()).endsWith(UsageMetric.GAP, 100.0);

    Files.writeString(root.resolve("file"), "no directory");
    var blocked = manager("file");
    lead(blocked, 10, 10, _ -> 100);
    assertThat(blocked.trouble()).contains("file");
  }

  @Test
  void servicesThatComeAndGoLeaveNoRowsInCoarseSteps() throws IOException {
    var store = manager("m");
    for (var i = 0; i < 6; i++) {
      world.create(World.replicated("brief" + i, 0));
      lead(store, 10, 10, _ -> 100);
      world.removeService("brief" + i).work();
    }
    assertThat(Files.size(root.resolve("m/60s-" + RetentionTier.MINUTE.slot(START))))
        .as("the cluster, the node, web and the last one")
        .isEqualTo(24 + 4 * 58);
  }

  @Test
  void valuesOfAllSizesSurviveTheFormat() throws IOException {
    var random = new Random(1);
    for (var i = 0; i < 200; i++) {
      var values = random.doubles(UsageRow.VALUES, -13, 49).map(x -> Math.pow(2, x)).toArray();
      var peaks = new double[] {0, Double.NaN, 0.5, 512, 1, 2, 3, 4, 5, 6, 7, 8};
      var key = random.nextLong();
      var bytes =
          UsageRecord.encode(
              RetentionTier.HOUR, 0, 1, List.of(new UsageRow(key, 360, values, peaks)));
      var row = UsageRecord.parse(bytes, bytes.length).rows(new long[] {key}).getFirst();
      for (var j = 0; j < values.length; j++) {
        assertThat(row.average()[j]).isCloseTo(values[j], withinPercentage(0.2));
      }
      assertThat(Arrays.toString(row.peak())).isEqualTo(Arrays.toString(peaks));
      bytes[random.nextInt(bytes.length)] ^= (byte) (1 << random.nextInt(8));
      assertThatThrownBy(() -> UsageRecord.parse(bytes, bytes.length))
          .isInstanceOf(IOException.class);
    }
  }

  @Test
  void whatIsNotMeasuredIsAGapAndWhatDoesNotRunIsZero() {
    var routed = World.replicated("routed", 1);
    routed.addRoutesBuilder().setHost("shop.test");
    var cluster = requireNonNull(world.state().cluster()).toBuilder();
    world.change(ChangeSets.update(cluster.setFeatureLevel(FeatureLevels.PROGRAM).build()));
    world.create(routed).create(inStack("idle", 0)).work().nodes("b");
    var older = NodeStats.newBuilder();
    older.getNodeBuilder().setMemoryBytes(5);
    var reports = new HashMap<>(Map.of("b", older.build()));

    assertThat(shown(reports, "idle")).isEqualTo("0 0 0 0 0 0 - -");
    assertThat(UsageSample.of(world.state(), reports)).doesNotContainKeys("a", "web", "routed");
    reports.put("a", NodeStats.getDefaultInstance());
    assertThat(shown(reports, "web")).isEqualTo("- - - - - - - -");

    var newer = reports(100).values().iterator().next().toBuilder();
    newer.getTasksBuilder(0).setReceivedBytesPerSecond(3).setSentBytesPerSecond(4);
    newer.addTasksBuilder().setTaskId(world.slot("routed", 1).getId()).setMemoryBytes(1);
    newer
        .addServicesBuilder()
        .setServiceId("routed")
        .setSentBytesPerSecond(7)
        .setRequestsPerSecond(8)
        .setErrorsPerSecond(2);
    reports.put("a", newer.build());
    assertThat(shown(reports, "web")).isEqualTo("0 100 0 0 3 4 - -");
    assertThat(shown(reports, "routed")).isEqualTo("0 1 0 0 0 7 8 2");
    assertThat(shown(reports, "a")).isEqualTo("0 200 0 0 0 0 1 0");
    assertThat(shown(reports, "cluster")).isEqualTo("0 205 0 0 0 0 - -");

    older.addServicesBuilder().setServiceId("routed").setSentBytesPerSecond(2);
    reports.put("b", older.build());
    assertThat(shown(reports, "routed")).isEqualTo("0 1 0 0 0 9 - -");
  }

  private String shown(Map<String, NodeStats> reports, String id) {
    return String.join(
        " ",
        Arrays.stream(UsageSample.of(world.state(), reports).getOrDefault(id, new double[0]))
            .limit(UsageRow.PART)
            .mapToObj(value -> Double.isNaN(value) ? "-" : Long.toString((long) value))
            .toList());
  }

  @Test
  void theClusterTotalCountsASharedMachineOnce() {
    for (var name : List.of("b", "c", "silent")) {
      world.node(
          name,
          node -> {
            node.getDescriptionBuilder()
                .getEngineBuilder()
                .putLabels(UsageMetric.SHARED_MACHINE_LABEL, "true");
            return node;
          });
    }
    var builder = NodeStats.newBuilder();
    builder
        .getNodeBuilder()
        .setNanoCpus(2_000_000_000L)
        .setMemoryBytes(100)
        .setReadBytesPerSecond(10)
        .setWrittenBytesPerSecond(20)
        .setSentBytesPerSecond(3)
        .setRequestsPerSecond(1);
    var report = builder.build();
    var reports = new HashMap<>(Map.of("b", report, "c", report));
    reports.put("silent", NodeStats.getDefaultInstance());
    assertThat(shown(reports, "b")).isEqualTo("2 100 10 20 0 3 1 0");
    assertThat(shown(reports, "cluster")).isEqualTo("2 100 10 20 0 6 2 0");

    reports.put("a", report);
    assertThat(shown(reports, "cluster")).isEqualTo("4 200 20 40 0 9 3 0");
  }

  @Test
  void aDeployerReadsItsStacksAndTheMachinesButNoOtherService() throws Exception {
    world.create(inStack("idle", 0)).create(World.replicated("foreign", 0)).work();
    var store = manager("m");
    lead(store, 20, 2, _ -> 100);
    var service =
        new UsageService(new InMemoryStore(), store, () -> Instant.ofEpochSecond(now + 2));
    var deployer = Principal.newBuilder().setRole(UserRole.USER_ROLE_DEPLOYER);
    var stranger = ReadScope.of(deployer.addStacks("other").build(), world.state());
    var owner = ReadScope.of(deployer.addStacks("shop").build(), world.state());
    var query = UsageQuery.newBuilder().setRangeSeconds(300);

    assertThat(service.history(query.build(), ReadScope.all(world.state())).getRequestsList())
        .endsWith(1.0);
    var nodes = service.history(query.build(), owner);
    assertThat(nodes.getMemoryBytesList()).endsWith(UsageMetric.GAP, 200.0, 200.0);
    assertThat(nodes.getRequestsList()).isEmpty();
    var shop = query.setStack("shop").build();
    assertThat(service.history(shop, owner).getMemoryBytesList()).endsWith(100.0);
    assertThatThrownBy(() -> service.history(shop, stranger)).hasMessage("stack shop not found");
    assertThatThrownBy(() -> service.history(query.setService("foreign").build(), owner))
        .hasMessage("service foreign not found");
  }
}
