package dev.skein.manager.route.acme;

import dev.skein.manager.member.ca.CertificateRequest;
import dev.skein.manager.member.ca.Pem;
import dev.skein.manager.route.acme.AcmeFailure.Kind;
import dev.skein.proto.v1.AcmeAccount;
import java.io.IOException;
import java.net.URI;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.shredzone.acme4j.AccountBuilder;
import org.shredzone.acme4j.Login;
import org.shredzone.acme4j.Order;
import org.shredzone.acme4j.Session;
import org.shredzone.acme4j.Status;
import org.shredzone.acme4j.challenge.Dns01Challenge;
import org.shredzone.acme4j.challenge.Http01Challenge;
import org.shredzone.acme4j.challenge.TokenChallenge;
import org.shredzone.acme4j.connector.Resource;
import org.shredzone.acme4j.exception.AcmeException;
import org.shredzone.acme4j.toolbox.JSONBuilder;

/// A client of a CA, implemented with acme4j.
record Acme4jServer(AcmeClient client) implements AcmeServer {
  @Override
  public String register(String key, String email) throws AcmeFailure {
    var contacts = email.isEmpty() ? List.<String>of() : List.of("mailto:" + email);
    return client.call(session -> {
      var builder = new AccountBuilder().agreeToTermsOfService().useKeyPair(Pem.keyPair(key));
      contacts.forEach(builder::addContact);
      var login = builder.createLogin(session);
      var known = login.getAccount().getContacts().stream().map(URI::toString).toList();
      if (!known.equals(contacts)) {
        // Account.modify() can't remove the last address.
        try (var connection = session.connect()) {
          var claims = new JSONBuilder().array("contact", contacts);
          connection.sendSignedRequest(login.getAccount().getLocation(), claims, login);
        }
      }
      return login.getAccount().getLocation().toString();
    });
  }

  @Override
  public String order(AcmeAccount account, String host, @Nullable String replaced)
      throws AcmeFailure {
    try {
      return client.call(session -> {
        var order = login(session, account).newOrder().domain(host);
        if (replaced != null && givesHints(session)) {
          order.replaces(Pem.certificates(replaced).getFirst());
        }
        return order.create().getLocation().toString();
      });
    } catch (AcmeFailure failure) {
      // A lost order may have replaced the certificate already, or it belongs to a former account.
      if (replaced != null && failure.kind == Kind.REFUSED) {
        return order(account, host, null);
      }
      throw failure;
    }
  }

  @Override
  public Progress look(AcmeAccount account, String url, boolean byDns) throws AcmeFailure {
    try {
      return client.call(session -> progress(bind(session, account, url), byDns));
    } catch (AcmeFailure failure) {
      throw failure.kind == Kind.REFUSED ? new AcmeFailure(Kind.NO_ORDER, failure.detail) : failure;
    }
  }

  private static Progress progress(Order order, boolean byDns) throws AcmeException, AcmeFailure {
    var retryAt = order.fetch().orElse(null);
    return switch (order.getStatus()) {
      case READY -> new Ready();
      case VALID -> new Issued(order.getCertificate().getCertificateChain());
      case PROCESSING -> new Processing(retryAt);
      case PENDING -> {
        var authorization = order.getAuthorizations().getFirst();
        var asked = authorization.fetch().orElse(retryAt);
        if (authorization.getStatus() != Status.PENDING) {
          yield new Processing(asked);
        }
        var challenge = challenge(order, byDns);
        var answer =
            challenge instanceof Dns01Challenge dns
                ? dns.getDigest()
                : challenge.getAuthorization();
        yield challenge.getStatus() == Status.PENDING
            ? new Challenge(challenge.getJSON().get("token").asString(), answer, asked)
            : new Processing(asked);
      }
      default -> throw failure(order);
    };
  }

  private static AcmeFailure failure(Order order) {
    var challenges = order.getAuthorizations().getFirst().getChallenges().stream();
    var failed = challenges.flatMap(each -> each.getError().stream()).findFirst();
    var problem = failed.or(order::getError).orElse(null);
    if (problem == null) {
      return new AcmeFailure(
          Kind.NO_ORDER, "its status is " + order.getJSON().get("status").asString());
    }
    return new AcmeFailure(Kind.INVALID, problem.toString(), AcmeClient.type(problem), null);
  }

  @Override
  public void trigger(AcmeAccount account, String url, boolean byDns) throws AcmeFailure {
    client.call(session -> {
      challenge(bind(session, account, url), byDns).trigger();
      return url;
    });
  }

  @Override
  public void finish(AcmeAccount account, String url, String key) throws AcmeFailure {
    client.call(session -> {
      bind(session, account, url).execute(Pem.keyPair(key));
      return url;
    });
  }

  @Override
  public Optional<Hint> hint(String chain) throws AcmeFailure {
    return client.call(session -> {
      if (!givesHints(session)) {
        return Optional.empty();
      }
      // The request is not signed, so any login works.
      var anyone = session.login(session.getServerUri().toURL(), CertificateRequest.newKeyPair());
      var info = anyone.bindRenewalInfo(Pem.certificates(chain).getFirst());
      var retryAt = info.fetch().orElse(null);
      return Optional.of(
          new Hint(info.getSuggestedWindowStart(), info.getSuggestedWindowEnd(), retryAt));
    });
  }

  private static boolean givesHints(Session session) throws AcmeException {
    return session.resourceUrlOptional(Resource.RENEWAL_INFO).isPresent();
  }

  private static TokenChallenge challenge(Order order, boolean byDns) throws AcmeFailure {
    var type = byDns ? Dns01Challenge.TYPE : Http01Challenge.TYPE;
    return order
        .getAuthorizations()
        .getFirst()
        .<TokenChallenge>findChallenge(type)
        .orElseThrow(() -> new AcmeFailure(Kind.INVALID, "the CA offers no challenge " + type));
  }

  private static Order bind(Session session, AcmeAccount account, String url) throws IOException {
    return login(session, account).bindOrder(URI.create(url).toURL());
  }

  private static Login login(Session session, AcmeAccount account) throws IOException {
    return session.login(URI.create(account.getUrl()).toURL(), Pem.keyPair(account.getKey()));
  }
}
