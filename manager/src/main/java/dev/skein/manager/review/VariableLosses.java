package dev.skein.manager.review;

import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.SecretVariable;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/// Finds the environment variables that an update empties, as a deployment without its `.env` file
/// does. The losses never contain a value. Pure.
final class VariableLosses {
  private static final Pattern URL_WITH_PASSWORD = Pattern.compile("://[^:/@\\s]*+:[^@\\s]++@");
  private static final Pattern URL_WITH_EMPTY_PASSWORD = Pattern.compile("://[^:/@\\s]*+:@");

  private VariableLosses() {}

  static List<Loss> of(String service, ContainerSpec was, ContainerSpec is) {
    var before = values(was);
    var fromSecrets =
        was.getSecretEnvList().stream().map(SecretVariable::getName).collect(Collectors.toSet());
    var after = values(is);
    is.getSecretEnvList().forEach(variable -> after.remove(variable.getName()));
    var losses = new ArrayList<Loss>();
    after.forEach((name, value) -> {
      var old = before.getOrDefault(name, "");
      if (value.isEmpty() && (!old.isEmpty() || fromSecrets.contains(name))) {
        losses.add(emptied("the variable", name, service));
      } else if (losesPassword(old, value)) {
        losses.add(emptied("the password in the variable", name, service));
      }
    });
    return losses;
  }

  private static boolean losesPassword(String was, String is) {
    return URL_WITH_EMPTY_PASSWORD.matcher(is).find()
        && !URL_WITH_EMPTY_PASSWORD.matcher(was).find()
        && URL_WITH_PASSWORD.matcher(was).find();
  }

  private static Loss emptied(String what, String name, String service) {
    return Losses.of(
        LossType.LOSS_TYPE_EMPTY_VARIABLE,
        name,
        "%s %s of service %s becomes empty",
        what,
        name,
        service);
  }

  /// A bare name is what a Compose file's `environment` yields for an unset variable.
  private static Map<String, String> values(ContainerSpec container) {
    var values = new TreeMap<String, String>();
    for (var variable : container.getEnvList()) {
      var parts = variable.split("=", 2);
      values.put(parts[0], parts.length > 1 ? parts[1] : "");
    }
    return values;
  }
}
