package dev.skein.worker;

import com.sun.management.OperatingSystemMXBean;
import dev.skein.host.cgroup.CgroupFeature;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Capability;
import dev.skein.proto.v1.EngineDescription;
import dev.skein.proto.v1.GenericResource;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.Platform;
import dev.skein.proto.v1.Resources;
import dev.skein.worker.agent.AgentCore;
import dev.skein.worker.runtime.TaskRuntime;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/// Describes this node for the managers: resources, platform and capabilities.
public final class NodeDescriber {

  private static final Path HOSTNAME = Path.of("/proc/sys/kernel/hostname");
  private static final Path PROCESS_IDS = Path.of("/proc/sys/kernel/pid_max");
  private static final long NANO_CPUS = 1_000_000_000L;

  /// The least that a task takes: a few processes, and the memory of a small program with its share
  /// of the daemon's. The smallest tasks thus never use up the machine.
  private static final int PROCESS_IDS_PER_TASK = 16;

  private static final long MEMORY_PER_TASK = 4L << 20;

  /// Half of the agent's limit, which includes ended tasks.
  private static final int TASKS_MAX = AgentCore.TASKS_MAX / 2;

  /// Without cgroups, ending a task scans all processes of the machine several times.
  private static final int TASKS_WITHOUT_CGROUPS = 500;

  private final String version;
  private final String hostname;
  private final Map<String, String> labels;
  private final List<GenericResource> genericResources;
  private final Collection<TaskRuntime> runtimes;
  private volatile String trustRoot = "";
  private volatile String refusal = "";

  /// @param version this program's version
  /// @param hostname the user's choice, or "" for the machine's name
  /// @param labels the engine labels that the daemon was started with
  /// @param genericResources the node's resources besides CPU and memory
  public NodeDescriber(
      String version,
      String hostname,
      Map<String, String> labels,
      List<GenericResource> genericResources,
      Collection<TaskRuntime> runtimes) {
    this.version = version;
    this.hostname = hostname;
    this.labels = Map.copyOf(labels);
    this.genericResources = List.copyOf(genericResources);
    this.runtimes = runtimes;
  }

  /// Shows every runtime as unavailable, which managers of all releases respect.
  ///
  /// @param reason empty to end that
  void refuseTasks(String reason) {
    refusal = reason;
  }

  void trusts(String roots) {
    trustRoot = roots;
  }

  /// The node's current description. Reads small kernel files.
  public NodeDescription describe() {
    var described =
        NodeDescription.newBuilder()
            .setHostname(hostname.isEmpty() ? machineName() : hostname)
            .setFeatureLevel(FeatureLevels.PROGRAM)
            .setPlatform(
                Platform.newBuilder()
                    .setArchitecture(architecture(System.getProperty("os.arch", "")))
                    .setOs(System.getProperty("os.name", "").toLowerCase(Locale.ROOT)))
            .setResources(resources())
            .setEngine(
                EngineDescription.newBuilder().setEngineVersion(version).putAllLabels(labels));
    var most = hasCgroups() ? TASKS_MAX : TASKS_WITHOUT_CGROUPS;
    described.setMaxTasks(
        Math.min(most, maxTasks(processIds(), described.getResources().getMemoryBytes())));
    for (var runtime : runtimes) {
      var description = runtime.describe();
      var missing = description.missing().isEmpty() ? refusal : description.missing();
      described.addCapabilities(
          Capability.newBuilder()
              .setName(runtime.kind().id())
              .setAvailable(missing.isEmpty())
              .setReason(missing));
      if (description.vm() != null) {
        described.setVm(description.vm());
      }
      for (var feature : description.features()) {
        described.addCapabilities(
            Capability.newBuilder()
                .setName(runtime.kind().id() + ": " + feature.name())
                .setAvailable(feature.enforced())
                .setReason(feature.how()));
      }
    }
    described.addCapabilities(user());
    if (!trustRoot.isEmpty()) {
      described.getTlsInfoBuilder().setTrustRoot(trustRoot);
    }
    return described.build();
  }

  private boolean hasCgroups() {
    return runtimes.stream()
        .flatMap(runtime -> runtime.describe().features().stream())
        .noneMatch(
            feature -> feature.name().equals(CgroupFeature.PROCESS_TREE) && !feature.enforced());
  }

  private static Capability user() {
    var name = System.getProperty("user.name", "");
    var root = name.equals("root");
    var capability = Capability.newBuilder().setName("root").setAvailable(root);
    if (!root) {
      capability.setReason("the daemon runs as user " + name);
    }
    return capability.build();
  }

  /// The JVM reports the daemon's cgroup limits. They bind the tasks too where the daemon can't
  /// leave its cgroup.
  private Resources resources() {
    var resources =
        Resources.newBuilder()
            .setNanoCpus(Runtime.getRuntime().availableProcessors() * NANO_CPUS)
            .addAllGenericResources(genericResources);
    if (ManagementFactory.getOperatingSystemMXBean() instanceof OperatingSystemMXBean system) {
      resources.setMemoryBytes(system.getTotalMemorySize());
    }
    return resources.build();
  }

  /// The most tasks that a machine can run.
  ///
  /// @param processIds the number of process ids that the kernel gives out
  /// @param memoryBytes the machine's memory; 0 if unknown
  static int maxTasks(long processIds, long memoryBytes) {
    var byMemory = memoryBytes == 0 ? TASKS_MAX : memoryBytes / MEMORY_PER_TASK;
    return Math.clamp(Math.min(processIds / PROCESS_IDS_PER_TASK, byMemory), 1, TASKS_MAX);
  }

  /// Needs a single read, because the kernel returns nothing on a second read of a number below
  /// `/proc/sys`. `readString` would begin with one byte.
  static long processIds() {
    try {
      return Long.parseLong(Files.readAllLines(PROCESS_IDS).getFirst());
    } catch (IOException | NumberFormatException e) {
      // The kernel's default.
      return 32_768;
    }
  }

  /// The architecture under Docker's name.
  private static String architecture(String jvmName) {
    return jvmName.equals("amd64") ? "x86_64" : jvmName;
  }

  private static String machineName() {
    try {
      return Files.readString(HOSTNAME).strip();
    } catch (IOException e) {
      try {
        return InetAddress.getLocalHost().getHostName();
      } catch (IOException unknown) {
        return "localhost";
      }
    }
  }
}
