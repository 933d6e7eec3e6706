package dev.skein.worker.runtime;

import com.google.protobuf.ByteString;
import dev.skein.host.cgroup.CgroupLimits;
import dev.skein.host.process.Signal;
import dev.skein.model.service.Defaults;
import java.time.Duration;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The specification of one task.
///
/// @param id the task's id: 1 to 64 characters of `A-Za-z0-9_.-`, not starting with a dot or dash
/// @param command the program and its arguments, never interpreted by a shell
/// @param env the environment in order. The process also gets a small base (`PATH`, `HOME`, `LANG`)
///   that this may override, and no variable of the daemon's own
/// @param workdir an absolute directory, or null for a private one that is removed with the task
/// @param user `name`, `uid`, `name:group` or `uid:gid`, or null for the daemon's own user
/// @param stopSignal asks the task to end
/// @param stopGrace the time between the stop signal and the kill
/// @param limits the task's resource limits
/// @param metadata bytes that the runtime keeps for the agent and returns on adoption
/// @param container null in a runtime without images
public record TaskSpec(
    String id,
    List<String> command,
    Map<String, String> env,
    @Nullable String workdir,
    @Nullable String user,
    Signal stopSignal,
    Duration stopGrace,
    CgroupLimits limits,
    ByteString metadata,
    @Nullable ContainerOptions container) {

  /// Copies the collections, keeping the environment's order.
  public TaskSpec {
    command = List.copyOf(command);
    env = Collections.unmodifiableMap(new LinkedHashMap<>(env));
  }

  /// A task with defaults for everything but its command.
  public static TaskSpec of(String id, List<String> command) {
    return new TaskSpec(
        id,
        command,
        Map.of(),
        null,
        null,
        Signal.TERM,
        Defaults.STOP_GRACE_PERIOD,
        CgroupLimits.NONE,
        ByteString.EMPTY,
        null);
  }

  /// This task with another environment.
  public TaskSpec withEnv(Map<String, String> newEnv) {
    return new TaskSpec(
        id, command, newEnv, workdir, user, stopSignal, stopGrace, limits, metadata, container);
  }

  /// This task in another directory.
  public TaskSpec withWorkdir(@Nullable String newWorkdir) {
    return new TaskSpec(
        id, command, env, newWorkdir, user, stopSignal, stopGrace, limits, metadata, container);
  }

  /// This task as another user.
  public TaskSpec withUser(@Nullable String newUser) {
    return new TaskSpec(
        id, command, env, workdir, newUser, stopSignal, stopGrace, limits, metadata, container);
  }

  /// This task with other limits.
  public TaskSpec withLimits(CgroupLimits newLimits) {
    return new TaskSpec(
        id, command, env, workdir, user, stopSignal, stopGrace, newLimits, metadata, container);
  }

  /// This task with another stop signal.
  public TaskSpec withStopSignal(Signal signal) {
    return new TaskSpec(
        id, command, env, workdir, user, signal, stopGrace, limits, metadata, container);
  }

  /// This task as a container.
  public TaskSpec withContainer(ContainerOptions options) {
    return new TaskSpec(
        id, command, env, workdir, user, stopSignal, stopGrace, limits, metadata, options);
  }

  /// This task as it starts.
  public TaskSpec with(StartResources given) {
    var all = new LinkedHashMap<>(env);
    all.putAll(given.env());
    if (given.secrets() != null) {
      all.keySet().removeAll(given.secrets().names());
    }
    return new TaskSpec(
        id,
        command,
        all,
        workdir,
        user,
        stopSignal,
        stopGrace,
        limits,
        given.metadata(),
        container);
  }
}
