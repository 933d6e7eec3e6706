package dev.skein.common.net;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.Arrays;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The proxies that registries and CAs are asked through. The variables are those that Docker's
/// daemon obeys, and mean the same: `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, in capital or small
/// letters.
///
/// @param environment the variables
public record OutboundProxies(Map<String, String> environment) {

  /// The unresolved proxy on the way to a host, or null for none.
  ///
  /// @param port negative for the scheme's
  /// @throws IOException if the variable is malformed
  public @Nullable InetSocketAddress to(String scheme, String host, int port) throws IOException {
    var usualPort = scheme.equalsIgnoreCase("https") ? 443 : 80;
    var variable = scheme.toUpperCase(Locale.ROOT) + "_PROXY";
    var proxy = value(variable);
    if (proxy.isEmpty() || isDirect(host, port < 0 ? usualPort : port)) {
      return null;
    }
    try {
      var uri = URI.create(proxy.contains("://") ? proxy : "http://" + proxy);
      if ("http".equals(uri.getScheme()) && uri.getHost() != null && uri.getUserInfo() == null) {
        return InetSocketAddress.createUnresolved(
            uri.getHost(), uri.getPort() < 0 ? 80 : uri.getPort());
      }
    } catch (IllegalArgumentException e) {
      throw new IOException(variable + " of the daemon is no address", e);
    }
    throw new IOException(variable + " of the daemon must be like http://HOST:PORT");
  }

  private String value(String name) {
    var value = environment.getOrDefault(name, "");
    return value.isEmpty()
        ? environment.getOrDefault(name.toLowerCase(Locale.ROOT), "").strip()
        : value.strip();
  }

  private boolean isDirect(String name, int port) {
    var host = name.toLowerCase(Locale.ROOT).replaceAll("[\\[\\]]", "");
    if (host.equals("localhost") || isWithin("127.0.0.0/8", host) || isWithin("::1/128", host)) {
      return true;
    }
    var rules = value("NO_PROXY").toLowerCase(Locale.ROOT).split(",", -1);
    return Arrays.stream(rules).anyMatch(rule -> matches(rule.strip(), host, port));
  }

  private static boolean matches(String rule, String host, int port) {
    if (rule.equals("*") || rule.equals(host) || isWithin(rule, host)) {
      return true;
    }
    var colon = rule.lastIndexOf(':');
    if (colon >= 0 && !rule.substring(colon + 1).equals(Integer.toString(port))) {
      return false;
    }
    var name = colon < 0 ? rule : rule.substring(0, colon);
    var domain = name.startsWith("*.") ? name.substring(1) : name;
    return domain.startsWith(".")
        ? host.endsWith(domain)
        : host.equals(domain) || host.endsWith("." + domain);
  }

  /// Whether the host is an address in a network like `10.0.0.0/8`.
  private static boolean isWithin(String network, String host) {
    var parts = network.split("/", 2);
    if (parts.length < 2) {
      return false;
    }
    try {
      var range = new Cidr(InetAddress.ofLiteral(parts[0]), Integer.parseInt(parts[1]));
      return range.contains(InetAddress.ofLiteral(host));
    } catch (IllegalArgumentException e) {
      // The host is a name.
      return false;
    }
  }
}
