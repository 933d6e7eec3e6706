package dev.skein.manager.plan.loop;

import dev.skein.common.time.Times;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.plan.Planner;
import dev.skein.manager.plan.RecordedWait;
import dev.skein.manager.plan.Wakeup;
import dev.skein.manager.plan.cluster.WatchedTimePlanner;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.state.ChangeOutcome;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Commit;
import dev.skein.state.Resync;
import dev.skein.state.WatchEvent;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The leader's control loop without its thread: takes commits and the time, returns change sets to
/// propose. Each planner sees the changes of those before it, so one round can create a task and
/// place it on a node.
///
/// Rounds are bounded: one examines [#SLOTS_PER_ROUND] slots, and planners leave surplus changes
/// for later rounds. Other changes are committed and observed between rounds, so that nothing is
/// begun that is no longer wanted.
///
/// The caller proposes the result of [#plan]. It plans again only when all outcomes are known and
/// their commits were passed to [#observe]. If the log has refused a set, the caller calls
/// [#conflicted] first. Owned by one thread.
public final class ControlCore {
  /// Maximum lead of an earlier leader's clock that this leader adopts, to keep tasks in order.
  static final Duration CLOCK_SKEW_MAX = RecordedWait.AHEAD_MAX;

  /// Slots examined per round. The planners change fewer on average, or their own changes would
  /// leave no time for others.
  static final int SLOTS_PER_ROUND = 10_000;

  private final List<Planner> planners;
  private final TreeMap<Instant, List<DirtyKey>> alarms = new TreeMap<>();
  private final Map<DirtyKey, Instant> alarmOf = new HashMap<>();
  private ClusterState state;
  private DirtyKeys dirty;
  // What the latest round has examined; null unless that round has sets to propose.
  private @Nullable DirtyKeys examined;
  private final SlotBacklog backlog = new SlotBacklog();
  private final ObjectSizeGuard sizes = new ObjectSizeGuard();
  // The latest time written by an earlier leader; null once [#time] has used it.
  private @Nullable Instant newest;
  private Duration ahead = Duration.ZERO;
  // The latest reading of the caller's clock since everything was examined.
  private Instant latest = Instant.MIN;

  /// Starts as after an ordinary election.
  public ControlCore(List<Planner> planners, ClusterState state) {
    this(planners, state, false);
  }

  /// Starts from a state with everything to be examined.
  ///
  /// @param planners new instances, in running order
  /// @param afterStandstill whether this leader follows a cold start or a lost quorum, which
  ///   restarts the timers for automatic remedies
  public ControlCore(List<Planner> planners, ClusterState state, boolean afterStandstill) {
    this.planners = new ArrayList<>(planners);
    this.planners.addFirst(new WatchedTimePlanner(afterStandstill));
    this.state = state;
    this.dirty = DirtyKeys.everythingIn(state);
    this.newest = newestIn(state);
  }

  /// The last state observed.
  public ClusterState state() {
    return state;
  }

  /// Records committed changes.
  public void observe(WatchEvent event) {
    switch (event) {
      case Commit commit -> commit.changes().forEach(dirty::mark);
      case Resync(var after) -> startOver(after);
    }
    state = event.after();
  }

  /// Starts again from a state with everything to be examined, when commits may have been missed.
  public void startOver(ClusterState after) {
    state = after;
    dirty = DirtyKeys.everythingIn(after);
    backlog.clear();
    newest = newestIn(after);
  }

  /// When to call [#plan] next without a new commit; null for never.
  public @Nullable Instant wakeAt() {
    return alarms.isEmpty() ? null : alarms.firstKey().minus(ahead);
  }

  /// The keys that planners want to examine again, and when; for display and tests.
  public Map<DirtyKey, Instant> alarms() {
    return Collections.unmodifiableMap(alarmOf);
  }

  /// Whether [#plan] has something to examine.
  public boolean hasWork(Instant clock) {
    notice(clock);
    var wakeAt = wakeAt();
    return !dirty.isClean() || !backlog.isEmpty() || (wakeAt != null && !clock.isBefore(wakeAt));
  }

  /// Runs all planners once over everything dirty or due, up to the limit of a round.
  ///
  /// @param clock the caller's clock
  /// @return sets to propose in order; empty when nothing examined needs a change. [#hasWork] tells
  ///   whether there is more.
  /// @throws IllegalStateException if a planner's changes do not fit the state it was given
  public List<ChangeSet> plan(Instant clock) {
    notice(clock);
    var now = time(clock);
    examined = null;
    while (!alarms.isEmpty() && !now.isBefore(alarms.firstKey())) {
      for (var key : alarms.pollFirstEntry().getValue()) {
        alarmOf.remove(key);
        dirty.mark(key);
      }
    }
    if (dirty.isClean() && backlog.isEmpty()) {
      return List.of();
    }
    var changed = dirty;
    dirty = new DirtyKeys();
    changed.markSlotsOfNodes(state);
    backlog.addAll(changed.slots());
    changed.limitSlots(backlog.take(SLOTS_PER_ROUND));
    var merge = new ChangeMerge();
    var working = state;
    for (var planner : planners) {
      var plan = sizes.fitting(planner.plan(working, changed, now), working);
      plan.wakes().forEach(this::setAlarm);
      if (!plan.changes().isEmpty()) {
        var applied =
            working.apply(working.index() + 1, List.of(ChangeSets.of(now, plan.changes())));
        if (applied.outcomes().getFirst() instanceof ChangeOutcome.Conflict(var message)) {
          throw new IllegalStateException(
              planner.getClass().getSimpleName() + " made an invalid plan: " + message);
        }
        // Examine these objects again, whatever becomes of the proposals.
        applied.changes().forEach(dirty::mark);
        if (!merge.wouldSplitStep(applied.changes())) {
          working = applied.state();
          applied.changes().forEach(changed::mark);
          applied.changes().forEach(merge::add);
        }
      }
    }
    var sets = merge.toSets(now);
    examined = sets.isEmpty() ? null : changed;
    return sets;
  }

  /// Records that the log has refused a set of the latest round, whose keys are examined again. The
  /// objects of the set would not suffice: a running task does not show that its service was
  /// removed or scaled down.
  public void conflicted() {
    if (examined != null) {
      dirty.markAll(examined);
      examined = null;
    }
  }

  /// Examines everything again if the clock was set back: the alarms' times would not come soon.
  private void notice(Instant clock) {
    if (latest.isAfter(Instant.MIN) && clock.isBefore(latest.minus(CLOCK_SKEW_MAX))) {
      alarms.clear();
      alarmOf.clear();
      startOver(state);
      latest = clock;
    } else if (clock.isAfter(latest)) {
      latest = clock;
    }
  }

  private void setAlarm(Wakeup wake) {
    var earlier = alarmOf.get(wake.key());
    if (earlier != null && !wake.at().isBefore(earlier)) {
      return;
    }
    if (earlier != null) {
      var keys = alarms.get(earlier);
      if (keys != null && keys.remove(wake.key()) && keys.isEmpty()) {
        alarms.remove(earlier);
      }
    }
    alarmOf.put(wake.key(), wake.at());
    alarms.computeIfAbsent(wake.at(), at -> new ArrayList<>(1)).add(wake.key());
  }

  /// The leader's time: the clock, plus the lead of an earlier leader's clock.
  public Instant time(Instant clock) {
    if (newest != null) {
      var behind = Duration.between(clock, newest);
      ahead = behind.isPositive() && behind.compareTo(CLOCK_SKEW_MAX) <= 0 ? behind : Duration.ZERO;
      newest = null;
    }
    return clock.plus(ahead);
  }

  private static @Nullable Instant newestIn(ClusterState state) {
    Instant newest = null;
    for (var task : state.tasks().values()) {
      var updated = Times.instant(task.getUpdatedAt());
      newest = newest == null || updated.isAfter(newest) ? updated : newest;
    }
    return newest;
  }
}
