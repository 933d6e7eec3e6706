package dev.skein.manager.route.acme;

import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.manager.member.ca.CertificateBundle;
import dev.skein.manager.member.ca.CertificateRequest;
import dev.skein.manager.member.ca.Pem;
import dev.skein.manager.route.acme.AcmeFailure.Kind;
import dev.skein.manager.route.acme.AcmeReconciler.Confirmations;
import dev.skein.manager.route.acme.AcmeServer.Challenge;
import dev.skein.manager.route.acme.AcmeServer.Issued;
import dev.skein.manager.route.acme.AcmeServer.Processing;
import dev.skein.manager.route.acme.AcmeServer.Ready;
import dev.skein.manager.route.dns.ChallengeRecords;
import dev.skein.proto.v1.AcmeAccount;
import dev.skein.proto.v1.AcmeConfig;
import dev.skein.proto.v1.Certificate;
import dev.skein.proto.v1.CertificateOrder;
import dev.skein.proto.v1.OrderCode;
import dev.skein.proto.v1.RouteTls;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterStore;
import dev.skein.state.Kinds;
import dev.skein.state.StoreException;
import java.io.IOException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Takes the steps toward a certificate. Each step reads the state, may call the CA, and commits at
/// most once, so that any leader can take the next step. An order is only ever finalized with the
/// key that was committed with its URL. Thread-safe.
final class AcmeOrderSteps {
  private static final Logger LOG = LoggerFactory.getLogger(AcmeOrderSteps.class);

  /// How long the nodes get to confirm a challenge. A stuck node must not stop all renewals.
  private static final Duration PATIENCE = Duration.ofSeconds(30);

  /// How long the nodes get to connect to a new leader, which can wait only for connected nodes.
  static final Duration RECONNECT = Duration.ofSeconds(5);

  /// The time after which a challenge check is requested again, since a CA may lose the request.
  private static final Duration TRIGGER_AGAIN = Duration.ofMinutes(2);

  /// How long the name servers get to serve a record.
  private static final Duration SPREAD = Duration.ofMinutes(10);

  private static final int REMOVALS_MAX = 5;

  private final ClusterStore store;
  private final Function<AcmeConfig, AcmeServer> servers;
  private final ChallengeRecords dns;
  private final Confirmations nodes;
  private final InstantSource clock;
  private final Instant leadingSince;

  AcmeOrderSteps(
      ClusterStore store,
      Function<AcmeConfig, AcmeServer> servers,
      ChallengeRecords dns,
      Confirmations nodes,
      InstantSource clock) {
    this.store = store;
    this.servers = servers;
    this.dns = dns;
    this.nodes = nodes;
    this.clock = clock;
    leadingSince = clock.instant();
  }

  /// Takes the next step of one of the [AcmeSchedule]'s entries, if it is due.
  ///
  /// @return when to look at the entry again at the earliest; null if the state tells
  /// @throws AcmeFailure once it is recorded
  /// @throws ExecutionException if the store fails, as it does for a deposed leader
  @Nullable Instant take(String id) throws AcmeFailure, ExecutionException, InterruptedException {
    var schedule = AcmeSchedule.of(store.read().get(), clock.instant());
    if (schedule == null) {
      return null;
    }
    var certificate = schedule.state().objects(Kinds.CERTIFICATE).get(id);
    var dueAt = certificate == null ? null : schedule.dueAt(certificate);
    if (certificate == null || dueAt == null || dueAt.isAfter(schedule.now())) {
      return null;
    }
    var step = new Step(schedule, certificate);
    try {
      return step.take();
    } catch (AcmeFailure failure) {
      step.record(failure);
      throw failure;
    } catch (IOException inDns) {
      var failure = new AcmeFailure(Kind.DNS, String.valueOf(inDns.getMessage()));
      step.record(failure);
      throw failure;
    }
  }

  private static String newKey() {
    return Pem.encode(CertificateRequest.newKeyPair().getPrivate());
  }

  /// One step for one host name.
  private final class Step {
    private final AcmeSchedule schedule;
    private final Certificate certificate;
    private final String host;
    private final CertificateOrder order;
    private final AcmeAccount account;
    private final AcmeServer server;
    private final Instant now;
    private final boolean byDns;

    Step(AcmeSchedule schedule, Certificate certificate) {
      this.schedule = schedule;
      this.certificate = certificate;
      host = certificate.getSpec().getName();
      order = schedule.order(certificate);
      account = schedule.account();
      server = servers.apply(schedule.config());
      now = schedule.now();
      byDns = !order.getDnsName().isEmpty();
    }

    @Nullable Instant take()
        throws AcmeFailure, IOException, ExecutionException, InterruptedException {
      var email = schedule.config().getEmail();
      if (schedule.hasStaleRecord(certificate)) {
        removeRecord();
      } else if (schedule.isFresh(certificate)) {
        askForHint();
      } else if (account.getKey().isEmpty()) {
        var key = newKey();
        commit(next -> next.setKey(key), _ -> {});
      } else if (!order.getUrl().isEmpty() && !account.getUrl().isEmpty()) {
        return advance();
      } else if (account.getUrl().isEmpty() || !account.getEmail().equals(email)) {
        var url = server.register(account.getKey(), email);
        commit(next -> next.setUrl(url).setEmail(email), _ -> {});
      } else if (schedule.isPaced(certificate) && now.isBefore(schedule.turn())) {
        save(next -> next.getOrderBuilder().setProblem(AcmeErrorText.PACED).clearProblemCode());
      } else {
        place();
      }
      return null;
    }

    private void place() throws AcmeFailure, IOException, ExecutionException, InterruptedException {
      var dnsName = dns.locate(schedule.config(), host, order.getFailedChecks() > 0);
      var renews = schedule.isIssued(certificate);
      var url = server.order(account, host, renews ? certificate.getIssued().getChain() : null);
      var placed = answered().setUrl(url).setDnsName(dnsName).setKey(newKey()).clearNextAttemptAt();
      if (order.getFailedChecks() == 0) {
        placed.clearProblem().clearProblemCode();
      }
      commit(renews ? _ -> {} : this::countOrder, it -> it.setOrder(placed));
    }

    /// Returns the order after the CA has answered. A past outage does not lengthen later pauses.
    private CertificateOrder.Builder answered() {
      var next = order.toBuilder();
      return order.getProblemCode() == OrderCode.ORDER_CODE_CA_UNAVAILABLE
          ? next.clearFailures().clearProblem().clearProblemCode()
          : next;
    }

    private void countOrder(AcmeAccount.Builder next) {
      var from = AcmeBackoff.later(now, Times.instant(next.getPacedUntil()));
      next.setPacedUntil(Times.timestamp(from.plus(AcmeBackoff.PER_ORDER)));
    }

    private @Nullable Instant advance()
        throws AcmeFailure, IOException, ExecutionException, InterruptedException {
      var changedAt = Times.instant(certificate.getUpdatedAt());
      switch (server.look(account, order.getUrl(), byDns)) {
        case Challenge(_, var answer, _) when byDns && !certificate.hasDnsRecord() ->
            save(next -> next.getDnsRecordBuilder().setName(order.getDnsName()).setValue(answer));
        case Challenge _ when byDns && !certificate.getDnsRecord().hasWrittenAt() -> {
          dns.set(schedule.state(), certificate.getDnsRecord(), true);
          save(next -> next.getDnsRecordBuilder().setWrittenAt(Times.timestamp(clock.instant())));
        }
        case Challenge(var token, var answer, _) when !byDns && !token.equals(order.getToken()) ->
            save(next -> next.getOrderBuilder().setToken(token).setKeyAuthorization(answer));
        case Challenge(_, _, var retryAt) -> {
          if (now.isBefore(Times.instant(order.getTriggeredAt()).plus(TRIGGER_AGAIN))) {
            return AcmeBackoff.nextLook(changedAt, retryAt, clock.instant());
          }
          if (byDns && !hasSpread()) {
            return AcmeBackoff.nextLook(changedAt, now.plusSeconds(2), clock.instant());
          }
          if (!byDns && now.isBefore(leadingSince.plus(RECONNECT))) {
            return leadingSince.plus(RECONNECT);
          }
          trigger();
          return AcmeBackoff.nextLook(now, null, clock.instant());
        }
        case Processing(var retryAt) -> {
          return AcmeBackoff.nextLook(changedAt, retryAt, clock.instant());
        }
        case Ready() -> {
          server.finish(account, order.getUrl(), order.getKey());
          return AcmeBackoff.nextLook(changedAt, null, clock.instant());
        }
        case Issued(var chain) -> accept(chain);
      }
      return null;
    }

    private boolean hasSpread() throws IOException, ExecutionException, InterruptedException {
      var record = certificate.getDnsRecord();
      var age = Times.instant(record.getWrittenAt()).until(now);
      var awaited = dns.awaited(schedule.config(), record, age);
      if (!awaited.isEmpty() && age.compareTo(SPREAD) > 0) {
        throw new IOException(
            "after %d minutes, %s is still missing at %s"
                .formatted(SPREAD.toMinutes(), record.getName(), awaited));
      }
      if (!awaited.equals(record.getAwaited())) {
        save(next -> next.getDnsRecordBuilder().setAwaited(awaited));
      }
      return awaited.isEmpty();
    }

    private void removeRecord() throws ExecutionException, InterruptedException {
      var record = certificate.getDnsRecord();
      try {
        dns.set(schedule.state(), record, false);
      } catch (IOException e) {
        var failed = record.getFailedRemovals() + 1;
        // An unconfirmed record was most likely refused, and the next order waits for this step.
        if (failed < (record.hasWrittenAt() ? REMOVALS_MAX : 2)) {
          var at = Times.timestamp(clock.instant().plusSeconds(2L << failed));
          save(next -> next.getDnsRecordBuilder().setFailedRemovals(failed).setRemoveAt(at));
          return;
        }
        var why = UserText.oneLine("%.400s".formatted(e.getMessage()));
        LOG.warn("the TXT record {} {} may remain: {}", record.getName(), record.getValue(), why);
      }
      save(Certificate.Builder::clearDnsRecord);
    }

    private void trigger() throws AcmeFailure, ExecutionException, InterruptedException {
      var silent = byDns ? List.of() : nodes.await(certificate.getVersion().getIndex(), PATIENCE);
      if (!silent.isEmpty()) {
        LOG.warn("the nodes {} have not confirmed the challenge for {}", silent, host);
      }
      server.trigger(account, order.getUrl(), byDns);
      save(next -> next.getOrderBuilder().setTriggeredAt(Times.timestamp(clock.instant())));
    }

    private void accept(List<X509Certificate> chain)
        throws AcmeFailure, ExecutionException, InterruptedException {
      var keys = Pem.keyPair(order.getKey());
      var bundle = new CertificateBundle(chain, keys.getPrivate());
      if (chain.isEmpty()
          || !Arrays.equals(
              chain.getFirst().getPublicKey().getEncoded(), keys.getPublic().getEncoded())
          || !bundle.covers(host)) {
        throw new AcmeFailure(Kind.INVALID, "the CA's certificate is for another key or name");
      }
      if (!now.isBefore(bundle.notAfter())) {
        throw new AcmeFailure(Kind.INVALID, "by the leader's clock, its certificate has expired");
      }
      var issued = bundle.issued(RouteTls.ROUTE_TLS_ACME, order.getDirectory());
      var done =
          CertificateOrder.newBuilder()
              .setDirectory(order.getDirectory())
              .setNextAttemptAt(Times.timestamp(AcmeBackoff.afterSuccess(bundle.notAfter(), now)));
      save(next -> next.setIssued(issued).setOrder(done));
      LOG.info("the CA issued a certificate for {}, valid until {}", host, bundle.notAfter());
    }

    private void askForHint() throws ExecutionException, InterruptedException {
      var issued = certificate.getIssued().toBuilder();
      var asked = order.toBuilder().setHintAt(Times.timestamp(now.plus(Duration.ofDays(1))));
      try {
        var hint = server.hint(issued.getChain()).orElse(null);
        if (hint != null) {
          issued.setRenewAt(Times.timestamp(AcmeBackoff.renewal(hint, certificate.getIssued())));
          asked.setHintAt(Times.timestamp(AcmeBackoff.nextHint(hint, now)));
        }
      } catch (AcmeFailure failure) {
        LOG.debug("no hint for {}: {}", host, AcmeErrorText.words(failure, schedule.state()));
        asked.setHintAt(Times.timestamp(now.plus(Duration.ofHours(1))));
      }
      save(next -> next.setIssued(issued).setOrder(asked));
    }

    void record(AcmeFailure failure) throws ExecutionException, InterruptedException {
      var kind = failure.kind;
      var failed = kind == Kind.UNAVAILABLE ? order.toBuilder() : answered();
      failed
          .setFailures(failed.getFailures() + 1)
          .setFailedChecks(order.getFailedChecks() + (kind == Kind.INVALID ? 1 : 0))
          .setProblem(AcmeErrorText.words(failure, schedule.state()))
          .setProblemCode(AcmeErrorText.code(failure))
          .setSettings(
              kind == Kind.INVALID || kind == Kind.RATE_LIMITED ? "" : schedule.settings());
      if (kind == Kind.INVALID
          || kind == Kind.NO_ORDER
          || kind == Kind.NO_ACCOUNT
          || kind == Kind.DNS) {
        failed.clearUrl().clearKey().clearToken().clearKeyAuthorization().clearTriggeredAt();
        failed.clearDnsName();
      }
      var retryAt = AcmeBackoff.afterFailure(failure, failed.build(), clock.instant());
      failed.setNextAttemptAt(Times.timestamp(retryAt));
      commit(
          kind == Kind.NO_ACCOUNT ? next -> next.clearKey().clearUrl() : _ -> {},
          next -> next.setOrder(failed));
      var shown = retryAt.truncatedTo(ChronoUnit.SECONDS);
      LOG.warn("no certificate for {}: {}; next try at {}", host, failed.getProblem(), shown);
    }

    private void save(Consumer<Certificate.Builder> edit)
        throws ExecutionException, InterruptedException {
      commit(_ -> {}, edit);
    }

    /// Commits edits to the account and to the certificate, unless the parts that the step has read
    /// are outdated. Other changes of their objects don't matter.
    private void commit(
        Consumer<AcmeAccount.Builder> accountEdit, Consumer<Certificate.Builder> edit)
        throws ExecutionException, InterruptedException {
      while (true) {
        var latest = AcmeSchedule.of(store.state(), clock.instant());
        var found =
            latest == null
                ? null
                : latest.state().objects(Kinds.CERTIFICATE).get(certificate.getId());
        if (latest == null || found == null || !isCurrent(latest, found)) {
          return;
        }
        var edited = found.toBuilder().setOrder(order);
        edit.accept(edited);
        var changes =
            new ArrayList<>(List.of(ChangeSets.update(Kinds.CERTIFICATE, edited.build())));
        var next = latest.account().toBuilder();
        accountEdit.accept(next);
        if (!next.build().equals(latest.account())) {
          var cluster = Objects.requireNonNull(latest.state().cluster());
          changes.add(ChangeSets.update(cluster.toBuilder().setAcmeAccount(next).build()));
        }
        try {
          store.propose(ChangeSets.of(latest.now(), changes)).get();
          return;
        } catch (ExecutionException e) {
          if (!(e.getCause() instanceof StoreException.ConflictException)) {
            throw e;
          }
        }
      }
    }

    private boolean isCurrent(AcmeSchedule latest, Certificate found) {
      return latest.account().getDirectory().equals(account.getDirectory())
          && latest.account().getKey().equals(account.getKey())
          && found.getOrder().equals(certificate.getOrder())
          && latest.isIssued(found) == schedule.isIssued(certificate);
    }
  }
}
