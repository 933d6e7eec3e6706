package dev.skein.cli.dev;

import dev.skein.cli.client.DevClusterFinder;
import dev.skein.host.process.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/// Turns a local cluster's nodes into separate machines, each with its own network namespace and
/// disk. A bridge in one more namespace connects them, so the machine's own network stays untouched
/// unless an [HostUplink] leads there. A disk is an ext4 file system in a sparse file. Needs root.
///
/// @param hub the namespace that connects the nodes; its own address reaches all of them
public record NodeIsolation(String hub) {

  /// The prefix of the nodes' addresses without an [HostUplink]; the node's number follows.
  public static final String NETWORK = "10.77.0.";

  /// The bridge between the nodes, in the namespace [#hub]; each node's link there has its name.
  public static final String BRIDGE = "br0";

  private static final Path NAMESPACES = Path.of("/run/netns");

  /// The last byte of the address to which nodes send what is not for their subnet.
  static final int ROUTER = 254;

  private static final String PREFIX = "skein-";

  /// The isolation of the cluster in a directory.
  public static NodeIsolation of(Path root) {
    // If another directory has the same hash, "ip netns add" refuses.
    return new NodeIsolation(
        PREFIX + "%08x".formatted(root.toAbsolutePath().normalize().toString().hashCode()));
  }

  /// Why this machine can't isolate nodes, with advice; empty if it can.
  public static Optional<String> missing() {
    if (!"root".equals(System.getProperty("user.name"))) {
      return Optional.of(
          "isolated nodes need root: " + DevClusterFinder.isolatedCommand(System.getenv()));
    }
    for (var tool :
        List.of(
            List.of("ip", "-V", "iproute2"),
            List.of("nsenter", "-V", "util-linux"),
            List.of("mkfs.ext4", "-V", "e2fsprogs"))) {
      if (!Programs.succeeds(tool.get(0), tool.get(1))) {
        return Optional.of(
            "isolated nodes need %s: apt-get install %s".formatted(tool.get(0), tool.get(2)));
      }
    }
    return Optional.empty();
  }

  /// Whether the hub namespace exists.
  public boolean exists() {
    return Files.exists(NAMESPACES.resolve(hub()));
  }

  /// Eight characters that tell the cluster from others.
  String tag() {
    return hub.substring(PREFIX.length());
  }

  /// The file for entering the hub namespace.
  public Path file() {
    return NAMESPACES.resolve(hub());
  }

  /// A node's network namespace.
  public String namespace(String node) {
    return hub + "-" + node;
  }

  /// The command prefix that runs a program in a namespace.
  public static List<String> inside(String namespace) {
    return List.of("nsenter", "--net=" + NAMESPACES.resolve(namespace), "--");
  }

  /// Creates the hub namespace.
  void create() throws IOException {
    Programs.output("ip", "netns", "add", hub());
    ip(hub(), "link set lo up");
    ip(hub(), "link add " + BRIDGE + " type bridge forward_delay 0");
    ip(hub(), "link set " + BRIDGE + " up");
  }

  /// Gives the hub its address.
  void address(String address) throws IOException {
    ip(hub(), "address add " + address + "/24 dev " + BRIDGE);
  }

  /// Creates a node's network and disk.
  void add(DevNode node, String router, String diskSize) throws IOException {
    var own = namespace(node.name());
    Programs.output("ip", "netns", "add", own);
    ip(hub(), "link add " + node.name() + " type veth peer name eth0 netns " + own);
    ip(hub(), "link set " + node.name() + " master " + BRIDGE + " up");
    ip(own, "link set lo up");
    ip(own, "address add " + node.address() + "/24 dev eth0");
    ip(own, "link set eth0 up");
    ip(own, "route add default via " + router);
    var image = node.image();
    Programs.output("truncate", "-s", diskSize, image.toString());
    // Reserve nothing for root: a full disk must be full for the daemon too.
    Programs.output("mkfs.ext4", "-q", "-F", "-m", "0", "-J", "size=32", image.toString());
    mount(node);
  }

  private static void ip(String namespace, String words) throws IOException {
    var command = new ArrayList<>(List.of("ip", "-n", namespace));
    command.addAll(List.of(words.split(" ")));
    Programs.output(command);
  }

  /// Mounts a node's disk unless it is mounted.
  ///
  /// Each mount gets a new loop device. Another mount namespace may still hold the previous file
  /// system, which fails every access after a simulated power cut.
  public static void mount(DevNode node) throws IOException {
    if (isMounted(node)) {
      return;
    }
    Files.createDirectories(node.data());
    var device = Programs.output("losetup", "--find", "--show", node.image().toString());
    try {
      Programs.output("mount", device, node.data().toString());
    } finally {
      // The kernel detaches the device when its last mount is gone.
      Programs.output("losetup", "--detach", device);
    }
  }

  /// Unfreezes a node's disk if it is frozen.
  static void thaw(DevNode node) {
    Programs.succeeds("fsfreeze", "-u", node.data().toString());
  }

  /// Unmounts a node's disk. Its processes must have ended.
  public static void unmount(DevNode node) throws IOException {
    if (isMounted(node)) {
      Programs.output("umount", node.data().toString());
    }
  }

  private static boolean isMounted(DevNode node) {
    return Programs.succeeds("mountpoint", "-q", node.data().toString());
  }

  /// Undoes [#add]. The kernel frees the disk when the last process has stopped using it.
  void remove(DevNode node) throws IOException {
    if (isMounted(node)) {
      Programs.output("umount", "--lazy", node.data().toString());
    }
    delete(namespace(node.name()));
  }

  /// Undoes [#create].
  void remove() throws IOException {
    delete(hub());
  }

  private static void delete(String namespace) throws IOException {
    if (Files.exists(NAMESPACES.resolve(namespace))) {
      Programs.output("ip", "netns", "delete", namespace);
    }
  }
}
