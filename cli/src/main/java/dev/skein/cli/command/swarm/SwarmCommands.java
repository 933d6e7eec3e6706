package dev.skein.cli.command.swarm;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.DevClusterFinder;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.command.access.TokenCommands;
import dev.skein.cli.command.route.ClusterRoutingFlags;
import dev.skein.cli.command.route.TrustedProxyWarnings;
import dev.skein.cli.command.service.RebalanceCommands;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.common.text.UserText;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.VolumeUsers;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;

/// `skein swarm …`
public final class SwarmCommands {
  static final Flag ADVERTISE =
      Flag.string(
          "advertise-addr",
          "string",
          "Address advertised to other nodes (format: <ip|interface>[:port])");
  static final Flag LISTEN =
      Flag.string("listen-addr", "node-addr", "Listen address (format: <ip|interface>[:port])")
          .byDefault(Defaults.LISTEN_ADDRESS);
  public static final Flag POOL =
      Flag.list(
          "default-addr-pool", "cidr", "Address pool for network subnets (default 10.0.0.0/8)");
  private static final Flag POOL_MASK =
      Flag.uint("default-addr-pool-mask-length", "Prefix length of subnets from the pool")
          .byDefault("24");
  static final Flag DATA_ADDRESS =
      Flag.string("data-path-addr", "string", "Address or interface for overlay network traffic");
  private static final Flag DATA_PORT =
      Flag.uint("data-path-port", "UDP port for overlay network traffic (1024-49151)")
          .byDefault("4789");
  static final Flag AVAILABILITY =
      Flag.choice("availability", "Node availability", "active", "pause", "drain")
          .byDefault("active");
  static final Flag CERT_EXPIRY =
      Flag.duration("cert-expiry", "Validity period of node certificates");
  private static final Flag HEARTBEAT =
      Flag.duration("dispatcher-heartbeat", "Interval between node heartbeats");
  private static final Flag RESTART_TIMEOUT =
      Flag.duration("restart-timeout", "How long a node keeps its tasks while its daemon restarts");
  private static final Flag HISTORY =
      Flag.uint("task-history-limit", "Number of finished tasks to keep per replica");
  private static final Flag SNAPSHOT_INTERVAL =
      Flag.uint("snapshot-interval", "Log entries between Raft snapshots");

  private static final Flag ENCRYPT =
      Flag.bool("encrypt", "Encrypt all traffic between nodes with WireGuard");
  private static final Flag ENCRYPT_PORT =
      Flag.uint("encrypt-port", "UDP port for WireGuard (initially 2377)");
  private static final Flag TASK_FIREWALL =
      Flag.bool(
          "task-firewall", "Block tasks from cloud metadata and internal ports (initially on)");
  private static final Flag IMAGE_RETENTION =
      Flag.uint(
          "image-retention",
          "Number of unused image tags from deployments to keep per repository; 0 keeps all");
  private static final Flag AUTO_REBALANCE =
      Flag.bool("auto-rebalance", "Rebalance tasks automatically when a node joins or recovers");
  public static final Flag AUTOPILOT =
      Flag.bool(
          "autopilot",
          "Automatically keep replicas spread across nodes, and replace failed"
              + " managers with workers labeled skein.promotable");
  private static final Flag AUTOPILOT_REPLACE_AFTER =
      Flag.duration(
              "autopilot-replace-after",
              "How long a manager must be down before autopilot replaces it")
          .byDefault("10m");
  public static final Flag EPHEMERAL =
      Flag.bool(
          "ephemeral", "Remove this worker automatically when it stays down for --ephemeral-after");
  public static final Flag EPHEMERAL_AFTER =
      Flag.duration("ephemeral-after", "How long an ephemeral worker must be down before removal")
          .byDefault("10m");
  private static final Flag STRATEGY =
      Flag.choice(
          "placement-strategy",
          "Placement strategy for services that do not set one",
          "spread",
          "binpack");

  private SwarmCommands() {}

  /// Writes the ephemeral options into a node's spec or a join request.
  public static void addEphemeral(JsonObject spec, Arguments arguments) {
    arguments.copy("ephemeral", spec, "Ephemeral");
    arguments.copy("ephemeral-after", spec, "EphemeralAfter");
  }

  public static Group group() {
    return new Group(
        "Create, join and manage a swarm",
        new Entry("init", "Initialize a swarm", SwarmCommands::init),
        new Entry("join", "Join a swarm as a manager or a worker", SwarmCommands::join),
        new Entry("join-token", "Show or rotate join tokens", SwarmCommands::joinToken),
        new Entry("leave", "Leave the swarm", SwarmCommands::leave),
        new Entry("update", "Update swarm settings", SwarmCommands::update),
        new Entry(
            "exceptions",
            "List, confirm or close the services' exceptions",
            SwarmExceptionsCommand::leaf),
        new Entry("ca", "Show or rotate the root certificate", SwarmCaCommand::leaf),
        new Entry("unlock", "Unlock this manager", SwarmUnlockCommands::unlock),
        new Entry("unlock-key", "Show or rotate the unlock key", SwarmUnlockCommands::unlockKey),
        new Entry(
            "backup",
            "Back up the swarm to an encrypted file or a repository",
            SwarmBackupCommands::backup),
        new Entry(
            "backup-inspect",
            "Verify a backup and show its contents",
            SwarmBackupCommands::inspect),
        new Entry("restore", "Restore a lost swarm from a backup", SwarmBackupCommands::restore),
        new Entry("rejoin", "Reconnect this node to a restored swarm", SwarmBackupCommands::rejoin),
        new Entry("upgrade", "Upgrade Skein one node at a time", SwarmUpgradeCommand::leaf),
        new Entry("rebalance", "Spread the tasks of all services evenly", RebalanceCommands::swarm),
        new Entry("consolidate", "Pack tasks onto fewer nodes", RebalanceCommands::consolidate));
  }

  static Leaf init() {
    return Leaf.of("[OPTIONS]", "Initialize a swarm with this node as its first manager.")
        .flags(
            ADVERTISE,
            DATA_ADDRESS,
            LISTEN,
            AVAILABILITY,
            CERT_EXPIRY.byDefault("2160h0m0s"),
            HEARTBEAT.byDefault("1s"),
            RESTART_TIMEOUT.byDefault("2m0s"),
            HISTORY.byDefault("5"),
            SNAPSHOT_INTERVAL.byDefault("10000"),
            STRATEGY.byDefault("spread"),
            SwarmUnlockCommands.AUTOLOCK,
            ENCRYPT.byDefault("true"),
            ENCRYPT_PORT,
            TASK_FIREWALL,
            IMAGE_RETENTION,
            POOL,
            POOL_MASK,
            DATA_PORT,
            Flag.bool(
                "force-new-cluster",
                "Recover from a lost quorum: keep the state, with this node as the only manager"))
        .flags(ClusterRoutingFlags.all())
        .examples(
            "skein swarm init",
            "skein swarm init --advertise-addr 192.168.99.100",
            "skein swarm init --force-new-cluster")
        .calls(SwarmCommands::runInit);
  }

  private static int runInit(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    boolean again = arguments.is("force-new-cluster");
    // A recovered swarm keeps settings that are not given.
    JsonObject request = again ? new JsonObject() : defaultPlace();
    copyPlace(arguments, request);
    if (!again) {
      useLocalAddress(context, arguments, request, "");
    }
    request.addProperty("ForceNewCluster", again);
    if (!arguments.texts("default-addr-pool").isEmpty()) {
      request.add("DefaultAddrPool", Json.strings(arguments.texts("default-addr-pool")));
    }
    arguments.copy("default-addr-pool-mask-length", request, "SubnetSize");
    arguments.copy("data-path-port", request, "DataPathPort");
    applySettings(Json.make(request, "Spec"), arguments);
    JsonElement answer = client.post("/swarm/init", request);
    String id = answer.isJsonPrimitive() ? answer.getAsString() : "";
    context.println("Swarm initialized: current node (" + id + ") is now a manager.\n");
    printJoin(context, client, id, "worker");
    TrustedProxyWarnings.check(arguments, client);
    context.println(
        "To add a manager to this swarm, run 'skein swarm join-token manager' and follow the"
            + " instructions.\n");
    if (arguments.is("autolock")) {
      SwarmUnlockCommands.printKey(context, client, false);
    }
    if (again) {
      TokenCommands.printRestored(context, client);
    }
    return arguments.has("encrypt") && arguments.is("encrypt")
        ? EncryptionWait.follow(context, client, true)
        : ExitCode.SUCCESS;
  }

  static void applySettings(JsonObject spec, Arguments arguments) {
    arguments.refuseEmpty("name");
    arguments.copy("name", spec, "Name");
    arguments.copy("autolock", spec, "EncryptionConfig.AutoLockManagers");
    arguments.copy("cert-expiry", spec, "CAConfig.NodeCertExpiry");
    arguments.copy("dispatcher-heartbeat", spec, "Dispatcher.HeartbeatPeriod");
    arguments.copy("restart-timeout", spec, "Dispatcher.RestartTimeout");
    arguments.copy("task-history-limit", spec, "Orchestration.TaskHistoryRetentionLimit");
    arguments.copy("auto-rebalance", spec, "Orchestration.AutoRebalance");
    arguments.copy("autopilot", spec, "Orchestration.Autopilot");
    arguments.copy("autopilot-replace-after", spec, "Orchestration.AutopilotReplaceAfter");
    arguments.copy("placement-strategy", spec, "Orchestration.PlacementStrategy");
    arguments.copy("snapshot-interval", spec, "Raft.SnapshotInterval");
    arguments.copy("encrypt", spec, "Tunnel.Enabled");
    arguments.copy("encrypt-port", spec, "Tunnel.Port");
    arguments.copy("task-firewall", spec, "TaskFirewall.Enabled");
    arguments.copy("image-retention", spec, "ImageRetention");
    if (arguments.has("floating-address") && arguments.text("floating-address", "").isEmpty()) {
      spec.remove("Floating");
    } else {
      arguments.copy("floating-address", spec, "Floating.Address");
    }
    arguments.copy("floating-address-job", spec, "Floating.Job");
    ClusterBackupFlags.apply(spec, arguments);
    ClusterLogFlags.apply(spec, arguments);
    ClusterSignOnFlags.apply(spec, arguments);
    ClusterRoutingFlags.apply(spec, arguments);
  }

  static Leaf join() {
    return Leaf.of(
            "[OPTIONS] HOST:PORT",
            "Join a swarm. The token determines whether this node becomes a manager or a"
                + " worker.")
        .flags(
            Flag.string("token", "string", "Join token, from 'skein swarm join-token'"),
            ADVERTISE,
            DATA_ADDRESS,
            LISTEN,
            AVAILABILITY,
            Flag.bool(
                "behind-nat",
                "Join from behind NAT; the advertised address is reachable only through the"
                    + " encrypted tunnel"),
            EPHEMERAL,
            EPHEMERAL_AFTER)
        .examples("skein swarm join --token SWMTKN-1-… 192.168.99.100:2377")
        .calls(SwarmCommands::runJoin);
  }

  private static int runJoin(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    String token = arguments.text("token");
    if (token == null || token.isEmpty()) {
      throw new UsageException("--token is missing: run 'skein swarm join-token' on a manager");
    }
    JsonObject request = defaultPlace();
    copyPlace(arguments, request);
    useLocalAddress(context, arguments, request, UserText.pasted(arguments.argument(0)));
    Json.set(request, "RemoteAddrs", arguments.positional());
    request.addProperty("JoinToken", token);
    arguments.copy("behind-nat", request, "BehindNAT");
    addEphemeral(request, arguments);
    client.post("/swarm/join", request);
    boolean manager = Json.flag(client.object("/info"), "Swarm.ControlAvailable");
    context.println("This node joined a swarm as a " + (manager ? "manager." : "worker."));
    return ExitCode.SUCCESS;
  }

  private static JsonObject defaultPlace() {
    JsonObject request = new JsonObject();
    request.addProperty("ListenAddr", LISTEN.fallback());
    request.addProperty("Availability", AVAILABILITY.fallback());
    return request;
  }

  /// Writes the given addresses and availability of a node into a request.
  static void copyPlace(Arguments arguments, JsonObject request) {
    arguments.copy("listen-addr", request, "ListenAddr");
    arguments.copy("advertise-addr", request, "AdvertiseAddr");
    arguments.copy("data-path-addr", request, "DataPathAddr");
    arguments.copy("availability", request, "Availability");
  }

  /// Gives a node of a local cluster its address, unless the user has named one.
  static void useLocalAddress(
      CommandContext context, Arguments arguments, JsonObject request, String manager)
      throws IOException {
    if (!arguments.has("listen-addr") && !arguments.has("advertise-addr")) {
      String address = DevClusterFinder.address(context.endpoint(), manager, context.environment());
      if (address != null) {
        request.addProperty("ListenAddr", address);
      }
    }
  }

  static Leaf joinToken() {
    return Leaf.of("[OPTIONS] (worker|manager)", "Show or rotate a join token.")
        .flags(
            Flag.bool("rotate", "Generate a new token and invalidate the old one"),
            Flag.bool("quiet", 'q', "Print only the token"))
        .words("worker", "manager")
        .examples("skein swarm join-token worker", "skein swarm join-token --rotate -q manager")
        .calls(SwarmCommands::runJoinToken);
  }

  private static int runJoinToken(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    String role = arguments.argument(0);
    if (!role.equals("worker") && !role.equals("manager")) {
      throw new UsageException("unknown role \"" + role + "\": worker or manager");
    }
    boolean quiet = arguments.is("quiet");
    if (arguments.is("rotate")) {
      String which = role.equals("worker") ? "rotateWorkerToken" : "rotateManagerToken";
      change(client, query -> query.with(which, "true"), spec -> {});
      if (!quiet) {
        context.println("Successfully rotated " + role + " join token.\n");
      }
    }
    if (quiet) {
      context.println(token(client.object("/swarm"), role));
    } else {
      printJoin(context, client, Json.text(client.object("/info"), "Swarm.NodeID"), role);
    }
    return ExitCode.SUCCESS;
  }

  static void change(
      EngineClient client, Consumer<RequestTarget> ask, Consumer<JsonObject> editSpec)
      throws IOException {
    client.change(() -> {
      JsonObject swarm = client.object("/swarm");
      RequestTarget query = RequestTarget.of("/swarm/update").version(swarm);
      ask.accept(query);
      JsonObject spec = Json.object(swarm, "Spec");
      editSpec.accept(spec);
      return client.post(query.toString(), spec);
    });
  }

  private static String token(JsonObject swarm, String role) {
    return Json.text(swarm, role.equals("worker") ? "JoinTokens.Worker" : "JoinTokens.Manager");
  }

  static void printJoin(CommandContext context, EngineClient client, String nodeId, String role)
      throws IOException {
    JsonObject node = client.object("/nodes", nodeId);
    JsonObject swarm = client.object("/swarm");
    String address = Json.text(node, "ManagerStatus.Addr");
    context.println("To add a " + role + " to this swarm, run the following command:\n");
    context.println("    skein swarm join --token " + token(swarm, role) + " " + address + "\n");
    if (address.startsWith(DevClusterFinder.LOOPBACK)) {
      context.println(
          "This swarm is a local cluster. Run the command on this machine, with SKEIN_HOST set to"
              + " the\n"
              + "socket of a daemon that is in no swarm.\n");
    } else {
      EncryptionWait.explainRefusedJoins(context, client);
    }
  }

  static Leaf leave() {
    return Leaf.of("[OPTIONS]", "Leave the swarm, which deletes this node's tasks and their logs.")
        .flags(
            Flag.bool(
                "force",
                'f',
                "Leave even if this node is a manager or the swarm would lose quorum"))
        .examples("skein swarm leave", "skein swarm leave --force")
        .calls((context, arguments, client) -> {
          Confirmation.warnFirst(context, arguments, stoppedByLeaving(client));
          client.post("/swarm/leave" + (arguments.is("force") ? "?force=1" : ""), null);
          context.println("Node left the swarm.");
          return ExitCode.SUCCESS;
        });
  }

  private static List<String> stoppedByLeaving(EngineClient client) throws IOException {
    try {
      return client
          .get("/skein/v1/volume-users", VolumeUsers.getDefaultInstance())
          .getUsersList()
          .stream()
          .filter(user -> user.getReplicasCount() > 0)
          .map(user ->
              "leaving stops %s until this machine joins again, because the volume %s stays here; \"skein node update --availability drain --move-volumes NODE\" takes the data to another node first"
                  .formatted(String.join(", ", user.getReplicasList()), user.getVolume()))
          .toList();
    } catch (ApiException e) {
      // A node must be able to leave without managers.
      return e.status() == 503
          ? List.of(
              "no manager can say which replicas need this node's volumes; such replicas wait until"
                  + " this machine joins again")
          : List.of();
    }
  }

  static Leaf update() {
    return Leaf.of("[OPTIONS]", "Update swarm settings.")
        .flags(
            CERT_EXPIRY,
            HEARTBEAT,
            RESTART_TIMEOUT,
            HISTORY,
            SNAPSHOT_INTERVAL,
            STRATEGY,
            AUTO_REBALANCE,
            AUTOPILOT,
            AUTOPILOT_REPLACE_AFTER,
            ENCRYPT,
            ENCRYPT_PORT,
            TASK_FIREWALL,
            IMAGE_RETENTION,
            Flag.string("name", "string", "Swarm name shown in notifications"),
            Flag.string(
                "floating-address",
                "ip",
                "Floating IP (IPv4) that fails over between nodes; '' to remove"),
            Flag.string(
                "floating-address-job",
                "service",
                "Global job to run on a node when it takes over the floating IP; '' for none"),
            Flag.bool(
                "end-copy",
                "Make a restored copy the real swarm, and start its services; the original must be"
                    + " gone"),
            SwarmUnlockCommands.AUTOLOCK,
            Confirmation.ACCEPT_LOSSES)
        .flags(ClusterBackupFlags.all())
        .flags(ClusterLogFlags.all())
        .flags(ClusterSignOnFlags.all())
        .flags(ClusterRoutingFlags.all())
        .examples(
            "skein swarm update --task-history-limit 3 --dispatcher-heartbeat 2s",
            "skein swarm update --placement-strategy binpack",
            "skein swarm update --autopilot",
            "skein swarm update --encrypt=false",
            "skein swarm update --image-retention 10",
            "skein swarm update --floating-address 192.168.1.50",
            "skein swarm update --log-keep-for 30d --log-forward tls://logs.example.com:6514",
            "skein swarm update --acme-agree-terms --acme-email admin@example.com",
            "skein swarm update --backup-schedule @daily --backup-dir /backups --backup-secret"
                + " pass")
        .calls((context, arguments, client) -> {
          change(
              client,
              query -> query.withSwitch("endCopy", arguments.is("end-copy")),
              spec -> applySettings(spec, arguments));
          context.println("Swarm updated.");
          TrustedProxyWarnings.check(arguments, client);
          if (!arguments.text("oidc-issuer", "").isEmpty()) {
            var spec = client.get("/swarm", Cluster.getDefaultInstance()).getSpec();
            context.println(
                "Register the dashboard's address as the redirect address at the provider: "
                    + ClusterSignOnFlags.redirect(spec));
          }
          if (ClusterBackupFlags.schedules(arguments)) {
            context.println(
                "'skein info' shows how backups go. Keep their passphrase outside the swarm"
                    + " too.");
          }
          if (arguments.is("autolock")) {
            SwarmUnlockCommands.printKey(context, client, false);
          }
          return arguments.has("encrypt")
              ? EncryptionWait.follow(context, client, arguments.is("encrypt"))
              : ExitCode.SUCCESS;
        });
  }
}
