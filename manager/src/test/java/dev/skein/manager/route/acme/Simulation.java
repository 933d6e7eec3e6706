package dev.skein.manager.route.acme;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.AcmeConfig;
import dev.skein.proto.v1.Certificate;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.RouteTls;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.InMemoryStore;
import dev.skein.state.Kinds;
import dev.skein.state.Watch;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Leaders that follow each other in simulated time. One may end before and after each call to the
/// CA and each commit.
final class Simulation implements ClusterStore {
  static final Instant START = Instant.parse("2026-01-01T00:00:00Z");

  Instant now = START;
  BooleanSupplier leaderEnds = () -> false;
  Supplier<@Nullable AcmeFailure> fault = () -> null;
  int leaders;

  private final InMemoryStore store = new InMemoryStore();
  private final Set<String> served = new HashSet<>();
  private final Map<String, Instant> held = new HashMap<>();
  final SimulatedDns dns = new SimulatedDns(this::mayEnd);
  private Instant ledSince = START;
  private AcmeOrderSteps steps = lead();
  final SimulatedCa ca =
      new SimulatedCa(() -> now, this::cross, it -> served.contains(it) || dns.serves(it));

  private static final class LeaderEnded extends RuntimeException {
    private static final long serialVersionUID = 1;
  }

  Simulation(String... hosts) {
    var cluster = Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM);
    store.commit(ChangeSets.of(now, ChangeSets.create(cluster.build())));
    configure(config -> config.setDirectory("https://ca.test/").setAgreeTerms(true));
    for (var host : hosts) {
      var certificate = Certificate.newBuilder().setId(host);
      certificate.getSpecBuilder().setName(host).setSource(RouteTls.ROUTE_TLS_ACME);
      store.commit(ChangeSets.of(now, ChangeSets.create(Kinds.CERTIFICATE, certificate.build())));
    }
  }

  void configure(Consumer<AcmeConfig.Builder> edit) {
    var cluster = requireNonNull(state().cluster()).toBuilder();
    edit.accept(cluster.getSpecBuilder().getRoutingBuilder().getAcmeBuilder());
    store.commit(ChangeSets.of(now, ChangeSets.update(cluster.build())));
  }

  Certificate certificate(String host) {
    return requireNonNull(state().objects(Kinds.CERTIFICATE).get(host));
  }

  void edit(String host, Consumer<Certificate.Builder> edit) {
    var certificate = certificate(host).toBuilder();
    edit.accept(certificate);
    store.commit(ChangeSets.of(now, ChangeSets.update(Kinds.CERTIFICATE, certificate.build())));
  }

  void renew(String host) throws Rejection {
    var changes = new RenewCertificate(host, now).decide(state()).changes();
    if (!changes.isEmpty()) {
      store.commit(ChangeSets.of(now, changes));
    }
  }

  void run(Duration length) throws ExecutionException, InterruptedException {
    var end = now.plus(length);
    for (var passes = 0; now.isBefore(end); passes++) {
      assertThat(passes).as("passes").isLessThan(20_000);
      var schedule = AcmeSchedule.of(state(), now);
      var due = schedule == null ? new AcmeSchedule.Due(List.of(), null) : schedule.due(held);
      if (due.ids().isEmpty()) {
        now = requireNonNull(Times.earlier(end, due.next()));
      }
      for (var id : due.ids()) {
        step(id);
      }
    }
  }

  private void step(String id) throws ExecutionException, InterruptedException {
    try {
      var again = steps.take(id);
      held.put(id, again == null ? now : again);
    } catch (AcmeFailure recorded) {
      // The state tells when to try again.
    } catch (LeaderEnded ended) {
      steps = lead();
    }
    now = now.plusMillis(10);
  }

  private AcmeOrderSteps lead() {
    leaders++;
    ledSince = now;
    held.clear();
    return new AcmeOrderSteps(this, _ -> ca, dns, (index, _) -> confirm(index), () -> now);
  }

  /// The nodes of a new leader are not connected yet, so they learn nothing.
  private List<String> confirm(long index) {
    mayEnd();
    for (var each : state().objects(Kinds.CERTIFICATE).values()) {
      if (each.getVersion().getIndex() <= index
          && !now.isBefore(ledSince.plus(AcmeOrderSteps.RECONNECT))) {
        served.add(each.getOrder().getToken());
      }
    }
    return List.of();
  }

  private void mayEnd() {
    if (leaderEnds.getAsBoolean()) {
      throw new LeaderEnded();
    }
  }

  private void cross() throws AcmeFailure {
    mayEnd();
    var failure = fault.get();
    if (failure != null) {
      throw failure;
    }
  }

  @Override
  public CompletableFuture<Long> propose(ChangeSet set) {
    mayEnd();
    var index = store.propose(set);
    mayEnd();
    return index;
  }

  @Override
  public ClusterState state() {
    return store.state();
  }

  @Override
  public CompletableFuture<ClusterState> read() {
    return store.read();
  }

  @Override
  public Watch watch(Runnable available) {
    return store.watch(available);
  }
}
