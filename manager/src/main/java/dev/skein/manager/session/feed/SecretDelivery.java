package dev.skein.manager.session.feed;

import dev.skein.model.task.FileReference;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.AssignedFiles;
import dev.skein.proto.v1.Assignments;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.stream.Stream;

/// Chooses the secrets and configs that a node gets: only those of its tasks that are yet to start.
/// Pure.
public final class SecretDelivery {
  /// A message is full at this size; one more file keeps it far below the limit of messages.
  public static final int PART_BYTES = 2 << 20;

  private SecretDelivery() {}

  /// The messages to send before these assignments. They hold each file once.
  public static List<AssignedFiles> before(Assignments assignments, ClusterState state) {
    var files = new LinkedHashMap<String, Config>();
    for (var assigned : assignments.getUpdatedList()) {
      var task = assigned.getTask();
      if (TaskStates.wantsToRun(task)
          && TaskStates.isBefore(task.getStatus().getState(), TaskState.TASK_STATE_RUNNING)) {
        used(assigned.getSpec(), state).forEach(file -> files.put(file.getId(), file));
      }
    }
    var parts = new ArrayList<AssignedFiles.Builder>();
    var bytes = PART_BYTES;
    for (var file : files.values()) {
      if (bytes >= PART_BYTES) {
        parts.add(AssignedFiles.newBuilder());
        bytes = 0;
      }
      parts.getLast().addFiles(file);
      bytes += file.getSerializedSize();
    }
    return parts.stream().map(AssignedFiles.Builder::build).toList();
  }

  /// Whether one of the spec's files is a template.
  static boolean hasTemplate(TaskSpec spec, ClusterState state) {
    return used(spec, state).anyMatch(file -> file.getSpec().hasTemplating());
  }

  /// Leaves removed files out; the node then rejects the task.
  private static Stream<Config> used(TaskSpec spec, ClusterState state) {
    return FileReference.of(spec).stream()
        .flatMap(each -> Stream.ofNullable(state.objects(Kinds.of(each)).get(each.id())));
  }
}
