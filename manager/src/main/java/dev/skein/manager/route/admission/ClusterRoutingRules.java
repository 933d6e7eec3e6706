package dev.skein.manager.route.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.common.net.Cidr;
import dev.skein.common.text.UserText;
import dev.skein.manager.member.ca.Pem;
import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.route.RouteCheck;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.AcmeConfig;
import dev.skein.proto.v1.RoutingConfig;
import dev.skein.state.ClusterState;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.List;
import java.util.regex.Pattern;

/// Validates the cluster's settings for routes.
public final class ClusterRoutingRules {
  private static final Pattern EMAIL =
      Pattern.compile("[\\w.+'-]{1,64}@[A-Za-z0-9-]{1,63}(\\.[A-Za-z0-9-]{1,63}){1,8}");

  private ClusterRoutingRules() {}

  public static void check(RoutingConfig config) throws Rejection {
    for (var port : List.of(config.getHttpPort(), config.getHttpsPort())) {
      if (port < 0 || port > RouteCheck.PORT_MAX) {
        throw invalid(
            "invalid port %s for routes: must be between 1 and %d",
            Integer.toUnsignedString(port), RouteCheck.PORT_MAX);
      }
    }
    if (Routes.httpPort(config) == Routes.httpsPort(config)) {
      throw invalid("http-port and https-port must differ: both are %d", Routes.httpPort(config));
    }
    var label = config.getNodeLabel();
    if (!label.isEmpty()
        && !label.matches("(?!node\\.labels\\.)[^=!\\s]{1,256}(=(?!=).{0,4096})?")) {
      throw invalid(
          "invalid route-nodes '%s': write a label of nodes as KEY or KEY=VALUE",
          UserText.oneLine(label));
    }
    SpecLimits.checkCount(
        config.getTrustedProxiesCount(), "trusted proxies", RouteCheck.SUBNETS_MAX);
    Rejection.validate(
        "trusted-proxy", () -> config.getTrustedProxiesList().forEach(Cidr::parseAddressOrRange));
    var balancers = config.getProxyProtocolFromList();
    SpecLimits.checkCount(balancers.size(), "balancers", RouteCheck.SUBNETS_MAX);
    Rejection.validate("proxy-protocol-from", () -> balancers.forEach(Cidr::parseAddressOrRange));
    check(config.getAcme());
  }

  private static void check(AcmeConfig acme) throws Rejection {
    if (!acme.getDirectory().isEmpty() && !isHttps(acme.getDirectory())) {
      throw invalid(
          "acme-directory must be an https:// URL without a login, such as"
              + " https://ca.example.com/directory");
    }
    if (!acme.getEmail().isEmpty() && !EMAIL.matcher(acme.getEmail()).matches()) {
      throw invalid(
          "invalid acme-email '%s': write one address, such as admin@example.com",
          UserText.oneLine(acme.getEmail()));
    }
    if (acme.getCaRoot().contains("PRIVATE KEY")) {
      throw invalid("acme-ca-root holds a private key: give only the CA's certificates");
    }
    if (!acme.getCaRoot().isEmpty()) {
      Rejection.validate(
          "acme-ca-root must hold certificates in PEM format",
          () -> Pem.certificates(acme.getCaRoot()));
    }
  }

  private static boolean isHttps(String text) {
    try {
      var url = new URI(text);
      return "https".equals(url.getScheme())
          && url.getHost() != null
          && url.getUserInfo() == null
          && url.getPort() <= RouteCheck.PORT_MAX;
    } catch (URISyntaxException malformed) {
      return false;
    }
  }

  /// While routes exist, they can't move to a port that a service publishes, or to no node.
  public static void checkChange(ClusterState state, RoutingConfig config) throws Rejection {
    var before = ClusterRoutes.config(state);
    DnsZoneRules.check(state, config.getAcme());
    if (ClusterRoutes.isEmpty(state) || config.equals(before)) {
      return;
    }
    var label = UserText.oneLine(config.getNodeLabel());
    if (!config.getNodeLabel().equals(before.getNodeLabel())
        && state.nodes().values().stream()
            .noneMatch(node -> ClusterRoutes.isChosen(config, node))) {
      throw invalid(
          "no node has the label %s, so none would serve the routes: first run \"skein node update"
              + " --label-add %s NODE\"",
          label, label);
    }
    var publisher = ClusterRoutes.publisher(state, config, "");
    if (publisher != null) {
      throw invalid("%s: choose another one", publisher);
    }
  }
}
