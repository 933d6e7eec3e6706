package dev.skein.chaos.gate;

import static dev.skein.chaos.gate.Expectation.nothing;
import static dev.skein.chaos.gate.Expectation.raises;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_CLOCK_WRONG;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_DISK_FILLING;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_MANAGER_UNREACHABLE;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_NODE_DOWN;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_PORT_REFUSES;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_PROXY_DOWN;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_REPLICAS_FAILING;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_RUNTIME_DOWN;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_SLOW_WRITES;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_TWO_MANAGERS;

import dev.skein.chaos.fault.Fault;
import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.gate.Expectation.Nothing;
import dev.skein.chaos.gate.Expectation.Raises;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/// One kind of fault of the gate.
///
/// @param name for the matrix
/// @param fault as in the catalogue
/// @param target the affected node or nodes
/// @param holdMin minimum duration
/// @param holdMax maximum duration
/// @param variants options, of which each injection uses one set in turn; one empty map for none
/// @param count injections in a full run
/// @param shortCount injections in a short run
/// @param lostMax maximum lost calls per injection, over new connections through unaffected nodes
/// @param lostInEachHold whether calls go on failing while the fault lasts, so that `lostMax` is
///   for each `holdMax`; otherwise a longer hold may cost no more calls
/// @param https whether the calls are those of [FrontDoor], which count at affected nodes too
/// @param expects what a channel is told if the last variant lasts
public record Row(
    String name,
    String fault,
    Target target,
    Duration holdMin,
    Duration holdMax,
    List<Map<String, String>> variants,
    int count,
    int shortCount,
    int lostMax,
    boolean lostInEachHold,
    boolean https,
    Expectation expects) {

  /// The target of a fault.
  enum Target {
    LEADER,
    FOLLOWER,
    /// All managers at the same time.
    MANAGERS,
    WORKER
  }

  private static final Duration NONE = Duration.ZERO;
  private static final List<Map<String, String>> PLAIN = List.of(Map.of());

  /// A replica that dies or is cut off loses the calls that it has: at most one from each of the
  /// five other nodes, which make one call at a time. Later calls find another replica.
  private static final int CALLS_OF_THE_REPLICA = 5;

  /// A replica that hangs takes calls without answering, until two health checks have failed. Each
  /// of the five other nodes may lose two calls meanwhile: callers with kept connections stay with
  /// the other replica, so new connections go to the hanging one.
  private static final int CALLS_UNTIL_UNHEALTHY = 10;

  /// A call to a replica that is half a second away takes several round trips. One call from each
  /// other node may exceed the probe's timeout.
  private static final int CALLS_TOO_SLOW = 5;

  /// The kept connection of each of the five other nodes may lead to the lost replica. Its next
  /// call then fails, and so may the one after it, if a hanging replica takes the new connection.
  private static final int CALLS_OF_KEPT_CONNECTIONS = 10;

  /// A proxy that dies takes its connections along: each of its node's two callers has one.
  private static final int CALLS_OF_THE_PROXY = 1;

  /// Without a proxy, a caller loses its connection, and then one call in each 15 s. After the
  /// fault, the daemon's pause before the next start may cost further calls.
  private static final int CALLS_WITHOUT_A_PROXY = 3;

  private static final Raises DOWN = raises(PROBLEM_TYPE_NODE_DOWN);
  private static final Raises UNREACHABLE =
      raises(PROBLEM_TYPE_MANAGER_UNREACHABLE, PROBLEM_TYPE_NODE_DOWN);
  private static final Raises CLOCK = raises(PROBLEM_TYPE_CLOCK_WRONG);
  private static final Raises WITNESS = raises(PROBLEM_TYPE_REPLICAS_FAILING).of("witness-.*");

  /// A leader with a bad network either leads slowly, or is replaced. Then it is hardly heard, or
  /// its mesh reaches no replica in time.
  private static final Raises SLOW_OR_LOST =
      raises(
              PROBLEM_TYPE_SLOW_WRITES,
              PROBLEM_TYPE_MANAGER_UNREACHABLE,
              PROBLEM_TYPE_NODE_DOWN,
              PROBLEM_TYPE_PORT_REFUSES)
          .of(".*");

  private static final Expectation SILENCE = new Expectation.Silence();
  private static final Nothing REPAIRED = nothing("the daemon repairs it within seconds");
  private static final Nothing NEW_PROXY = nothing("a new proxy serves within seconds");

  /// These services allow one replica on each worker, so no other node takes a worker's replica.
  private static final String HOMELESS =
      "replicas-failing/(%s|%s)".formatted(Services.PUBLISHED, FrontDoor.SERVICE);

  private static final Nothing DRAINED = nothing("a drain is planned").besides(HOMELESS);

  /// The rows whose expectations the short run checks.
  private static final Set<String> CHECKED_IN_SHORT_RUN =
      Set.of("kill the leader", "crash a worker", "a worker's tasks hang");

  /// Faults of managers cost no calls: replicas and the other nodes' meshes keep working.
  ///
  /// The short run has one fault of each family, and the faults that no cheaper test covers.
  /// CONTRIBUTING.md names the tests that cover the others.
  private static final List<Row> WITHOUT_STANDBYS =
      List.of(
          row("kill the leader", "kill", Target.LEADER, 800, 1500, PLAIN, 14, 1, DOWN),
          row("kill a follower", "kill", Target.FOLLOWER, 500, 1500, PLAIN, 6, 0, DOWN),
          row("kill all managers", "kill", Target.MANAGERS, 200, 500, PLAIN, 2, 0, SILENCE),
          row(
                  "crash a worker",
                  "crash",
                  Target.WORKER,
                  4000,
                  5000,
                  PLAIN,
                  2,
                  1,
                  DOWN.inOneMessage())
              .costing(CALLS_OF_THE_REPLICA),
          row("pause the leader", "pause", Target.LEADER, 300, 5000, PLAIN, 8, 1, DOWN),
          row("cut off the leader", "partition", Target.LEADER, 1500, 4000, PLAIN, 4, 1, DOWN),
          row("cut off a follower", "partition", Target.FOLLOWER, 1000, 3000, PLAIN, 2, 0, DOWN),
          row("leader hears nobody", "partition.in", Target.LEADER, 1500, 4000, PLAIN, 3, 0, DOWN),
          row(
              "nobody hears the leader",
              "partition.out",
              Target.LEADER,
              1500,
              4000,
              PLAIN,
              3,
              0,
              DOWN),
          row(
              "leader and one follower cut",
              "partition",
              Target.LEADER,
              2000,
              4000,
              List.of(Map.of("peers", "m1"), Map.of("peers", "m2"), Map.of("peers", "m3")),
              3,
              0,
              UNREACHABLE.of("m.")),
          row(
              "reset the leader's connections",
              "reset",
              Target.LEADER,
              500,
              2000,
              PLAIN,
              2,
              0,
              DOWN),
          row(
              "the leader loses packets",
              "loss",
              Target.LEADER,
              2000,
              5000,
              List.of(Map.of("percent", "5"), Map.of("percent", "20"), Map.of("percent", "50")),
              3,
              1,
              SLOW_OR_LOST),
          row(
              "the leader's network is slow",
              "rate",
              Target.LEADER,
              2000,
              4000,
              List.of(Map.of(), Map.of("kbit", "100"), Map.of("kbit", "10")),
              2,
              0,
              SLOW_OR_LOST),
          row(
              "the leader is far away",
              "delay",
              Target.LEADER,
              3000,
              5000,
              List.of(Map.of("ms", "20", "jitter", "10")),
              2,
              1,
              nothing("20 ms delay no write noticeably")),
          row(
              "the leader is very far away",
              "delay",
              Target.LEADER,
              3000,
              5000,
              List.of(Map.of("ms", "100"), Map.of("ms", "500")),
              2,
              0,
              SLOW_OR_LOST.orMended()),
          row(
                  "a worker is far away",
                  "delay",
                  Target.WORKER,
                  3000,
                  5000,
                  List.of(Map.of("ms", "500", "jitter", "100")),
                  1,
                  0,
                  nothing("its heartbeats arrive in time, and its replica answers"))
              .costingInEachHold(CALLS_TOO_SLOW),
          row(
              "a bridge is removed",
              "overlay.bridge",
              Target.FOLLOWER,
              0,
              0,
              PLAIN,
              2,
              0,
              REPAIRED),
          row("wrong FDB entries", "overlay.fdb", Target.FOLLOWER, 0, 0, PLAIN, 2, 0, REPAIRED),
          row(
              "kill while connecting a task",
              "overlay.kill",
              Target.FOLLOWER,
              0,
              0,
              PLAIN,
              3,
              0,
              nothing("the daemon is back within seconds")),
          row("power cut of the leader", "power.cut", Target.LEADER, 500, 1500, PLAIN, 3, 1, DOWN),
          row(
              "power cut of all managers",
              "power.cut",
              Target.MANAGERS,
              200,
              500,
              PLAIN,
              2,
              0,
              SILENCE),
          row("the leader's disk fails", "disk.fail", Target.LEADER, 1500, 3000, PLAIN, 2, 0, DOWN),
          row(
              "the leader can't fsync",
              "disk.sync-fail",
              Target.LEADER,
              1500,
              3000,
              PLAIN,
              2,
              1,
              DOWN),
          row(
              "the leader's disk is full",
              "disk.full",
              Target.LEADER,
              2000,
              4000,
              PLAIN,
              2,
              0,
              raises(PROBLEM_TYPE_NODE_DOWN, PROBLEM_TYPE_DISK_FILLING)),
          row(
              "the leader's disk hangs",
              "disk.freeze",
              Target.LEADER,
              3000,
              8000,
              PLAIN,
              3,
              1,
              UNREACHABLE),
          row(
              "the leader's disk stutters",
              "disk.slow",
              Target.LEADER,
              2000,
              4000,
              List.of(Map.of(), Map.of("ms", "500")),
              2,
              0,
              raises(PROBLEM_TYPE_SLOW_WRITES).of(".*")),
          row("a torn log", "log.torn", Target.FOLLOWER, 500, 1000, PLAIN, 2, 0, DOWN.orMended()),
          row(
              "a flipped bit in a log",
              "log.flip",
              Target.FOLLOWER,
              500,
              1000,
              PLAIN,
              2,
              0,
              DOWN.orMended()),
          row(
              "a flipped bit in a snapshot",
              "snapshot.flip",
              Target.FOLLOWER,
              500,
              1000,
              PLAIN,
              2,
              0,
              DOWN),
          row(
              "the leader's clock is wrong",
              "clock.offset",
              Target.LEADER,
              2000,
              4000,
              List.of(
                  Map.of("by", "+30s"),
                  Map.of("by", "-30s"),
                  Map.of("by", "+1h"),
                  Map.of("by", "-1h")),
              4,
              1,
              CLOCK),
          row(
              "the leader's clock jumps",
              "clock.jump",
              Target.LEADER,
              7000,
              9000,
              PLAIN,
              2,
              0,
              CLOCK.of(".*")),
          row(
              "a worker's clock jumps",
              "clock.jump",
              Target.WORKER,
              7000,
              9000,
              PLAIN,
              2,
              0,
              CLOCK),
          row(
              "the leader's files are used up",
              "mesh.full",
              Target.LEADER,
              4000,
              6000,
              List.of(Map.of("port", Integer.toString(Services.CROWDED_PORT))),
              2,
              1,
              raises(PROBLEM_TYPE_PORT_REFUSES).of(Services.CROWDED)),
          row(
              "the mesh's table is flushed",
              "mesh.flush",
              Target.FOLLOWER,
              500,
              1000,
              PLAIN,
              2,
              0,
              REPAIRED),
          row(
                  "a worker is hostile",
                  "hostile",
                  Target.WORKER,
                  6000,
                  8000,
                  PLAIN,
                  2,
                  1,
                  nothing("only the node itself and its replicas may suffer")
                      .besides(".*/NODE|" + HOMELESS))
              .costing(CALLS_OF_THE_REPLICA),
          row(
              "kill containerd",
              "containerd.kill",
              Target.WORKER,
              500,
              1500,
              PLAIN,
              2,
              1,
              raises(PROBLEM_TYPE_RUNTIME_DOWN)),
          row("kill a shim", "shim.kill", Target.WORKER, 500, 1500, PLAIN, 2, 0, WITNESS),
          row(
              "the registry is gone",
              "registry.gone",
              Target.WORKER,
              500,
              1500,
              PLAIN,
              2,
              0,
              WITNESS),
          row(
              "the disk fills during a pull",
              "pull.disk-full",
              Target.WORKER,
              500,
              1500,
              PLAIN,
              2,
              0,
              WITNESS),
          row(
              "demote and promote",
              "demote",
              Target.FOLLOWER,
              500,
              1500,
              PLAIN,
              4,
              1,
              raises(PROBLEM_TYPE_TWO_MANAGERS).of("quorum")),
          row(
              "hand over leadership",
              "lead",
              Target.FOLLOWER,
              500,
              500,
              PLAIN,
              12,
              1,
              nothing("a hand-over is planned")),
          row("drain a worker", "drain", Target.WORKER, 5000, 7000, PLAIN, 3, 0, DRAINED),
          row("cut off a worker", "partition", Target.WORKER, 4000, 6000, PLAIN, 3, 1, DOWN)
              .costing(CALLS_OF_THE_REPLICA),
          row(
                  "kill a task",
                  "task.kill",
                  Target.WORKER,
                  0,
                  0,
                  PLAIN,
                  2,
                  0,
                  nothing("a first crash is an accident, and the task is replaced")
                      .withHealthyTasks())
              .costing(CALLS_OF_THE_REPLICA),
          row(
                  "a worker's tasks hang",
                  HangingTasks.FAULT.name(),
                  Target.WORKER,
                  5000,
                  7000,
                  PLAIN,
                  2,
                  1,
                  raises(PROBLEM_TYPE_REPLICAS_FAILING).of(HangingTasks.SERVICE))
              .costing(CALLS_UNTIL_UNHEALTHY),
          move("source", "copying", "crash"),
          move("source", "stopping", "kill"),
          move("source", "finishing", "power.cut"),
          move("source", "switching", "power.cut").lastingUntilDown(),
          move("target", "copying", "power.cut"),
          move("target", "stopping", "crash").lastingUntilDown(),
          move("target", "finishing", "kill"),
          move("target", "switching", "power.cut", "kill").inShortRun(),
          move("leader", "copying", "kill"),
          move("leader", "stopping", "crash"),
          move("leader", "finishing", "power.cut"),
          move("leader", "switching", "kill"),
          row("HTTPS: kill the leader", "kill", Target.LEADER, 800, 1500, PLAIN, 3, 0, DOWN)
              .overHttps(),
          row(
                  "HTTPS: a rolling update",
                  "route.update",
                  Target.WORKER,
                  0,
                  0,
                  PLAIN,
                  2,
                  1,
                  nothing("an update is planned"))
              .overHttps(),
          row("HTTPS: drain a worker", "drain", Target.WORKER, 5000, 7000, PLAIN, 2, 0, DRAINED)
              .overHttps(),
          row(
                  "HTTPS: flood the leader",
                  "route.flood",
                  Target.LEADER,
                  4000,
                  6000,
                  PLAIN,
                  2,
                  0,
                  nothing("other clients are served"))
              .overHttps(),
          row("HTTPS: kill a proxy", "proxy.kill", Target.WORKER, 500, 1000, PLAIN, 3, 1, NEW_PROXY)
              .overHttps()
              .costing(CALLS_OF_THE_PROXY),
          row(
                  "HTTPS: kill a proxy under load",
                  "proxy.kill-busy",
                  Target.WORKER,
                  0,
                  0,
                  PLAIN,
                  2,
                  1,
                  NEW_PROXY)
              .overHttps()
              .costing(CALLS_OF_THE_PROXY),
          row(
                  "HTTPS: every new proxy is killed",
                  "proxy.kill-all",
                  Target.WORKER,
                  5000,
                  10_000,
                  PLAIN,
                  1,
                  0,
                  raises(PROBLEM_TYPE_PROXY_DOWN))
              .overHttps()
              .costingInEachHold(CALLS_WITHOUT_A_PROXY));

  public static final List<Row> ALL =
      Stream.concat(WITHOUT_STANDBYS.stream(), StandbyRows.all().stream()).toList();

  private static Row row(
      String name,
      String fault,
      Target target,
      int holdMinMs,
      int holdMaxMs,
      List<Map<String, String>> variants,
      int count,
      int shortCount,
      Expectation expects) {
    return new Row(
        name,
        fault,
        target,
        NONE.plusMillis(holdMinMs),
        NONE.plusMillis(holdMaxMs),
        variants,
        count,
        shortCount,
        0,
        false,
        false,
        expects);
  }

  /// A node dies in a phase of a volume's move, once by each of the faults.
  private static Row move(String role, String phase, String... faults) {
    var variants =
        Stream.of(faults).map(by -> Map.of("role", role, "phase", phase, "by", by)).toList();
    var leads = role.equals("leader");
    return row(
            "move: %s dies in %s".formatted(role, phase),
            InterruptedMove.FAULT.name(),
            leads ? Target.LEADER : Target.WORKER,
            200,
            1000,
            variants,
            faults.length,
            0,
            DOWN)
        .costing(leads ? 0 : CALLS_OF_THE_REPLICA);
  }

  /// A copy whose node stays away until the managers have declared it down.
  private Row lastingUntilDown() {
    var hold = Duration.ofSeconds(8);
    return new Row(
        name,
        fault,
        target,
        hold,
        hold,
        variants,
        count,
        shortCount,
        lostMax,
        lostInEachHold,
        https,
        expects);
  }

  /// A copy of which a full run has only the checked injection.
  Row withoutShortHolds() {
    return new Row(
        name,
        fault,
        target,
        holdMin,
        holdMax,
        variants,
        0,
        0,
        lostMax,
        lostInEachHold,
        https,
        expects);
  }

  private Row inShortRun() {
    return new Row(
        name,
        fault,
        target,
        holdMin,
        holdMax,
        variants,
        count,
        1,
        lostMax,
        lostInEachHold,
        https,
        expects);
  }

  /// The row's fault, from the catalogue or the gate's own.
  Optional<Fault> findFault() {
    return FaultCatalogue.find(fault)
        .or(
            () ->
                Stream.of(
                        ContainerFaults.ALL,
                        FrontDoor.FAULTS,
                        ProxyFaults.ALL,
                        List.of(HangingTasks.FAULT))
                    .flatMap(List::stream)
                    .filter(own -> own.name().equals(fault))
                    .findFirst());
  }

  /// A copy that may cost some calls.
  private Row costing(int calls) {
    return new Row(
        name,
        fault,
        target,
        holdMin,
        holdMax,
        variants,
        count,
        shortCount,
        calls,
        false,
        https,
        expects);
  }

  private Row costingInEachHold(int calls) {
    return new Row(
        name,
        fault,
        target,
        holdMin,
        holdMax,
        variants,
        count,
        shortCount,
        calls,
        true,
        https,
        expects);
  }

  /// How many times an injection of this duration may lose the row's calls.
  long budgets(Duration held) {
    return lostInEachHold ? Math.max(1, Math.ceilDiv(held.toMillis(), holdMax.toMillis())) : 1;
  }

  boolean isCheckedInShortRun() {
    return CHECKED_IN_SHORT_RUN.contains(name);
  }

  private Row overHttps() {
    return new Row(
        name,
        fault,
        target,
        holdMin,
        holdMax,
        variants,
        count,
        shortCount,
        lostMax,
        lostInEachHold,
        true,
        expects);
  }

  /// Like `lostMax`, for calls over kept connections.
  int lostKeptMax() {
    return lostMax == 0 || https ? lostMax : CALLS_OF_KEPT_CONNECTIONS;
  }

  /// The row for the load at the end of every run. It has no fault.
  static Row crowd(long replicas) {
    return row(
        replicas + " replicas come and go",
        "none",
        Target.MANAGERS,
        0,
        0,
        PLAIN,
        1,
        1,
        nothing("it is a load, not a fault"));
  }

  /// The row for upgrades of single followers to another build and back.
  static Row upgrade(String launcher) {
    return row(
        "another build",
        "upgrade",
        Target.FOLLOWER,
        1000,
        2000,
        List.of(Map.of("to", launcher)),
        3,
        1,
        nothing("the daemon is back within seconds"));
  }
}
