package dev.skein.chaos.experiment;

import dev.skein.chaos.check.ClusterSnapshot;
import dev.skein.chaos.check.ConvergenceCheck;
import dev.skein.chaos.check.LeaderTermsCheck;
import dev.skein.chaos.check.LeaderTermsCheck.Leadership;
import dev.skein.chaos.check.UniqueEndpointsCheck;
import dev.skein.chaos.check.Verdict;
import dev.skein.chaos.experiment.ExperimentRecord.Lead;
import dev.skein.chaos.experiment.ExperimentRecord.Span;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.Lab;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.workload.ManagerObserver;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Polls a cluster during an experiment: its leader, its tasks, and whether all services have
/// converged. Polls on its own thread; any thread may read the results.
@SuppressWarnings("try") // Closing waits, and may be interrupted.
final class ExperimentMonitor implements AutoCloseable {

  private static final long PAUSE_NANOS = Duration.ofMillis(200).toNanos();
  private static final int ANSWER_SECONDS = 2;
  private static final int SPANS_MAX = 10_000;

  private final ChaosCluster cluster;
  private final List<LabNode> logged;
  private final ExperimentJournal journal;
  private final LongSupplier nanoTime;
  private final Map<String, Long> logPositions = new HashMap<>();
  private final SlotWatch slots;
  private final UniqueEndpointsCheck endpoints = new UniqueEndpointsCheck();
  private final List<Leadership> reigns = new ArrayList<>();
  private final List<Lead> leads = new ArrayList<>();
  private final List<Span> unconverged = new ArrayList<>();
  private final Thread thread;
  private volatile boolean stopped;
  private volatile long leaderSeenNanos;
  private volatile long convergedNanos;
  private volatile String missing = "";
  private volatile @Nullable String leader;

  private ExperimentMonitor(
      ChaosCluster cluster,
      Experiment experiment,
      ExperimentJournal journal,
      LongSupplier nanoTime) {
    this.cluster = cluster;
    this.slots = SlotWatch.of(cluster, experiment.method());
    this.logged = cluster instanceof Lab lab ? lab.managers() : List.of();
    this.journal = journal;
    this.nanoTime = nanoTime;
    this.leaderSeenNanos = nanoTime.getAsLong();
    this.convergedNanos = leaderSeenNanos;
    this.thread = Thread.ofPlatform().daemon().name("watching").unstarted(this::run);
  }

  static ExperimentMonitor start(
      ChaosCluster cluster, Experiment experiment, ExperimentJournal journal, LongSupplier nanoTime)
      throws IOException {
    var watching = new ExperimentMonitor(cluster, experiment, journal, nanoTime);
    for (var manager : watching.logged) {
      watching.logPositions.put(manager.name(), Files.size(manager.log()));
    }
    watching.thread.start();
    return watching;
  }

  private void run() {
    while (!stopped) {
      leaders();
      watchTasks();
      LockSupport.parkNanos(PAUSE_NANOS);
    }
  }

  /// Reads new leaders and their terms from the logs, then the current leader from the API.
  private synchronized void leaders() {
    for (var manager : logged) {
      try {
        var position = logPositions.getOrDefault(manager.name(), 0L);
        var text = manager.logFrom(position);
        // Leave an incomplete line for the next time.
        var whole = text.substring(0, text.lastIndexOf('\n') + 1);
        logPositions.put(
            manager.name(),
            position + whole.getBytes(java.nio.charset.StandardCharsets.UTF_8).length);
        for (var reign : LeaderTermsCheck.of(manager.name(), whole.lines().toList())) {
          reigns.add(reign);
          leads.add(new Lead(reign.manager(), reign.term(), journal.nowMillis()));
          journal.say("%s leads (term %d)".formatted(reign.manager(), reign.term()));
        }
      } catch (IOException e) {
        // Try again the next time.
      }
    }
    var now = cluster.findLeader();
    if (now.isPresent()) {
      leaderSeenNanos = nanoTime.getAsLong();
      leader = now.get().name();
      if (leads.isEmpty()) {
        leads.add(new Lead(now.get().name(), 0, 0));
      }
    }
  }

  private void watchTasks() {
    var prefix = ExperimentLoad.services(cluster);
    for (var entry : cluster.entries()) {
      try {
        var observer = new ManagerObserver(entry, ANSWER_SECONDS, nanoTime);
        observe(slots.look(() -> observer.snapshot(name -> name.startsWith(prefix))));
        return;
      } catch (IOException e) {
        // Try the next one.
      }
    }
    nothingSeen("no manager answers");
  }

  private synchronized void observe(ClusterSnapshot snapshot) {
    endpoints.observe(snapshot);
    if (ConvergenceCheck.check(snapshot) instanceof Verdict.Violated not) {
      nothingSeen(not.witness().isEmpty() ? not.what() : not.witness().getFirst());
    } else {
      convergedNanos = nanoTime.getAsLong();
      missing = "";
    }
  }

  private synchronized void nothingSeen(String what) {
    missing = what;
    var now = journal.nowMillis();
    var from = journal.millisOf(convergedNanos);
    if (!unconverged.isEmpty() && unconverged.getLast().fromMillis() == from) {
      unconverged.removeLast();
    }
    if (unconverged.size() < SPANS_MAX) {
      unconverged.add(new Span(from, now, what));
    }
  }

  /// Whether the managers' logs, which contain the terms, can be read.
  boolean seesTerms() {
    return !logged.isEmpty();
  }

  /// The time since a leader was last known.
  Duration withoutLeader() {
    return Duration.ofNanos(nanoTime.getAsLong() - leaderSeenNanos);
  }

  /// The time since all services had their tasks; zero if they have them now.
  Duration unconvergedFor() {
    return missing.isEmpty()
        ? Duration.ZERO
        : Duration.ofNanos(nanoTime.getAsLong() - convergedNanos);
  }

  /// What the services lack; empty if nothing.
  String missing() {
    return missing;
  }

  /// The last known leader.
  Optional<String> leader() {
    return Optional.ofNullable(leader);
  }

  SlotWatch slots() {
    return slots;
  }

  synchronized Verdict endpoints() {
    return endpoints.verdict();
  }

  synchronized List<Leadership> reigns() {
    return List.copyOf(reigns);
  }

  synchronized List<Lead> leads() {
    return List.copyOf(leads);
  }

  synchronized List<Span> unconverged() {
    return List.copyOf(unconverged);
  }

  /// Stops polling.
  @Override
  public void close() throws InterruptedException {
    stopped = true;
    thread.join(Duration.ofSeconds(10));
  }
}
