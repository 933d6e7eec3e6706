package dev.skein.worker.agent.effect;

import dev.skein.common.text.LetterCase;
import dev.skein.proto.v1.Task;
import dev.skein.worker.agent.task.WorkerTask;
import java.util.LinkedHashMap;
import java.util.Map;

/// Builds a task's environment: the cluster's variables, then the user's own variables, which win.
/// Pure.
final class TaskEnvironment {

  private TaskEnvironment() {}

  static Map<String, String> of(WorkerTask known, String hostname) {
    var assigned = known.assignment();
    var task = assigned.getTask();
    var env = new LinkedHashMap<String, String>();
    env.put("SKEIN_NODE_ID", task.getNodeId());
    env.put("SKEIN_NODE_HOSTNAME", hostname);
    env.put("SKEIN_SERVICE_NAME", assigned.getServiceName());
    env.put("SKEIN_SERVICE_ID", task.getServiceId());
    env.put("SKEIN_SERVICE_VERSION", Long.toUnsignedString(task.getSpecVersion()));
    env.put("SKEIN_TASK_ID", task.getId());
    env.put("SKEIN_TASK_SLOT", slot(task));
    env.put(
        "SKEIN_TASK_NAME",
        "%s.%s.%s".formatted(assigned.getServiceName(), slot(task), task.getId()));
    env.put("SKEIN_STOP_GRACE_MS", Long.toString(known.stopGrace().toMillis()));
    env.putAll(genericResources(task));
    for (var variable : assigned.getSpec().getContainerSpec().getEnvList()) {
      var equals = variable.indexOf('=');
      if (equals > 0) {
        env.put(variable.substring(0, equals), variable.substring(equals + 1));
      }
    }
    return env;
  }

  /// The task's resources of each kind, under Docker's variable name: their names, or their number.
  private static Map<String, String> genericResources(Task task) {
    var env = new LinkedHashMap<String, String>();
    for (var resource : task.getGenericResourcesList()) {
      var named = resource.hasNamedResourceSpec();
      var kind =
          named
              ? resource.getNamedResourceSpec().getKind()
              : resource.getDiscreteResourceSpec().getKind();
      var value =
          named
              ? resource.getNamedResourceSpec().getValue()
              : Long.toString(resource.getDiscreteResourceSpec().getValue());
      env.merge(
          "DOCKER_RESOURCE_" + LetterCase.upper(kind).replace('-', '_'),
          value,
          (first, next) -> first + "," + next);
    }
    return env;
  }

  /// The slot of a replicated service's task, or the node id for a global service, as in Docker.
  private static String slot(Task task) {
    return task.getSlot() == 0 ? task.getNodeId() : Integer.toUnsignedString(task.getSlot());
  }
}
