package dev.skein.chaos.experiment;

import dev.skein.chaos.experiment.Experiment.Step;
import dev.skein.chaos.fault.Fault;
import dev.skein.chaos.fault.NoTargetException;
import dev.skein.chaos.lab.ChaosCluster;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.LongSupplier;

/// The schedule of an experiment's faults, which is decided in advance.
///
/// @param entries one for each step of the method
/// @param refusals why the experiment may not run at all; empty if it may
public record ExperimentPlan(List<Entry> entries, List<String> refusals) {

  private static final int REASONS_MAX = 10;

  /// A node of the cluster.
  ///
  /// @param forbidden why faults are not allowed on the node; empty if they are
  /// @param hurt what is wrong with a manager before the run; empty if nothing
  public record Member(
      String name, boolean manager, Optional<String> forbidden, Optional<String> hurt) {

    private boolean isAllowed() {
      return forbidden.isEmpty();
    }

    private boolean isCandidate(TargetSelector target) {
      return switch (target.kind()) {
        case LEADER, MANAGER, FOLLOWER -> manager;
        case WORKER -> !manager;
        case ANY, SERVICE, OWNER, STANDBY -> true;
        case NAMED -> name.equals(target.word());
      };
    }
  }

  /// A step with its number, from 1.
  ///
  /// @param skipped why the step can't be done in this cluster; empty if it can
  public record Entry(int number, Step step, Optional<String> skipped) {}

  /// The beginning or end of a fault.
  ///
  /// @param begins false for the end
  public record Event(Duration at, boolean begins, Entry entry) {}

  /// The cluster's nodes as they are before a run.
  public static List<Member> members(ChaosCluster cluster, LongSupplier nanoTime) {
    var hurt = QuorumGuard.hurt(cluster, nanoTime);
    var members = new ArrayList<Member>();
    for (var node : cluster.nodes()) {
      var trouble = Optional.ofNullable(hurt.get(node.name()));
      members.add(new Member(node.name(), node.isManager(), node.forbidden(), trouble));
    }
    return members;
  }

  /// Plans an experiment for a cluster.
  ///
  /// @param unsupported why the cluster does not support a fault; empty if it does
  public static ExperimentPlan of(
      Experiment experiment, List<Member> members, Function<Fault, Optional<String>> unsupported) {
    var entries = new ArrayList<Entry>();
    for (var step : experiment.method()) {
      var reason = unsupported.apply(step.fault()).or(() -> nobody(step.target(), members));
      entries.add(new Entry(entries.size() + 1, step, reason));
    }
    var refusals = new ArrayList<>(forbidden(entries, members));
    refusals.addAll(tooMany(experiment, entries, members));
    return new ExperimentPlan(List.copyOf(entries), List.copyOf(refusals));
  }

  /// This plan with a refusal for each service, volume or node that the experiment names and the
  /// cluster lacks. A misspelt name must not let a run pass.
  public ExperimentPlan checkingNames(Experiment experiment, ChaosCluster cluster)
      throws IOException {
    var all = new ArrayList<>(refusals);
    for (var entry : entries) {
      try {
        if (entry.step().target().followsApplication()) {
          Targets.find(cluster, entry.step().target());
        }
      } catch (NoTargetException e) {
        all.add("step %d: %s".formatted(entry.number(), e.why()));
      }
    }
    try {
      var probes = experiment.steadyState().stream().flatMap(each -> each.request().stream());
      new ProbeFile(probes.toList(), experiment.ledger()).checkNames(cluster);
    } catch (NoTargetException e) {
      all.add(e.why());
    }
    return new ExperimentPlan(entries, List.copyOf(all));
  }

  private static Optional<String> nobody(TargetSelector target, List<Member> members) {
    var candidates = members.stream().filter(member -> member.isCandidate(target)).count();
    var there = candidates > (target.kind() == TargetSelector.Kind.FOLLOWER ? 1 : 0);
    return there
        ? Optional.empty()
        : Optional.of(
            "there is no %s; the nodes are %s"
                .formatted(target, members.stream().map(Member::name).toList()));
  }

  /// Refuses steps for which no possible target allows faults.
  private static List<String> forbidden(List<Entry> entries, List<Member> members) {
    var refusals = new LinkedHashSet<String>();
    for (var entry : entries) {
      var candidates =
          members.stream().filter(member -> member.isCandidate(entry.step().target())).toList();
      if (entry.skipped().isEmpty() && candidates.stream().noneMatch(Member::isAllowed)) {
        refusals.add(
            "step %d: no %s may be hurt:".formatted(entry.number(), entry.step().target()));
        candidates.stream()
            .limit(REASONS_MAX)
            .forEach(member -> refusals.add("  " + member.forbidden().orElseThrow()));
      }
    }
    return List.copyOf(refusals);
  }

  /// Refuses to hurt more managers at once than the cluster can lose, whatever the random choices.
  /// Managers that are unhealthy before the run always count.
  private static List<String> tooMany(
      Experiment experiment, List<Entry> entries, List<Member> members) {
    if (experiment.guard().anyManagers()) {
      return List.of();
    }
    for (var entry : entries) {
      var step = entry.step();
      if (entry.skipped().isEmpty()
          && step.fault().effect(step.options()) == Fault.Effect.ALL_NODES_LEAVE) {
        return List.of(
            "step %d: %s hurts all managers; allow it: guard: {max_managers: any}"
                .formatted(entry.number(), step.fault().name()));
      }
    }
    var managers = members.stream().filter(Member::manager).count();
    var minority = (managers - 1) / 2;
    var before =
        members.stream().filter(member -> member.manager() && member.hurt().isPresent()).toList();
    for (var entry : entries) {
      var at = entry.step().at();
      var hurt =
          entries.stream()
              .filter(other -> other.skipped().isEmpty() && hurtsManager(other.step(), members))
              .filter(other -> isInForce(other.step(), at))
              .toList();
      if (!hurt.isEmpty() && countOf(hurt, before) > minority) {
        return refusal(at, hurt, before, managers);
      }
    }
    return List.of();
  }

  private static List<String> refusal(
      Duration at, List<Entry> hurt, List<Member> before, long managers) {
    var refusal = new ArrayList<String>();
    refusal.add(
        ("at %s up to %d of %d managers would be hurt (steps %s), which is no minority; %s, or"
                + " allow it: guard: {max_managers: any}")
            .formatted(
                TimeFormat.of(at),
                Math.min(managers, countOf(hurt, before)),
                managers,
                hurt.stream().map(Entry::number).toList(),
                before.isEmpty()
                    ? "leave one out"
                    : "bring back the manager that is down (skein dev start NODE)"));
    before.stream()
        .limit(REASONS_MAX)
        .forEach(
            member -> refusal.add("  before anything is done: " + member.hurt().orElseThrow()));
    return List.copyOf(refusal);
  }

  private static boolean isInForce(Step step, Duration at) {
    return step.at().compareTo(at) <= 0 && step.end().compareTo(at) > 0;
  }

  private static boolean hurtsManager(Step step, List<Member> members) {
    return step.fault().lasting()
        && switch (step.target().kind()) {
          case LEADER, FOLLOWER, MANAGER -> true;
          // Their nodes are unknown until the step begins, when the run's guard decides.
          case WORKER, SERVICE, OWNER, STANDBY -> false;
          case ANY, NAMED ->
              members.stream()
                  .filter(member -> member.manager() && member.isAllowed())
                  .anyMatch(member -> member.isCandidate(step.target()));
        };
  }

  /// Counts a named node once, even with several faults.
  private static long countOf(List<Entry> entries, List<Member> before) {
    var hurt = new HashSet<>(before.stream().map(Member::name).toList());
    for (var entry : entries) {
      var target = entry.step().target();
      hurt.add(
          target
              + (target.kind() == TargetSelector.Kind.NAMED ? "" : " of step " + entry.number()));
    }
    return hurt.size();
  }

  /// Beginnings and ends of faults, by time. At equal times, ends come first.
  public List<Event> events() {
    var events = new ArrayList<Event>();
    for (var entry : entries) {
      if (entry.skipped().isEmpty()) {
        events.add(new Event(entry.step().at(), true, entry));
        if (entry.step().fault().lasting()) {
          events.add(new Event(entry.step().end(), false, entry));
        }
      }
    }
    events.sort(Comparator.comparing(Event::at).thenComparing(Event::begins));
    return List.copyOf(events);
  }
}
