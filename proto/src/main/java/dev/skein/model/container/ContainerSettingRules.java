package dev.skein.model.container;

import static dev.skein.common.text.InputChecks.require;

import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import dev.skein.common.net.NumericAddress;
import dev.skein.common.text.LetterCase;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.DeviceMapping;
import dev.skein.proto.v1.DriverConfig;
import dev.skein.proto.v1.Privileges;
import dev.skein.proto.v1.Ulimit;
import java.net.InetAddress;
import java.util.HashSet;
import java.util.List;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// What a container's settings mean, and which are valid; [Mounts] does the same for its mounts.
/// Invalid ones throw [IllegalArgumentException] with a message for the user.
public final class ContainerSettingRules {

  /// Stands for every capability.
  public static final String ALL = "ALL";

  /// In `hosts`, stands for the address at which a container reaches its node.
  public static final String HOST_GATEWAY = "host-gateway";

  /// The feature of the container runtime on a node that runs [#isPrivileged] containers.
  public static final String PRIVILEGED = "privileged";

  /// Why a node runs none.
  public static final String NOT_PRIVILEGED =
      "privileged and pid=host need a node whose daemon has the setting allow-privileged";

  /// Linux's capabilities, in the order of their numbers; see capabilities(7).
  public static final List<String> CAPABILITIES =
      words(
              """
              CHOWN DAC_OVERRIDE DAC_READ_SEARCH FOWNER FSETID KILL SETGID SETUID SETPCAP
              LINUX_IMMUTABLE NET_BIND_SERVICE NET_BROADCAST NET_ADMIN NET_RAW IPC_LOCK IPC_OWNER
              SYS_MODULE SYS_RAWIO SYS_CHROOT SYS_PTRACE SYS_PACCT SYS_ADMIN SYS_BOOT SYS_NICE
              SYS_RESOURCE SYS_TIME SYS_TTY_CONFIG MKNOD LEASE AUDIT_WRITE AUDIT_CONTROL SETFCAP
              MAC_OVERRIDE MAC_ADMIN SYSLOG WAKE_ALARM BLOCK_SUSPEND AUDIT_READ PERFMON BPF
              CHECKPOINT_RESTORE
              """)
          .stream()
          .map(ContainerSettingRules::capability)
          .toList();

  private static final List<String> ULIMITS =
      words(
          "as core cpu data fsize locks memlock msgqueue nice nofile nproc rss rtprio rttime"
              + " sigpending stack");

  /// The settings that belong to a container's own namespaces.
  private static final Pattern SYSCTL =
      Pattern.compile(
          "(net|fs\\.mqueue)\\.[\\w.-]{1,200}|kernel\\.(msg(max|mnb|mni)|sem|shm(all|max|mni|_rmid_forced)|domainname)");

  private static final Pattern WORD = Pattern.compile("[!-~]{1,255}");
  private static final Pattern SIZE =
      Pattern.compile("([0-9]{1,12}(?:\\.[0-9]{1,9})?) ?([kmg]?)i?b?");
  private static final int OOM_SCORE_MAX = 1_000;

  private static final Pattern JSON_PLACE = Pattern.compile(" at line \\d+ column \\d+");

  /// Why a node with a working containerd lacks the container capability.
  public static final String APPARMOR_MISSING =
      "the kernel enforces AppArmor, but the node lacks apparmor_parser: install the package"
          + " apparmor";

  private ContainerSettingRules() {}

  private static List<String> words(String text) {
    return List.of(text.strip().split("\\s+", -1));
  }

  /// Whether the container may run only on nodes that allow it.
  public static boolean isPrivileged(ContainerSpec spec) {
    return spec.getPrivileged() || spec.getHostPid();
  }

  /// A capability's full name: `net_admin` is `CAP_NET_ADMIN`.
  public static String capability(String written) {
    var name = LetterCase.upper(written);
    return name.equals(ALL) || name.startsWith("CAP_") ? name : "CAP_" + name;
  }

  /// The log option `max-size` in bytes; empty if it sets no limit.
  public static OptionalLong logFileBytes(DriverConfig driver) {
    var text = driver.getOptionsOrDefault("max-size", "-1");
    if (text.equals("-1")) {
      return OptionalLong.empty();
    }
    var size = SIZE.matcher(LetterCase.lower(text));
    require(size.matches(), "invalid log option max-size '" + text + "': use a size such as 10m");
    var unit = Math.pow(1_000, List.of("", "k", "m", "g").indexOf(size.group(2)));
    return OptionalLong.of((long) (Double.parseDouble(size.group(1)) * unit));
  }

  /// The log option `max-file`.
  public static OptionalInt logFiles(DriverConfig driver) {
    var text = driver.getOptionsMap().get("max-file");
    if (text == null) {
      return OptionalInt.empty();
    }
    require(
        text.matches("[1-9][0-9]{0,5}"),
        "invalid log option max-file '" + text + "': use a number from 1");
    return OptionalInt.of(Integer.parseInt(text));
  }

  /// Checks the settings that only containers have, apart from mounts.
  public static void check(ContainerSpec spec, DriverConfig logDriver) {
    Stream.concat(spec.getCapabilityAddList().stream(), spec.getCapabilityDropList().stream())
        .map(ContainerSettingRules::capability)
        .forEach(name ->
            require(
                name.equals(ALL) || CAPABILITIES.contains(name),
                "unknown capability '" + name + "'"));
    for (var name : spec.getSysctlsMap().keySet()) {
      require(
          SYSCTL.matcher(name).matches(),
          "sysctl '" + name + "' is not a container's own: set it on the node");
    }
    require(
        spec.getOomScoreAdj() >= -OOM_SCORE_MAX && spec.getOomScoreAdj() <= OOM_SCORE_MAX,
        "oom-score-adj " + spec.getOomScoreAdj() + " must be between -1000 and 1000");
    require(
        Integer.compareUnsigned(spec.getUmask(), 0777) <= 0,
        "umask 0" + Integer.toOctalString(spec.getUmask()) + " must be between 0 and 0777");
    require(spec.getShmSize() >= 0, "invalid shm-size " + spec.getShmSize());
    require(
        !spec.getSystem() || !(spec.getInit() || spec.getHostPid()),
        "a system container's own init is process 1: it takes neither init nor pid=host");
    checkNames(spec);
    checkUlimits(spec.getUlimitsList());
    checkPrivileges(spec.getPrivileges());
    spec.getDevicesList().forEach(ContainerSettingRules::checkDevice);
    var _ = logFileBytes(logDriver);
    var _ = logFiles(logDriver);
  }

  /// Gives the container's DNS servers their usual spelling.
  public static void normalizeAddresses(ContainerSpec.Builder container) {
    var servers = container.getDnsConfig().getNameserversList();
    for (var i = 0; i < servers.size(); i++) {
      container.getDnsConfigBuilder().setNameservers(i, NumericAddress.normalize(servers.get(i)));
    }
  }

  private static void checkNames(ContainerSpec spec) {
    for (var line : spec.getHostsList()) {
      var words = words(line);
      require(
          words.size() > 1
              && line.indexOf('\n') < 0
              && (words.getFirst().equals(HOST_GATEWAY) || isAddress(words.getFirst())),
          "invalid host '" + line + "': it needs an IP address and a name");
    }
    var dns = spec.getDnsConfig();
    for (var server : dns.getNameserversList()) {
      require(isAddress(server), "invalid DNS server '" + server + "': it must be an IP address");
    }
    Stream.concat(dns.getSearchList().stream(), dns.getOptionsList().stream())
        .forEach(word ->
            require(
                WORD.matcher(word).matches(),
                "invalid DNS search domain or option '" + word + "'"));
  }

  private static boolean isAddress(String text) {
    try {
      // Java also reads short forms such as `10.1`.
      return InetAddress.ofLiteral(text).getHostAddress().equals(text) || text.contains(":");
    } catch (IllegalArgumentException e) {
      return false;
    }
  }

  private static void checkUlimits(List<Ulimit> limits) {
    var names = new HashSet<String>();
    for (var limit : limits) {
      var name = limit.getName();
      require(
          ULIMITS.contains(name),
          "unknown ulimit '" + name + "': use " + String.join(", ", ULIMITS));
      require(names.add(name), "ulimit " + name + " is given twice");
      require(
          limit.getSoft() >= -1
              && limit.getHard() >= -1
              && Long.compareUnsigned(limit.getSoft(), limit.getHard()) <= 0,
          "invalid ulimit %s=%d:%d: the soft limit must not exceed the hard one; -1 is unlimited"
              .formatted(name, limit.getSoft(), limit.getHard()));
    }
  }

  private static void checkPrivileges(Privileges privileges) {
    var seccomp = privileges.getSeccomp().getMode();
    require(
        List.of("", "default", "unconfined", "custom").contains(seccomp),
        "invalid seccomp mode '" + seccomp + "': use default, unconfined or custom");
    require(
        seccomp.equals("custom") != privileges.getSeccomp().getProfile().isEmpty(),
        "the seccomp mode custom needs a profile, and no other mode takes one");
    if (seccomp.equals("custom")) {
      checkProfile(privileges.getSeccomp().getProfile().toStringUtf8());
    }
    var appArmor = privileges.getAppArmor().getMode();
    require(
        List.of("", "default", "disabled").contains(appArmor),
        "invalid AppArmor mode '" + appArmor + "': use default or disabled");
  }

  /// Parses a seccomp profile as nodes do, so that no task has to find the mistake.
  private static void checkProfile(String text) {
    try {
      require(
          JsonParser.parseString(text) instanceof JsonObject profile
              && profile.get("defaultAction") instanceof JsonPrimitive,
          "the seccomp profile is no JSON object with a defaultAction");
    } catch (JsonParseException e) {
      var place = JSON_PLACE.matcher(String.valueOf(e.getMessage()));
      throw new IllegalArgumentException(
          "the seccomp profile is not JSON" + (place.find() ? place.group() : ""), e);
    }
  }

  private static void checkDevice(DeviceMapping device) {
    Mounts.checkPath("device", device.getPathOnHost());
    if (!device.getPathInContainer().isEmpty()) {
      Mounts.checkPath("device", device.getPathInContainer());
    }
    require(
        device.getCgroupPermissions().matches("[rwm]{0,3}"),
        "invalid device permissions '" + device.getCgroupPermissions() + "': use some of rwm");
  }
}
