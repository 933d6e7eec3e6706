package dev.skein.manager.capacity.usage;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.MeasuredDemand;
import dev.skein.manager.plan.World;
import dev.skein.model.capacity.UsageMetric;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.NodeUsage;
import dev.skein.state.ChangeSets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.function.LongToDoubleFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Node `a` uses half a CPU and 1,024 bytes itself, and runs the service `web`.
class DemandProfileReaderTest {
  private static final int HOUR = 3600;
  private static final int DAY = 24 * HOUR;

  private final World world =
      new World().cluster(0).nodes("a").create(World.replicated("web", 1)).work();
  @TempDir Path root;
  private UsageStore store;

  /// A Friday's midnight.
  private long now = 20_000L * DAY;

  @BeforeEach
  void open() {
    store = new UsageStore(root.resolve("usage"), () -> true);
  }

  /// The replica in slot n has n × 128 bytes.
  private void lead(long seconds, int pause, LongToDoubleFunction cpusAt) {
    var recorder = new UsageRecorder(store);
    for (var end = now + seconds; now < end; now += pause) {
      var report = NodeStats.newBuilder();
      var node = NodeUsage.newBuilder().setNanoCpus(500_000_000).setMemoryBytes(1024);
      for (var task : world.running("web")) {
        var cpus = (long) (cpusAt.applyAsDouble(now) * 1e9);
        var memory = 128L * task.getSlot();
        report
            .addTasksBuilder()
            .setTaskId(task.getId())
            .setNanoCpus(cpus)
            .setMemoryBytes(memory)
            .setReadBytesPerSecond(10)
            .setWrittenBytesPerSecond(20);
        node.setNanoCpus(node.getNanoCpus() + cpus).setMemoryBytes(node.getMemoryBytes() + memory);
      }
      recorder.sample(now, world.state(), Map.of("a", report.setNode(node).build()));
    }
    recorder.sample(now, world.state(), Map.of());
  }

  private UsageSummary read(Duration range) {
    return new DemandProfileReader(store, range, Instant.ofEpochSecond(now + 2))
        .read(world.state());
  }

  private MeasuredDemand demand() {
    return read(DemandProfileReader.RANGE_MAX).demand();
  }

  private static MeasuredDemand.Profile of(
      Map<String, MeasuredDemand.Profile> profiles, String id) {
    return requireNonNull(profiles.get(id));
  }

  @Test
  void aScaledServiceKeepsTheFiguresOfOneReplicaAndGapsAreNoZeros() {
    lead(60, 10, _ -> 0.25);
    world.scale("web", 4).work();
    lead(60, 10, _ -> 0.5);
    now += 60;
    world.scale("web", 0).work();
    lead(90, 10, _ -> 0);

    var measured = read(DemandProfileReader.RANGE_MAX);
    var demand = measured.demand();
    assertThat(demand.stepNames()).hasSize(5).startsWith("00:00 UTC", "00:01 UTC");
    assertThat(demand.measured()).isEqualTo(Duration.ofSeconds(210));
    var replica = of(demand.replicas(), "web");
    assertThat(replica.measured()).isEqualTo(Duration.ofMinutes(2));
    assertThat(IntStream.range(0, 5).mapToDouble(replica::cpus))
        .containsExactly(0.25, 0.5, 0.5, 0.5, 0.5);
    assertThat(replica.memoryBytes(1)).as("the largest").isEqualTo(512);
    assertThat(of(demand.services(), "web").cpus(1)).isEqualTo(2);
    assertThat(of(demand.nodes(), "a").cpus(1)).isEqualTo(2.5);
    assertThat(of(demand.ownLoads(), "a").cpus(1)).isEqualTo(0.5);
    assertThat(of(demand.ownLoads(), "a").memoryBytes(1)).isEqualTo(1024);
    var figures = requireNonNull(measured.figures().get("web"));
    assertThat(figures.typical().getCpus()).isEqualTo(0.375);
    assertThat(figures.peak().getDiskBytes()).isEqualTo(30);
    assertThat(figures.peak().getNetworkBytes()).isEqualTo(UsageMetric.GAP);
    assertThat(demand.warnings()).isEmpty();
  }

  @Test
  void daysFoldIntoTheHoursOfADayAndWeeksIntoThoseOfAWeek() {
    var start = now;
    LongToDoubleFunction busyOnSaturday = time -> time == start + DAY + 14 * HOUR ? 2 : 0.25;
    lead(3 * DAY, HOUR, busyOnSaturday);
    assertThat(demand().steps()).isEqualTo(24);
    assertThat(of(demand().replicas(), "web").cpus(14)).isEqualTo(2);
    assertThat(of(demand().replicas(), "web").cpus(15)).isEqualTo(0.25);

    lead(6 * DAY, HOUR, busyOnSaturday);
    var week = demand();
    assertThat(week.stepNames()).hasSize(168).element(38).isEqualTo("Saturday 14:00 UTC");
    assertThat(of(week.replicas(), "web").cpus(38)).isEqualTo(2);
    assertThat(of(week.replicas(), "web").cpus(14)).isEqualTo(0.25);
    var figures = requireNonNull(read(DemandProfileReader.RANGE_MAX).figures().get("web"));
    assertThat(figures.usualCpus()).isEqualTo(0.25);
    assertThat(figures.peak().getCpus()).isEqualTo(2);
    assertThat(requireNonNull(read(Duration.ofDays(2)).figures().get("web")).peak().getCpus())
        .isEqualTo(0.25);
  }

  @Test
  void nothingMeasuredIsMissingAndASharedMachineHasNoOwnLoad() {
    assertThat(demand().steps()).isEqualTo(1);
    assertThat(demand().replicas()).isEmpty();
    assertThat(demand().nodes()).isEmpty();

    var node = requireNonNull(world.state().node("a")).toBuilder();
    node.getDescriptionBuilder()
        .getEngineBuilder()
        .putLabels(UsageMetric.SHARED_MACHINE_LABEL, "true");
    world.change(ChangeSets.update(node.build()));
    lead(20, 10, _ -> 1);
    assertThat(of(demand().ownLoads(), "a").memoryBytes(0)).isZero();
    assertThat(demand().warnings()).singleElement().asString().contains("share one machine");
  }
}
