package dev.skein.cli.daemon;

import static java.util.Objects.requireNonNullElse;

import dev.skein.api.http.ApiConfig;
import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.DevClusterFinder;
import dev.skein.cli.command.stack.PastedProject;
import dev.skein.cli.command.system.VersionCommand;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.CommandProvider;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.common.text.Quantity;
import dev.skein.common.text.UserText;
import dev.skein.host.jvm.CarrierThreads;
import dev.skein.host.jvm.IdleMemory;
import dev.skein.host.process.DaemonPriority;
import dev.skein.model.node.NodePorts;
import dev.skein.node.Daemon;
import dev.skein.node.process.DaemonOptions;
import dev.skein.node.process.FailFast;
import dev.skein.node.swarm.TaskLeftovers;
import dev.skein.proto.v1.FirewallBypass;
import dev.skein.proto.v1.GenericResource;
import dev.skein.proto.v1.NodePort;
import dev.skein.state.ratis.server.RatisLogging;
import dev.skein.state.seal.BoringSsl;
import dev.skein.worker.GenericResources;
import dev.skein.worker.runtime.DockerSocket;
import dev.skein.worker.transfer.TransferConfig;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.jspecify.annotations.Nullable;

/// `skein daemon`.
public final class DaemonCommand implements CommandProvider {
  /// Prints a stack trace for each message that is too large, and strangers can send those. The
  /// sender is told.
  private static final Logger RPC_STREAMS = Logger.getLogger("io.grpc.netty.NettyServerStream");

  /// Leaves room for sshd's ports in the node's description.
  private static final int RESERVED_PORTS_MAX = NodePorts.LISTED_MAX / 2;

  @Override
  public String name() {
    return "daemon";
  }

  @Override
  public Leaf command() {
    return Leaf.of(
            "[OPTIONS]",
            "Run the Skein daemon. A new node starts outside any swarm; an existing node"
                + " resumes its role. Tasks keep running when the daemon stops or restarts."
                + " When systemd shuts down the machine, the daemon stops the tasks first.")
        .flags(
            Flag.string(ConfigFile.FLAG, "file", "YAML configuration file"),
            Flag.string("socket", "path", "Unix socket to listen on; default as for -H, --host"),
            Flag.string(
                "data-root",
                "path",
                "Directory for persistent state (default /var/lib/skein for root, else"
                    + " ~/.local/share/skein/node)"),
            Flag.string("api-listen", "host:port", "Also serve the API over TLS on this address"),
            Flag.string("api-tlscacert", "file", "CA certificate for verifying API clients"),
            Flag.string("api-tlscert", "file", "TLS certificate of the API server"),
            Flag.string("api-tlskey", "file", "TLS key of the API server"),
            Flag.of(
                "metrics-addr",
                "host:port",
                "Also serve /metrics, /livez and /readyz on this address, without"
                    + " authentication or TLS",
                DaemonCommand::listenAddress),
            Flag.of(
                "dashboard-listen",
                "host:port",
                "Loopback address for the dashboard, opened on demand (default"
                    + " 127.0.0.1:7080, or a free port if that is taken)",
                DaemonCommand::loopbackAddress),
            Flag.of(
                "transfer-port",
                "port",
                "TCP port for transferring images, volumes and VMs between nodes (default"
                    + " 7946); falls back to a free port",
                DaemonCommand::port),
            Flag.of(
                "transfer-rate",
                "bytes",
                "Maximum bytes per second sent on the transfer port, such as 50m (default none)",
                Quantity::bytes),
            Flag.list(
                "reserved-port",
                "port",
                "Reserve a port for other programs, such as 80/tcp; a bare number means TCP"
                    + " and UDP"),
            Flag.bool("no-remote-upgrade", "Reject upgrades from 'skein swarm upgrade'"),
            Flag.bool("allow-privileged", "Allow privileged containers and the host PID namespace"),
            Flag.bool("allow-emulation", "Allow VMs to run without KVM (much slower)"),
            Flag.bool(
                "no-firewall-bypass",
                "Make published ports obey the host firewall even if they have an exception; if"
                    + " false, all bypass its input rules"),
            Flag.string("hostname", "name", "Node host name (default the machine's)"),
            Flag.list("label", "key=value", "Engine label, for placement constraints"),
            Flag.list(
                "node-generic-resource",
                "kind=value",
                "Advertise a resource that services can reserve, by count (ssd=3) or name"
                    + " (gpu=uuid-1)"),
            Flag.choice(
                "docker-socket",
                "When to substitute the Skein socket in bind mounts of the Docker socket,"
                    + " /var/run/docker.sock; by default if the machine has none",
                "auto",
                "always",
                "never"),
            Flag.bool(
                "force-new-cluster",
                "Recover from a damaged or incomplete Raft log: start as the only manager,"
                    + " using the remaining entries"),
            Flag.bool(
                "purge",
                "Remove containers, local networks and images, then exit; the node must not"
                    + " be in a swarm"))
        .examples(
            "skein daemon",
            "skein daemon --metrics-addr 10.0.0.5:9323",
            "skein daemon --data-root /srv/skein --label disk=ssd",
            "skein daemon --node-generic-resource gpu=uuid-1 --node-generic-resource gpu=uuid-2",
            "skein daemon --api-listen 10.0.0.5:2376 --api-tlscacert ca.pem --api-tlscert cert.pem"
                + " --api-tlskey key.pem")
        .does(this::run);
  }

  private int run(CommandContext context, Arguments arguments) throws IOException {
    var config = arguments.text(ConfigFile.FLAG);
    if (config != null) {
      ConfigFile.read(Path.of(config), command().flags(), arguments);
    }
    LogFormatter.install();
    RatisLogging.quiet();
    RPC_STREAMS.setLevel(Level.SEVERE);
    nameMachine();
    if (arguments.is("purge")) {
      TaskLeftovers.purge(dataRoot(context, arguments));
      return ExitCode.SUCCESS;
    }
    BoringSsl.install();
    context.interrupts().arm();
    Runnable die = () -> Runtime.getRuntime().halt(ExitCode.FAILURE);
    Thread.setDefaultUncaughtExceptionHandler(
        new FailFast(() -> context.interrupts().await(0), die));
    DaemonPriority.raise();
    try (var _ = CarrierThreads.watch();
        var daemon =
            new Daemon(
                options(context, arguments), VersionCommand.version(), new PastedProject(), die)) {
      var memory = new IdleMemory();
      while (!context.interrupts().await(IdleMemory.INTERVAL.toNanos())) {
        memory.check();
      }
      HostShutdown.prepareStop(daemon, context.interrupts());
    }
    return ExitCode.SUCCESS;
  }

  /// Netty's channel ids contain a machine id. By default Netty looks for a hardware address, and
  /// warns if there is none, as in many containers. A random id works as well.
  static void nameMachine() {
    var id = new byte[Long.BYTES];
    new SecureRandom().nextBytes(id);
    System.setProperty("io.netty.machineId", HexFormat.ofDelimiter(":").formatHex(id));
  }

  private static DaemonOptions options(CommandContext context, Arguments arguments)
      throws IOException {
    return new DaemonOptions(
        socket(context, arguments),
        apiTls(arguments),
        arguments.get("metrics-addr", InetSocketAddress.class),
        arguments.get("dashboard-listen", InetSocketAddress.class),
        dataRoot(context, arguments),
        hostname(arguments),
        labels(arguments),
        genericResources(arguments),
        reservedPorts(arguments),
        dockerSocket(context, arguments),
        arguments.is("allow-privileged"),
        arguments.is("allow-emulation")
            || "1".equals(context.environment().get("SKEIN_ALLOW_EMULATION")),
        firewallBypass(arguments),
        requireNonNullElse(
            arguments.get("transfer-port", Integer.class), TransferConfig.DEFAULT_PORT),
        arguments.number("transfer-rate", 0),
        !arguments.is("no-remote-upgrade"),
        arguments.is("force-new-cluster"),
        programs(context));
  }

  private static FirewallBypass firewallBypass(Arguments arguments) {
    if (!arguments.has("no-firewall-bypass")) {
      return FirewallBypass.FIREWALL_BYPASS_BY_EXCEPTION;
    }
    return arguments.is("no-firewall-bypass")
        ? FirewallBypass.FIREWALL_BYPASS_NEVER
        : FirewallBypass.FIREWALL_BYPASS_ALWAYS;
  }

  private static Integer port(String text) {
    if (!text.matches("[0-9]{1,5}") || Integer.parseInt(text) > 65_535) {
      throw new IllegalArgumentException("must be a port from 1 to 65535, or 0 for any free one");
    }
    return Integer.valueOf(text);
  }

  private static List<NodePort> reservedPorts(Arguments arguments) {
    var ports = new LinkedHashSet<NodePort>();
    for (var text : arguments.texts("reserved-port")) {
      try {
        ports.addAll(NodePorts.parse(text));
      } catch (IllegalArgumentException e) {
        throw new UsageException(
            "invalid --reserved-port \"%s\": it %s"
                .formatted(UserText.oneLine(text), e.getMessage()));
      }
    }
    if (ports.size() > RESERVED_PORTS_MAX) {
      throw new UsageException(
          "--reserved-port names %d ports, and the limit is %d"
              .formatted(ports.size(), RESERVED_PORTS_MAX));
    }
    return List.copyOf(ports);
  }

  private static DockerSocket.Mode dockerSocket(CommandContext context, Arguments arguments) {
    var fallback = context.environment().getOrDefault("SKEIN_DOCKER_SOCKET", "auto");
    var mode = arguments.text("docker-socket", fallback);
    try {
      return DockerSocket.Mode.valueOf(mode.toUpperCase(Locale.ROOT));
    } catch (IllegalArgumentException e) {
      throw new UsageException(
          "invalid SKEIN_DOCKER_SOCKET \"" + mode + "\": give auto, always or never");
    }
  }

  /// The launcher's directory, so that tasks can run `skein whoami` without an installation.
  private static List<Path> programs(CommandContext context) {
    var launcher = context.environment().getOrDefault("SKEIN_LAUNCHER", "");
    var directory = launcher.isEmpty() ? null : Path.of(launcher).toAbsolutePath().getParent();
    return directory == null ? List.of() : List.of(directory);
  }

  private static Path socket(CommandContext context, Arguments arguments) throws IOException {
    var given = arguments.text("socket");
    var socket =
        given != null
            ? Path.of(given).toAbsolutePath()
            : switch (context.ownEndpoint()) {
              case DaemonAddress.Unix unix -> Path.of(unix.path()).toAbsolutePath();
              default ->
                  throw new UsageException(
                      "the daemon serves a unix socket; for TCP see --api-listen");
            };
    var parent = socket.getParent();
    if (parent != null) {
      Files.createDirectories(parent);
    }
    return socket;
  }

  private static Path dataRoot(CommandContext context, Arguments arguments) {
    var given = arguments.text("data-root");
    if (given != null) {
      return Path.of(given).toAbsolutePath();
    }
    var home = context.environment().getOrDefault("HOME", "");
    if (home.isEmpty() && !context.root()) {
      throw new UsageException("HOME is not set; say where state is kept with --data-root");
    }
    return DevClusterFinder.dataRoot(home, context.root());
  }

  private static ApiConfig.@Nullable Tls apiTls(Arguments arguments) throws IOException {
    var listen = arguments.text("api-listen");
    if (listen == null) {
      return null;
    }
    var colon = listen.lastIndexOf(':');
    try {
      var port = Integer.parseInt(listen.substring(colon + 1));
      return new ApiConfig.Tls(
          new InetSocketAddress(listen.substring(0, Math.max(0, colon)), port),
          file(arguments, "api-tlscacert"),
          file(arguments, "api-tlscert"),
          file(arguments, "api-tlskey"));
    } catch (IllegalArgumentException e) {
      throw new UsageException(
          "invalid --api-listen \"" + listen + "\": give HOST:PORT, for example 10.0.0.5:2376");
    }
  }

  /// Reads `HOST:PORT`; without a host, every address.
  private static InetSocketAddress listenAddress(String text) {
    var colon = text.lastIndexOf(':');
    var digits = text.substring(colon + 1);
    var port = colon >= 0 && digits.matches("[0-9]{1,5}") ? Integer.parseInt(digits) : 0;
    if (port < 1 || port > 65_535) {
      throw new IllegalArgumentException("must be HOST:PORT, for example 10.0.0.5:9323");
    }
    var address =
        colon == 0
            ? new InetSocketAddress(port)
            : new InetSocketAddress(text.substring(0, colon), port);
    if (address.isUnresolved()) {
      throw new IllegalArgumentException("names the unknown host " + address.getHostString());
    }
    return address;
  }

  private static InetSocketAddress loopbackAddress(String text) {
    var address = text.matches(".*:[0-9]+") ? listenAddress(text) : null;
    if (address == null || !address.getAddress().isLoopbackAddress()) {
      throw new IllegalArgumentException(
          "must be a loopback address with a port, such as 127.0.0.1:7080, because it has no TLS;"
              + " for the network use 'skein swarm update --api-port'");
    }
    return address;
  }

  private static Path file(Arguments arguments, String flag) throws IOException {
    var given = arguments.text(flag);
    if (given == null) {
      throw new UsageException("--api-listen also needs --" + flag);
    }
    var file = Path.of(given).toAbsolutePath();
    if (!Files.isReadable(file)) {
      throw new FailureException("--" + flag + ": cannot read " + file);
    }
    return file;
  }

  private static String hostname(Arguments arguments) throws IOException {
    var given = arguments.text("hostname");
    // Ask the kernel: Java would resolve the name, which fails on many new machines.
    return given != null
        ? given
        : Files.readAllLines(Path.of("/proc/sys/kernel/hostname")).getFirst();
  }

  private static List<GenericResource> genericResources(Arguments arguments) {
    try {
      return GenericResources.parse(arguments.texts("node-generic-resource"));
    } catch (IllegalArgumentException e) {
      throw new UsageException("invalid --node-generic-resource: " + e.getMessage());
    }
  }

  private static Map<String, String> labels(Arguments arguments) {
    var labels = new LinkedHashMap<String, String>();
    for (var label : arguments.texts("label")) {
      if (label.startsWith("=")) {
        throw new UsageException("invalid --label \"" + label + "\": give KEY=VALUE");
      }
      var parts = label.split("=", 2);
      labels.put(parts[0], parts.length == 2 ? parts[1] : "");
    }
    return labels;
  }
}
