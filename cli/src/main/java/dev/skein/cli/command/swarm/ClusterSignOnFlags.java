package dev.skein.cli.command.swarm;

import com.google.gson.JsonObject;
import dev.skein.cli.command.route.ClusterRoutingFlags;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Flag;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.ClusterSpec;
import java.util.List;

/// The options for single sign-on with OpenID Connect.
final class ClusterSignOnFlags {
  private ClusterSignOnFlags() {}

  static List<Flag> all() {
    return List.of(
        Flag.string(
            "oidc-issuer", "url", "OpenID Connect (OIDC) issuer for single sign-on; '' to disable"),
        Flag.string("oidc-client-id", "id", "OIDC client ID"),
        Flag.string("oidc-client-secret", "secret", "Secret that contains the OIDC client secret"),
        Flag.of(
            "oidc-ca-root",
            "file",
            "Root certificate (PEM) of the OIDC provider; '' for the system roots",
            ClusterRoutingFlags::readRoots),
        Flag.string(
            "oidc-groups-claim", "name", "OIDC claim that lists a user's groups; '' for 'groups'"),
        Flag.string(
            "oidc-scope",
            "words",
            "Scopes to request besides openid; '' for 'email profile groups'"));
  }

  /// Applies the options to the swarm's spec.
  static void apply(JsonObject spec, Arguments arguments) {
    if ("".equals(arguments.text("oidc-issuer"))) {
      spec.remove("OIDC");
    } else {
      arguments.copy("oidc-issuer", spec, "OIDC.Issuer");
    }
    arguments.copy("oidc-client-id", spec, "OIDC.ClientID");
    arguments.copy("oidc-client-secret", spec, "OIDC.ClientSecret");
    arguments.copy("oidc-ca-root", spec, "OIDC.CARoot");
    arguments.copy("oidc-groups-claim", spec, "OIDC.GroupsClaim");
    arguments.copy("oidc-scope", spec, "OIDC.Scope");
  }

  /// Returns the page's address, which the provider must know as the redirect address.
  static String redirect(ClusterSpec spec) {
    var api = spec.getApi();
    var port = Routes.httpsPort(spec.getRouting());
    if (!api.getRoute().isEmpty()) {
      return "https://" + api.getRoute() + (port == 443 ? "/" : ":" + port + "/");
    }
    return api.getPort() == 0 ? "http://127.0.0.1:7080/" : "https://MANAGER:" + api.getPort() + "/";
  }
}
