package dev.skein.chaos.sabotage;

import dev.skein.chaos.check.DurableWritesCheck;
import dev.skein.chaos.check.EqualStatesCheck;
import dev.skein.chaos.check.IndexOrderCheck;
import dev.skein.chaos.check.LeaderTermsCheck;
import dev.skein.chaos.check.Linearizability;
import dev.skein.chaos.check.UniqueSlotsCheck;
import dev.skein.chaos.check.WatchOrderCheck;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;

/// A known defect that can be built into daemons, and the check that must catch it.
public enum Defect {
  /// Nothing is fsynced.
  FSYNC_OFF(
      "fsync-off",
      "FileChannel.force does nothing",
      DurableWritesCheck.CHECK,
      1,
      List.of(
          force("org.apache.ratis.server.raftlog.segmented.BufferedWriteChannel"),
          force("org.apache.ratis.util.FileUtils$1"),
          force("dev.skein.common.file.DurableFile"))),

  /// A restarted manager has forgotten its term and its vote.
  DOUBLE_TERM(
      "double-term",
      "the stored term is the one before, without a vote",
      LeaderTermsCheck.CHECK,
      2,
      List.of(
          new Redirection(
              "org.apache.ratis.server.impl.ServerState",
              "org.apache.ratis.server.raftlog.RaftLog",
              "persistMetadata",
              "forgetVote"),
          new Redirection(
              "dev.skein.state.ratis.storage.RaftLogCheck",
              "dev.skein.state.ratis.storage.StoredVote",
              "write",
              "forgetTerm"))),

  /// A manager answers reads without asking the leader.
  STALE_READS(
      "stale-reads",
      "every manager answers reads from its own copy of the state",
      IndexOrderCheck.CHECK,
      2,
      List.of(
          new Redirection(
              "dev.skein.manager.control.ControlService",
              "dev.skein.state.ClusterStore",
              "read",
              "readOwnCopy"),
          new Redirection(
              "dev.skein.manager.ManagerNode",
              "io.grpc.inprocess.InProcessChannelBuilder",
              "forName",
              "rememberName"),
          new Redirection(
              "dev.skein.manager.rpc.LeaderCall", "io.grpc.Channel", "newCall", "callNearby"))),

  /// Managers apply the same entry differently.
  DIVERGENT_APPLY(
      "divergent-apply",
      "every second entry gets its time from the process that applies it",
      EqualStatesCheck.CHECK,
      2,
      List.of(
          new Redirection(
              "dev.skein.state.ClusterStateMachine",
              "dev.skein.state.ClusterState",
              "apply",
              "applyByProcess"))),

  /// An acknowledged change was never proposed.
  DROPPED_COMMIT(
      "dropped-commit",
      "every tenth update of a service is acknowledged and never proposed",
      Linearizability.CHECK,
      1,
      List.of(
          new Redirection(
              "dev.skein.state.ratis.node.RaftStore",
              "dev.skein.state.ratis.node.RaftNode",
              "propose",
              "proposeMostly"))),

  /// A slot gets two tasks.
  DUPLICATE_SLOT(
      "duplicate-slot",
      "every second task that fills a slot is made twice",
      UniqueSlotsCheck.CHECK,
      1,
      List.of(
          new Redirection(
              "dev.skein.manager.service.reconcile.ReconcilePlanner$Round",
              "dev.skein.manager.plan.Plan$Builder",
              "create",
              "createTwice"))),

  /// Watchers miss a change.
  WATCH_GAP(
      "watch-gap",
      "of every twentieth commit no event tells",
      WatchOrderCheck.CHECK,
      1,
      List.of(
          new Redirection(
              "dev.skein.manager.query.EventMapper",
              "dev.skein.state.Commit",
              "changes",
              "changesMostly")));

  private final String name;
  private final String breaks;
  private final String check;
  private final int managers;

  // Immutable: made by List.of.
  @SuppressWarnings("ImmutableEnumChecker")
  private final List<Redirection> redirections;

  Defect(String name, String breaks, String check, int managers, List<Redirection> redirections) {
    this.name = name;
    this.breaks = breaks;
    this.check = check;
    this.managers = managers;
    this.redirections = redirections;
  }

  private static Redirection force(String in) {
    return new Redirection(in, "java.nio.channels.FileChannel", "force", "force");
  }

  /// Finds a defect by name.
  ///
  /// @throws IllegalArgumentException if there is none
  public static Defect named(String name) {
    return Arrays.stream(values())
        .filter(defect -> defect.name.equals(name))
        .findFirst()
        .orElseThrow(() ->
            new IllegalArgumentException(
                "no defect \"%s\": there are %s"
                    .formatted(
                        name,
                        Arrays.stream(values())
                            .map(Defect::label)
                            .collect(Collectors.joining(", ")))));
  }

  /// The name for people and command lines.
  public String label() {
    return name;
  }

  /// What is wrong in daemons with the defect.
  public String breaks() {
    return breaks;
  }

  /// The check that must be violated.
  public String check() {
    return check;
  }

  /// The number of managers needed to show the defect.
  int managers() {
    return managers;
  }

  /// Whether the defect shows only after a power cut, which needs nodes with their own disks.
  boolean needsPowerCut() {
    return this == FSYNC_OFF;
  }

  /// Whether the defect shows only after all daemons were killed.
  boolean needsRestart() {
    return this == DOUBLE_TERM;
  }

  List<Redirection> redirections() {
    return redirections;
  }
}
