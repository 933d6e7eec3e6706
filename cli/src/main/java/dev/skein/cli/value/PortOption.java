package dev.skein.cli.value;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.common.net.Cidr;
import java.util.Locale;

/// An option of `--publish` that tells the routing mesh how to serve the port.
public enum PortOption {
  PROXY_PROTOCOL("ProxyProtocol", "v1|v2"),
  POLICY("Policy", "cluster|local"),
  AFFINITY("Affinity", "client"),
  APP("App", "http"),
  MAX_RATE("MaxRate", PortOption.NUMBER),
  MAX_CONNECTIONS("MaxConnections", PortOption.NUMBER),
  ALLOW("Allow", ".*");

  private static final String NUMBER = "[0-9]{1,9}";

  private final String field;
  private final String pattern;

  PortOption(String field, String pattern) {
    this.field = field;
    this.pattern = pattern;
  }

  /// The name on the command line.
  public String key() {
    return name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /// The name in the API's `Options` of a port.
  public String field() {
    return field;
  }

  static PortOption of(String key) {
    StringBuilder known = new StringBuilder("published, target, protocol, mode");
    for (PortOption option : values()) {
      if (option.key().equalsIgnoreCase(key)) {
        return option;
      }
      known.append(", ").append(option.key());
    }
    throw new IllegalArgumentException("invalid field key " + key + ": one of " + known);
  }

  void set(JsonObject options, String value) {
    if (this == ALLOW) {
      var _ = Cidr.parseAddressOrRange(value);
      JsonArray ranges = options.get(field) instanceof JsonArray given ? given : new JsonArray();
      ranges.add(value);
      options.add(field, ranges);
      return;
    }
    boolean number = pattern.equals(NUMBER);
    if (!value.matches(pattern)) {
      throw new IllegalArgumentException(
          "invalid "
              + key()
              + " value '"
              + value
              + "': want "
              + (number ? "a whole number" : pattern.replace("|", " or ")));
    }
    if (number) {
      options.addProperty(field, Integer.parseInt(value));
    } else {
      options.addProperty(field, value);
    }
  }
}
