package dev.skein.model.route;

import static dev.skein.common.text.InputChecks.require;

import dev.skein.proto.v1.AcmeConfig;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Pattern;

/// A zone in which the leader may write the records of DNS-01 challenges.
///
/// @param provider `rfc2136`, `cloudflare` or `webhook`
/// @param address the name server, or the API's URL without a final slash
/// @param secret the name of the secret with the credentials; empty for none
public record DnsZone(String name, String provider, String address, String secret) {
  /// Begins the name of a challenge's record.
  public static final String CHALLENGE = "_acme-challenge.";

  private static final Pattern TEXT =
      Pattern.compile(
          "([^,*=]+),(rfc2136|cloudflare|webhook)(?:=([^,]+))?(?:,secret=([\\w.-]{1,64}))?");
  private static final Pattern URL = Pattern.compile("https?://([^/@?]+)(/[\\w./~-]{0,256})?");

  /// Reads `ZONE,PROVIDER[=ADDRESS][,secret=NAME]`. No error quotes an address, which may have a
  /// password by mistake.
  public static DnsZone parse(String text) {
    var parts = TEXT.matcher(text);
    require(
        parts.matches(),
        "write ZONE,rfc2136=SERVER[:PORT],secret=NAME or ZONE,cloudflare[=URL],secret=NAME or"
            + " ZONE,webhook=URL[,secret=NAME], with a zone such as example.com");
    var provider = parts.group(2);
    var usual = provider.equals("cloudflare") ? "https://api.cloudflare.com/client/v4" : "";
    var address = Objects.requireNonNullElse(parts.group(3), usual).replaceFirst("/$", "");
    var secret = Objects.requireNonNullElse(parts.group(4), "");
    require(provider.equals("webhook") || !secret.isEmpty(), provider + " needs secret=NAME");
    var url = URL.matcher(address);
    require(
        provider.equals("rfc2136") || url.matches(),
        provider + " needs an http:// or https:// URL without a login or a query");
    var _ = server(provider.equals("rfc2136") ? address : url.group(1));
    return new DnsZone(RouteCheck.host(parts.group(1)), provider, address, secret);
  }

  /// Reads `HOST[:PORT]` of a name server, without looking the host up.
  public static InetSocketAddress server(String text) {
    var advice = "write the server as HOST[:PORT], and an IPv6 address in brackets";
    require(text.matches("([A-Za-z0-9.-]{1,253}|\\[[0-9A-Fa-f:.]+])(:[0-9]{1,5})?"), advice);
    var uri = URI.create("dns://" + text);
    require(uri.getHost() != null && uri.getPort() != 0, advice);
    var port = uri.getPort() < 0 ? 53 : uri.getPort();
    return InetSocketAddress.createUnresolved(uri.getHost(), port);
  }

  public static List<DnsZone> all(AcmeConfig config) {
    return config.getDnsZonesList().stream().map(DnsZone::parse).toList();
  }

  /// Returns the longest zone that the name lies in.
  public static Optional<DnsZone> of(List<DnsZone> zones, String name) {
    return zones.stream()
        .filter(zone -> ("." + name).endsWith("." + zone.name()))
        .max(Comparator.comparingInt(zone -> zone.name().length()));
  }
}
