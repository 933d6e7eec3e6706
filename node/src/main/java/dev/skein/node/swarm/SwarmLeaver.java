package dev.skein.node.swarm;

import dev.skein.api.http.ApiException;
import dev.skein.node.directory.DaemonFiles;
import dev.skein.node.identity.NodeIdentity;
import dev.skein.node.member.SwarmMember;
import dev.skein.overlay.tunnel.Tunnel;
import dev.skein.proto.v1.NodeRecord;
import dev.skein.state.ratis.RaftDialer;
import dev.skein.worker.StandaloneWorker;
import java.io.IOException;
import java.time.Duration;
import java.util.function.BiFunction;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// `swarm leave`: stops this node's tasks, leaves the Raft group and deletes the membership.
///
/// @param members creates a member without starting it
public record SwarmLeaver(
    DaemonFiles files, BiFunction<NodeRecord, NodeIdentity, SwarmMember> members) {

  private static final Logger LOG = LoggerFactory.getLogger(SwarmLeaver.class);
  private static final Duration DEMOTION_WAIT = Duration.ofSeconds(20);

  /// Leaves the swarm. A manager that was just demoted first becomes a worker.
  ///
  /// @param force whether a manager may leave too
  /// @param stop stops the running node
  /// @throws ApiException if this is a manager and `force` is false
  public void leave(SwarmMember leaving, boolean force, Runnable stop)
      throws IOException, InterruptedException {
    if (isManager(leaving) && !force) {
      if (!leaving.completeDemotion(DEMOTION_WAIT)) {
        throw new ApiException(
            503,
            ("this node is demoted, but the managers have not removed it from the Raft group within"
                    + " %d s, and may still need its vote. Check with \"skein node ls\" that the"
                    + " other managers are reachable, and try again")
                .formatted(DEMOTION_WAIT.toSeconds()));
      }
      if (isManager(leaving)) {
        throw new ApiException(503, whyNotLeave(leaving.group().known().size()));
      }
    }
    leaving.giveUp();
    leaving.leave();
    stop.run();
    clearUp(leaving.record());
  }

  private static boolean isManager(SwarmMember member) {
    return member.manager().running() != null || !member.manager().diskProblem().isEmpty();
  }

  /// Leaves without the unlock key, and so without telling the other managers.
  public void leaveLocked(boolean force) throws IOException {
    if (!force) {
      throw new ApiException(
          503,
          "Swarm is encrypted and locked. Please unlock it first or use `--force` to ignore this"
              + " message.");
    }
    var record = files.readRecord().orElseThrow().toBuilder().setIncomplete(true).build();
    files.writeRecord(record);
    finish(record);
  }

  /// Why a manager should not leave without force, in Docker's words.
  private static String whyNotLeave(int managers) {
    var text =
        "You are attempting to leave the swarm on a node that is participating as a manager. ";
    if (managers <= 1) {
      return text
          + "Removing the last manager erases all current state of the swarm. Use `--force` to"
          + " ignore this message.";
    }
    var quorum = managers / 2 + 1;
    return text
        + (managers - 1 < quorum
            ? "Removing this node leaves %d managers out of %d. Without a Raft quorum your swarm will be inaccessible. "
                .formatted(managers - 1, managers)
            : "")
        + "To leave safely, run \"skein node demote\" for this node, and wait until it is a worker."
        + " The only way to restore a swarm that has lost consensus is to reinitialize it with"
        + " `--force-new-cluster`. Use `--force` to suppress this message.";
  }

  /// Finishes an interrupted leave, or undoes an interrupted founding.
  public void finish(NodeRecord record) throws IOException {
    LOG.info("clears up what is left of this node's former swarm");
    if (!record.getRaftId().isEmpty()
        && record.getManagersCount() > 1
        && !files.identityStore().isLocked()) {
      var identity = files.identityStore().load();
      // With another node's certificate, the call would remove that node.
      if (identity.isPresent() && identity.get().subject().nodeId().equals(record.getNodeId())) {
        try (var leaving = members.apply(record, identity.get())) {
          leaving.group().leave();
        }
      }
    }
    clearUp(record);
  }

  private void clearUp(NodeRecord record) throws IOException {
    var id = files.daemonId(record);
    var keeps = StandaloneWorker.hasContent(files.worker());
    if (keeps) {
      // The standalone worker takes them over, and removes what is left of the tasks.
      files.keepDaemonId(id);
    }
    try {
      RaftDialer.useRpcPorts(false);
      Tunnel.purge(record.getNodeId(), files.tunnel());
    } catch (IOException e) {
      LOG.warn("something is left of the tunnel of node {}", record.getNodeId(), e);
    }
    try {
      if (keeps) {
        TaskLeftovers.removeSecrets(record);
      } else {
        // Nobody could find them later: this node gives up its id.
        TaskLeftovers.remove(files.root());
      }
    } catch (IOException e) {
      LOG.warn("something is left of the tasks of node {}", record.getNodeId(), e);
    }
    if (!keeps) {
      files.dropDaemonId();
    }
    files.forget();
  }
}
