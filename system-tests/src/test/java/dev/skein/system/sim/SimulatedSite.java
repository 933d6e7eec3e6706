package dev.skein.system.sim;

import static dev.skein.system.sim.CommitInvariants.require;

import dev.skein.manager.fact.Migrations;
import dev.skein.model.Times;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeOrders;
import dev.skein.proto.v1.VolumeReport;
import dev.skein.worker.site.Step;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.EnumSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;

/// Takes a node's real [Step]s for its orders, on a [SimulatedDisk]. Each step takes time, so that
/// any fault can come between two of them. Lives as long as the node's agent.
final class SimulatedSite {
  private static final Duration REPORT_PERIOD = Duration.ofMillis(500);

  /// How often a copy tries to reach its source.
  private static final int TRIES_MAX = 20;

  private static final Set<Step> OF_MACHINE =
      EnumSet.of(
          Step.SERVE,
          Step.MIRROR,
          Step.HAND_OVER,
          Step.LEAVE,
          Step.RECEIVE,
          Step.AWAIT_GUEST,
          Step.CONTINUE,
          Step.MOVE_IN,
          Step.UNDO);

  private final SimulatedWorker worker;
  private final SimulatedDisk disk;
  private final SimulatedCluster cluster;
  private final SimulatedTime time;
  private final Chance chance;
  private final Map<String, Run> runs = new TreeMap<>();
  private long index;

  /// The work in one phase of a job.
  private final class Run {
    private VolumeOrder order;
    private final Deque<Step> steps;
    private final VolumeReport.Builder report;
    private int tries;

    Run(VolumeOrder order) {
      this.order = order;
      this.steps = new ArrayDeque<>(Step.of(job(), worker.id()));
      this.report = VolumeReport.newBuilder().setJobId(job().getId()).setPhase(job().getPhase());
    }

    VolumeJob job() {
      return order.getJob();
    }

    boolean isShownDone() {
      var job = job();
      return (job.getTargetNodeId().equals(worker.id()) ? job.getTargetDone() : job.getSourceDone())
          == job.getPhase();
    }
  }

  SimulatedSite(
      SimulatedWorker worker, SimulatedCluster cluster, SimulatedTime time, Chance chance) {
    this.worker = worker;
    this.disk = worker.volumes();
    this.cluster = cluster;
    this.time = time;
    this.chance = chance;
  }

  void follow(VolumeOrders orders) {
    if (orders.getIndex() < index) {
      return;
    }
    index = orders.getIndex();
    var before = new TreeMap<>(runs);
    runs.clear();
    for (var order : orders.getOrdersList()) {
      var known = before.remove(order.getJob().getId());
      var isNew = known == null || known.job().getPhase() != order.getJob().getPhase();
      var run = known == null || isNew ? new Run(order) : known;
      run.order = order;
      runs.put(order.getJob().getId(), run);
      if (isNew) {
        later(run, chance.millis(1, 50));
      } else if (run.steps.isEmpty() || run.steps.peek() == Step.MIRROR) {
        send(run);
      }
    }
    worker.migrator().retain(runs.keySet());
    before.values().forEach(dismissed -> worker.migrator().stopServing(dismissed.job()));
  }

  /// Ends all work.
  void die() {
    runs.clear();
  }

  private void later(Run run, Duration delay) {
    time.after(
        delay,
        () -> {
          if (runs.get(run.job().getId()) == run) {
            goOn(run);
          }
        });
  }

  private void goOn(Run run) {
    var job = run.job();
    if (Step.isDecided(job)) {
      worker.migrator().stopServing(job);
    }
    var step = run.steps.peek();
    if (step == null) {
      send(run);
      if (!run.isShownDone()) {
        later(run, REPORT_PERIOD);
      }
      return;
    }
    if (hasEarlierWork(run.job())) {
      later(run, REPORT_PERIOD);
      return;
    }
    var isTaken = (step != Step.SERVE && run.isShownDone()) || take(step, run);
    disk.check();
    if (!run.report.getError().isEmpty()) {
      run.steps.clear();
    } else if (isTaken) {
      run.steps.remove();
    }
    var next = run.steps.peek();
    if (next == Step.MIRROR && isTaken) {
      // The target needs the port.
      send(run);
    }
    var isLong = next == Step.PULL || next == Step.RESTORE || next == Step.BACK_UP;
    var delay = isLong ? chance.millis(100, 3_000) : chance.millis(1, 200);
    if (Migrations.is(job) && (isTaken || step == Step.HAND_OVER)) {
      cluster.aimAt(job, step, delay);
    }
    later(run, delay);
  }

  private void send(Run run) {
    var report = run.report.setDone(run.steps.isEmpty() && run.report.getError().isEmpty());
    worker.send(AgentMessage.newBuilder().setVolumeReport(report).build());
  }

  private boolean hasEarlierWork(VolumeJob job) {
    return runs.values().stream()
        .filter(run -> !run.steps.isEmpty())
        .map(Run::job)
        .filter(Step::isDecided)
        .filter(
            other ->
                !Step.isDecided(job) || Times.compare(other.getCreatedAt(), job.getCreatedAt()) < 0)
        .anyMatch(other -> !Collections.disjoint(other.getVolumesList(), job.getVolumesList()));
  }

  /// @return false if the step must be tried again
  private boolean take(Step step, Run run) {
    var job = run.job();
    if (Migrations.is(job) && OF_MACHINE.contains(step)) {
      return worker.migrator().take(step, run.order, run.report);
    }
    var id = job.getId();
    var isTaken = true;
    for (var name : job.getVolumesList()) {
      var copy = disk.volumes.get(name);
      var isSealed = copy != null && id.equals(copy.sealedBy);
      switch (step) {
        case CHECK -> {
          if (copy == null ? job.getSnapshotsCount() == 0 : !isSealed && copy.sealedBy != null) {
            run.report.setError("volume " + name + " is missing or sealed");
          }
        }
        case SERVE -> run.report.setPort(1);
        case SEAL -> {
          if (copy != null) {
            copy.sealedBy = id;
            isTaken &= !worker.runsWith(name, job.getTaskId());
            if (!isTaken && Migrations.is(job)) {
              run.report.setError("another task runs with volume " + name);
            }
          }
        }
        case RESERVE -> {
          if (copy != null && !job.getSourceNodeId().equals(worker.id())) {
            run.report.setError("a volume " + name + " exists already");
          } else {
            disk.staged.computeIfAbsent(id, _ -> new TreeMap<>()).putIfAbsent(name, disk.blank());
          }
        }
        case PULL -> isTaken &= disk.complete.contains(id) || pull(run, name);
        case RESTORE -> {
          if (!disk.complete.contains(id)) {
            staging(id).put(name, new SimulatedDisk.Copy(new SimulatedDisk.Data(worker.id()), 0));
          }
        }
        case COMPLETE, MARK -> disk.complete.add(id);
        case RETIRE -> {
          if (isSealed) {
            disk.volumes.remove(name);
          }
        }
        case PLACE -> {
          var staged = staging(id).remove(name);
          require(
              staged == null ? copy != null && !isSealed : copy == null || isSealed,
              "job %s can't put volume %s in place on %s",
              id,
              name,
              worker.id());
          if (staged != null) {
            disk.volumes.put(name, staged);
          }
        }
        case UNSEAL -> {
          if (copy != null && isSealed) {
            copy.sealedBy = null;
          }
        }
        case DISCARD -> disk.staged.remove(id);
        case BACK_UP, TIDY, SYNC -> {}
        default -> throw new IllegalStateException(step + " is no step on a volume");
      }
    }
    return isTaken;
  }

  private Map<String, SimulatedDisk.Copy> staging(String jobId) {
    return Objects.requireNonNull(disk.staged.get(jobId));
  }

  private boolean pull(Run run, String name) {
    var source = cluster.worker(run.job().getSourceNodeId());
    var copy = source.volumes().volumes.get(name);
    if (copy == null
        || run.order.getSourcePort() == 0
        || !source.isUp()
        || source.isCutOff()
        || worker.isCutOff()
        || worker.isDiskFull()) {
      if (++run.tries > TRIES_MAX) {
        run.report.setError("cannot copy volume " + name);
      }
      return false;
    }
    staging(run.job().getId()).put(name, new SimulatedDisk.Copy(copy.data, copy.writes));
    if (source.runsWith(name, "")) {
      source.volumes().write(name);
    }
    return true;
  }
}
