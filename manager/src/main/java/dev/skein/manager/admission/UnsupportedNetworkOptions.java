package dev.skein.manager.admission;

import dev.skein.common.text.LetterCase;
import dev.skein.common.text.UserText;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.network.Networks;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.state.ClusterState;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Finds the options that ask for isolation, encryption or routing which a network would not get.
/// Adding one is refused. A network that already has one stays as it is.
public final class UnsupportedNetworkOptions {
  private static final String DOCKER = "com.docker.network.";

  private UnsupportedNetworkOptions() {}

  /// Checks a new network. A rollback of its stack may restore one that has such options.
  static void check(ClusterState state, NetworkSpec spec) throws Rejection {
    var added = in(spec);
    if (!added.isEmpty()) {
      Stacks.definitions(state, spec.getLabelsOrDefault(Stacks.LABEL, ""))
          .flatMap(definition -> definition.getNetworksList().stream())
          .filter(earlier -> earlier.getName().equals(spec.getName()))
          .forEach(earlier -> added.keySet().removeAll(in(earlier).keySet()));
    }
    refuse(added);
  }

  /// Checks what a file says about a network that exists.
  public static void checkChange(NetworkSpec before, NetworkSpec spec) throws Rejection {
    var added = in(spec);
    added.keySet().removeAll(in(before).keySet());
    refuse(added);
  }

  /// Returns the spec without such options, which make no difference to the network.
  public static NetworkSpec without(NetworkSpec spec) {
    var rest = spec.toBuilder();
    in(spec).keySet().forEach(rest::removeOptions);
    return rest.build();
  }

  private static void refuse(Map<String, String> options) throws Rejection {
    if (!options.isEmpty()) {
      throw Rejection.invalid("%s", String.join("; ", options.values()));
    }
  }

  /// The messages by their options.
  private static Map<String, String> in(NetworkSpec spec) {
    var found = new TreeMap<String, String>();
    spec.getOptionsMap()
        .forEach((key, value) -> {
          var advice = advice(spec, key, LetterCase.lower(value));
          if (advice != null) {
            found.put(
                key, "the option %s is not supported: %s".formatted(UserText.oneLine(key), advice));
          }
        });
    return found;
  }

  private static @Nullable String advice(NetworkSpec spec, String key, String value) {
    var isOff = value.matches("false|f|0");
    var internal = spec.getInternal() ? null : "to cut the network off, write `internal: true`";
    return switch (key.startsWith(DOCKER) ? key.substring(DOCKER.length()) : key) {
      case "bridge.enable_icc" -> isOff ? "to keep services apart, use separate networks" : null;
      case "bridge.enable_ip_masquerade" -> isOff ? internal : null;
      case "bridge.inhibit_ipv4" -> isOff ? null : internal;
      case "bridge.gateway_mode_ipv4", "bridge.gateway_mode_ipv6" ->
          value.startsWith("nat") ? null : internal;
      case "bridge.host_binding_ipv4" ->
          value.equals("0.0.0.0") ? null : "give each port its address, as in 127.0.0.1:80:80";
      case "host_ipv4", "host_ipv6" -> "leave it out, because each node uses its own address";
      default ->
          !isOff
                  && !Networks.isEncrypted(spec)
                  && LetterCase.lower(key).matches(".*(encrypt|secure).*")
              ? "use the option " + Networks.ENCRYPTED_OPTION
              : null;
    };
  }
}
