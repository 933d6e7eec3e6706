package dev.skein.worker.agent;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.AgentHello;
import dev.skein.proto.v1.AgentMessage;
import dev.skein.proto.v1.Assignments;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Leaving;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.Restarting;
import dev.skein.proto.v1.RoutingApplied;
import dev.skein.proto.v1.SessionAccepted;
import dev.skein.proto.v1.TableVersions;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The agent's side of the session protocol: what the leader has accepted, what each new session
/// must be told, and the versions from which it resumes the node's tables.
///
/// Not thread-safe: owned by the agent's core.
final class SessionState {
  private final List<AgentEffect> effects;
  private final TableVersions.Builder tables = TableVersions.newBuilder();
  private String id = "";
  private long appliedSequence;
  private boolean accepted;
  private boolean refused;
  // What every session is told once the node stops its tasks.
  private @Nullable Leaving leaving;
  private boolean restarting;
  private boolean restartNoted;
  private boolean hasMesh;
  // The index of the session's latest routing update; 0 once it is confirmed.
  private long unconfirmedRouting;
  // Waits for a session, whose hello may be on its way with an older description.
  private @Nullable NodeDescription unsent;

  /// @param effects collects the effects of the current events
  SessionState(List<AgentEffect> effects) {
    this.effects = effects;
  }

  /// Begins the first message of a new session.
  AgentHello.Builder hello(NodeDescription description) {
    unsent = null;
    return AgentHello.newBuilder()
        .setDescription(description)
        .setDispatcherSession(id)
        .setAppliedSequence(appliedSequence)
        .setRestarting(restarting)
        .setShutdown(leaving != null && leaving.getShutdown())
        .setTables(tables);
  }

  /// Notes what any message of the leader means for the session. A table has no version after a
  /// message without one, which is part of an unfinished update.
  void received(DispatcherMessage message) {
    var version = message.getTableVersion();
    if (message.hasAccepted()) {
      accept(message.getAccepted());
    } else if (message.hasRestarting()) {
      restartNoted = true;
    } else if (message.hasMesh()) {
      tables.setMesh(version);
    } else if (message.hasNetworks()) {
      tables.setNetworks(version);
    } else if (message.hasTunnel()) {
      tables.setTunnel(version);
    } else if (message.hasRouting()) {
      tables.setRouting(version);
      unconfirmedRouting = Math.max(unconfirmedRouting, message.getRouting().getIndex());
    }
  }

  private void accept(SessionAccepted message) {
    refused = false;
    if (!accepted || !id.equals(message.getSessionId())) {
      accepted = true;
      id = message.getSessionId();
      appliedSequence = 0;
    }
    effects.add(new AgentEffect.SessionReady(id, Times.duration(message.getHeartbeatPeriod())));
    sendLeaving();
    sendRestarting();
  }

  /// Counts assignments as applied. Ends the session and returns false if earlier ones are missing.
  boolean advance(Assignments assignments) {
    if (assignments.getType() != Assignments.Type.TYPE_COMPLETE
        && assignments.getAppliesTo() != appliedSequence) {
      effects.add(
          new AgentEffect.EndSession(
              "assignments apply to %d but %d were applied"
                  .formatted(assignments.getAppliesTo(), appliedSequence)));
      return false;
    }
    appliedSequence = assignments.getResultsIn();
    return true;
  }

  /// Notes that an update of the mesh's table was applied. Returns whether it is the session's
  /// first.
  boolean meshUpdated() {
    var isFirst = !hasMesh;
    hasMesh = true;
    return isFirst;
  }

  void disconnected() {
    accepted = false;
    hasMesh = false;
    unconfirmedRouting = 0;
  }

  void refused() {
    refused = true;
  }

  boolean isAccepted() {
    return accepted;
  }

  boolean isRefused() {
    return refused;
  }

  void describe(NodeDescription description) {
    unsent = description;
  }

  void announceLeaving(Leaving how) {
    leaving = how;
    sendLeaving();
  }

  void announceRestart() {
    restarting = true;
    sendRestarting();
  }

  boolean mayRestart() {
    return restarting && (restartNoted || refused);
  }

  private void sendLeaving() {
    if (leaving != null) {
      send(AgentMessage.newBuilder().setLeaving(leaving));
    }
  }

  private void sendRestarting() {
    if (restarting) {
      send(AgentMessage.newBuilder().setRestarting(Restarting.getDefaultInstance()));
    }
  }

  /// Sends what has waited for the session or for the mesh's table.
  void flush() {
    if (hasMesh && unconfirmedRouting != 0) {
      var applied = RoutingApplied.newBuilder().setIndex(unconfirmedRouting);
      effects.add(
          new AgentEffect.ConfirmRouting(
              AgentMessage.newBuilder().setRoutingApplied(applied).build()));
      unconfirmedRouting = 0;
    }
    if (accepted && unsent != null) {
      send(AgentMessage.newBuilder().setDescription(unsent));
      unsent = null;
    }
  }

  /// Sends a message, or drops it without an accepted session.
  void send(AgentMessage.Builder message) {
    if (accepted) {
      effects.add(new AgentEffect.Send(message.build()));
    }
  }
}
