package dev.skein.api.endpoint.swarm;

import static dev.skein.api.http.ApiException.badRequest;
import static dev.skein.api.http.ApiException.unavailable;
import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.AccessLevel.KEYS;
import static dev.skein.api.operation.Operation.operation;

import com.google.gson.JsonObject;
import com.google.protobuf.ByteString;
import dev.skein.api.backend.ByteStreams;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.ErrorResponses;
import dev.skein.api.http.Response;
import dev.skein.api.json.ProtoJson;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.common.time.Times;
import dev.skein.common.time.Wait;
import dev.skein.model.volume.RepositoryLocation;
import dev.skein.proto.v1.BackupInfo;
import dev.skein.proto.v1.BackupProgress;
import dev.skein.proto.v1.BackupRequest;
import dev.skein.proto.v1.LocalNodeState;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.RejoinRequest;
import dev.skein.proto.v1.RestoreRequest;
import dev.skein.state.ClusterBackup;
import dev.skein.state.ClusterState;
import dev.skein.state.seal.Passphrase;
import io.grpc.StatusException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;

/// Backup and restore. A backup may exceed the limit of a request's body, so the client sends it on
/// the upgraded connection. The response there is one JSON object, with only a `message` after a
/// failure.
public record BackupEndpoints(ControlClient control, LocalNode node, InstantSource clock) {
  private static final String FILE = "application/octet-stream";
  private static final Duration REJOIN_WITHIN_MAX = Duration.ofHours(24);
  private static final Duration LOOK_AGAIN = Duration.ofMillis(20);

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("POST /skein/v1/swarm/backup", "swarm.backup", KEYS)
            .takes(BackupRequest.class)
            .answers(ReplyFormat.bytes(FILE), this::backup),
        operation("POST /skein/v1/swarm/backup/inspect", "swarm.backup.inspect", ADMIN)
            .takes(BackupRequest.class)
            .answers(ReplyFormat.view(BackupInfo.class).or(101), BackupEndpoints::inspect),
        operation("POST /skein/v1/swarm/restore", "swarm.restore", ADMIN)
            .takes(RestoreRequest.class)
            .answers(ReplyFormat.view(BackupInfo.class).or(101), this::restore),
        operation("POST /skein/v1/repositories/{id}/swarm-backup", "swarm.backup.repository", KEYS)
            .answers(ReplyFormat.lines(BackupProgress.class), this::backUpToRepository),
        operation("POST /skein/v1/swarm/recover", "swarm.recover", ADMIN)
            .takes(RestoreRequest.class)
            .answers(ReplyFormat.lines(BackupProgress.class), this::recover),
        operation("POST /skein/v1/swarm/rejoin", "swarm.rejoin", ADMIN)
            .takes(RejoinRequest.class)
            .answersEmpty(200, this::rejoin));
  }

  private Response backup(ApiRequest<BackupRequest> request) {
    var passphrase = passphrase(request.body().getPassphrase(), true);
    var backup = ClusterBackup.of(latest(), clock.instant());
    return new Response.Stream(
            FILE, sink -> backup.write(ByteStreams.of(sink), passphrase, new SecureRandom()))
        .at(backup.info().getIndex());
  }

  /// Returns this manager's own copy of the state, once it has every acknowledged change. The
  /// passphrase thus never leaves this node.
  private ClusterState latest() {
    long index;
    try {
      index = control.get(ObjectKind.OBJECT_KIND_CLUSTER, "").getIndex();
    } catch (StatusException e) {
      // No outcome is in doubt, although the request is a POST.
      throw unavailable(ErrorResponses.message(e.getStatus()));
    }
    Supplier<Optional<ClusterState>> latest =
        () -> Optional.ofNullable(node.replica()).filter(state -> state.index() >= index);
    Wait.upTo(Duration.ofSeconds(10)).every(LOOK_AGAIN).until(() -> latest.get().isPresent());
    return latest
        .get()
        .orElseThrow(() ->
            unavailable("this manager is behind the leader: try again, or use another manager"));
  }

  private static Response inspect(ApiRequest<BackupRequest> request) {
    var passphrase = passphrase(request.body().getPassphrase(), false);
    return receive(file -> ProtoJson.toJson(ClusterBackup.verify(file, passphrase)));
  }

  private Response restore(ApiRequest<RestoreRequest> request) {
    var restore = request.body().toBuilder().clearSource().build();
    var passphrase = passphrase(restore.getPassphrase(), false);
    checkWait(restore);
    // Check this before the file is read, since a manager may have no memory for a second state.
    if (node.info().getLocalNodeState() != LocalNodeState.LOCAL_NODE_STATE_INACTIVE) {
      throw unavailable(
          "This node is already part of a swarm. Restore on another node, or run \"skein swarm"
              + " leave\" first.");
    }
    return receive(file -> {
      var backup = ClusterBackup.read(file, passphrase);
      var json = ProtoJson.toJson(backup.info());
      json.addProperty("NodeID", node.restore(restore, backup));
      return json;
    });
  }

  private static void checkWait(RestoreRequest restore) {
    var wait = Times.duration(restore.getRejoinWithin());
    if (wait.isNegative() || wait.compareTo(REJOIN_WITHIN_MAX) > 0) {
      throw badRequest(
          "the time to rejoin must be from 0s to " + REJOIN_WITHIN_MAX.toHours() + "h");
    }
  }

  private Response.Body backUpToRepository(ApiRequest<?> request) throws StatusException {
    var found = control.get(ObjectKind.OBJECT_KIND_REPOSITORY, request.parameter("id"));
    var name = found.getObject().getRepository().getSpec().getName();
    var backup = ClusterBackup.of(latest(), clock.instant());
    return reporting(lines -> {
      Consumer<String> activity =
          text -> lines.accept(BackupProgress.newBuilder().setActivity(text).build());
      return BackupProgress.newBuilder().setSnapshotId(node.backUp(backup, name, activity));
    });
  }

  private Response.Body recover(ApiRequest<RestoreRequest> request) {
    checkWait(request.body());
    // The progress lines name the URL, so it must not hold a password.
    var _ =
        ApiException.parsed(() -> RepositoryLocation.parse(request.body().getSource().getUrl()));
    return reporting(
        lines -> BackupProgress.newBuilder().setNodeId(node.recover(request.body(), lines)));
  }

  /// Work on a repository, which returns its last line.
  private interface Work {
    BackupProgress.Builder run(Consumer<BackupProgress> lines)
        throws IOException, InterruptedException;
  }

  /// Does the work on a platform thread, because hashing images would occupy a carrier of virtual
  /// threads. Each step has a deadline. The latest activity is repeated as a keep-alive, and the
  /// work is interrupted if the client has gone.
  private static Response.Body reporting(Work work) {
    return sink -> {
      var lines = new LinkedBlockingQueue<BackupProgress>();
      var thread = Thread.ofPlatform().daemon().name("backup").start(() -> run(work, lines::add));
      try {
        var line = BackupProgress.newBuilder().setActivity("starting").build();
        for (var activity = line; line.hasActivity() || line.hasContents(); ) {
          line = Objects.requireNonNullElse(lines.poll(1, TimeUnit.SECONDS), activity);
          activity = line.hasActivity() ? line : activity;
          sink.write(ReplyFormat.line(line));
        }
      } finally {
        thread.interrupt();
      }
    };
  }

  private static void run(Work work, Consumer<BackupProgress> lines) {
    var last = BackupProgress.newBuilder().setError("the work broke off: see the daemon's log");
    try {
      last = work.run(lines);
    } catch (IOException | ApiException e) {
      last.setError(String.valueOf(e.getMessage()));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      lines.accept(last.build());
    }
  }

  private void rejoin(ApiRequest<RejoinRequest> request) throws InterruptedException {
    var address = request.body().getRemoteAddr();
    if (address.isEmpty()) {
      throw badRequest("RemoteAddr is empty: give the address of a manager, as in 10.0.0.1:2377");
    }
    node.rejoin(address);
  }

  private static Passphrase passphrase(ByteString given, boolean isNew) {
    try {
      return isNew ? new Passphrase(given.toByteArray()) : Passphrase.existing(given.toByteArray());
    } catch (IOException e) {
      throw badRequest(String.valueOf(e.getMessage()));
    }
  }

  private interface Receiver {
    JsonObject read(InputStream file) throws IOException, InterruptedException;
  }

  private static Response receive(Receiver receiver) {
    return new Response.Upgraded(
        "application/json",
        (source, sink) -> {
          var answer = new JsonObject();
          try {
            answer = receiver.read(ByteStreams.of(source));
          } catch (IOException | ApiException e) {
            answer.addProperty("message", String.valueOf(e.getMessage()));
          }
          sink.write((answer + "\n").getBytes(StandardCharsets.UTF_8));
        });
  }
}
