package dev.skein.worker.volume.lease;

import static dev.skein.proto.v1.LeaseVerdict.LEASE_VERDICT_DEPOSED;
import static dev.skein.proto.v1.LeaseVerdict.LEASE_VERDICT_GRANTED;
import static dev.skein.proto.v1.LeaseVerdict.LEASE_VERDICT_RELEASED;
import static dev.skein.proto.v1.LeaseVerdict.LEASE_VERDICT_WAIT;
import static dev.skein.worker.runtime.container.ContainerLab.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.host.process.Signal;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.LeaseTerm;
import dev.skein.proto.v1.LeaseVerdict;
import dev.skein.proto.v1.RenewalAnswer;
import dev.skein.proto.v1.RenewalRequest;
import dev.skein.proto.v1.SingletonLeasesGrpc;
import dev.skein.proto.v1.SingletonRenewalRequest;
import dev.skein.proto.v1.SingletonRenewalResponse;
import dev.skein.proto.v1.VolumeLeasesGrpc;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.testing.ReleaseOnly;
import dev.skein.worker.agent.session.LeaderCalls;
import dev.skein.worker.local.InProcessGrpcServer;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.container.ContainerLab;
import dev.skein.worker.transfer.NodeTransfers;
import dev.skein.worker.transfer.PeerTls;
import dev.skein.worker.transfer.SelfSignedTls;
import dev.skein.worker.transfer.TransferConfig;
import dev.skein.worker.vm.VmRuntime;
import io.grpc.BindableService;
import io.grpc.Channel;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// An owner with real containers and a standby's node, which talk over loopback. The standby has a
/// round, so the lease begins with its first grant.
@Tag("root")
@Timeout(120)
class NodeLeasesTest {
  // Null without root.
  private static ContainerLab lab;
  private static SSLContext tls;

  @TempDir private Path directory;
  private final List<AutoCloseable> open = new ArrayList<>();
  private final VolumeOrder.Builder order = VolumeOrder.newBuilder();
  private NodeTransfers ownerPort;
  private volatile boolean isSingleton;
  private volatile LeaseVerdict singletonVerdict = LEASE_VERDICT_WAIT;
  private final List<Channel> managers = new CopyOnWriteArrayList<>();
  private volatile LeaseVerdict verdict = LEASE_VERDICT_WAIT;

  @BeforeAll
  static void start() throws Exception {
    lab = new ContainerLab();
    tls = SelfSignedTls.context();
  }

  @AfterAll
  static void stop() throws Exception {
    if (lab != null) {
      lab.close();
    }
  }

  @BeforeEach
  void connect() throws IOException {
    addManager(
        new VolumeLeasesGrpc.VolumeLeasesImplBase() {
          @Override
          public void renew(RenewalRequest request, StreamObserver<RenewalAnswer> caller) {
            caller.onNext(RenewalAnswer.newBuilder().setVerdict(verdict).build());
            caller.onCompleted();
          }
        });
    ownerPort = transfers("w2");
    order.setSourceAddr("127.0.0.1").setTargetName("w2");
    order.setSourcePort(ownerPort.serveRounds((_, _, link) -> link.end("")));
    var job = order.getJobBuilder().setId("standby").addVolumes("data");
    job.setSourceNodeId("w1").setTargetNodeId("w2").getRoundBuilder().setNumber(1);
  }

  /// The new manager is the first that the owner asks.
  private void addManager(BindableService service) throws IOException {
    var server = new InProcessGrpcServer(List.of(service));
    open.add(server);
    managers.addFirst(server.channel());
  }

  @AfterEach
  void disconnect() throws Exception {
    for (var each : open.reversed()) {
      each.close();
    }
    NodeLeases.abandon(lab.daemonId, lab.runtime(), machines());
    lab.runtime().remove("db");
  }

  private VmRuntime machines() {
    return new VmRuntime(
        directory.resolve("vm"), lab.daemonId, lab.runtime(), InstantSource.system());
  }

  private NodeTransfers transfers(String peer) {
    PeerTls secured =
        (socket, calling) -> {
          var made = (SSLSocket) tls.getSocketFactory().createSocket(socket, null, 0, true);
          made.setUseClientMode(calling);
          return new PeerTls.Secured(made, peer);
        };
    var address = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    // At this rate, a renewal that waited for its turn would never arrive.
    var config = new TransferConfig(address, 1, secured, InstantSource.system(), System::nanoTime);
    var transfers = new NodeTransfers(config, directory, new LeaderCalls(Optional::empty));
    open.add(transfers);
    return transfers;
  }

  private NodeLeases startOwner() throws IOException {
    var owner =
        new NodeLeases(
            new NodeLeases.Parts(
                directory,
                lab.daemonId,
                lab.runtime(),
                machines(),
                ownerPort,
                () -> managers,
                _ -> {},
                _ -> isSingleton));
    open.add(owner);
    return owner;
  }

  private LeaseGrantor startGrantor() throws IOException {
    var grantor = new LeaseGrantor(directory.resolve("w2"), transfers("w1"));
    open.add(grantor);
    return grantor;
  }

  private static RunningTask run() throws Exception {
    var mount = "mounts {type: MOUNT_TYPE_VOLUME source: 'data' target: '/data'}";
    return lab.run(ContainerLab.script("db", lab.image, mount, "sleep 1000"));
  }

  /// Takes the owner's place, and asks on the next link.
  private LeaseVerdict askGrantor() throws Exception {
    var answer = new CompletableFuture<LeaseVerdict>();
    ownerPort.serveLeases((_, _, stream) -> {
      var link = new LeaseLink(stream);
      link.ask(1, LeaseTerm.LEASE_TERM_SHORT);
      answer.complete(link.awaitAnswer().verdict());
    });
    return answer.get();
  }

  @Test
  void aRestartedOwnerStartsATaskOnlyAfterAGrantAndKillsItWhenItIsDeposed() throws Exception {
    try (var first = startOwner()) {
      first.hold(order.build());
    }
    startOwner();
    var start = new FutureTask<>(NodeLeasesTest::run);
    Thread.startVirtualThread(start);
    await(() -> lab.runtime().volumes().isStarting("db"));
    assertThat(lab.containers()).isEmpty();

    var grantor = startGrantor();
    grantor.change("standby", promise -> promise.promised(order.build()));
    var task = start.get();

    verdict = LEASE_VERDICT_DEPOSED;
    grantor.retain(Set.of());
    assertThat(ContainerLab.exitOf(task).signal()).isEqualTo(Signal.KILL);
    assertThat(directory.resolve("w2")).isEmptyDirectory();

    verdict = LEASE_VERDICT_RELEASED;
    await(() -> !Files.exists(directory.resolve("leases/held/standby")));
  }

  @Test
  void aNewStandbyEndsTheLongLeaseOfTheStandbyBefore() throws Exception {
    verdict = LeaseVerdict.LEASE_VERDICT_EXTENDED;
    var owner = startOwner();
    owner.hold(order.build());
    run();
    assertThat(leftOfLease()).isGreaterThan(StandbySettings.LEASE);
    verdict = LEASE_VERDICT_WAIT;

    order.getJobBuilder().setId("next").setTargetNodeId("w3").clearRound();
    owner.hold(order.build());

    assertThat(leftOfLease()).isLessThanOrEqualTo(StandbySettings.LEASE);
  }

  @Test
  void aSingletonWithAStandbyNeedsBothLeasesAndGetsTheEarlierDeadline() throws Exception {
    isSingleton = true;
    verdict = LeaseVerdict.LEASE_VERDICT_EXTENDED;
    addManager(
        new SingletonLeasesGrpc.SingletonLeasesImplBase() {
          @Override
          public void renew(
              SingletonRenewalRequest request, StreamObserver<SingletonRenewalResponse> caller) {
            caller.onNext(
                SingletonRenewalResponse.newBuilder().setVerdict(singletonVerdict).build());
            caller.onCompleted();
          }
        });
    startOwner().hold(order.build());
    var start = new FutureTask<>(NodeLeasesTest::run);
    Thread.startVirtualThread(start);
    var record = directory.resolve("leases/singletons/db");
    await(() -> Files.exists(record));
    assertThat(lab.containers()).isEmpty();

    singletonVerdict = LEASE_VERDICT_GRANTED;
    var task = start.get();
    assertThat(leftOfLease()).isPositive().isLessThanOrEqualTo(StandbySettings.LEASE);

    singletonVerdict = LEASE_VERDICT_DEPOSED;
    assertThat(ContainerLab.exitOf(task).signal()).isEqualTo(Signal.KILL);
    await(() -> !Files.exists(record));
  }

  /// Reads the deadline that the watchdog reads.
  private static Duration leftOfLease() throws IOException {
    var line = Files.readString(Path.of("/run/skein-lease", lab.daemonId, "db.lease")).strip();
    return Duration.ofMillis(Long.parseLong(line.split(" ", 2)[0]) - NodeLeases.now());
  }

  @Test
  void anotherManagerAnswersForASilentLeader() throws Exception {
    addManager(
        new VolumeLeasesGrpc.VolumeLeasesImplBase() {
          @Override
          public void renew(RenewalRequest request, StreamObserver<RenewalAnswer> caller) {}
        });
    verdict = LEASE_VERDICT_RELEASED;

    startOwner().hold(order.build());

    await(() -> !Files.exists(directory.resolve("leases/held/standby")));
  }

  @Test
  void theEndOfAStandbyReleasesTheOwnerWithoutAManager() throws Exception {
    managers.clear();
    startOwner().hold(order.build());
    var grantor = startGrantor();
    grantor.change("standby", promise -> promise.promised(order.build()));
    order.getJobBuilder().getKeepOldBuilder().setSeconds(1);

    grantor.forget(order.getJob());

    await(() -> !Files.exists(directory.resolve("leases/held/standby")));
    assertThat(directory.resolve("w2")).isEmptyDirectory();
  }

  @Test
  void aRestartedStandbyNodeKeepsItsPromiseAndItsRefusal() throws Exception {
    try (var first = startGrantor()) {
      first.change("standby", promise -> promise.promised(order.build()));
    }
    try (var second = startGrantor()) {
      assertThat(askGrantor()).isEqualTo(LEASE_VERDICT_GRANTED);
      second.change("standby", StandbyPromise::refused);
    }
    startGrantor();

    assertThat(askGrantor()).isEqualTo(LEASE_VERDICT_WAIT);
  }

  @Test
  @ReleaseOnly(
      cheaper = "NodeLeasesTest#aRestartedOwnerStartsATaskOnlyAfterAGrantAndKillsItWhenItIsDeposed")
  void oneOfTwoLeasesIsNotEnoughAndTheFailedStartNamesTheOther() throws Exception {
    var owner = startOwner();
    owner.hold(order.build());
    startGrantor().change("standby", promise -> promise.promised(order.build()));
    var second = order.clone().setTargetName("w3");
    second.getJobBuilder().setId("second").setTargetNodeId("w3");
    owner.hold(second.build());

    assertThatThrownBy(NodeLeasesTest::run)
        .hasMessageContaining(
            "neither node w3, which has the standby of volume data, nor the leader");
  }
}
