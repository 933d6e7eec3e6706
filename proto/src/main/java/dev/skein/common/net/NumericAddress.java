package dev.skein.common.net;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Optional;
import java.util.regex.Pattern;

/// Parses numeric addresses; never asks a name server.
public final class NumericAddress {
  private static final Pattern ZERO_GROUPS = Pattern.compile("(^|:)(0(:|$)){2,}");
  private static final Pattern PARTS =
      Pattern.compile("\\[?(?<address>[^\\]%/]+)(?<zone>%[^\\]/]+)?]?(?:/(?<length>[0-9]{1,3}))?");

  private NumericAddress() {}

  /// Parses `192.0.2.1` or `2001:db8::1`, the latter also in brackets. Empty for names and for
  /// short forms of IPv4.
  public static Optional<InetAddress> parse(String text) {
    var bare =
        text.startsWith("[") && text.endsWith("]") ? text.substring(1, text.length() - 1) : text;
    var numeric =
        bare.matches("[0-9]{1,3}(\\.[0-9]{1,3}){3}")
            || (bare.contains(":") && bare.matches("[0-9A-Fa-f:.]+"));
    if (!numeric) {
      return Optional.empty();
    }
    try {
      return Optional.of(InetAddress.ofLiteral(bare));
    } catch (IllegalArgumentException e) {
      return Optional.empty();
    }
  }

  /// Returns the address in its usual spelling, such as `2001:db8::1`.
  public static String text(InetAddress address) {
    return ZERO_GROUPS.matcher(address.getHostAddress()).replaceFirst("::");
  }

  /// Returns an address, or an address with a prefix length, in its usual spelling. Other programs
  /// reject the brackets and leading zeros that Java accepts. Any other text stays as it is.
  public static String normalize(String given) {
    var parts = PARTS.matcher(given);
    if (!parts.matches() || given.startsWith("[") != given.contains("]")) {
      return given;
    }
    var zone = parts.group("zone") == null ? "" : parts.group("zone");
    var length = parts.group("length") == null ? "" : "/" + Integer.parseInt(parts.group("length"));
    return parse(parts.group("address")).map(it -> text(it) + zone + length).orElse(given);
  }

  /// `HOST:PORT`, with an IPv6 address in brackets.
  public static String hostPort(String host, int port) {
    return (host.contains(":") ? "[" + host + "]" : host) + ":" + port;
  }

  /// The address with these 4 or 16 bytes.
  public static InetAddress of(byte[] bytes) {
    try {
      return InetAddress.getByAddress(bytes);
    } catch (UnknownHostException e) {
      throw new IllegalArgumentException("an address of " + bytes.length + " bytes", e);
    }
  }
}
