package dev.skein.worker.runtime.oci;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.model.container.ContainerSettingRules;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.DeviceMapping;
import dev.skein.proto.v1.Ulimit;
import dev.skein.worker.runtime.RuntimeRejection;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;

/// Sets a container's capabilities, system calls, ulimits and devices. See also [AppArmor].
public final class SecurityProfile {

  /// Docker's default capabilities.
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

  /// What containerd passes on under Debian 12. Elsewhere it passes on 1,024 or a billion.
  private static final Ulimit OPEN_FILES =
      Ulimit.newBuilder().setName("nofile").setSoft(1 << 20).setHard(1 << 20).build();

  /// The entries of `/dev` of which every container has its own.
  private static final Set<String> OWN_DEVICES = Set.of("pts", "ptmx", "shm", "mqueue", "console");

  // Parts of a file's mode; see inode(7).
  private static final int FILE_TYPE = 0170000;
  private static final int CHARACTER_DEVICE = 0020000;
  private static final int BLOCK_DEVICE = 0060000;

  private SecurityProfile() {}

  /// Writes the container's rights into its OCI specification.
  ///
  /// @throws RuntimeRejection for an unreadable seccomp profile, or a device that the node lacks
  public static void apply(ContainerSpec container, JsonObject spec)
      throws RuntimeRejection, IOException {
    var process = spec.getAsJsonObject("process");
    var linux = spec.getAsJsonObject("linux");
    HostCapabilities.THERMAL_COUNTERS.forEach(linux.getAsJsonArray("maskedPaths")::add);
    var capabilities = capabilities(container);
    for (var set : List.of("bounding", "effective", "permitted")) {
      process.getAsJsonObject("capabilities").add(set, RuntimeSpecJson.array(capabilities));
    }
    var privileges = container.getPrivileges();
    process.addProperty("noNewPrivileges", privileges.getNoNewPrivileges());
    var confined = !container.getPrivileged();
    if (confined && !privileges.getSeccomp().getMode().equals("unconfined")) {
      linux.add("seccomp", Seccomp.of(privileges.getSeccomp(), capabilities));
    }
    // Even 0 is set where allowed, or the container would inherit containerd's protection.
    if (container.getOomScoreAdj() != 0
        || HostCapabilities.CAPABILITIES.contains("CAP_SYS_RESOURCE")) {
      process.addProperty("oomScoreAdj", container.getOomScoreAdj());
    }
    spec.getAsJsonObject("root").addProperty("readonly", container.getReadOnly());
    var limits = new JsonArray();
    container.getUlimitsList().forEach(limit -> limits.add(rlimit(limit)));
    // A default that exceeds containerd's limit would keep every container from starting.
    if (container.getUlimitsList().stream().noneMatch(limit -> limit.getName().equals("nofile"))
        && HostCapabilities.knownOpenFilesMax().isPresent()) {
      limits.add(rlimit(OPEN_FILES));
    }
    process.add("rlimits", limits);
    linux.add("devices", new JsonArray());
    for (var device : container.getDevicesList()) {
      for (var each : expand(device)) {
        allow(each, linux);
      }
    }
    if (!confined) {
      unconfine(spec);
    }
    if (container.getHostPid()) {
      linux
          .getAsJsonArray("namespaces")
          .asList()
          .removeIf(each -> each.getAsJsonObject().get("type").getAsString().equals("pid"));
    }
  }

  /// Gives the container all devices of the node, and lets it write to `/proc` and `/sys`.
  private static void unconfine(JsonObject spec) throws RuntimeRejection, IOException {
    var linux = spec.getAsJsonObject("linux");
    linux.remove("maskedPaths");
    linux.remove("readonlyPaths");
    for (var target : List.of("/sys", "/sys/fs/cgroup")) {
      RuntimeSpecJson.mountOptions(spec, target).remove(new JsonPrimitive("ro"));
    }
    for (var entry : Objects.requireNonNull(Path.of("/dev").toFile().listFiles())) {
      if (OWN_DEVICES.contains(entry.getName())) {
        continue;
      }
      try (var files = Files.find(entry.toPath(), Integer.MAX_VALUE, (_, file) -> file.isOther())) {
        for (var file : files.toList()) {
          var type = (int) Files.getAttribute(file, "unix:mode") & FILE_TYPE;
          if (type == CHARACTER_DEVICE || type == BLOCK_DEVICE) {
            allow(DeviceMapping.newBuilder().setPathOnHost(file.toString()).build(), linux);
          }
        }
      }
    }
    // The rule also allows the devices that appear later.
    var rules = linux.getAsJsonObject("resources").getAsJsonArray("devices").asList();
    rules.subList(1, rules.size()).clear();
    rules.getFirst().getAsJsonObject().addProperty("allow", true);
  }

  /// Docker's rules: a name beats `ALL`, and otherwise adding beats dropping.
  private static Set<String> capabilities(ContainerSpec container) {
    if (container.getPrivileged()) {
      return new TreeSet<>(HostCapabilities.CAPABILITIES);
    }
    var added =
        container.getCapabilityAddList().stream().map(ContainerSettingRules::capability).toList();
    var dropped =
        container.getCapabilityDropList().stream().map(ContainerSettingRules::capability).toList();
    var result = new TreeSet<String>();
    if (added.contains(ContainerSettingRules.ALL)) {
      result.addAll(HostCapabilities.CAPABILITIES);
    } else if (!dropped.contains(ContainerSettingRules.ALL)) {
      result.addAll(CAPABILITIES);
    }
    result.removeAll(dropped);
    result.addAll(added);
    result.remove(ContainerSettingRules.ALL);
    return result;
  }

  private static JsonObject rlimit(Ulimit limit) {
    var most = most(limit);
    var json = new JsonObject();
    json.addProperty("type", "RLIMIT_" + limit.getName().toUpperCase(Locale.ROOT));
    json.addProperty("soft", unsigned(limit.getSoft()).min(most));
    json.addProperty("hard", unsigned(limit.getHard()).min(most));
    return json;
  }

  /// Returns the highest value that Linux grants. Linux refuses "unlimited" too.
  private static BigInteger most(Ulimit limit) {
    return unsigned(
        switch (limit.getName()) {
          case "nofile" -> HostCapabilities.openFilesMax();
          case "memlock" -> HostCapabilities.lockedMemoryMax();
          default -> -1;
        });
  }

  /// A warning for each ulimit that this node can't grant in full.
  public static List<String> cutLimits(ContainerSpec container) {
    return container.getUlimitsList().stream()
        .filter(limit -> unsigned(limit.getHard()).compareTo(most(limit)) > 0)
        .map(limit ->
            "ulimit %s=%d:%d was cut to %s, the most that this node allows. Ask for less, or %s."
                .formatted(
                    limit.getName(),
                    limit.getSoft(),
                    limit.getHard(),
                    most(limit),
                    HostCapabilities.RAISES_LIMITS
                        ? "raise the sysctl fs.nr_open"
                        : "raise the hard limit of the daemon and of containerd"))
        .toList();
  }

  private static BigInteger unsigned(long number) {
    return new BigInteger(Long.toUnsignedString(number));
  }

  /// The devices in a directory such as `/dev/dri`, or else the mapping itself.
  private static List<DeviceMapping> expand(DeviceMapping device) throws IOException {
    var path = Path.of(device.getPathOnHost());
    var inside =
        device.getPathInContainer().isEmpty() ? path : Path.of(device.getPathInContainer());
    if (!path.startsWith("/dev") || !Files.isDirectory(path)) {
      return List.of(device);
    }
    try (var files = Files.find(path, Integer.MAX_VALUE, (_, file) -> file.isOther())) {
      var found =
          files
              .map(file ->
                  device.toBuilder()
                      .setPathOnHost(file.toString())
                      .setPathInContainer(inside.resolve(path.relativize(file)).toString())
                      .build())
              .toList();
      return found.isEmpty() ? List.of(device) : found;
    }
  }

  private static void allow(DeviceMapping device, JsonObject linux)
      throws RuntimeRejection, IOException {
    var path = Path.of(device.getPathOnHost());
    var mode = Files.exists(path) ? (int) Files.getAttribute(path, "unix:mode") : 0;
    var node = new JsonObject();
    node.addProperty(
        "type",
        switch (mode & FILE_TYPE) {
          case CHARACTER_DEVICE -> "c";
          case BLOCK_DEVICE -> "b";
          default -> throw new RuntimeRejection(path + " is no device on this node");
        });
    // See makedev(3).
    var number = (long) Files.getAttribute(path, "unix:rdev");
    node.addProperty("major", (number >> 8) & 0xfff);
    node.addProperty("minor", (number & 0xff) | ((number >> 12) & 0xfff00));

    var rule = node.deepCopy();
    rule.addProperty("allow", true);
    rule.addProperty(
        "access", device.getCgroupPermissions().isEmpty() ? "rwm" : device.getCgroupPermissions());
    linux.getAsJsonObject("resources").getAsJsonArray("devices").add(rule);

    node.addProperty(
        "path",
        device.getPathInContainer().isEmpty() ? path.toString() : device.getPathInContainer());
    node.addProperty("fileMode", mode & ~FILE_TYPE);
    node.addProperty("uid", (int) Files.getAttribute(path, "unix:uid"));
    node.addProperty("gid", (int) Files.getAttribute(path, "unix:gid"));
    linux.getAsJsonArray("devices").add(node);
  }
}
