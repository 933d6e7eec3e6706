package dev.skein.model.task;

import com.google.protobuf.ByteString;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.SecretReference;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/// The rules for secrets that a task gets as environment variables. Pure.
public final class SecretVariables {
  /// Most bytes in all `NAME=value` of one task. Linux allows 128 KiB for one variable.
  public static final int BYTES_MAX = 120 << 10;

  /// Leaders up to release 0.9.0 add this to the secrets of an assignment that has variables, and
  /// journals keep it. It names no file, so a worker must skip it.
  public static final SecretReference OLDER_WORKER_GUARD =
      SecretReference.newBuilder()
          .setSecretId("secret-variables")
          .setSecretName("variables need a newer skein on this node, or a secret")
          .build();

  private SecretVariables() {}

  /// The variables by their names.
  ///
  /// @param contents the data of the secrets
  /// @throws IllegalArgumentException if an environment can't hold them; it shows no value
  public static Map<String, String> of(Map<FileReference, ByteString> contents) {
    var variables = new LinkedHashMap<String, String>();
    var bytes = 0L;
    for (var entry : contents.entrySet()) {
      var reference = entry.getKey();
      var data = withoutTrailingNewlines(entry.getValue());
      bytes += (reference.variable() + "=").length() + data.size();
      if (bytes > BYTES_MAX) {
        throw unfit(
            reference,
            "a task's secret variables may have %d KiB in all".formatted(BYTES_MAX >> 10));
      }
      var value = data.toStringUtf8();
      if (value.indexOf(0) >= 0) {
        throw unfit(reference, "it contains a NUL byte");
      }
      if (!data.isValidUtf8()) {
        throw unfit(reference, "it is not UTF-8 text");
      }
      variables.put(reference.variable(), value);
    }
    return variables;
  }

  /// As `$(cat FILE)` does, which is how images read a `*_FILE` variable. A database and its
  /// clients thus get the same password from one secret.
  public static ByteString withoutTrailingNewlines(ByteString data) {
    var end = data.size();
    while (end > 0 && data.byteAt(end - 1) == '\n') {
      end--;
    }
    return data.substring(0, end);
  }

  private static IllegalArgumentException unfit(FileReference reference, String reason) {
    return new IllegalArgumentException(
        "%s can't be the environment variable %s: %s. Mount it as a file instead"
            .formatted(reference, reference.variable(), reason));
  }

  /// Removes the secret variables that a one-off command sets to values of its own.
  ///
  /// @param env `NAME=value` or `NAME`
  public static void removeOverridden(ContainerSpec.Builder container, List<String> env) {
    var names = env.stream().map(each -> each.split("=", 2)[0]).collect(Collectors.toSet());
    var kept =
        container.getSecretEnvList().stream()
            .filter(each -> !names.contains(each.getName()))
            .toList();
    container.clearSecretEnv().addAllSecretEnv(kept);
  }
}
