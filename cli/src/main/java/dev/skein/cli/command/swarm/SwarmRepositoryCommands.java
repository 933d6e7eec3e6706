package dev.skein.cli.command.swarm;

import com.google.gson.JsonObject;
import com.google.protobuf.ByteString;
import com.google.protobuf.Timestamp;
import dev.skein.api.json.ProtoJson;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.client.TypedClient;
import dev.skein.cli.command.volume.LostVolumeRestore;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.progress.LiveLines;
import dev.skein.cli.progress.Poller;
import dev.skein.common.file.TextFile;
import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.model.volume.BackupSettings;
import dev.skein.proto.v1.BackupContents;
import dev.skein.proto.v1.BackupProgress;
import dev.skein.proto.v1.ExplainServiceResponse;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.RestoreSource;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// `skein swarm backup --repository` and `restore --repository`. Made for one command.
final class SwarmRepositoryCommands {
  static final List<Flag> FLAGS =
      List.of(
          Flag.string(
              "repository", "url", "Restore state, images and volumes from this repository"),
          Flag.string("password-file", "file", "File containing the repository password"),
          Flag.string("keys-file", "file", "File containing the S3 credentials or SSH key"),
          Flag.string("trust", "file", "SFTP host keys or private S3 CA certificate to trust"),
          Flag.string("swarm", "name", "Swarm to restore, if the repository contains several"),
          Flag.string("snapshot", "id", "State snapshot to restore; by default the latest"),
          Flag.bool("dry-run", "Only show what would be restored from the repository"),
          Flag.duration("timeout", "Maximum time to wait for the restored services")
              .byDefault("5m"));

  private static final Duration READY_WITHIN = Duration.ofMinutes(1);
  private static final Duration RUNNING_WITHIN = Duration.ofMinutes(5);
  private static final int SECRET_BYTES_MAX = 64 << 10;
  private static final long LOOK_NANOS = 500_000_000;

  private final CommandContext context;
  private final Arguments arguments;
  private final EngineClient client;
  private BackupContents contents = BackupContents.getDefaultInstance();
  private BackupProgress last = BackupProgress.getDefaultInstance();
  private LiveLines lines;

  SwarmRepositoryCommands(CommandContext context, Arguments arguments, EngineClient client) {
    this.context = context;
    this.arguments = arguments;
    this.client = client;
    lines = new LiveLines(context);
  }

  int backUp(String repository) throws IOException {
    follow(
        RequestTarget.of("/skein/v1/repositories", repository).path("/swarm-backup").toString(),
        null);
    context.println(
        "Saved the state and the images as snapshot %.8s, which no retention removes."
            .formatted(last.getSnapshotId()));
    context.println("It holds no data of volumes: 'skein volume backup' saves those separately.");
    return ExitCode.SUCCESS;
  }

  /// @param request has the options that a restore from a file has too
  int restore(JsonObject request) throws IOException {
    if (!arguments.has("password-file")) {
      throw new UsageException("--repository needs --password-file");
    }
    var source =
        RestoreSource.newBuilder()
            .setUrl(arguments.text("repository", ""))
            .setSwarm(arguments.text("swarm", ""))
            .setSnapshot(arguments.text("snapshot", ""))
            .setDryRun(arguments.is("dry-run"))
            .setPassword(secret("password-file"))
            .setKeys(secret("keys-file"));
    for (var file : arguments.texts("trust")) {
      source.setTrust(TextFile.read(Path.of(file)));
    }
    request.add("Source", ProtoJson.toJson(source.build()));
    follow("/skein/v1/swarm/recover", request);
    var isWhole = contents.getMissingImagesCount() == 0;
    if (arguments.is("dry-run")) {
      context.println("Nothing was changed.");
      return isWhole && contents.getProblemsCount() == 0 ? ExitCode.SUCCESS : ExitCode.FAILURE;
    }
    var self = last.getNodeId();
    SwarmBackupCommands.printRestored(
        context, client, self, Times.instant(contents.getState().getCreatedAt()).toString());
    await(READY_WITHIN, () -> unready(self));
    var code = LostVolumeRestore.restore(context, arguments, client, contents.getOnlyRepository());
    var isCopy = SwarmBackupCommands.printIfCopy(context, client);
    if (code != ExitCode.SUCCESS || !isWhole) {
      throw new FailureException(
          """
          The swarm runs, but not all of it is back. Join the nodes that replicas need, give them \
          their labels, and repeat this command. A replica without a backup waits until you let it \
          start empty: skein volume abandon SERVICE.SLOT\
          """);
    }
    if (isCopy) {
      return ExitCode.SUCCESS;
    }
    await(Duration.ofNanos(arguments.number("timeout", RUNNING_WITHIN.toNanos())), this::unsettled);
    context.println("The swarm is back, and all services are as desired.");
    return ExitCode.SUCCESS;
  }

  private ByteString secret(String flag) throws IOException {
    var file = arguments.text(flag);
    return file == null
        ? ByteString.EMPTY
        : ByteString.copyFrom(TextFile.bytes(Path.of(file), SECRET_BYTES_MAX));
  }

  private void follow(String target, @Nullable JsonObject request) throws IOException {
    client.lines(
        target,
        request,
        line -> {
          last = TypedClient.read(line, BackupProgress.getDefaultInstance());
          lines.show(
              last.hasActivity() ? Map.of("", HumanUnits.capital(last.getActivity())) : Map.of());
          if (last.hasContents()) {
            contents = last.getContents();
            describe();
          }
        });
    if (last.hasError()) {
      throw new FailureException(UserText.oneLine(last.getError()));
    }
  }

  private void describe() {
    var state = contents.getState();
    context.printOneLine(
        "Snapshot %.8s of swarm %s".formatted(contents.getSnapshotId(), contents.getSwarm()));
    context.printOneLine(
        "  State: %s; services: %d, secrets: %d, nodes: %d"
            .formatted(
                age(state.getCreatedAt()),
                state.getServices(),
                state.getSecrets(),
                state.getNodes()));
    context.printOneLine(
        "  Images: as old as the state; %d with %s"
            .formatted(contents.getImages(), HumanUnits.bytes(contents.getImageBytes())));
    for (var volume : contents.getVolumesList()) {
      context.printOneLine(
          "  Volume %s of %s: %s; consistency: %s"
              .formatted(
                  volume.getVolume(),
                  String.join(", ", volume.getReplicasList()),
                  age(volume.getTime()),
                  BackupSettings.word(volume.getConsistency())));
    }
    context.out().flush();
    for (var image : contents.getMissingImagesList()) {
      context.warn("the backup lacks the image " + image + ": push or deploy it again");
    }
    contents.getProblemsList().forEach(context::warn);
    contents.getWarningsList().forEach(context::warn);
    context.err().flush();
  }

  private String age(Timestamp at) {
    return "%s old (%s)"
        .formatted(HumanUnits.words(Times.instant(at), context.now()), HumanUnits.time(at));
  }

  private Map<String, String> unready(String self) throws IOException {
    var node = TypedClient.read(client.object("/nodes", self), Node.getDefaultInstance());
    return node.getStatus().getState() == NodeState.NODE_STATE_READY
        ? Map.of()
        : Map.of("", "This node is not ready yet");
  }

  private Map<String, String> unsettled() throws IOException {
    var waiting = new LinkedHashMap<String, String>();
    for (var id : client.names("/services", "Spec.Name").keySet()) {
      var target = RequestTarget.of("/skein/v1/services", id).path("/explain").toString();
      var answer = client.get(target, ExplainServiceResponse.getDefaultInstance());
      if (!answer.getAsDesired()) {
        var why =
            answer.getSlotsCount() > 0
                ? answer.getSlots(0).getSentence()
                : String.join(" ", answer.getSentencesList());
        waiting.put(id, answer.getServiceName() + ": " + why);
      }
    }
    return waiting;
  }

  /// @param awaited returns a sentence for each subject that the command still waits for
  private void await(Duration limit, EngineClient.Change<Map<String, String>> awaited)
      throws IOException {
    lines = new LiveLines(context);
    var poller = new Poller<>(context, LOOK_NANOS, awaited).within(limit.toNanos());
    while (poller.next()) {
      lines.show(poller.answer());
      if (poller.answer().isEmpty()) {
        return;
      }
    }
    throw new FailureException(
        "The swarm is restored, but the wait for it has ended. Repeat this command to go on. "
            + UserText.oneLine(String.join("; ", poller.answer().values())));
  }
}
