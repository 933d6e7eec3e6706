package dev.skein.manager.route.certificate;

import dev.skein.common.time.Wakeup;
import dev.skein.manager.leader.LeaderThread;
import dev.skein.manager.member.ca.InternalRouteCa;
import dev.skein.manager.member.ca.PemChainReader;
import dev.skein.manager.route.state.ApiPortSettings;
import dev.skein.manager.route.state.RouteReferences;
import dev.skein.proto.v1.Certificate;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.IssuedCertificate;
import dev.skein.proto.v1.RouteTls;
import dev.skein.proto.v1.Service;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.Commit;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import dev.skein.state.StateLimits;
import dev.skein.state.WatchEvent;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Takes the steps of [CertificatePlan] while this manager leads. It makes its keys on a thread of
/// its own, so the control loop does not wait for them.
public final class CertificateReconciler extends LeaderThread {

  /// Serialized bytes after which a batch is committed: about 200 certificates.
  private static final int BATCH_BYTES = StateLimits.BYTES_PER_SET / 4;

  /// The longest timed wait, because the clock may jump.
  private static final Duration LOOK_AGAIN = Duration.ofSeconds(10);

  private static final Duration RETRY = Duration.ofMillis(100);
  private static final Logger LOG = LoggerFactory.getLogger(CertificateReconciler.class);

  private final ClusterStore store;
  private final InstantSource clock;
  private final SecureRandom random;

  public CertificateReconciler(ClusterStore store, InstantSource clock, SecureRandom random) {
    super("certificates");
    this.store = store;
    this.clock = clock;
    this.random = random;
  }

  @Override
  protected void run() throws InterruptedException {
    var committed = new Wakeup();
    try (var watch = store.watch(committed::signal)) {
      var wakeAt = look();
      while (committed.pause(patience(wakeAt))) {
        var isDue = wakeAt != null && !clock.instant().isBefore(wakeAt);
        for (var event = watch.poll(); event != null; event = watch.poll()) {
          isDue |= matters(event);
        }
        if (isDue) {
          wakeAt = look();
        }
      }
    }
  }

  private Duration patience(@Nullable Instant wakeAt) {
    var now = clock.instant();
    return wakeAt == null || wakeAt.isAfter(now.plus(LOOK_AGAIN))
        ? LOOK_AGAIN
        : Duration.between(now, wakeAt);
  }

  private static boolean matters(WatchEvent event) {
    return !(event instanceof Commit commit)
        || commit.changes().stream()
            .anyMatch(change ->
                change.of(Kinds.SERVICE) instanceof ObjectChange<Service>(_, var before, var after)
                    ? !RouteReferences.of(before).equals(RouteReferences.of(after))
                    : change.is(Kinds.CERTIFICATE)
                        || change.is(Kinds.CLUSTER)
                        || (change.is(Kinds.SECRET)
                            && !commit.after().objects(Kinds.CERTIFICATE).isEmpty()));
  }

  /// Takes all due steps, and returns when to check again, or null to wait for a change.
  @Nullable Instant look() throws InterruptedException {
    var state = store.state();
    var needs = CertificatePlan.of(state, clock.instant());
    // Managers issue the certificates for their API port themselves.
    var lacksAuthority =
        ApiPortSettings.settings(state).getPort() != 0
            && !Objects.requireNonNull(state.cluster()).hasRouteAuthority();
    if (needs.steps().isEmpty() && !lacksAuthority) {
      return needs.wakeAt();
    }
    try {
      if (lacksAuthority) {
        var batch = new ArrayList<Change>();
        var _ = issuer(Objects.requireNonNull(state.cluster()), batch);
        store.propose(ChangeSets.of(clock.instant(), batch)).get();
      } else {
        take(state, needs.steps());
      }
      return clock.instant();
    } catch (ExecutionException failed) {
      LOG.debug("certificates were not stored: {}", failed.getMessage());
      return clock.instant().plus(RETRY);
    }
  }

  private void take(ClusterState state, List<CertificatePlan.Step> steps)
      throws ExecutionException, InterruptedException {
    var issues = steps.stream().anyMatch(step -> step.action() == CertificatePlan.Action.ISSUE);
    var batch = new ArrayList<Change>();
    var issuer = issues ? issuer(Objects.requireNonNull(state.cluster()), batch) : null;
    var bytes = 0;
    for (var step : steps) {
      var change = change(state, step, issuer);
      batch.add(change);
      bytes += change.getSerializedSize();
      if (bytes >= BATCH_BYTES || step.equals(steps.getLast())) {
        store.propose(ChangeSets.of(clock.instant(), batch)).get();
        batch.clear();
        bytes = 0;
      }
    }
  }

  /// If the cluster has no authority yet, `batch` gets the change that stores one.
  private InternalRouteCa issuer(Cluster cluster, List<Change> batch) {
    if (cluster.hasRouteAuthority()) {
      return new InternalRouteCa(cluster.getRouteAuthority(), random);
    }
    var authority = InternalRouteCa.create(cluster.getId(), clock.instant(), random);
    batch.add(ChangeSets.update(cluster.toBuilder().setRouteAuthority(authority).build()));
    return new InternalRouteCa(authority, random);
  }

  private Change change(
      ClusterState state, CertificatePlan.Step step, @Nullable InternalRouteCa issuer) {
    var before = step.certificate();
    var after = before.toBuilder();
    switch (step.action()) {
      case REMOVE -> {
        return ChangeSets.remove(Kinds.CERTIFICATE, before.getId(), before.getVersion());
      }
      case ISSUE ->
          after.setIssued(
              Objects.requireNonNull(issuer)
                  .issue(before.getSpec().getName(), clock.instant())
                  .issued(RouteTls.ROUTE_TLS_INTERNAL, ""));
      case READ_SECRET -> after.setIssued(fromSecret(state, before));
      case STORE -> {}
    }
    return before.getId().isEmpty()
        ? ChangeSets.create(Kinds.CERTIFICATE, after.setId(new IdSource(random).next()).build())
        : ChangeSets.update(Kinds.CERTIFICATE, after.build());
  }

  /// An automatic rollback can bring back a route whose secret has become unusable. Its version is
  /// recorded all the same, so that it is read once.
  private static IssuedCertificate fromSecret(ClusterState state, Certificate certificate) {
    var secret = Objects.requireNonNull(CertificatePlan.secret(state, certificate));
    try {
      return PemChainReader.read(secret.getSpec().getData())
          .issued(RouteTls.ROUTE_TLS_SECRET, secret.getId());
    } catch (IllegalArgumentException unusable) {
      LOG.warn("secret {} {}", secret.getSpec().getName(), unusable.getMessage());
      return certificate.getIssued().toBuilder().setOrigin(secret.getId()).build();
    }
  }
}
