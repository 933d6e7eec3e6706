package dev.skein.cli.command.swarm;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.cli.client.BackupFile;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.command.access.TokenCommands;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.InspectPrinter;
import dev.skein.cli.framework.PrettyFields;
import dev.skein.cli.framework.Terminal;
import dev.skein.cli.framework.UsageException;
import dev.skein.common.file.TextFile;
import dev.skein.common.text.UserText;
import dev.skein.model.cluster.ClusterCopy;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ClusterVolumeList;
import java.io.Console;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/// `skein swarm backup`, `backup-inspect`, `restore` and `rejoin`

final class SwarmBackupCommands {
  private static final Flag PASSPHRASE =
      Flag.string(
          "passphrase-file",
          "file",
          "File containing the passphrase; by default it is read from standard input");

  /// More than the daemon accepts, in any encoding, so that it refuses a passphrase that was cut
  /// off here. The daemon removes a byte order mark: older backups need it.
  private static final int PASSPHRASE_BYTES_MAX = 8192;

  private SwarmBackupCommands() {}

  static Leaf backup() {
    return Leaf.of(
            "[OPTIONS] [FILE]",
            "Back up the swarm state, including secrets, to an encrypted file and verify"
                + " it. The passphrase must have at least 12 characters. With --repository,"
                + " back up the state and cluster images to a repository instead.\n\n"
                + "Volume data is not included: see 'skein volume backup'. To schedule"
                + " backups, see 'skein swarm update'.")
        .flags(
            PASSPHRASE,
            Flag.string("repository", "name", "Back up to this repository instead of FILE"))
        .examples(
            "skein swarm backup swarm.backup",
            "skein swarm backup --passphrase-file /root/passphrase swarm.backup",
            "skein swarm backup --repository cloud")
        .calls(BackupFile.TIMEOUT_SECONDS, SwarmBackupCommands::runBackup);
  }

  /// Whether the command is for a repository rather than a file.
  private static boolean usesRepository(Arguments arguments) {
    boolean uses = arguments.has("repository");
    if (uses != arguments.positional().isEmpty() || (uses && arguments.has(PASSPHRASE.name()))) {
      throw new UsageException("give either FILE, with its passphrase, or --repository");
    }
    for (Flag flag : SwarmRepositoryCommands.FLAGS) {
      if (!uses && arguments.has(flag.name())) {
        throw new UsageException("--" + flag.name() + " needs --repository");
      }
      arguments.refuseEmpty(flag.name());
    }
    return uses;
  }

  private static int runBackup(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    if (usesRepository(arguments)) {
      return new SwarmRepositoryCommands(context, arguments, client)
          .backUp(arguments.text("repository", ""));
    }
    BackupFile file = file(arguments);
    byte[] passphrase = passphrase(arguments, true);
    if (isHardToType(passphrase)) {
      context.warn(
          "the passphrase has a space at one end, several lines, or bytes that are no text in"
              + " UTF-8. They count, so keep an exact copy.");
    }
    context.out().print(words(file.save(client, passphrase)));
    context.println(
        "\nSaved and verified "
            + arguments.argument(0)
            + ". Keep it and its passphrase outside the swarm.");
    context.println("It holds no data of volumes: 'skein volume backup' saves those separately.");
    return ExitCode.SUCCESS;
  }

  /// Whether typing what an editor shows would give another passphrase.
  private static boolean isHardToType(byte[] passphrase) {
    String text =
        new String(TextFile.unmarked(passphrase), StandardCharsets.UTF_8)
            .replaceFirst("[\r\n]+\\z", "");
    return !UserText.oneLine(UserText.pasted(text)).equals(text) || text.indexOf('\uFFFD') >= 0;
  }

  static Leaf inspect() {
    return Leaf.of(
            "[OPTIONS] FILE",
            "Verify a backup and show its contents. The daemon does not need to be in a"
                + " swarm.")
        .flags(PASSPHRASE, InspectPrinter.FORMAT)
        .examples(
            "skein swarm backup-inspect swarm.backup",
            "skein swarm backup-inspect --format '{{.CreatedAt}}' swarm.backup")
        .calls(
            BackupFile.TIMEOUT_SECONDS,
            (context, arguments, client) -> {
              JsonObject info = file(arguments).inspect(client, passphrase(arguments, false));
              return InspectPrinter.inWords("backup", (_, _, _) -> info, SwarmBackupCommands::words)
                  .run(context, arguments, client);
            });
  }

  private static String words(JsonObject info) {
    PrettyFields sheet = new PrettyFields();
    sheet.line("ClusterID", Json.text(info, "ClusterID"));
    sheet.line("Created", Json.text(info, "CreatedAt"));
    sheet.line("Feature Level", Json.text(info, "FeatureLevel"));
    sheet.line("Root Digest", Json.text(info, "RootDigest"));
    for (String name :
        List.of("Index", "Nodes", "Services", "Tasks", "Networks", "Configs", "Secrets")) {
      sheet.line(name, Long.toString(Json.number(info, name, 0)));
    }
    sheet.heading("Managers");
    Json.texts(info, "Managers").forEach(sheet::item);
    return sheet.toString();
  }

  static Leaf restore() {
    return Leaf.of(
            "[OPTIONS] [FILE]",
            "Restore a swarm from a backup, with this node as its only manager. This"
                + " node must not be in a swarm. Changes made after the backup are lost."
                + " Surviving nodes can rejoin as workers and keep their tasks.\n\n"
                + "With --repository, Skein also restores images and volumes, and removes the"
                + " previous nodes unless you use --rejoin-within. You can safely rerun a"
                + " restore from a repository.")
        .flags(
            PASSPHRASE,
            SwarmCommands.ADVERTISE,
            SwarmCommands.DATA_ADDRESS,
            SwarmCommands.LISTEN,
            SwarmCommands.AVAILABILITY,
            Flag.bool(
                "copy",
                "Test the restore: make a separate swarm with stopped services, which sends no"
                    + " alerts and writes no backups"),
            Flag.bool(
                "drop-nodes",
                "Remove and lock out the previous nodes; implies --copy with --repository, or if a"
                    + " previous manager responds"),
            Flag.bool(
                "revoke-tokens",
                "Revoke the API tokens in the backup, instead of refusing them until confirmed"),
            Flag.duration(
                    "rejoin-within", "How long to wait for a node before rescheduling its tasks")
                .byDefault("5m"))
        .flags(SwarmRepositoryCommands.FLAGS)
        .examples(
            "skein swarm restore --repository s3:s3.example.com/backups --password-file password"
                + " --keys-file keys",
            "skein swarm restore --copy --repository /mnt/nas/skein --password-file password",
            "skein swarm restore --advertise-addr 192.168.99.100 swarm.backup",
            "skein swarm restore --drop-nodes swarm.backup")
        .calls(BackupFile.TIMEOUT_SECONDS, SwarmBackupCommands::runRestore);
  }

  private static int runRestore(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    for (String flag : List.of("copy", "drop-nodes")) {
      if (arguments.is(flag) && arguments.has("rejoin-within")) {
        throw new UsageException("--" + flag + " and --rejoin-within do not go together");
      }
    }
    JsonObject options = new JsonObject();
    SwarmCommands.copyPlace(arguments, options);
    arguments.copy("copy", options, "Copy");
    arguments.copy("drop-nodes", options, "DropNodes");
    arguments.copy("revoke-tokens", options, "RevokeTokens");
    arguments.copy("rejoin-within", options, "RejoinWithin");
    SwarmCommands.useLocalAddress(context, arguments, options, "");
    if (usesRepository(arguments)) {
      return new SwarmRepositoryCommands(context, arguments, client).restore(options);
    }
    BackupFile file = file(arguments);
    JsonObject restored = file.restore(client, passphrase(arguments, false), options);
    String id = Json.text(restored, "NodeID");
    printRestored(context, client, id, Json.text(restored, "CreatedAt"));
    try {
      printWaiting(context, client, id);
    } catch (IOException e) {
      context.warn(
          "'skein volume ls --cluster' shows which replicas wait for their data, but it failed: "
              + e.getMessage());
    }
    printIfCopy(context, client);
    return ExitCode.SUCCESS;
  }

  /// Returns whether the restored swarm is a copy.
  static boolean printIfCopy(CommandContext context, EngineClient client) throws IOException {
    boolean isCopy = ClusterCopy.is(client.get("/swarm", Cluster.getDefaultInstance()));
    if (isCopy) {
      context.println(ClusterCopy.DESCRIPTION + "\n" + ClusterCopy.ADVICE);
    }
    return isCopy;
  }

  static void printRestored(
      CommandContext context, EngineClient client, String id, String createdAt) throws IOException {
    context.println(
        "Swarm restored as of %s: current node (%s) is now its only manager.\n"
            .formatted(createdAt, id));
    printRejoin(context, client, id);
    SwarmCommands.printJoin(context, client, id, "worker");
    if (Json.flag(client.object("/swarm"), "Spec.EncryptionConfig.AutoLockManagers")) {
      context.println("The unlock key is new.");
      SwarmUnlockCommands.printKey(context, client, false);
    }
    TokenCommands.printRestored(context, client);
  }

  private static void printWaiting(CommandContext context, EngineClient client, String self)
      throws IOException {
    var waiting =
        client
            .get("/skein/v1/volumes", ClusterVolumeList.getDefaultInstance())
            .getVolumesList()
            .stream()
            .filter(volume -> volume.getReplicasCount() > 0 && !volume.getNodeId().equals(self))
            .toList();
    if (waiting.isEmpty()) {
      return;
    }
    context.println("These replicas have their data on other nodes, and wait for them:\n");
    for (var volume : waiting) {
      context.printOneLine(
          "    %s: volume %s on %s (%s)"
              .formatted(
                  String.join(", ", volume.getReplicasList()),
                  volume.getName(),
                  volume.getNode(),
                  volume.getStatus()));
    }
    context.println(
        """

        Once the lost nodes are removed or down, and the nodes that are to run these replicas are
        active, restore the volumes from their latest backups:

            skein volume restore --all-lost

        A replica also starts once the machine with its data has joined, or is this one. Replicas
        with bind mounts wait too: see 'skein service ps'. To start one without its data:

            skein volume abandon SERVICE.SLOT\
        """);
  }

  private static void printRejoin(CommandContext context, EngineClient client, String self)
      throws IOException {
    String address = "";
    List<String> others = new ArrayList<>();
    for (JsonElement node : client.list("/nodes")) {
      if (Json.text(node, "ID").equals(self)) {
        address = Json.text(node, "ManagerStatus.Addr");
      } else {
        others.add(Json.text(node, "Description.Hostname"));
      }
    }
    if (!others.isEmpty()) {
      others.sort(null);
      context.println(
          """
          These nodes may rejoin as workers: %s
          On each that 'skein node ls' does not show as ready, run:

              skein swarm rejoin %s

          Remove lost nodes with 'skein node rm --force'. Add managers with 'skein node promote'.
          """
              .formatted(String.join(", ", others), address));
    }
  }

  static Leaf rejoin() {
    return Leaf.of(
            "HOST:PORT",
            "Reconnect this node to a restored swarm at a new manager address. The node"
                + " keeps its ID and tasks. If it was a manager, it becomes a worker and backs"
                + " up its old state under 'superseded' in the data directory.")
        .examples("skein swarm rejoin 192.168.99.100:2377")
        .calls((context, arguments, client) -> {
          JsonObject request = new JsonObject();
          request.addProperty("RemoteAddr", arguments.argument(0));
          client.post("/skein/v1/swarm/rejoin", request);
          context.println("This node rejoined its swarm.");
          return ExitCode.SUCCESS;
        });
  }

  private static BackupFile file(Arguments arguments) throws IOException {
    String name = arguments.argument(0);
    if (name.isEmpty() || name.equals("-")) {
      throw new UsageException("FILE must name a file, not \"" + name + "\"");
    }
    Path path = Path.of(name);
    String passphrase = arguments.text("passphrase-file");
    if (passphrase != null && Files.exists(path) && Files.isSameFile(path, Path.of(passphrase))) {
      throw new UsageException(name + " is the passphrase's file");
    }
    return new BackupFile(path);
  }

  /// @param isNew whether to ask twice: nobody could open a backup with a mistyped passphrase
  @SuppressWarnings("SystemConsoleNull") // Since Java 25 it is null again without a terminal.
  private static byte[] passphrase(Arguments arguments, boolean isNew) throws IOException {
    String file = arguments.text("passphrase-file");
    if (file != null) {
      return TextFile.firstBytes(Path.of(file), PASSPHRASE_BYTES_MAX);
    }
    Console console = System.console();
    if (console == null) {
      try (Terminal terminal = Terminal.withoutEcho()) {
        if (terminal != null) {
          throw new FailureException(
              "the output is redirected, so there is nowhere to ask: use --passphrase-file");
        }
      }
      return System.in.readNBytes(PASSPHRASE_BYTES_MAX);
    }
    char[] typed = console.readPassword("Enter passphrase: ");
    if (isNew && !Arrays.equals(typed, console.readPassword("Enter it again: "))) {
      throw new FailureException("the two passphrases differ");
    }
    String text = typed == null ? "" : new String(typed);
    if (text.indexOf('\uFFFD') >= 0) {
      throw new FailureException("the locale can't decode this passphrase: use --passphrase-file");
    }
    return text.getBytes(StandardCharsets.UTF_8);
  }
}
