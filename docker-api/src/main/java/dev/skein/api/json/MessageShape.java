package dev.skein.api.json;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumDescriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import dev.skein.common.text.LetterCase;
import dev.skein.proto.v1.Options;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/// How a message type maps to JSON, computed once from its descriptor by the rules at the top of
/// `options.proto`.
///
/// @param byName by lower-case JSON name, because Go's decoder ignores case
record MessageShape(List<Field> fields, Map<String, Field> byName, Map<Integer, Field> byNumber) {
  private static final Map<Descriptor, MessageShape> SHAPES = new ConcurrentHashMap<>();
  private static final Map<EnumDescriptor, EnumShape> ENUMS = new ConcurrentHashMap<>();

  /// Fields that Docker writes even if zero or empty; its clients read them without a check.
  private static final Set<String> ALWAYS =
      Set.of(
          "skein.v1.ClusterSpec.labels",
          "skein.v1.ContainerStatus.container_id",
          "skein.v1.ContainerStatus.exit_code",
          "skein.v1.ContainerStatus.pid",
          "skein.v1.EncryptionConfig.auto_lock_managers",
          "skein.v1.ExplainServiceResponse.as_desired",
          "skein.v1.ExplainServiceResponse.settled",
          "skein.v1.ImageInfo.containers",
          "skein.v1.ImageInfo.created",
          "skein.v1.ImageInfo.labels",
          "skein.v1.ImageInfo.repo_tags",
          "skein.v1.ImageInfo.shared_size",
          "skein.v1.ImageInfo.size",
          "skein.v1.ImageRemoval.images_deleted",
          "skein.v1.ImageRemoval.space_reclaimed",
          "skein.v1.LocalNodeInfo.control_available",
          "skein.v1.LocalNodeInfo.error",
          "skein.v1.LocalNodeInfo.node_addr",
          "skein.v1.LocalNodeInfo.node_id",
          "skein.v1.NodeSpec.labels",
          "skein.v1.RouteList.routes",
          "skein.v1.RouteSummary.healthy_replicas",
          "skein.v1.RouteSummary.wanted_replicas",
          "skein.v1.ServiceSpec.labels",
          "skein.v1.ServiceStatus.completed_tasks",
          "skein.v1.ServiceStatus.desired_tasks",
          "skein.v1.ServiceStatus.running_tasks",
          "skein.v1.TaskSpec.force_update",
          "skein.v1.Ulimit.hard",
          "skein.v1.Ulimit.soft",
          "skein.v1.UpdateConfig.max_failure_ratio",
          "skein.v1.Version.index",
          "skein.v1.Volume.labels",
          "skein.v1.Volume.options",
          "skein.v1.VolumeList.volumes");

  /// Fields that Docker's clients parse strictly as addresses or prefixes, and that may be stored
  /// as a user spelled them. One value that they can't parse fails a whole list.
  private static final Set<String> ADDRESSES =
      Set.of(
          "skein.v1.DnsConfig.nameservers",
          "skein.v1.EndpointAddresses.ipv4_address",
          "skein.v1.EndpointAddresses.ipv6_address",
          "skein.v1.EndpointAddresses.link_local_ips",
          "skein.v1.HostConfig.dns",
          "skein.v1.IpamConfig.auxiliary_addresses",
          "skein.v1.IpamConfig.ip_range",
          "skein.v1.PortBinding.host_ip");

  /// One field.
  ///
  /// @param always whether to write it even with its default value
  /// @param nullable whether to write null instead of leaving it out
  /// @param address whether to write its values in the usual spelling of addresses
  record Field(
      FieldDescriptor descriptor, String name, boolean always, boolean nullable, boolean address) {}

  /// An enum's JSON texts; the unspecified value has none.
  record EnumShape(
      Map<EnumValueDescriptor, String> texts, Map<String, EnumValueDescriptor> values) {
    @Nullable String text(EnumValueDescriptor value) {
      // Values from a newer version have no descriptor here, so no text.
      return texts.get(value);
    }
  }

  /// The list that stands for the whole message, or null. Protobuf has no lists in maps or lists.
  static @Nullable Field elements(Descriptor descriptor) {
    var shape = of(descriptor);
    return shape.fields.size() == 1 ? shape.byName.get("elements") : null;
  }

  private static final Set<String> API_FILES =
      Set.of(
          "skein/v1/api.proto",
          "skein/v1/alert_api.proto",
          "skein/v1/problem.proto",
          "skein/v1/outdated.proto",
          "skein/v1/view.proto",
          "skein/v1/usage.proto",
          "skein/v1/capacity.proto",
          "skein/v1/lab.proto");

  /// Whether the message exists only as a body of the API.
  static boolean isOfApi(Descriptor descriptor) {
    return API_FILES.contains(descriptor.getFile().getName());
  }

  static MessageShape of(Descriptor descriptor) {
    return SHAPES.computeIfAbsent(descriptor, MessageShape::compute);
  }

  static EnumShape of(EnumDescriptor descriptor) {
    return ENUMS.computeIfAbsent(descriptor, MessageShape::compute);
  }

  private static MessageShape compute(Descriptor descriptor) {
    var fields = new ArrayList<Field>();
    var byName = new LinkedHashMap<String, Field>();
    var byNumber = new LinkedHashMap<Integer, Field>();
    for (var field : descriptor.getFields()) {
      if (field.getOptions().getExtension(Options.internal)) {
        continue;
      }
      var camel = field.getJsonName();
      var name =
          field.toProto().hasJsonName()
              ? camel
              : Character.toUpperCase(camel.charAt(0)) + camel.substring(1);
      boolean nullable = field.getOptions().getExtension(Options.nullable);
      var always =
          ALWAYS.contains(field.getFullName())
              || UnsupportedDockerFields.isOfContainers(descriptor)
              || (isOfApi(descriptor) && !nullable);
      var shape = new Field(field, name, always, nullable, ADDRESSES.contains(field.getFullName()));
      fields.add(shape);
      byName.put(name.toLowerCase(Locale.ROOT), shape);
      byNumber.put(field.getNumber(), shape);
    }
    return new MessageShape(List.copyOf(fields), Map.copyOf(byName), Map.copyOf(byNumber));
  }

  private static EnumShape compute(EnumDescriptor descriptor) {
    var snakeCase = descriptor.getName().replaceAll("\\B(?=[A-Z])", "_");
    var prefix = snakeCase.toUpperCase(Locale.ROOT) + "_";
    var texts = new LinkedHashMap<EnumValueDescriptor, String>();
    var values = new LinkedHashMap<String, EnumValueDescriptor>();
    for (var value : descriptor.getValues()) {
      if (value.getName().equals(prefix + "UNSPECIFIED")) {
        continue;
      }
      var explicit = value.getOptions().getExtension(Options.jsonValue);
      var text =
          explicit.isEmpty()
              ? LetterCase.lower(value.getName().substring(prefix.length())).replace('_', '-')
              : explicit;
      texts.put(value, text);
      values.put(text, value);
    }
    return new EnumShape(Map.copyOf(texts), values);
  }
}
