package dev.skein.node.api;

import dev.skein.common.net.NumericAddress;
import dev.skein.common.text.LetterCase;
import dev.skein.common.time.Times;
import dev.skein.manager.member.ca.InternalRouteCa;
import dev.skein.manager.member.ca.Pem;
import dev.skein.manager.route.state.ApiPortSettings;
import dev.skein.proto.v1.IssuedCertificate;
import dev.skein.proto.v1.RouteTls;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.util.NetUtil;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/// The certificates of a manager's API port. The manager issues its own with the authority in its
/// replica and keeps it only in memory, so it needs neither a leader nor a file. One thread updates
/// them while others read.
final class ApiCertificates {
  private List<?> source = List.of();
  private IssuedCertificate own = IssuedCertificate.getDefaultInstance();

  /// By the name in a client's hello; "" stands for all others.
  private volatile Map<String, SslContext> contexts = Map.of();

  /// Issues a certificate if there is none, if its names have changed, or if it is due.
  ///
  /// @param hosts this manager's host name and address
  /// @return the names in it, as in a `Host` header without brackets
  List<String> update(ClusterState state, List<String> hosts, Instant now) throws SSLException {
    var api = ApiPortSettings.settings(state);
    var names =
        Stream.of(hosts, api.getNamesList(), List.of(api.getRoute(), "localhost", "127.0.0.1"))
            .flatMap(List::stream)
            .map(host -> NumericAddress.parse(host).map(NetUtil::toAddressString).orElse(host))
            .filter(host -> host.matches("[\\w.:-]+"))
            .map(LetterCase::lower)
            .distinct()
            .toList();
    var authority = Objects.requireNonNull(state.cluster()).getRouteAuthority();
    var stored = state.byName(Kinds.CERTIFICATE, api.getRoute());
    var ofRoute = stored == null ? IssuedCertificate.getDefaultInstance() : stored.getIssued();
    var wanted = List.of(names, authority, ofRoute);
    if (!wanted.equals(source)
        || now.isBefore(Times.instant(own.getNotBefore()))
        || !now.isBefore(Times.instant(own.getRenewAt()))) {
      var issuer = new InternalRouteCa(authority, new SecureRandom());
      own = issuer.issueForManager(names, now).issued(RouteTls.ROUTE_TLS_INTERNAL, "");
      contexts =
          ofRoute.getChain().isEmpty()
              ? Map.of("", context(own))
              : Map.of("", context(own), api.getRoute(), context(ofRoute));
      source = wanted;
    }
    return names;
  }

  private static SslContext context(IssuedCertificate issued) throws SSLException {
    var chain = Pem.certificates(issued.getChain());
    return SslContextBuilder.forServer(Pem.privateKey(issued.getKey()), chain)
        .sslProvider(SslProvider.JDK)
        .protocols("TLSv1.3")
        .build();
  }

  /// For a new connection. Only after [#update].
  SslContext forHello(@Nullable String name) {
    var all = contexts;
    return Objects.requireNonNull(all.get(name != null && all.containsKey(name) ? name : ""));
  }
}
