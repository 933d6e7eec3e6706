package dev.skein.chaos.story;

import dev.skein.cli.dev.NodeIsolation;
import dev.skein.testcluster.Command;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.Outcome;
import dev.skein.testing.DaemonLogs;
import dev.skein.testing.Part;
import dev.skein.worker.image.registry.RegistryConfig;
import dev.skein.worker.sandbox.Sandbox;
import dev.skein.worker.sandbox.Server;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// Namespaces that play the host of a local cluster, and the world with a registry. The host has a
/// name server and a proxy on loopback, Docker's forwarding policy, and a network at 10.77.0.0/24.
final class Laptop implements AutoCloseable {

  /// The whole browser story is one program, which takes ten minutes beside other tests. Each of
  /// its steps has a limit of its own.
  private static final int USER_SECONDS = 20 * 60;

  /// The host's address in the world.
  static final String ADDRESS = "10.77.0.2";

  /// Busybox, under a name that the name server knows.
  static final String IMAGE = "registry.test:5000/busybox:1";

  /// The same, under a name that only the proxy serves.
  static final String PROXIED_IMAGE = "proxied.test:5000/busybox:1";

  private final Path root;
  private final Path servers;
  private final List<Process> processes = new ArrayList<>();
  private final Process host;
  private final Process world;

  /// @param root the directory of its local cluster
  Laptop(Path root) throws IOException {
    this.root = root;
    Part.recordNamespace(NodeIsolation.of(root).hub());
    servers = root.resolve("servers");
    host = hold("--net", "--mount");
    world = hold("--net");
  }

  /// The namespaces last as long as the process, which ends with this one.
  private Process hold(String... namespaces) throws IOException {
    var command = new ArrayList<>(List.of("unshare"));
    command.addAll(List.of(namespaces));
    command.addAll(List.of("sh", "-c", "ip link set lo up && echo && exec cat"));
    var process = new ProcessBuilder(command).start();
    processes.add(process);
    if (process.getInputStream().read() < 0) {
      throw new IOException("no namespace for the test");
    }
    return process;
  }

  private static List<String> inside(Process holder) {
    return List.of("nsenter", "--target", Long.toString(holder.pid()), "--net", "--mount", "--");
  }

  void start() throws IOException, InterruptedException {
    Sandbox.create(servers);
    var resolver = Files.writeString(servers.resolve("resolv.conf"), "nameserver 127.0.0.53\n");
    onHost(
            """
            mount --bind %s /etc/resolv.conf
            echo 0 >/proc/sys/net/ipv4/ip_forward
            ip link add eth0 up mtu 1400 type veth peer name eth0 netns %d
            ip address add %s/24 dev eth0
            iptables -P FORWARD DROP
            """
                .formatted(resolver, world.pid(), ADDRESS))
        .ok();
    inWorld("ip address add 10.77.0.1/24 dev eth0; ip link set eth0 up").ok();
    Server.create(
        servers.resolve("far"),
        "{version: 0.1, storage: {filesystem: {rootdirectory: %s}}, http: {addr: '10.77.0.1:5000'}}"
            .formatted(servers.resolve("registry/data")),
        "listening on",
        inside(world),
        "docker-registry",
        "serve");
    Server.create(
        servers.resolve("names"),
        """
        listen-address=127.0.0.53
        bind-interfaces
        no-resolv
        local=/test/
        host-record=registry.test,10.77.0.1
        """,
        "started",
        inside(host),
        "dnsmasq",
        "--no-daemon",
        "-C");
    // The registry understands the requests that are meant for a proxy.
    var proxy = new ArrayList<>(inside(host));
    proxy.addAll(List.of("socat", "TCP4-LISTEN:3128,bind=127.0.0.1,fork", "TCP4:10.77.0.1:5000"));
    processes.add(new ProcessBuilder(proxy).start());
    for (var name : List.of("registry.test:5000", "proxied.test:5000")) {
      Files.writeString(
          Files.createDirectories(servers.resolve("certs.d").resolve(name)).resolve("hosts.toml"),
          "server = \"http://%s\"\n".formatted(name));
    }
  }

  Outcome skein(String... words) throws IOException, InterruptedException {
    if (List.of(words).equals(List.of("dev", "down"))) {
      DaemonLogs.save();
    }
    return asUser(Launcher.script(), words);
  }

  /// Runs a program on the host, with the variables that lead `skein` to the local cluster.
  Outcome asUser(Path program, String... words) throws IOException, InterruptedException {
    var line = new ArrayList<>(inside(host));
    line.add(program.toString());
    line.addAll(List.of(words));
    return Command.run(
        line,
        Map.of(
            "SKEIN_NO_BUILD",
            "1",
            "SKEIN_DEV_ROOT",
            root.toString(),
            "HTTP_PROXY",
            "http://localhost:3128",
            "NO_PROXY",
            "registry.test," + ADDRESS,
            RegistryConfig.DIRECTORIES_VARIABLE,
            servers.resolve("certs.d").toString()),
        USER_SECONDS);
  }

  Outcome onHost(String script) throws IOException, InterruptedException {
    return run(host, script);
  }

  Outcome inWorld(String script) throws IOException, InterruptedException {
    return run(world, script);
  }

  private static Outcome run(Process holder, String script)
      throws IOException, InterruptedException {
    var line = new ArrayList<>(inside(holder));
    line.addAll(List.of("sh", "-ec", script));
    return Command.run(line, Map.of());
  }

  /// The host's links, routes and rules.
  String network() throws IOException, InterruptedException {
    return onHost(
            "ip -4 -o address; ip route; nft -s list ruleset; cat /proc/sys/net/ipv4/ip_forward")
        .ok()
        .text();
  }

  @Override
  public void close() throws IOException {
    processes.forEach(Process::destroy);
    Sandbox.remove(servers);
  }
}
