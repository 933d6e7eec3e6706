package dev.skein.manager.stack.state;

import dev.skein.model.stack.CommitText;
import dev.skein.proto.v1.SpecRevision;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;

/// Finds the Git commits that tasks and stacks run. Pure.
public final class Commits {
  private Commits() {}

  /// Returns the commit of the deployment that produced the task's spec, as `3f2a9c1d` or
  /// `3f2a9c1d-dirty`, or an empty string if it is unknown. Reads only the task's service.
  public static String of(ClusterState state, Task task) {
    var service = state.service(task.getServiceId());
    if (service == null) {
      return "";
    }
    if (service.getSpecVersion() == task.getSpecVersion()) {
      return CommitText.shortId(service.getCommit());
    }
    return service.getRevisionsList().stream()
        .filter(revision -> revision.getVersion() == task.getSpecVersion())
        .map(SpecRevision::getCommit)
        .map(CommitText::shortId)
        .findFirst()
        .orElse("");
  }
}
