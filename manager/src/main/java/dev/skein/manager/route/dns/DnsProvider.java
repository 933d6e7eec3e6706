package dev.skein.manager.route.dns;

import dev.skein.manager.alert.send.ChannelSender;
import dev.skein.model.route.DnsZone;
import java.io.IOException;
import java.util.Map;

/// Changes the TXT records of a zone. Each call blocks for a limited time, may be repeated, and
/// leaves the name's other values alone. No error quotes the credentials.
public interface DnsProvider {
  /// Adds a value to a name, or removes it. The name has no final dot.
  void set(String name, String value, boolean isPresent) throws IOException, InterruptedException;

  /// Contacts nobody.
  ///
  /// @param environment the daemon's variables, which name the proxies and the authorities
  /// @throws IllegalArgumentException if the credentials don't suit the provider
  static DnsProvider of(DnsZone zone, String credentials, Map<String, String> environment) {
    return switch (zone.provider()) {
      case "rfc2136" -> new Rfc2136Provider(zone, Rfc2136Provider.key(credentials));
      case "cloudflare" ->
          new CloudflareProvider(zone, credentials, new ChannelSender(environment));
      default -> new WebhookProvider(zone, credentials, new ChannelSender(environment));
    };
  }
}
