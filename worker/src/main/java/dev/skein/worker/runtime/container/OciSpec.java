package dev.skein.worker.runtime.container;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.skein.worker.runtime.ContainerOptions;
import dev.skein.worker.runtime.Limits;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.Signal;
import dev.skein.worker.runtime.TaskSpec;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/// What a container is made of, as runc is told (the OCI runtime specification): the image's word,
/// the service's where it has one, and Docker's defaults for the rest. What never varies stands in
/// `container.json`.
final class OciSpec {

  private static final long CPU_PERIOD_MICROS = 100_000;
  private static final long NANOS_PER_CPU = 1_000_000_000;
  private static final String PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

  /// Docker's.
  private static final List<String> CAPABILITIES =
      List.of(
          "CAP_AUDIT_WRITE",
          "CAP_CHOWN",
          "CAP_DAC_OVERRIDE",
          "CAP_FOWNER",
          "CAP_FSETID",
          "CAP_KILL",
          "CAP_MKNOD",
          "CAP_NET_BIND_SERVICE",
          "CAP_NET_RAW",
          "CAP_SETFCAP",
          "CAP_SETGID",
          "CAP_SETPCAP",
          "CAP_SETUID",
          "CAP_SYS_CHROOT");

  private static final String FIXED = fixed();

  /// Whether this kernel counts swap by cgroup.
  private static final boolean SWAP_IS_LIMITED =
      Files.exists(Path.of("/sys/fs/cgroup/memory/memory.memsw.limit_in_bytes"))
          || Files.exists(Path.of("/sys/fs/cgroup/cgroup.controllers"));

  private OciSpec() {}

  private static String fixed() {
    try (var source = Objects.requireNonNull(OciSpec.class.getResourceAsStream("container.json"))) {
      return new String(source.readAllBytes(), StandardCharsets.UTF_8);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /// The task as its image and its service together have it: command, directory, stop signal and
  /// user are all there afterwards.
  static TaskSpec merge(TaskSpec task, Image image) throws RuntimeRejection {
    var nanoCpus = task.limits().nanoCpus();
    if (nanoCpus > 0 && nanoCpus < Limits.MIN_NANO_CPUS) {
      throw new RuntimeRejection(
          "cpu limit of %d nano-CPUs is too low: the least is %d"
              .formatted(nanoCpus, Limits.MIN_NANO_CPUS));
    }
    var options = options(task);
    var command = new ArrayList<String>();
    if (options.spec().getCommandCount() == 0) {
      command.addAll(image.list("Entrypoint"));
    }
    command.addAll(task.command().isEmpty() ? image.list("Cmd") : task.command());
    if (command.isEmpty()) {
      throw new RuntimeRejection(
          "the image " + image.name() + " names no command, and neither does the service");
    }
    return new TaskSpec(
        task.id(),
        command,
        environment(task, image),
        task.workdir() != null ? task.workdir() : orElse(image.text("WorkingDir"), "/"),
        task.user() != null ? task.user() : image.text("User"),
        stopSignal(task, options, image),
        task.stopGrace(),
        task.limits(),
        task.metadata(),
        options);
  }

  static ContainerOptions options(TaskSpec task) {
    return Objects.requireNonNull(task.container(), "a container has an image");
  }

  private static String orElse(String text, String otherwise) {
    return text.isEmpty() ? otherwise : text;
  }

  private static Map<String, String> environment(TaskSpec task, Image image) {
    var environment = new LinkedHashMap<String, String>();
    environment.put("PATH", PATH);
    environment.put("HOSTNAME", HostFiles.hostname(task.id(), options(task)));
    for (var variable : image.list("Env")) {
      var parts = variable.split("=", 2);
      environment.put(parts[0], parts.length > 1 ? parts[1] : "");
    }
    environment.putAll(task.env());
    return environment;
  }

  private static Signal stopSignal(TaskSpec task, ContainerOptions options, Image image)
      throws RuntimeRejection {
    var own = image.text("StopSignal");
    if (!options.spec().getStopSignal().isEmpty() || own.isEmpty()) {
      return task.stopSignal();
    }
    try {
      return Signal.parse(own);
    } catch (IllegalArgumentException e) {
      throw new RuntimeRejection(image.name() + ": stop signal: " + e.getMessage());
    }
  }

  /// The whole specification.
  ///
  /// @param task as [#merge] returned it
  /// @param cgroup the path below the top of each hierarchy
  /// @param files what the container finds in `/etc` instead of the image's
  static JsonObject of(
      TaskSpec task, ContainerUser user, String cgroup, List<ContainerOptions.Bind> files) {
    var spec = JsonParser.parseString(FIXED).getAsJsonObject();
    spec.addProperty("hostname", HostFiles.hostname(task.id(), options(task)));
    var process = spec.getAsJsonObject("process");
    fill(process, task, user);
    for (var set : List.of("bounding", "effective", "permitted")) {
      process.getAsJsonObject("capabilities").add(set, array(CAPABILITIES));
    }
    for (var file : options(task).withBinds(files).binds()) {
      var mount = new JsonObject();
      mount.addProperty("destination", file.target());
      mount.addProperty("type", "bind");
      mount.addProperty("source", file.source().toString());
      mount.add("options", array(List.of("rbind", "rprivate", file.readOnly() ? "ro" : "rw")));
      spec.getAsJsonArray("mounts").add(mount);
    }
    var linux = spec.getAsJsonObject("linux");
    linux.addProperty("cgroupsPath", cgroup);
    var network = options(task).network();
    if (network != null) {
      var namespace = new JsonObject();
      namespace.addProperty("type", "network");
      namespace.addProperty("path", network.namespace().toString());
      linux.getAsJsonArray("namespaces").add(namespace);
    }
    limit(linux.getAsJsonObject("resources"), task.limits());
    return spec;
  }

  private static void fill(JsonObject process, TaskSpec task, ContainerUser user) {
    var account = new JsonObject();
    account.addProperty("uid", user.uid());
    account.addProperty("gid", user.gid());
    var groups = new JsonArray();
    user.groups().forEach(groups::add);
    account.add("additionalGids", groups);
    process.add("user", account);
    process.add("args", array(task.command()));
    process.add(
        "env",
        array(task.env().entrySet().stream().map(e -> e.getKey() + "=" + e.getValue()).toList()));
    process.addProperty("cwd", task.workdir());
  }

  /// A command to run beside the container's own, in the same way.
  ///
  /// @param spec the container's
  /// @param variable `NAME=value`, to tell its processes from the container's own
  static JsonObject joined(JsonObject spec, List<String> command, String variable) {
    var process = spec.getAsJsonObject("process").deepCopy();
    process.add("args", array(command));
    process.getAsJsonArray("env").add(variable);
    return process;
  }

  private static void limit(JsonObject resources, Limits limits) {
    if (limits.nanoCpus() > 0) {
      var cpu = new JsonObject();
      cpu.addProperty("period", CPU_PERIOD_MICROS);
      cpu.addProperty("quota", limits.nanoCpus() / (NANOS_PER_CPU / CPU_PERIOD_MICROS));
      resources.add("cpu", cpu);
    }
    if (limits.memoryBytes() > 0) {
      var memory = new JsonObject();
      memory.addProperty("limit", limits.memoryBytes());
      if (SWAP_IS_LIMITED) {
        // With swap: none besides.
        memory.addProperty("swap", limits.memoryBytes());
      }
      resources.add("memory", memory);
    }
    if (limits.pids() > 0) {
      var pids = new JsonObject();
      pids.addProperty("limit", limits.pids());
      resources.add("pids", pids);
    }
  }

  private static JsonArray array(Collection<String> texts) {
    var array = new JsonArray();
    texts.forEach(array::add);
    return array;
  }
}
