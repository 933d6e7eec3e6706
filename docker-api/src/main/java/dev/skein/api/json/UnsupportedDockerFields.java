package dev.skein.api.json;

import com.google.gson.JsonElement;
import com.google.gson.JsonPrimitive;
import com.google.protobuf.Descriptors.Descriptor;
import dev.skein.common.text.LetterCase;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.ExecConfig;
import java.util.Arrays;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Fields of Docker's API that Skein doesn't support yet, so that refusals can tell them from
/// misspelt ones.
final class UnsupportedDockerFields {
  private static final Map<String, Set<String>> FIELDS =
      Map.of(
          "skein.v1.TaskSpec",
          lower("NetworkAttachmentSpec", "PluginSpec"),
          "skein.v1.ConfigSpec",
          lower("Driver"),
          "skein.v1.ConfigReference",
          lower("Runtime"),
          "skein.v1.CaConfig",
          lower("ExternalCAs", "SigningCACert", "SigningCAKey"));

  private static final String NO_LABELS = "containers get no SELinux labels";

  private static final String NO_NODE_CONFIG =
      "a macvlan network needs no configuration on the nodes: create it once on a manager, with"
          + " --subnet and -o parent=eth0, and -o parent.HOSTNAME=eth1 for a node that differs";

  /// Fields that Skein leaves out on purpose, with the reason.
  private static final Map<String, String> REASONS =
      Map.of(
          "skein.v1.ContainerSpec.isolation",
          "only Windows has other isolations than the default",
          "skein.v1.Privileges.credentialspec",
          "only Windows containers have credential specs",
          "skein.v1.SelinuxContext.user",
          NO_LABELS,
          "skein.v1.SelinuxContext.role",
          NO_LABELS,
          "skein.v1.SelinuxContext.type",
          NO_LABELS,
          "skein.v1.SelinuxContext.level",
          NO_LABELS,
          "skein.v1.NetworkSpec.configfrom",
          NO_NODE_CONFIG,
          "skein.v1.NetworkSpec.configonly",
          NO_NODE_CONFIG,
          "skein.v1.CreateVolumeRequest.clustervolumespec",
          "there are no volume plugins");

  private UnsupportedDockerFields() {}

  static @Nullable String reason(String message, String field) {
    return REASONS.get(message + "." + LetterCase.lower(field));
  }

  private static Set<String> lower(String... names) {
    return Arrays.stream(names).map(LetterCase::lower).collect(Collectors.toSet());
  }

  /// Whether the message describes a node's container or a command in it. Docker has many more
  /// options for these than Skein, and none may be dropped.
  static boolean isOfContainers(Descriptor message) {
    return message.getFile().equals(ContainerInfo.getDescriptor().getFile())
        || message.equals(ExecConfig.getDescriptor());
  }

  static boolean isKnown(String message, String field) {
    return FIELDS.getOrDefault(message, Set.of()).contains(LetterCase.lower(field));
  }

  /// Whether a value, though not empty, asks only for the default behaviour.
  static boolean isDefault(String message, String field, JsonElement value) {
    return message.equals("skein.v1.ContainerSpec")
        && field.equalsIgnoreCase("Isolation")
        && value instanceof JsonPrimitive primitive
        && primitive.getAsString().equals("default");
  }
}
