package dev.skein.model.volume;

import static dev.skein.common.text.InputChecks.require;

import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/// What mounts and volumes mean, and which are valid. Managers check a service's mounts; nodes
/// check again, because placeholders are filled by then. Checks throw [IllegalArgumentException]
/// with a message for the user.
public final class Mounts {

  /// The only volume driver.
  public static final String DRIVER = "local";

  /// The label of a volume that names the mount point of the disk on which it is kept.
  public static final String DISK_LABEL = "skein.disk";

  /// The paths of Docker's socket.
  public static final Set<String> DOCKER_SOCKETS =
      Set.of("/var/run/docker.sock", "/run/docker.sock");

  private static final int MOUNTS_MAX = 256;
  private static final int PATH_CHARS_MAX = 4_095;
  private static final int MODE_MAX = 07777;
  private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9][a-zA-Z0-9_.-]{0,254}");
  private static final Pattern FLAG = Pattern.compile("pass(?:word)?2?=(?:[^,]++|,,)*+|[^,]+");
  private static final List<String> OPTIONS = List.of("type", "device", "o");
  private static final List<String> PROPAGATIONS =
      List.of("rprivate", "private", "rshared", "shared", "rslave", "slave");

  private Mounts() {}

  /// A mount's type, with Docker's default.
  public static MountType type(MountSpec mount) {
    return mount.getType() == MountType.MOUNT_TYPE_UNSPECIFIED
        ? MountType.MOUNT_TYPE_BIND
        : mount.getType();
  }

  /// Whether a volume with these driver options is the directory of the node that `device` names.
  public static boolean isBound(Map<String, String> options) {
    return flags(options).contains("bind") || flags(options).contains("rbind");
  }

  /// The words of the driver option `o`. In a password, two commas stand for one, and stay two.
  public static List<String> flags(Map<String, String> options) {
    return FLAG.matcher(options.getOrDefault("o", "")).results().map(MatchResult::group).toList();
  }

  /// Returns the disk that a volume's labels name; "" for that of the data root.
  public static String disk(Map<String, String> labels) {
    return labels.getOrDefault(DISK_LABEL, "");
  }

  /// Checks the disk that a volume's labels name.
  public static void checkDisk(Map<String, String> labels, Map<String, String> options) {
    if (!disk(labels).isEmpty()) {
      checkPath("label " + DISK_LABEL, disk(labels));
      require(options.isEmpty(), "a volume with driver options can't have the label " + DISK_LABEL);
    }
  }

  /// Whether a volume may have this name, which is then safe as a file's name.
  public static boolean isName(String name) {
    return NAME.matcher(name).matches();
  }

  /// Whether a volume driver is another than the built-in one.
  public static boolean isPlugin(String driver) {
    return !driver.isEmpty() && !driver.equals(DRIVER);
  }

  /// Whether a bind's source is where Docker keeps its containers. Monitoring agents bind that.
  public static boolean isDockersData(String source) {
    return source.matches("/var/lib/docker(/containers)?/?");
  }

  /// Checks a volume's name.
  public static void checkName(String name) {
    require(
        isName(name),
        "invalid volume name '"
            + name
            + "': use up to 255 letters, digits, _ . and -, or type=bind for a path of the node");
  }

  /// Checks a volume's driver and its options.
  public static void checkDriver(String driver, Map<String, String> options) {
    require(
        !isPlugin(driver),
        "volume driver '"
            + driver
            + "' is not supported: there are no plugins; the driver local mounts NFS and CIFS by"
            + " its options type, device and o");
    options.forEach((key, value) -> {
      require(OPTIONS.contains(key), "invalid volume option '" + key + "': use type, device and o");
      // The value may hold a password.
      require(isText(value), "volume option '" + key + "' is too long or holds a zero byte");
    });
    var device = options.getOrDefault("device", "");
    if (isBound(options)) {
      require(
          device.startsWith("/"),
          "the device of a bound volume must be an absolute path, got '" + device + "'");
    } else if (!options.isEmpty()) {
      require(
          !device.isEmpty() && !options.getOrDefault("type", "").isEmpty(),
          "a volume with options needs both type and device");
    }
  }

  /// Checks the mounts of one container. Their placeholders must be filled.
  public static void check(List<MountSpec> mounts) {
    require(
        mounts.size() <= MOUNTS_MAX, mounts.size() + " mounts exceed the limit of " + MOUNTS_MAX);
    var targets = new HashSet<Path>();
    for (var mount : mounts) {
      checkPath("mount target", mount.getTarget());
      var target = Path.of(mount.getTarget()).normalize();
      require(target.getNameCount() > 0, "invalid mount target: it can't be '/'");
      require(targets.add(target), "duplicate mount point: " + target);
      var type = type(mount);
      require(
          (!mount.hasBindOptions() || type == MountType.MOUNT_TYPE_BIND)
              && (!mount.hasVolumeOptions() || type == MountType.MOUNT_TYPE_VOLUME)
              && (!mount.hasTmpfsOptions() || type == MountType.MOUNT_TYPE_TMPFS)
              && (!mount.hasImageOptions() || type == MountType.MOUNT_TYPE_IMAGE),
          "the mount at " + target + " has options of another type of mount");
      switch (type) {
        case MOUNT_TYPE_BIND, MOUNT_TYPE_UNSPECIFIED -> checkBind(mount);
        case MOUNT_TYPE_VOLUME -> checkVolume(mount);
        case MOUNT_TYPE_TMPFS -> checkTmpfs(mount);
        case MOUNT_TYPE_IMAGE -> {
          checkImage(mount.getSource(), mount);
          checkSubpath(mount.getImageOptions().getSubpath(), "image");
        }
        case UNRECOGNIZED ->
            throw new IllegalArgumentException("unknown type of mount at " + target);
      }
    }
  }

  private static void checkBind(MountSpec mount) {
    checkPath("bind mount source", mount.getSource());
    var propagation = mount.getBindOptions().getPropagation();
    require(
        propagation.isEmpty() || PROPAGATIONS.contains(propagation),
        "invalid propagation '" + propagation + "': use " + String.join(", ", PROPAGATIONS));
  }

  /// Checks the name and options of a mount's volume.
  public static void checkVolume(MountSpec mount) {
    if (!mount.getSource().isEmpty()) {
      checkName(mount.getSource());
    }
    var driver = mount.getVolumeOptions().getDriverConfig();
    // The leader refuses to add a plugin's volume, but a service that has one can still be updated.
    if (!isPlugin(driver.getName())) {
      checkDriver(driver.getName(), driver.getOptionsMap());
    }
    var options = mount.getVolumeOptions();
    checkDisk(options.getLabelsMap(), driver.getOptionsMap());
    require(
        !mount.getSource().isEmpty() || disk(options.getLabelsMap()).isEmpty(),
        "the volume at " + mount.getTarget() + " needs a name for the label " + DISK_LABEL);
    checkSubpath(options.getSubpath(), "volume");
    if (!options.getSeedImage().isEmpty()) {
      checkImage(options.getSeedImage(), mount);
      require(
          driver.getOptionsCount() == 0,
          "the volume at " + mount.getTarget() + " has driver options, so it can't have a seed");
    }
  }

  private static void checkImage(String image, MountSpec mount) {
    require(
        ImageName.isValid(image),
        "invalid image '" + image + "' for the mount at " + mount.getTarget());
  }

  private static void checkSubpath(String subpath, String whole) {
    require(
        isText(subpath)
            && !subpath.startsWith("/")
            && !Path.of(subpath).normalize().startsWith(".."),
        "invalid subpath '" + subpath + "': it must be a relative path within the " + whole);
  }

  private static void checkTmpfs(MountSpec mount) {
    var options = mount.getTmpfsOptions();
    require(mount.getSource().isEmpty(), "a tmpfs has no source, got '" + mount.getSource() + "'");
    require(options.getSizeBytes() >= 0, "invalid tmpfs size " + options.getSizeBytes());
    require(
        options.getMode() >= 0 && options.getMode() <= MODE_MAX,
        "invalid tmpfs mode " + Integer.toOctalString(options.getMode()));
    for (var option : options.getOptionsList()) {
      var written = String.join("=", option.getElementsList());
      require(
          written.matches("exec|noexec|[ug]id=[0-9]{1,9}"),
          "invalid tmpfs option '" + written + "': use exec, noexec, or uid or gid with a number");
    }
  }

  /// Returns the options of a tmpfs that name its owner, such as `uid=1000`.
  public static List<String> tmpfsOwner(MountSpec mount) {
    return mount.getTmpfsOptions().getOptionsList().stream()
        .map(option -> String.join("=", option.getElementsList()))
        .filter(option -> option.matches("[ug]id=.*"))
        .toList();
  }

  public static void checkPath(String what, String path) {
    require(
        path.startsWith("/") && isText(path),
        "invalid " + what + " '" + path + "': it must be an absolute path");
  }

  private static boolean isText(String text) {
    return text.length() <= PATH_CHARS_MAX && text.indexOf(0) < 0;
  }
}
