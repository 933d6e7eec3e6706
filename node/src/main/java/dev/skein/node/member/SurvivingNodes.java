package dev.skein.node.member;

import dev.skein.api.http.ApiException;
import dev.skein.common.file.DurableFile;
import dev.skein.manager.backup.BackupDirectory;
import dev.skein.manager.member.CertificateAuthorityService;
import dev.skein.manager.rpc.ManagerChannels;
import dev.skein.model.code.ReleasedSentences;
import dev.skein.node.address.NodeAddresses;
import dev.skein.node.directory.DaemonFiles;
import dev.skein.node.identity.CertificateEnrolment;
import dev.skein.node.identity.NodeIdentity;
import dev.skein.node.identity.NodeTls;
import dev.skein.node.process.SystemClock;
import dev.skein.proto.v1.CertificateAuthorityGrpc;
import dev.skein.proto.v1.GetRootCertificateRequest;
import dev.skein.proto.v1.NodeRole;
import dev.skein.state.ClusterBackup;
import dev.skein.state.seal.Passphrase;
import dev.skein.state.seal.UnlockKey;
import dev.skein.worker.WorkerNode;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.security.SecureRandom;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Deals with the nodes that outlived a swarm which is restored from a backup. Calls block.
public final class SurvivingNodes {
  private static final Logger LOG = LoggerFactory.getLogger(SurvivingNodes.class);
  private static final int PROBE_SECONDS = 5;

  private SurvivingNodes() {}

  /// Returns the address of a manager that still runs.
  ///
  /// @param identity from the backup's root, so that only this swarm's managers pass the handshake
  public static Optional<String> findManager(List<String> addresses, NodeIdentity identity)
      throws InterruptedException {
    try (var channels = channels(identity)) {
      var calls = new LinkedHashMap<String, Future<?>>();
      for (var address : addresses) {
        calls.put(
            address,
            CertificateAuthorityGrpc.newFutureStub(channels.to(address))
                .withDeadlineAfter(PROBE_SECONDS, TimeUnit.SECONDS)
                .getRootCertificate(GetRootCertificateRequest.getDefaultInstance()));
      }
      for (var call : calls.entrySet()) {
        if (isAnswered(call.getValue())) {
          return Optional.of(call.getKey());
        }
      }
      return Optional.empty();
    }
  }

  /// A refusal is an answer too: a leader does not know the caller, and a manager without a quorum
  /// may know no state.
  static boolean isAnswered(Future<?> call) throws InterruptedException {
    try {
      call.get();
      return true;
    } catch (ExecutionException e) {
      var status = Status.fromThrowable(e);
      var trailers = Status.trailersFromThrowable(e);
      return status.getCode() == Status.Code.PERMISSION_DENIED
          || (trailers != null && trailers.containsKey(CertificateAuthorityService.NO_STATE))
          || ReleasedSentences.lacksState(status.getDescription());
    }
  }

  /// `swarm rejoin`: points this node's files at a manager of its swarm. A renewed certificate
  /// proves that both accept each other. A manager that counts as a worker there sets its state
  /// aside.
  ///
  /// @param stop stops the running node, but not its tasks; called once the manager has accepted it
  /// @throws ApiException if the manager is unreachable or refuses; nothing is changed then
  public static void rejoin(DaemonFiles files, String remote, Runnable stop, SecureRandom random)
      throws IOException {
    var address = NodeAddresses.withPort(remote);
    var identity = renew(files.identityStore().load().orElseThrow(), address);
    stop.run();
    // An old manager that still leads would take the node back.
    WorkerNode.forgetManagers(files.worker());
    var record = files.readRecord().orElseThrow().toBuilder().clearManagers().addManagers(address);
    if (identity.subject().role() == NodeRole.NODE_ROLE_WORKER) {
      if (!record.getRaftId().isEmpty()) {
        setAside(files, random);
      }
      files.writeRecord(record.clearRaftId().setRole(NodeRole.NODE_ROLE_WORKER).build());
      files.forgetRaft();
    } else {
      files.writeRecord(record.build());
    }
    files.identityStore().save(identity);
    LOG.info("this node rejoins its swarm at {}", address);
  }

  /// Saves a stopped manager's state as a backup: it may be newer than the one that was restored.
  ///
  /// @throws IOException if that fails; the state must not be deleted then
  static void setAside(DaemonFiles files, SecureRandom random) throws IOException {
    var state = files.readState(random);
    var cluster = state.cluster();
    if (cluster == null) {
      return;
    }
    DurableFile.createDirectories(files.superseded());
    var file =
        new BackupDirectory(files.superseded(), cluster)
            .add(
                ClusterBackup.of(state, SystemClock.WALL.instant()),
                passphrase(files, random),
                random);
    LOG.warn(
        "this manager's former state, up to entry {}, is now the backup {}. It holds the swarm's"
            + " secrets: delete it unless you need it",
        state.index(),
        file);
  }

  /// Protects the backup like the state: by the unlock key, or else by a file beside it.
  private static Passphrase passphrase(DaemonFiles files, SecureRandom random) throws IOException {
    var key = files.identityStore().unlockKey();
    if (key != null) {
      return new Passphrase(key.text().getBytes(StandardCharsets.US_ASCII));
    }
    var file = files.superseded().resolve("passphrase");
    if (!Files.exists(file)) {
      DurableFile.write(
          file, UnlockKey.generate(random).text().getBytes(StandardCharsets.US_ASCII));
    }
    return new Passphrase(Files.readAllBytes(file));
  }

  private static NodeIdentity renew(NodeIdentity present, String address) {
    var anew = "run \"skein swarm leave --force\", which stops its tasks, and join anew";
    try (var channels = channels(present)) {
      return CertificateEnrolment.renew(channels.to(address), present);
    } catch (IllegalArgumentException e) {
      throw new ApiException(400, "invalid address \"" + address + "\": give HOST:PORT");
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.PERMISSION_DENIED) {
        throw new ApiException(
            403,
            "%s. If this node joined after the backup, %s"
                .formatted(e.getStatus().getDescription(), anew));
      }
      if (e.getCause() instanceof SSLException) {
        throw new ApiException(
            403,
            "this node and %s don't accept each other's certificates (%s). After --drop-nodes, or if the root was rotated since the backup, %s"
                .formatted(address, CertificateEnrolment.reason(e), anew));
      }
      throw new ApiException(
          503,
          "could not reach the manager at %s: %s"
              .formatted(address, CertificateEnrolment.reason(e)));
    }
  }

  private static ManagerChannels channels(NodeIdentity identity) {
    return new ManagerChannels(new NodeTls(identity, SystemClock.WALL).channelCredentials());
  }
}
