package dev.skein.node.swarm;

import static java.util.Objects.requireNonNull;

import dev.skein.api.http.ApiException;
import dev.skein.common.text.UserText;
import dev.skein.common.time.Wait;
import dev.skein.manager.member.ca.JoinToken;
import dev.skein.model.service.Defaults;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.node.address.DataPathRules;
import dev.skein.node.address.NodeAddresses;
import dev.skein.node.directory.DaemonFiles;
import dev.skein.node.identity.CertificateEnrolment;
import dev.skein.node.identity.NodeIdentity;
import dev.skein.node.member.SwarmMember;
import dev.skein.node.process.SystemClock;
import dev.skein.proto.v1.IssueCertificateRequest;
import dev.skein.proto.v1.JoinRequest;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeRecord;
import dev.skein.proto.v1.NodeRole;
import io.grpc.Grpc;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.security.KeyPair;
import java.time.Duration;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// `swarm join`: obtains this node's first certificate and, for a manager, joins the Raft group.
///
/// @param describer describes this node at an advertised address
/// @param keys identify the node to the managers: a retry with the same keys is the same node
/// @param members creates a member without starting it
public record SwarmJoiner(
    DaemonFiles files,
    Function<String, NodeDescription> describer,
    KeyPair keys,
    BiFunction<NodeRecord, NodeIdentity, SwarmMember> members) {

  /// How long a joining manager waits for admission, as in Docker.
  private static final int JOIN_SECONDS = 20;

  /// How long to retry unreachable managers. A manager rejects connections for some seconds when
  /// many nodes join from one address at once, or while it finishes setting up encryption.
  private static final int ENROL_SECONDS = 8;

  private static final long RETRY_MS = 500;

  /// With the other two waits, this stays below the minute that clients wait for a response.
  private static final Duration TUNNEL_WAIT = Duration.ofSeconds(30);

  private static final Duration TUNNEL_POLL = Duration.ofMillis(50);

  /// The result of a join.
  ///
  /// @param late why the node is not a manager yet, though it may still become one; else empty
  /// @param tunnelPort the UDP port of the tunnel between nodes; 0 unless encryption is on
  public record Joined(SwarmMember member, String late, int tunnelPort) {

    /// Waits until the started member exchanges encrypted packets with a manager, if it must.
    ///
    /// @throws ApiException if that takes too long; the node goes on trying
    public void awaitTunnel() {
      var tunnel = member.tunnel();
      if (tunnelPort == 0
          || Wait.upTo(TUNNEL_WAIT).every(TUNNEL_POLL).until(tunnel::reachesManager)) {
        return;
      }
      var report = tunnel.report().orElse(null);
      String cause;
      if (report == null) {
        cause = "no manager has sent it the settings for encryption; see \"skein doctor\"";
      } else if (!report.getError().isEmpty()) {
        cause = report.getError();
      } else {
        cause =
            "no manager answers on %1$d/udp; allow %1$d/udp between this node and the managers in every firewall"
                .formatted(tunnelPort);
      }
      throw new ApiException(
          503,
          ("this node has joined, but gets no tasks, because it can't encrypt its traffic after %d"
                  + " s: %s. It becomes ready automatically once that is fixed. To allow plain text"
                  + " instead, run %s on a manager")
              .formatted(TUNNEL_WAIT.toSeconds(), cause, Tunnels.OPT_OUT));
    }
  }

  /// Joins a swarm.
  ///
  /// @return the member, not yet started
  /// @throws ApiException if the request is invalid, no manager answers, or one refuses
  public Joined join(JoinRequest request) throws Exception {
    JoinToken token;
    try {
      token = JoinToken.parse(UserText.pasted(request.getJoinToken()));
    } catch (IllegalArgumentException e) {
      throw new ApiException(500, "invalid join token");
    }
    if (request.getRemoteAddrsList().isEmpty()) {
      throw new ApiException(400, "at least 1 RemoteAddr is required to join");
    }
    var addresses = NodeAddresses.resolve(request.getListenAddr(), request.getAdvertiseAddr());
    var dataAddress = DataPathRules.address(request.getDataPathAddr());
    var behindNat = request.getBehindNat();
    var problem = behindNat ? "it is behind NAT" : addresses.problem(false);
    if (!behindNat && !problem.isEmpty() && !addresses.isLocal()) {
      throw new ApiException(400, problem);
    }
    var self = describer.apply(addresses.advertiseHost());
    var asked =
        IssueCertificateRequest.newBuilder()
            .setAvailability(request.getAvailability())
            .setHostname(self.getHostname())
            .setAddr(addresses.advertiseHost())
            .setEphemeral(request.getEphemeral())
            .setManagerProblem(problem)
            .setOnlyRaftPortClosed(
                !behindNat && !problem.isEmpty() && addresses.problem(true).isEmpty());
    self.getCapabilitiesList().stream()
        .filter(each -> each.getName().equals(Tunnels.CAPABILITY))
        .forEach(asked::setTunnel);
    if (request.hasEphemeralAfter()) {
      asked.setEphemeralAfter(request.getEphemeralAfter());
    }
    var remotes = request.getRemoteAddrsList().stream().map(NodeAddresses::withPort).toList();
    var issued = enrolSoon(remotes, token, asked.build());
    var identity = issued.identity();
    var subject = identity.subject();
    var record =
        addresses.record().toBuilder()
            .setDataPathAddr(dataAddress)
            .setNodeId(subject.nodeId())
            .setClusterId(subject.clusterId())
            .setRole(NodeRole.NODE_ROLE_WORKER)
            .addAllManagers(remotes)
            .build();
    var joined = members.apply(record, identity);
    try {
      files.forget();
      files.identityStore().save(identity);
      files.writeRecord(record);
      followSoon(joined);
    } catch (LateException e) {
      return new Joined(joined, String.valueOf(e.getMessage()), issued.tunnelPort());
    } catch (Exception e) {
      joined.withdraw();
      joined.close();
      files.forget();
      throw e;
    }
    return new Joined(joined, "", issued.tunnelPort());
  }

  /// Retries while the managers are busy or electing a leader.
  private static void followSoon(SwarmMember joined) throws IOException {
    try {
      Wait.upTo(Duration.ofSeconds(JOIN_SECONDS))
          .every(Duration.ofMillis(RETRY_MS))
          .retry(
              () -> {
                joined.follow();
                return joined;
              },
              SwarmJoiner::isBusy);
    } catch (IOException e) {
      throw isBusy(e) ? new LateException(e) : e;
    }
  }

  private static boolean isBusy(Exception failure) {
    return failure instanceof IOException
        && failure.getCause() instanceof StatusRuntimeException refused
        && isTemporary(refused);
  }

  private static boolean isTemporary(StatusRuntimeException refused) {
    return switch (refused.getStatus().getCode()) {
      case UNAVAILABLE, DEADLINE_EXCEEDED, ABORTED -> true;
      default -> false;
    };
  }

  /// A step timed out but may still succeed.
  private static final class LateException extends IOException {
    LateException(IOException last) {
      super(last.getMessage(), last);
    }
  }

  private CertificateEnrolment.Issued enrolSoon(
      List<String> remotes, JoinToken token, IssueCertificateRequest asked) {
    return Wait.upTo(Duration.ofSeconds(ENROL_SECONDS))
        .every(Duration.ofMillis(RETRY_MS))
        .retry(
            () -> enrol(remotes, token, asked),
            e -> e instanceof ApiException refused && refused.httpStatus() == 503);
  }

  private CertificateEnrolment.Issued enrol(
      List<String> remotes, JoinToken token, IssueCertificateRequest asked) {
    @Nullable ApiException last = null;
    for (var remote : remotes) {
      try {
        return CertificateEnrolment.join(
            remote, token, keys, asked, SystemClock.WALL, Grpc::newChannelBuilder);
      } catch (IllegalArgumentException e) {
        last = new ApiException(400, String.valueOf(e.getMessage()));
      } catch (StatusRuntimeException e) {
        var status = e.getStatus();
        last =
            status.getCode() == Status.Code.UNAVAILABLE
                    || status.getCode() == Status.Code.DEADLINE_EXCEEDED
                ? new ApiException(
                    503,
                    "could not reach the manager at %s: %s%s"
                        .formatted(remote, CertificateEnrolment.reason(e), portAdvice(remote)))
                : new ApiException(
                    status.getCode() == Status.Code.ABORTED ? 503 : 400,
                    String.valueOf(status.getDescription()));
      }
    }
    throw requireNonNull(last);
  }

  static String portAdvice(String remote) {
    return remote.endsWith(":" + Defaults.RPC_PORT)
        ? ". Check that the manager runs, and that its firewall admits this node on %1$d/tcp and %1$d/udp"
            .formatted(Defaults.RPC_PORT)
        : ". Managers listen on port " + Defaults.RPC_PORT + " by default";
  }
}
