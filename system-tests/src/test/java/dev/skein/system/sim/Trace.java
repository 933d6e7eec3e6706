package dev.skein.system.sim;

import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.Commit;
import dev.skein.state.ObjectChange;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Describes the changes of commits, one line each, for replaying a failure.
final class Trace {
  private static final int ID_LENGTH = 6;

  private Trace() {}

  static List<String> lines(Commit commit, Instant now) {
    var lines = new ArrayList<String>();
    for (var change : commit.changes()) {
      lines.add(
          "%s %5d %s"
              .formatted(
                  now, commit.index(), text(change) + CodeInvariant.suffix(change.object())));
      var details = details(change.after());
      if (details != null && !details.equals(details(change.before()))) {
        lines.add("  " + TextFormat.printer().emittingSingleLine(true).printToString(details));
      }
    }
    return lines;
  }

  /// The part of an object that is printed in full whenever it changes.
  private static @Nullable Message details(@Nullable Object object) {
    return switch (object) {
      case Service service -> service.getSpec();
      case Cluster cluster -> cluster.getSpec();
      case Node node ->
          Node.newBuilder()
              .setSpec(node.getSpec())
              .setDescription(node.getDescription().toBuilder().clearChecks())
              .build();
      case null, default -> null;
    };
  }

  private static String text(ObjectChange<?> change) {
    var what = change.isCreate() ? "new" : change.isRemove() ? "gone" : "";
    return switch (change.object()) {
      case Task task -> task(task, what);
      case Service service -> service(service, what);
      case Node node -> node(node, what);
      case VolumeJob job ->
          "job %s %s %s from '%s' to '%s' %s %s %s%s"
              .formatted(
                  brief(job.getId()),
                  job.getType(),
                  job.getVolumesList(),
                  job.getSourceNodeId(),
                  job.getTargetNodeId(),
                  job.getPhase(),
                  what,
                  job.getMessage(),
                  job.hasRound() ? " round " + job.getRound().getNumber() : "");
      default -> change.kind() + " " + what;
    };
  }

  private static String task(Task task, String what) {
    return "task %s of %s.%d v%d on '%s' %s desired %s restarts %d %s %s"
        .formatted(
            brief(task.getId()),
            brief(task.getServiceId()),
            task.getSlot(),
            task.getSpecVersion(),
            task.getNodeId(),
            task.getStatus().getState(),
            task.getDesiredState(),
            task.getRestarts(),
            what,
            task.getStatus().getErr());
  }

  private static String service(Service service, String what) {
    return "service %s %s v%d replicas %d %s %s%s"
        .formatted(
            brief(service.getId()),
            service.getSpec().getName(),
            service.getSpecVersion(),
            Defaults.replicas(service.getSpec()),
            service.getUpdateStatus().getState(),
            service.getPendingDelete() ? "being removed " : "",
            what);
  }

  private static String node(Node node, String what) {
    return "node %s %s %s %s %s"
        .formatted(
            node.getId(),
            node.getStatus().getState(),
            node.getSpec().getAvailability(),
            NodeConditions.text(NodeConditions.acute(node)),
            what);
  }

  private static String brief(String id) {
    return id.substring(0, Math.min(ID_LENGTH, id.length()));
  }
}
