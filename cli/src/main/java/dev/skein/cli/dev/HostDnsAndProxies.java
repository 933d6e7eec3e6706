package dev.skein.cli.dev;

import dev.skein.common.net.NumericAddress;
import dev.skein.host.net.Namespace;
import dev.skein.overlay.dns.UpstreamDns;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/// The host's name servers and proxies, which isolated nodes use as well.
final class HostDnsAndProxies {

  private static final int DNS_PORT = 53;
  private static final int HTTP_PORT = 80;
  private static final List<String> PROXIES = List.of("HTTP_PROXY", "HTTPS_PROXY");

  private HostDnsAndProxies() {}

  private static List<InetAddress> nameServers() {
    return UpstreamDns.of(Namespace.HOST, Path.of("/etc/resolv.conf")).servers().stream()
        .flatMap(server -> NumericAddress.parse(server).stream())
        .toList();
  }

  /// Whether nodes, which have only IPv4, can ask one of the name servers.
  static boolean canResolve() {
    return nameServers().stream()
        .anyMatch(server -> server instanceof Inet4Address || server.isLoopbackAddress());
  }

  /// The name servers on loopback, such as systemd-resolved.
  static List<InetSocketAddress> localNameServers() {
    return nameServers().stream()
        .filter(InetAddress::isLoopbackAddress)
        .map(server -> new InetSocketAddress(server, DNS_PORT))
        .toList();
  }

  /// The variables about proxies.
  static Map<String, String> proxyVariables(Map<String, String> environment) {
    var variables = new TreeMap<>(environment);
    variables.keySet().removeIf(name -> !name.matches("(?i)(https?|no)_proxy"));
    variables.replaceAll((name, value) -> value.replaceAll("\\s", ""));
    return variables;
  }

  /// The proxies on loopback.
  static List<InetSocketAddress> localProxies(Map<String, String> environment) {
    return proxyVariables(environment).entrySet().stream()
        .filter(variable -> PROXIES.contains(variable.getKey().toUpperCase(Locale.ROOT)))
        .flatMap(variable -> local(variable.getValue()).stream())
        .distinct()
        .toList();
  }

  private static Optional<InetSocketAddress> local(String proxy) {
    try {
      var uri = new URI(proxy.contains("://") ? proxy : "http://" + proxy);
      var host = String.valueOf(uri.getHost()).replaceAll("[\\[\\]]", "");
      return NumericAddress.parse(host.equalsIgnoreCase("localhost") ? "127.0.0.1" : host)
          .filter(InetAddress::isLoopbackAddress)
          .map(at -> new InetSocketAddress(at, uri.getPort() < 0 ? HTTP_PORT : uri.getPort()));
    } catch (URISyntaxException | IllegalArgumentException e) {
      // The daemon names the variable when it pulls.
      return Optional.empty();
    }
  }
}
