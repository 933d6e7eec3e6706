package dev.skein.manager.problem;

import dev.skein.common.time.Times;
import dev.skein.manager.access.query.TokenProblems;
import dev.skein.manager.alert.query.ChannelProblems;
import dev.skein.manager.alert.state.AlertMutes;
import dev.skein.manager.backup.query.ClusterBackupProblems;
import dev.skein.manager.backup.query.RepositoryPasswordProblems;
import dev.skein.manager.backup.query.RestoredTokens;
import dev.skein.manager.capacity.rearrange.SpreadProblems;
import dev.skein.manager.exception.ExceptionListing;
import dev.skein.manager.floating.query.FloatingProblems;
import dev.skein.manager.image.query.ImageGrowthProblems;
import dev.skein.manager.image.query.ImageProblems;
import dev.skein.manager.member.query.QuorumProblems;
import dev.skein.manager.node.query.ConditionProblems;
import dev.skein.manager.node.query.HostProblems;
import dev.skein.manager.node.query.LanParentProblems;
import dev.skein.manager.node.query.LogForwardingProblems;
import dev.skein.manager.node.query.NodeProblems;
import dev.skein.manager.node.query.ReplacementProblems;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.ProblemRecords;
import dev.skein.manager.route.query.GuardProblems;
import dev.skein.manager.route.query.RouteProblems;
import dev.skein.manager.service.query.BlockedServices;
import dev.skein.manager.service.query.CronJobProblems;
import dev.skein.manager.service.query.DuplicateMacs;
import dev.skein.manager.service.query.MemoryKills;
import dev.skein.manager.service.query.PortProblems;
import dev.skein.manager.service.query.ReservedPortProblems;
import dev.skein.manager.service.query.ServiceProblems;
import dev.skein.manager.stack.StopStartProblems;
import dev.skein.manager.stack.query.StackProblems;
import dev.skein.manager.tunnel.query.TunnelProblems;
import dev.skein.manager.upgrade.query.UpgradeProblems;
import dev.skein.manager.upgrade.state.Reboots;
import dev.skein.manager.vm.query.GuestProblems;
import dev.skein.manager.volume.query.SplitVolumes;
import dev.skein.manager.volume.query.StandbyProblems;
import dev.skein.manager.volume.query.VolumeProblems;
import dev.skein.proto.v1.AlertMute;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;

/// Derives the one list of problems. Causes come before what follows from them, and the worst come
/// first. Pure.
public final class ProblemFinder {
  private static final List<Function<Observation, List<Problem>>> FINDERS =
      List.of(
          NodeProblems::of,
          HostProblems::of,
          ReservedPortProblems::of,
          LanParentProblems::of,
          LogForwardingProblems::of,
          TunnelProblems::of,
          ConditionProblems::of,
          ReplacementProblems::of,
          FloatingProblems::of,
          QuorumProblems::of,
          UpgradeProblems::of,
          UpgradeProblems::ofReboot,
          ServiceProblems::of,
          CronJobProblems::of,
          SpreadProblems::of,
          GuestProblems::of,
          PortProblems::of,
          RouteProblems::of,
          GuardProblems::of,
          ExceptionListing::problems,
          DuplicateMacs::of,
          MemoryKills::of,
          BlockedServices::of,
          StackProblems::of,
          StopStartProblems::of,
          ClusterBackupProblems::of,
          RepositoryPasswordProblems::of,
          RestoredTokens::problems,
          TokenProblems::of,
          VolumeProblems::of,
          SplitVolumes::of,
          StandbyProblems::of,
          ImageProblems::of,
          ImageGrowthProblems::of,
          ChannelProblems::of);

  private ProblemFinder() {}

  /// Returns the problems, as if they were seen for the first time.
  public static List<Problem> of(Observation seen) {
    return after(List.of(), seen, List.of());
  }

  /// Returns the problems that follow an earlier list.
  ///
  /// @param earlier its problems keep their beginnings
  /// @param assumed problems that are listed although no finder finds them
  public static List<Problem> after(
      List<Problem> earlier, Observation seen, List<Problem> assumed) {
    var found = new ArrayList<Problem>();
    FINDERS.forEach(finder -> found.addAll(finder.apply(seen)));
    found.addAll(assumed);
    var before = new HashMap<String, Problem>();
    earlier.forEach(each -> before.put(each.getId(), each));
    found.replaceAll(each -> begun(each, before.getOrDefault(each.getId(), each), seen.now()));
    return muted(ProblemCauses.linked(found), seen.state(), seen.now());
  }

  private static Problem begun(Problem problem, Problem first, Instant now) {
    var isKnown = first.hasSince() && !Times.instant(first.getSince()).isAfter(now);
    return problem.toBuilder().setSince(isKnown ? first.getSince() : Times.timestamp(now)).build();
  }

  /// Returns what a copy of the state says, for a manager whose leader gives no list.
  public static List<Problem> ofState(ClusterState state, Instant now) {
    var seen = new Observation(state, Map.of(), List.of(), now);
    return after(ProblemRecords.stored(state), seen, ProblemRecords.reported(state));
  }

  /// Returns what a manager without a leader knows: the loss of the quorum, and the stored list.
  ///
  /// @param nodeId this manager's
  /// @param since when it lost the leader
  public static List<Problem> withoutQuorum(
      ClusterState state, String nodeId, Instant since, Instant now) {
    var problems = new ArrayList<>(List.of(QuorumProblems.lost(state, nodeId, since)));
    ProblemRecords.stored(state).stream()
        .filter(each -> each.getType() != ProblemType.PROBLEM_TYPE_QUORUM_WITHOUT_RESERVE)
        .forEach(problems::add);
    return muted(problems, state, now);
  }

  /// A mute of a cause also covers what follows from it.
  private static List<Problem> muted(List<Problem> problems, ClusterState state, Instant now) {
    var mutes = AlertMutes.active(state, now);
    var byId = new HashMap<String, Problem>();
    problems.forEach(each -> byId.put(each.getId(), each));
    var result = new ArrayList<Problem>();
    for (var problem : problems) {
      var cause = byId.getOrDefault(problem.getCausedBy(), problem);
      var shown = problem.toBuilder();
      var asked =
          mutes.stream()
              .filter(mute -> AlertMutes.matches(mute, problem) || AlertMutes.matches(mute, cause))
              .map(AlertMute::getUntil);
      Stream.concat(asked, Reboots.mutedUntil(state, cause, now).stream())
          .max(Times::compare)
          .ifPresent(shown::setMutedUntil);
      result.add(shown.build());
    }
    return List.copyOf(result);
  }
}
