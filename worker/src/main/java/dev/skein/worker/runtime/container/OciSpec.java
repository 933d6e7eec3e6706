package dev.skein.worker.runtime.container;

import static dev.skein.worker.runtime.oci.RuntimeSpecJson.array;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.host.cgroup.CgroupLimits;
import dev.skein.host.process.Signal;
import dev.skein.model.container.ContainerSettingRules;
import dev.skein.model.vm.Vms;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.worker.image.store.UnpackedImage;
import dev.skein.worker.runtime.ContainerOptions;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.StartResources.Network;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.oci.InitProgram;
import dev.skein.worker.runtime.oci.RuntimeSpecJson;
import dev.skein.worker.runtime.oci.SecurityProfile;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// What a container is made of, as runc is told (the OCI runtime specification): the image's word,
/// the service's where it has one, and Docker's defaults for the rest. What never varies stands in
/// `container.json`.
final class OciSpec {

  private static final long CPU_PERIOD_MICROS = 100_000;
  private static final long NANOS_PER_CPU = 1_000_000_000;
  private static final String PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

  private OciSpec() {}

  /// The task as its image and its service together have it: command, directory, stop signal and
  /// user are all there afterwards.
  static TaskSpec merge(TaskSpec task, UnpackedImage given) throws RuntimeRejection {
    var image = container(task).getSystem() ? SystemContainer.booted(given) : given;
    var nanoCpus = task.limits().nanoCpus();
    if (nanoCpus > 0 && nanoCpus < CgroupLimits.MIN_NANO_CPUS) {
      throw new RuntimeRejection(
          "cpu limit of %d nano-CPUs is too low: the least is %d"
              .formatted(nanoCpus, CgroupLimits.MIN_NANO_CPUS));
    }
    var options = options(task);
    var command = new ArrayList<String>();
    if (options.spec().getCommandCount() == 0) {
      command.addAll(image.list("Entrypoint"));
    }
    command.addAll(task.command().isEmpty() ? image.list("Cmd") : task.command());
    // `ENTRYPOINT [""]` undoes an inherited one.
    if (command.indexOf("") == 0) {
      command.removeFirst();
    }
    if (command.isEmpty()) {
      throw new RuntimeRejection(
          "the image " + image.name() + " names no command, and neither does the service");
    }
    return new TaskSpec(
        task.id(),
        command,
        environment(task, image),
        task.workdir() != null ? task.workdir() : image.text("WorkingDir").replaceFirst("^/?", "/"),
        task.user() != null ? task.user() : image.text("User"),
        stopSignal(task, options, image),
        task.stopGrace(),
        task.limits(),
        task.metadata(),
        checked(options, image));
  }

  private static ContainerOptions checked(ContainerOptions options, UnpackedImage image)
      throws RuntimeRejection {
    try {
      var spec = ImageDefaults.fill(options.spec(), image);
      ContainerSettingRules.check(spec, options.logDriver());
      Mounts.check(Vms.withoutRoot(spec, spec.getMountsList()));
      return new ContainerOptions(spec, options.logDriver());
    } catch (IllegalArgumentException e) {
      throw new RuntimeRejection(String.valueOf(e.getMessage()));
    }
  }

  static ContainerOptions options(TaskSpec task) {
    return Objects.requireNonNull(task.container(), "a container has an image");
  }

  static ContainerSpec container(TaskSpec task) {
    return options(task).spec();
  }

  /// The task with the variables that every container has, unless it sets or unsets them. The host
  /// name depends on the network, so this is not part of [#merge].
  static TaskSpec withBaseEnvironment(TaskSpec task, String hostname) {
    var environment = new LinkedHashMap<String, String>();
    environment.put("PATH", PATH);
    environment.put("HOSTNAME", hostname);
    if (container(task).getTty()) {
      environment.put("TERM", "xterm");
    }
    return task.withEnv(overridden(environment, task));
  }

  private static Map<String, String> environment(TaskSpec task, UnpackedImage image) {
    var environment = new LinkedHashMap<String, String>();
    for (var variable : image.list("Env")) {
      var parts = variable.split("=", 2);
      environment.put(parts[0], parts.length > 1 ? parts[1] : "");
    }
    return overridden(environment, task);
  }

  private static Map<String, String> overridden(Map<String, String> environment, TaskSpec task) {
    // A name without a value unsets the variable.
    container(task).getEnvList().forEach(environment::remove);
    environment.putAll(task.env());
    return environment;
  }

  private static Signal stopSignal(TaskSpec task, ContainerOptions options, UnpackedImage image)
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

  /// The specification, without the task's mounts.
  ///
  /// @param task as [#merge] returned it
  /// @param cgroup the path below the top of each hierarchy
  /// @param limitsSwap whether the kernel can; if not, runc 1.1 fails on a limit for swap
  static JsonObject of(
      TaskSpec task,
      @Nullable Network network,
      ContainerUser user,
      String cgroup,
      boolean limitsSwap)
      throws RuntimeRejection, IOException {
    var spec = RuntimeSpecJson.base();
    spec.addProperty("hostname", EtcFiles.hostname(task.id(), container(task), network));
    fill(spec.getAsJsonObject("process"), task, user);
    SecurityProfile.apply(container(task), spec);
    if (container(task).getShmSize() > 0) {
      // The last size counts.
      RuntimeSpecJson.mountOptions(spec, "/dev/shm").add("size=" + container(task).getShmSize());
    }
    var linux = spec.getAsJsonObject("linux");
    linux.addProperty("cgroupsPath", cgroup);
    connect(linux, container(task), network);
    limit(linux.getAsJsonObject("resources"), task.limits(), limitsSwap);
    return spec;
  }

  private static void connect(
      JsonObject linux, ContainerSpec container, @Nullable Network network) {
    var sysctls = new JsonObject();
    if (network != null) {
      var namespace = new JsonObject();
      namespace.addProperty("type", "network");
      namespace.addProperty("path", network.namespace().toString());
      linux.getAsJsonArray("namespaces").add(namespace);
      // As in Docker, every user may listen on port 80, and ping.
      sysctls.addProperty("net.ipv4.ip_unprivileged_port_start", "0");
      sysctls.addProperty("net.ipv4.ping_group_range", "0 2147483647");
    }
    container.getSysctlsMap().forEach(sysctls::addProperty);
    linux.add("sysctl", sysctls);
  }

  static JsonObject account(ContainerUser user) {
    var account = new JsonObject();
    account.addProperty("uid", user.uid());
    account.addProperty("gid", user.gid());
    var groups = new JsonArray();
    user.groups().forEach(groups::add);
    account.add("additionalGids", groups);
    return account;
  }

  private static void fill(JsonObject process, TaskSpec task, ContainerUser user) {
    process.add("user", account(user));
    var container = container(task);
    if (container.hasUmask()) {
      process.getAsJsonObject("user").addProperty("umask", container.getUmask());
    }
    process.addProperty("terminal", container.getTty());
    process.add(
        "args", array(container.getInit() ? InitProgram.around(task.command()) : task.command()));
    process.add(
        "env",
        array(task.env().entrySet().stream().map(e -> e.getKey() + "=" + e.getValue()).toList()));
    if (container.getInit()
        && (container.getHostPid() || !container.getNamespaceOwners().getPid().isEmpty())) {
      // Only process 1 gets the orphans without asking for them.
      process.getAsJsonArray("env").add("TINI_SUBREAPER=1");
    }
    process.addProperty("cwd", task.workdir());
  }

  /// A command to run beside the container's own, in the same way.
  ///
  /// @param spec the container's
  /// @param variable `NAME=value`, to tell its processes from the container's own
  static JsonObject joined(JsonObject spec, List<String> command, String variable) {
    var process = spec.getAsJsonObject("process").deepCopy();
    process.add("args", array(command));
    process.addProperty("terminal", false);
    process.getAsJsonArray("env").add(variable);
    return process;
  }

  private static void limit(JsonObject resources, CgroupLimits limits, boolean limitsSwap) {
    if (limits.nanoCpus() > 0) {
      var cpu = new JsonObject();
      cpu.addProperty("period", CPU_PERIOD_MICROS);
      cpu.addProperty("quota", limits.nanoCpus() / (NANOS_PER_CPU / CPU_PERIOD_MICROS));
      resources.add("cpu", cpu);
    }
    if (limits.memoryBytes() > 0) {
      var memory = new JsonObject();
      memory.addProperty("limit", limits.memoryBytes());
      if (limitsSwap) {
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
}
