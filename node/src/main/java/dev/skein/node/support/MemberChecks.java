package dev.skein.node.support;

import static dev.skein.node.support.Findings.failure;
import static dev.skein.node.support.Findings.ok;
import static dev.skein.node.support.Findings.skipped;
import static dev.skein.node.support.Findings.warning;

import dev.skein.manager.plan.RecordedWait;
import dev.skein.model.node.ClockSkew;
import dev.skein.proto.v1.Diagnosis.Finding;
import dev.skein.proto.v1.LocalNodeInfo;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;

/// Judges a node's place in its swarm. Pure.
final class MemberChecks {
  /// A node renews its certificate before four fifths of its life have passed.
  private static final int LAST_PART_OF_LIFE = 10;

  private static final Duration ROOT_NOTICE = Duration.ofDays(365);

  private MemberChecks() {}

  /// @param connected whether the node has a session with the leader
  static Finding swarm(LocalNodeInfo info, boolean connected) {
    return switch (info.getLocalNodeState()) {
      case LOCAL_NODE_STATE_INACTIVE ->
          warning(
              "swarm",
              "this node is in no swarm. Run \"skein swarm init\" or \"skein swarm join\".");
      case LOCAL_NODE_STATE_LOCKED ->
          failure(
              "swarm",
              "this manager is locked, and does not count for the quorum. Run \"skein swarm"
                  + " unlock\".");
      case LOCAL_NODE_STATE_ACTIVE,
          LOCAL_NODE_STATE_PENDING,
          LOCAL_NODE_STATE_ERROR,
          UNRECOGNIZED -> {
        if (!info.getError().isEmpty()) {
          var removed = info.getError().contains("not a member");
          yield failure(
              "swarm",
              info.getError()
                  + (removed
                      ? ". If the node was removed, run \"skein swarm leave --force\" on it and"
                          + " join again."
                      : ""));
        }
        yield connected
            ? ok("swarm", "has a session with the leader")
            : failure(
                "swarm",
                "no session with a leader: tasks keep running, but nothing changes. Repair the"
                    + " quorum and the ports first.");
      }
    };
  }

  static Finding certificate(Instant from, Instant until, Instant now) {
    var seen = "valid from " + from + " until " + until;
    var advice = ". The node renews it by itself once its clock is right and it reaches a leader.";
    if (now.isBefore(from) || now.isAfter(until)) {
      return failure(
          "certificate",
          seen + ", but the time here is " + now.truncatedTo(ChronoUnit.SECONDS) + advice);
    }
    return now.isAfter(until.minus(Duration.between(from, until).dividedBy(LAST_PART_OF_LIFE)))
        ? warning("certificate", seen + "; its renewal is overdue" + advice)
        : ok("certificate", seen);
  }

  static Finding root(Instant until, Instant now) {
    return now.isAfter(until.minus(ROOT_NOTICE))
        ? warning("root certificate", "valid until " + until + ". Run \"skein swarm ca --rotate\".")
        : ok("root certificate", "valid until " + until);
  }

  /// @param problem why a manager's port does not answer; empty if it does
  static Finding port(String address, String problem) {
    var check = "port " + address;
    if (problem.isEmpty()) {
      return ok(check, "reachable");
    }
    if (problem.contains("certificate")) {
      return failure(check, problem + ". Compare the clocks of both nodes.");
    }
    return failure(
        check,
        problem
            + ". Run \"skein doctor\" on that manager; if it works, open this TCP port in every"
            + " firewall on the way.");
  }

  /// @param problems for each holder of images that was tried, why it does not answer, or ""
  /// @param encrypted whether transfers pass the tunnel, where no firewall sees their port
  static List<Finding> transfers(List<String> problems, boolean encrypted) {
    var check = "image transfers";
    var failed = problems.stream().filter(problem -> !problem.isEmpty()).toList();
    if (failed.isEmpty()) {
      return problems.isEmpty() ? List.of() : List.of(ok(check, "the holders are reachable"));
    }
    var advice =
        ". If the node works, open %s in every firewall on the way."
            .formatted(encrypted ? "the UDP port of the encryption" : "this TCP port");
    return failed.stream().map(problem -> failure(check, problem + advice)).toList();
  }

  static Finding clock(List<ManagerProbe> probes) {
    var differences =
        probes.stream().filter(probe -> probe.pong() != null).map(ManagerProbe::ahead).toList();
    if (differences.isEmpty()) {
      return skipped("clock", "no manager tells its time");
    }
    var ahead = ClockSkew.median(differences);
    if (!ClockSkew.isWrong(ahead)) {
      return ok("clock", "agrees with the managers'");
    }
    var detail =
        ClockSkew.text(ahead) + " the managers'. Run \"timedatectl set-ntp true\" on all nodes.";
    return ahead.abs().compareTo(RecordedWait.AHEAD_MAX) > 0
        ? failure("clock", detail)
        : warning("clock", detail);
  }

  /// @param probes one for each manager
  static Finding quorum(List<ManagerProbe> probes) {
    var answers = new ArrayList<Survivor>();
    var led = false;
    for (var probe : probes) {
      var pong = probe.pong();
      if (pong != null) {
        if (pong.getMembersHeard() > pong.getMembers() / 2) {
          return margin(pong.getMembers(), pong.getMembersHeard());
        }
        led |= pong.getKnowsLeader();
        answers.add(new Survivor(probe.address(), pong.getTerm(), pong.getIndex()));
      }
    }
    if (led || answers.isEmpty()) {
      return failure(
          "quorum",
          "unknown: no leader answers this node. Try again in a few seconds, then on the"
              + " managers.");
    }
    var needed = probes.size() / 2 + 1;
    var seen =
        "no leader: %d of %d managers answer (%s), %d are needed. "
            .formatted(answers.size(), probes.size(), latestFirst(answers), needed);
    return failure(
        "quorum",
        seen
            + (answers.size() >= needed
                ? "If this lasts, repair their Raft ports and disks."
                : "Start, unlock or reconnect the others. Only if they are lost for good, run"
                    + " \"skein swarm init --force-new-cluster\" on the first one listed:"
                    + " it has the latest changes."));
  }

  /// A manager without a leader, and the last entry of its log.
  ///
  /// @param term 0 if unknown
  private record Survivor(String address, long term, long index) {
    String text() {
      return address + " at index " + index + (term == 0 ? "" : " of term " + term);
    }
  }

  /// Orders logs as an election does (Raft paper, 5.4.1): a deposed leader's log may be the longest
  /// and still lack acknowledged entries.
  private static String latestFirst(List<Survivor> survivors) {
    var termsKnown = survivors.stream().allMatch(survivor -> survivor.term() > 0);
    return survivors.stream()
        .sorted(
            Comparator.comparingLong((Survivor survivor) -> termsKnown ? survivor.term() : 0)
                .thenComparingLong(Survivor::index)
                .reversed())
        .map(Survivor::text)
        .collect(Collectors.joining(", "));
  }

  private static Finding margin(int members, int heard) {
    var spare = heard - (members / 2 + 1);
    var seen =
        "the leader hears %d of %d managers; %s"
            .formatted(
                heard,
                members,
                spare == 0 ? "the next failure loses the quorum" : spare + " may fail");
    if (heard < members) {
      return failure(
          "quorum",
          seen
              + ". Bring back those that \"skein node ls\" calls unreachable before you restart"
              + " another.");
    }
    return spare == 0
        ? warning("quorum", seen + ". Have three managers: \"skein node promote NODE\".")
        : ok("quorum", seen);
  }
}
