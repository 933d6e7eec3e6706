package dev.skein.overlay;

import dev.skein.host.file.FileTree;
import dev.skein.host.net.Namespace;
import dev.skein.model.network.HostFirewalls;
import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.overlay.Hosts.Host;
import dev.skein.overlay.wiring.OpenPort;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.TaskFirewallPolicy;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.extension.RegisterExtension;

/// A host whose firewall a test sets up, and two clients. The hosts' clock stands still, so each
/// repair follows the kernel's notice.
@SuppressWarnings("NullAway.Init")
abstract class FirewalledHost {
  static final Path UFW = Path.of("/var/cache/skein-tests/ufw");

  /// Runs the unpacked ufw with its own files in place of the machine's.
  private static final String WITH_UFW =
      """
      ufw=$0 own=$1
      shift
      if [ ! -d "$own" ]; then
        mkdir -p "$own/lib"
        cp -a "$ufw/etc" "$own"
        cp "$ufw"/usr/share/ufw/iptables/*.rules "$ufw/usr/share/ufw/ufw.conf" "$own/etc/ufw"
        sed -i 's/^IPT_SYSCTL=.*/IPT_SYSCTL=/; s/^IPV6=.*/IPV6=no/' "$own/etc/default/ufw"
        cp -a "$ufw"/usr/lib/. "$own/lib"
        [ ! -d "$ufw/lib/ufw" ] || cp -a "$ufw/lib/ufw" "$own/lib"
      fi
      mount -t overlay none -o "lowerdir=$own/etc:/etc" /etc
      mount --bind "$own/etc/ufw" /etc/ufw
      mount --bind "$own/etc/default" /etc/default
      mount -t overlay none -o "lowerdir=$own/lib:/usr/lib" /usr/lib
      mount -t tmpfs none /run
      exec /usr/bin/python3 "$ufw/usr/sbin/ufw" "$@"
      """;

  static final String OTHER_CLIENT = "192.0.2.253";

  static final PortConfig PORT =
      PortConfig.newBuilder()
          .setProtocol(Protocol.PROTOCOL_TCP)
          .setPublishedPort(5433)
          .setTargetPort(80)
          .setPublishMode(PublishMode.PUBLISH_MODE_HOST)
          .build();

  @RegisterExtension final Hosts hosts = new Hosts();
  Host host;

  @BeforeEach
  void start() throws IOException {
    host = hosts.host();
    hosts.serve(hosts.wire, "world");
    hosts.wire.ip(List.of("address add " + OTHER_CLIENT + "/24 dev br0"));
    hosts.publish();
  }

  /// A task that listens on port 80, which the node publishes as 5433.
  Namespace database() throws IOException {
    setPolicy(List.of());
    return hosts.serve(host.attach("db", Mode.BRIDGE, List.of(), PORT), "db");
  }

  /// Gives the database a policy with these exceptions.
  void setPolicy(List<String> exceptions) {
    var policy = TaskFirewallPolicy.newBuilder().setHostFirewall(HostFirewalls.policy(exceptions));
    host.networks.setFirewallPolicy("db", policy.build());
  }

  /// A socket at 6433, as the mesh's proxy has for a replica with the port 80 on any node.
  void proxy() throws IOException {
    hosts.closeLater(
        host.own().call(() -> ServerSocketChannel.open().bind(new InetSocketAddress(6433), 999)));
    host.networks
        .firewalls()
        .guardMesh(List.of(new OpenPort("tcp", 6433, 6433, 80, Set.of(), false, true, false)));
  }

  boolean isOpen(String client, int port) throws IOException {
    return isOpen(client, host.address(), port);
  }

  boolean isOpen(String client, String server, int port) throws IOException {
    var socket = hosts.wire.call(() -> SocketChannel.open().socket());
    try (socket) {
      socket.bind(new InetSocketAddress(client, 0));
      socket.connect(new InetSocketAddress(server, port), 300);
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  void run(String lines) throws IOException {
    for (var line : lines.split(";", -1)) {
      host.own().run(line.strip().split(" "));
    }
  }

  void ufw(String words) throws IOException {
    var files = hosts.directory.resolve("ufw");
    if (!Files.exists(files)) {
      hosts.closeLater(() -> FileTree.delete(files));
    }
    var command = new ArrayList<>(List.of("unshare", "--mount", "sh", "-ec", WITH_UFW));
    command.addAll(List.of(UFW.toString(), files.toString()));
    command.addAll(List.of(words.split(" ")));
    host.own().run(command.toArray(String[]::new));
  }
}
