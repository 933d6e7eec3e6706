package dev.skein.node.certificate;

import dev.skein.common.time.Backoff;
import dev.skein.node.identity.CertificateEnrolment;
import dev.skein.node.identity.IdentityStore;
import dev.skein.node.identity.NodeIdentity;
import dev.skein.node.identity.NodeTls;
import io.grpc.Channel;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Renews this node's certificate on its own thread: at a random point between half and four fifths
/// of its life, as SwarmKit does, or at once if it is invalid or the node's role changes.
///
/// A manager whose certificate is invalid or about to expire issues one for itself ([SelfIssuer]).
/// That certificate stays in memory until the leader issues the next.
public final class CertificateRenewer implements AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(CertificateRenewer.class);
  private static final double EARLIEST = 0.5;
  private static final double LATEST = 0.8;
  private static final Backoff RETRY = Backoff.ofMillis(500, 60_000);

  /// Longest pause between attempts while the certificate is invalid: the node can't work without
  /// it.
  private static final Duration RETRY_URGENT = Duration.ofSeconds(5);

  /// A manager issues its own certificate when the present one expires within this time.
  private static final Duration MARGIN = RETRY.max().multipliedBy(5);

  /// Each renewal warns of the root's expiry from this long before it.
  private static final Duration ROOT_NOTICE = Duration.ofDays(2 * 365);

  /// Longest wait between looks at the wall clock, which may jump.
  private static final Duration LOOK_AGAIN = Duration.ofSeconds(10);

  private final NodeTls tls;
  private final IdentityStore store;
  private final Supplier<Channel> manager;
  private final SelfIssuer own;
  private final Consumer<NodeIdentity> renewed;
  private final InstantSource clock;
  private final RandomGenerator random;
  private final Thread thread;
  // Cuts a wait short: a renewal was asked for, or this was closed.
  private final Semaphore wake = new Semaphore(0);
  private final Object storing = new Object();
  // Why the last attempt failed, as logged. Renewer thread only.
  private String told = "";
  private volatile boolean closed;

  /// @param manager connects to any manager; called for each attempt
  /// @param renewed receives each new identity once it is in use
  public CertificateRenewer(
      NodeTls tls,
      IdentityStore store,
      Supplier<Channel> manager,
      SelfIssuer own,
      Consumer<NodeIdentity> renewed,
      InstantSource clock,
      RandomGenerator random) {
    this.tls = tls;
    this.store = store;
    this.manager = manager;
    this.own = own;
    this.renewed = renewed;
    this.clock = clock;
    this.random = random;
    this.thread = Thread.ofPlatform().daemon().name("certificate-renewer").unstarted(this::run);
  }

  public void start() {
    thread.start();
  }

  /// Renews now.
  public void renewNow() {
    wake.release();
  }

  /// No certificate is written afterwards: a node that leaves the swarm deletes the file next.
  @Override
  public void close() {
    closed = true;
    wake.release();
    synchronized (storing) {
      thread.interrupt();
    }
  }

  private void run() {
    try {
      while (awaitTime(renewalTime(tls.identity()))) {
        renewUntilDone();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private Instant renewalTime(NodeIdentity identity) {
    var from = identity.certificate().getNotBefore().toInstant();
    var life = Duration.between(from, identity.certificate().getNotAfter().toInstant());
    var share = EARLIEST + (LATEST - EARLIEST) * random.nextDouble();
    return from.plusMillis((long) (life.toMillis() * share));
  }

  private void renewUntilDone() throws InterruptedException {
    for (var pause = RETRY.first(); !renew(); pause = RETRY.next(pause)) {
      var urgent = isOutOfDate() && pause.compareTo(RETRY_URGENT) > 0;
      if (!pause(urgent ? RETRY_URGENT : pause)) {
        return;
      }
    }
  }

  private boolean isOutOfDate() {
    return tls.identity().objection(clock.instant()) != null;
  }

  /// Gives a manager its own certificate if the present one is invalid or expires soon, since other
  /// managers would refuse it. Then asks for a leader's.
  public void bridge() {
    if (issueOwn()) {
      renewNow();
    }
  }

  /// @return whether this manager has a new certificate of its own
  private boolean issueOwn() {
    var present = tls.identity();
    var now = clock.instant();
    if (present.objection(now) == null && present.objection(now.plus(MARGIN)) == null) {
      return false;
    }
    try {
      var made = own.issue(present);
      if (made.isPresent()) {
        tls.use(made.get());
        LOG.warn(
            "this manager's certificate is valid from {} until {}, and the time here is {}: it goes"
                + " on with one that it made for itself until a leader renews it",
            present.certificate().getNotBefore().toInstant(),
            present.certificate().getNotAfter().toInstant(),
            now);
        renewed.accept(made.get());
      }
      return made.isPresent();
    } catch (IOException | IllegalArgumentException e) {
      LOG.warn("this manager could not make itself a certificate: {}", e.getMessage());
      return false;
    }
  }

  private boolean renew() {
    // Not bridge: its request would cut the pause before the next attempt short.
    var _ = issueOwn();
    try {
      var identity = CertificateEnrolment.renew(manager.get(), tls.identity());
      synchronized (storing) {
        if (closed) {
          return false;
        }
        store.save(identity);
      }
      tls.use(identity);
      LOG.info(
          "certificate renewed, valid until {}", identity.certificate().getNotAfter().toInstant());
      told = "";
      tellOfRoot(identity);
      renewed.accept(identity);
      // A certificate from a leader with a different clock may be invalid here: try again.
      return !isOutOfDate();
    } catch (StatusRuntimeException | IllegalStateException | IOException e) {
      tell(CertificateEnrolment.reason(e));
      return false;
    }
  }

  /// Warns only when the reason changes: a node without a valid certificate retries constantly.
  private void tell(String reason) {
    if (reason.equals(told)) {
      LOG.debug("the certificate could not be renewed: {}", reason);
      return;
    }
    told = reason;
    var present = tls.identity();
    var objection = present.objection(clock.instant());
    LOG.warn(
        "{}; it could not be renewed yet: {}",
        objection == null
            ? "the certificate is valid until " + present.certificate().getNotAfter().toInstant()
            : objection,
        reason);
  }

  /// Nodes accept an expired root because they check only its key. Other programs may not.
  private void tellOfRoot(NodeIdentity identity) {
    var end = identity.root().getNotAfter().toInstant();
    if (clock.instant().plus(ROOT_NOTICE).isAfter(end)) {
      LOG.warn(
          "the swarm's root certificate expires on {}: its nodes go on with it, but programs that"
              + " check its date will refuse it; run \"skein swarm ca --rotate\"",
          end);
    }
  }

  /// Waits until `time` or a request, but not once the certificate is invalid: the clock may have
  /// been wrong when it was issued or when `time` was calculated.
  ///
  /// @return false once closed
  private boolean awaitTime(Instant time) throws InterruptedException {
    while (!closed && !isOutOfDate()) {
      var left = Duration.between(clock.instant(), time);
      var step = left.compareTo(LOOK_AGAIN) < 0 ? left : LOOK_AGAIN;
      if (!left.isPositive() || wake.tryAcquire(step.toNanos(), TimeUnit.NANOSECONDS)) {
        break;
      }
    }
    wake.drainPermits();
    return !closed;
  }

  /// Waits for `length`, whatever the wall clock does, or until a request.
  ///
  /// @return false once closed
  private boolean pause(Duration length) throws InterruptedException {
    var _ = wake.tryAcquire(length.toNanos(), TimeUnit.NANOSECONDS);
    wake.drainPermits();
    return !closed;
  }
}
