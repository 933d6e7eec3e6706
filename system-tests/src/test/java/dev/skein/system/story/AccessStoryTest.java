package dev.skein.system.story;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.member.ca.CertificateRequest;
import dev.skein.manager.member.ca.Pem;
import dev.skein.manager.member.ca.RootAuthority;
import dev.skein.manager.rpc.auth.NodeSubject;
import dev.skein.node.identity.IdentityStore;
import dev.skein.node.identity.NodeIdentity;
import dev.skein.proto.v1.ControlGrpc;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.ViewsGrpc;
import dev.skein.state.ClusterStateMachine;
import dev.skein.state.ratis.storage.OfflineRaftState;
import dev.skein.state.seal.DataKeyFile;
import dev.skein.state.seal.WrappingKey;
import dev.skein.testcluster.TestCluster;
import dev.skein.testcluster.TestNode;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Grpc;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServiceDescriptor;
import io.grpc.Status;
import io.grpc.TlsChannelCredentials;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/// Checks the callers of each RPC with real certificates: a manager, a worker, a worker whose
/// certificate still says manager, an expired certificate, no certificate, and a manager of another
/// cluster.
final class AccessStoryTest {

  @RegisterExtension static final TestCluster CLUSTER = TestCluster.of(1, 1);

  private static final int CALL_SECONDS = 30;
  private static final Duration EXPIRY = Duration.ofDays(90);

  private enum Who {
    MANAGER,
    WORKER,
    DEMOTED,
    EXPIRED,
    NOBODY
  }

  private static final Set<Who> ALL = Set.of(Who.values());
  private static final Set<Who> ALL_IN_DATE =
      Set.of(Who.MANAGER, Who.WORKER, Who.DEMOTED, Who.NOBODY);
  private static final Set<Who> MEMBERS = Set.of(Who.MANAGER, Who.WORKER, Who.DEMOTED);
  private static final Set<Who> MANAGERS = Set.of(Who.MANAGER);

  /// All RPCs but those of `Control` and `Views`, which are all for managers. None may be missing.
  private static final Map<String, Set<Who>> MAY_CALL =
      Map.ofEntries(
          Map.entry("skein.v1.CertificateAuthority/GetRootCertificate", ALL_IN_DATE),
          Map.entry("skein.v1.CertificateAuthority/IssueCertificate", ALL),
          Map.entry("skein.v1.Checkup/Ping", MEMBERS),
          Map.entry("skein.v1.Checkup/Deliver", MEMBERS),
          Map.entry("skein.v1.Reports/Get", MANAGERS),
          Map.entry("skein.v1.VolumeAnswers/Deliver", MEMBERS),
          Map.entry("skein.v1.SingletonLeases/PrepareStop", MEMBERS),
          Map.entry("skein.v1.SingletonLeases/Renew", MEMBERS),
          Map.entry("skein.v1.VolumeLeases/Extend", MEMBERS),
          Map.entry("skein.v1.VolumeLeases/Renew", MEMBERS),
          Map.entry("skein.v1.ClusterVolumes/List", MANAGERS),
          Map.entry("skein.v1.ClusterVolumes/Inspect", MANAGERS),
          Map.entry("skein.v1.ClusterVolumes/Remove", MANAGERS),
          Map.entry("skein.v1.ClusterVolumes/Rename", MANAGERS),
          Map.entry("skein.v1.ClusterVolumes/Move", MANAGERS),
          Map.entry("skein.v1.ClusterVolumes/Failover", MANAGERS),
          Map.entry("skein.v1.ClusterVolumes/Migrate", MANAGERS),
          Map.entry("skein.v1.ClusterVolumes/ListJobs", MANAGERS),
          Map.entry("skein.v1.ClusterVolumes/CancelJob", MANAGERS),
          Map.entry("skein.v1.ClusterVolumes/Discard", MANAGERS),
          Map.entry("skein.v1.ClusterVolumes/Checkpoint", MANAGERS),
          Map.entry("skein.v1.ClusterVolumes/ListCheckpoints", MANAGERS),
          Map.entry("skein.v1.ClusterVolumes/Revert", MANAGERS),
          Map.entry("skein.v1.VolumeBackups/Backup", MANAGERS),
          Map.entry("skein.v1.VolumeBackups/ListSnapshots", MANAGERS),
          Map.entry("skein.v1.VolumeBackups/Restore", MANAGERS),
          Map.entry("skein.v1.VolumeBackups/SaveRepository", MANAGERS),
          Map.entry("skein.v1.ClusterVolumes/QueryBinds", MANAGERS),
          Map.entry("skein.v1.ClusterVolumes/Recover", MANAGERS),
          Map.entry("skein.v1.Dispatcher/FindVolumeUsers", MEMBERS),
          Map.entry("skein.v1.Exec/Locate", MANAGERS),
          Map.entry("skein.v1.VolumeBackups/CheckRepository", MANAGERS),
          Map.entry("skein.v1.VolumeBackups/ForgetSnapshot", MANAGERS),
          Map.entry("skein.v1.SignOn/Check", MANAGERS),
          Map.entry("skein.v1.SignOn/Begin", MANAGERS),
          Map.entry("skein.v1.SignOn/Finish", MANAGERS),
          Map.entry("skein.v1.Tokens/GetIndex", MANAGERS),
          Map.entry("skein.v1.Tokens/Create", MANAGERS),
          Map.entry("skein.v1.Tokens/BeginSession", MANAGERS),
          Map.entry("skein.v1.Tokens/EndSession", MANAGERS),
          Map.entry("skein.v1.Tokens/Remove", MANAGERS),
          Map.entry("skein.v1.Tokens/Confirm", MANAGERS),
          Map.entry("skein.v1.Tokens/CreateCode", MANAGERS),
          Map.entry("skein.v1.Tokens/RedeemCode", MANAGERS),
          Map.entry("skein.v1.Tokens/RecordUse", MANAGERS),
          Map.entry("skein.v1.Dispatcher/Session", MEMBERS),
          Map.entry("skein.v1.Dispatcher/PublishLogs", MEMBERS),
          Map.entry("skein.v1.Dispatcher/GetRegistryAuth", MEMBERS),
          Map.entry("skein.v1.Dispatcher/FindNamedImages", MEMBERS),
          Map.entry("skein.v1.ImageRecords/Record", MANAGERS),
          Map.entry("skein.v1.ImageRecords/Remove", MANAGERS),
          Map.entry("skein.v1.ImageRecords/Prune", MANAGERS),
          Map.entry("skein.v1.ImageRecords/GetIndex", MANAGERS),
          Map.entry("skein.v1.Transfers/Announce", MEMBERS),
          Map.entry("skein.v1.Transfers/Locate", MEMBERS),
          Map.entry("skein.v1.Transfers/Claim", MEMBERS),
          Map.entry("skein.v1.Transfers/Allow", MEMBERS),
          Map.entry("skein.v1.Holders/ListHoldings", MEMBERS),
          Map.entry("skein.v1.Holders/ReportHolding", MEMBERS),
          Map.entry("skein.v1.Alerts/AddChannel", MANAGERS),
          Map.entry("skein.v1.Alerts/Test", MANAGERS),
          Map.entry("skein.v1.Alerts/Mute", MANAGERS),
          Map.entry("skein.v1.Alerts/Unmute", MANAGERS),
          Map.entry("skein.v1.Alerts/ListMutes", MANAGERS),
          Map.entry("skein.v1.OutdatedImages/List", MANAGERS),
          Map.entry("skein.v1.Upgrades/Upload", MANAGERS),
          Map.entry("skein.v1.Upgrades/Change", MANAGERS),
          Map.entry("skein.v1.Upgrades/Reboot", MANAGERS),
          Map.entry("skein.v1.NodeUpgrades/Download", MEMBERS),
          Map.entry("skein.v1.NodeUpgrades/Report", MEMBERS),
          Map.entry("skein.v1.Membership/JoinRaft", MANAGERS),
          Map.entry("skein.v1.Membership/LeaveRaft", MANAGERS),
          Map.entry("skein.v1.AuditTrail/Read", MANAGERS),
          Map.entry("skein.v1.Capacity/Report", MANAGERS),
          Map.entry("skein.v1.Capacity/Plan", MANAGERS),
          Map.entry("skein.v1.Capacity/Consolidate", MANAGERS),
          Map.entry("skein.v1.UsageRecords/Read", MANAGERS),
          Map.entry("skein.v1.UsageRecords/Copy", MANAGERS),
          Map.entry("skein.v1.Exec/Run", MANAGERS),
          Map.entry("skein.v1.Exec/Send", MANAGERS),
          Map.entry("skein.v1.ExecRelay/Serve", MEMBERS));

  /// Services within a daemon, which no port serves.
  private static final Set<String> LOCAL =
      Set.of(
          "skein.v1.Images",
          "skein.v1.Containers",
          "skein.v1.Volumes",
          "skein.v1.JoinedNetworks",
          "skein.v1.NetworkDoctor");

  @Test
  void eachRpcIsOpenToTheRolesThatItIsForAndToNobodyElse() throws Exception {
    var manager = CLUSTER.node("m1");
    var worker = CLUSTER.node("w1");
    var foreign = CLUSTER.addStranger("foreign");
    foreign.start();
    CLUSTER.init(foreign);

    var methods = methods();
    var mayCall = new TreeMap<>(MAY_CALL);
    for (var method : ControlGrpc.getServiceDescriptor().getMethods()) {
      mayCall.put(method.getFullMethodName(), MANAGERS);
    }
    for (var method : ViewsGrpc.getServiceDescriptor().getMethods()) {
      mayCall.put(method.getFullMethodName(), MANAGERS);
    }
    assertThat(methods.keySet()).isEqualTo(mayCall.keySet());

    var channels =
        Map.of(
            Who.MANAGER,
            channel(manager, identity(manager)),
            Who.WORKER,
            channel(manager, identity(worker)),
            Who.DEMOTED,
            channel(manager, forged(worker, NodeRole.NODE_ROLE_MANAGER, Duration.ZERO)),
            Who.EXPIRED,
            channel(manager, forged(manager, NodeRole.NODE_ROLE_MANAGER, EXPIRY.plusHours(1))),
            Who.NOBODY,
            channel(manager, null));
    var stranger = channel(manager, identity(foreign));
    try {
      var wrong = new ArrayList<String>();
      for (var method : methods.values()) {
        for (var who : Who.values()) {
          var status = call(requireNonNull(channels.get(who)), method);
          var refused =
              status.getCode() == Status.Code.PERMISSION_DENIED
                  || status.getCode() == Status.Code.UNAUTHENTICATED;
          if (refused == requireNonNull(mayCall.get(method.getFullMethodName())).contains(who)) {
            wrong.add(who + " " + method.getFullMethodName() + ": " + status);
          }
        }
        // The handshake fails already.
        var status = call(stranger, method);
        if (status.getCode() != Status.Code.UNAVAILABLE) {
          wrong.add("another cluster's manager " + method.getFullMethodName() + ": " + status);
        }
      }
      assertThat(wrong).isEmpty();
    } finally {
      channels.values().forEach(ManagedChannel::shutdownNow);
      stranger.shutdownNow();
    }
    assertThat(manager.cli().ok("node", "ls", "-q").lines()).hasSize(2);
  }

  /// The methods of all services in the program, from its generated classes.
  private static Map<String, MethodDescriptor<?, ?>> methods() throws Exception {
    var methods = new TreeMap<String, MethodDescriptor<?, ?>>();
    for (var name : generatedServices()) {
      var service =
          (ServiceDescriptor)
              Class.forName(ControlGrpc.class.getPackageName() + "." + name)
                  .getMethod("getServiceDescriptor")
                  .invoke(null);
      if (LOCAL.contains(service.getName())) {
        continue;
      }
      for (var method : service.getMethods()) {
        methods.put(method.getFullMethodName(), method);
      }
    }
    return methods;
  }

  private static List<String> generatedServices() throws Exception {
    var place =
        Path.of(ControlGrpc.class.getProtectionDomain().getCodeSource().getLocation().toURI());
    var directory = ControlGrpc.class.getPackageName().replace('.', '/');
    if (Files.isDirectory(place)) {
      return generatedServices(place.resolve(directory));
    }
    try (var jar = FileSystems.newFileSystem(URI.create("jar:" + place.toUri()), Map.of())) {
      return generatedServices(jar.getPath(directory));
    }
  }

  private static List<String> generatedServices(Path directory) throws IOException {
    var suffix = "Grpc.class";
    try (var files = Files.list(directory)) {
      return files
          .map(file -> String.valueOf(file.getFileName()))
          .filter(name -> name.endsWith(suffix))
          .map(name -> name.substring(0, name.length() - ".class".length()))
          .toList();
    }
  }

  private static NodeIdentity identity(TestNode node) throws IOException {
    return new IdentityStore(node.data().resolve("identity.pem")).load().orElseThrow();
  }

  /// A certificate for a node from the cluster's own root, made with the key on the manager's disk.
  ///
  /// @param age time since it was issued
  private static NodeIdentity forged(TestNode node, NodeRole role, Duration age) throws Exception {
    var disk = CLUSTER.node("m1").data();
    var random = new SecureRandom();
    var wrapping = WrappingKey.localFile(disk.resolve("wrapping.key"), random);
    var state = new ClusterStateMachine();
    OfflineRaftState.readStored(
        disk.resolve("raft"), state, DataKeyFile.load(disk.resolve("data-keys"), wrapping, random));
    var cluster = requireNonNull(state.state().cluster());
    var keys = CertificateRequest.newKeyPair();
    var certificate =
        RootAuthority.of(cluster.getRootCa(), random)
            .issue(
                CertificateRequest.create(keys),
                new NodeSubject(node.id(), role, cluster.getId()),
                Instant.now().minus(age),
                EXPIRY);
    return NodeIdentity.parse(keys.getPrivate(), certificate, cluster.getRootCa().getCertificate());
  }

  /// @param as identity whose certificate is shown; null for none
  private static ManagedChannel channel(TestNode to, @Nullable NodeIdentity as) throws Exception {
    // This tests only the client, so accept any certificate of the server.
    var credentials =
        TlsChannelCredentials.newBuilder()
            .trustManager(InsecureTrustManagerFactory.INSTANCE.getTrustManagers()[0]);
    if (as != null) {
      credentials.keyManager(
          new ByteArrayInputStream(pem(certificate(as.certificate().getEncoded()))),
          new ByteArrayInputStream(pem(Pem.encode(Pem.PRIVATE_KEY, as.key().getEncoded()))));
    }
    return Grpc.newChannelBuilder(to.rpc(), credentials.build()).build();
  }

  private static String certificate(byte[] encoded) {
    return Pem.encode(Pem.CERTIFICATE, encoded);
  }

  private static byte[] pem(String text) {
    return text.getBytes(StandardCharsets.US_ASCII);
  }

  /// Calls with a message that no method can read, so that allowed calls have no effect. The server
  /// checks the caller before it reads the message.
  private static Status call(ManagedChannel channel, MethodDescriptor<?, ?> method)
      throws Exception {
    var raw =
        MethodDescriptor.<byte[], byte[]>newBuilder()
            .setType(method.getType())
            .setFullMethodName(method.getFullMethodName())
            .setRequestMarshaller(new Bytes())
            .setResponseMarshaller(new Bytes())
            .build();
    var answer = new CompletableFuture<Status>();
    ClientCall<byte[], byte[]> call = channel.newCall(raw, CallOptions.DEFAULT);
    call.start(
        new ClientCall.Listener<>() {
          @Override
          public void onMessage(byte[] message) {
            answer.complete(Status.OK);
          }

          @Override
          public void onClose(Status status, Metadata trailers) {
            answer.complete(status);
          }
        },
        new Metadata());
    call.request(1);
    call.sendMessage(new byte[] {(byte) 0xff});
    call.halfClose();
    try {
      return answer.get(CALL_SECONDS, TimeUnit.SECONDS);
    } finally {
      call.cancel("answered", null);
    }
  }

  private static final class Bytes implements MethodDescriptor.Marshaller<byte[]> {

    @Override
    public InputStream stream(byte[] value) {
      return new ByteArrayInputStream(value);
    }

    @Override
    public byte[] parse(InputStream stream) {
      try {
        return stream.readAllBytes();
      } catch (IOException e) {
        throw new java.io.UncheckedIOException(e);
      }
    }
  }
}
