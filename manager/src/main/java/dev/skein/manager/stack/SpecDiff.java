package dev.skein.manager.stack;

import com.google.gson.JsonPrimitive;
import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.MapEntry;
import com.google.protobuf.Message;
import dev.skein.common.crypto.Sha256;
import dev.skein.common.text.LetterCase;
import dev.skein.common.text.Quantity;
import dev.skein.common.time.GoDuration;
import dev.skein.common.time.Times;
import dev.skein.manager.service.state.TaskChangeRules;
import dev.skein.model.network.Ports;
import dev.skein.model.route.Routes;
import dev.skein.model.service.ServiceCounts;
import dev.skein.model.service.SpecDefaults;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.ConfigReference;
import dev.skein.proto.v1.DeviceMapping;
import dev.skein.proto.v1.FieldChange;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.NetworkAttachmentConfig;
import dev.skein.proto.v1.Platform;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RouteHeader;
import dev.skein.proto.v1.SecretReference;
import dev.skein.proto.v1.SecretVariable;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Ulimit;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Compares two specs field by field. Neither the order of a list whose elements have keys nor a
/// default that is written out makes a difference. Pure.
final class SpecDiff {
  private static final int VALUE_CHARACTERS = 500;

  /// Values that mean the same as an unset field.
  private static final Map<String, String> DEFAULTS =
      Map.of(
          "FileTarget.uid", "0",
          "FileTarget.gid", "0",
          "FileTarget.mode", "0444",
          "Healthcheck.start_period", "0s",
          "MountSpec.type", "bind",
          "PortConfig.protocol", "tcp",
          "PortConfig.publish_mode", "ingress",
          "RestartPolicy.window", "0s",
          "TaskSpec.runtime", "container",
          "VolumeBackupConfig.consistency", "freeze");

  /// Stands for the order of ports where a task notices it.
  private static final List<String> FIRST_PORT = List.of("EndpointSpec", "FirstPort");

  private static final Set<String> UNORDERED =
      Set.of(
          "capability_add",
          "capability_drop",
          "hosts",
          "aliases",
          "constraints",
          "task_firewall_allow");

  /// Differences end up in the logs of CI, and many projects keep passwords in variables. This
  /// finds the keys of such variables, labels and options.
  private static final Pattern SECRET_KEY =
      Pattern.compile("(?is)^\\[.*(pass|pwd|secret|token|key|credential|auth|salt|private|dsn)");

  /// The paths of values that may hold anything.
  private static final Pattern FREE_TEXT =
      Pattern.compile("((?<!stack\\.image)]|Command|Args|Test)$");

  /// A password in a URL, or after a word that announces it, as in `--password=x`.
  private static final Pattern SECRET_TEXT =
      Pattern.compile(
          "(?i)://[^/\\s:]{0,200}:[^\\s]{1,200}@|(pass|pwd|secret|token|key|auth)[\\w-]{0,20}[=:\"\\s]");

  private static final List<String> SIZES = List.of("B", "KiB", "MiB", "GiB", "TiB");

  /// By the steps of their paths; see [FieldChange#getStepsList].
  private final Map<List<String>, String> values = new LinkedHashMap<>();

  private SpecDiff() {}

  /// The differences, with paths as in JSON. Where a client had the shipped files is none.
  static List<FieldChange> between(Message before, Message after) {
    // A running deployment compares every service in each round, and most have not changed.
    if (before.equals(after)) {
      return List.of();
    }
    var was = flattened(before);
    var is = flattened(after);
    if (before instanceof ServiceSpec old
        && after instanceof ServiceSpec next
        && old.getEndpointSpec().getPortsCount() > 0
        && next.getEndpointSpec().getPortsCount() > 1
        && TaskChangeRules.usesFirstPort(next.getTaskTemplate())) {
      was.put(FIRST_PORT, key(old.getEndpointSpec().getPorts(0), 0));
      is.put(FIRST_PORT, key(next.getEndpointSpec().getPorts(0), 0));
    }
    var paths = new HashSet<>(was.keySet());
    paths.addAll(is.keySet());
    return paths.stream()
        .filter(path -> !Objects.equals(was.get(path), is.get(path)))
        .map(path -> change(path, was.get(path), is.get(path)))
        .sorted(Comparator.comparing(FieldChange::getPath))
        .toList();
  }

  static FieldChange change(String field, @Nullable String before, @Nullable String after) {
    return change(List.of(field), before, after);
  }

  private static FieldChange change(
      List<String> steps, @Nullable String before, @Nullable String after) {
    var parts = steps.stream().map(step -> step.startsWith("[") ? step : "." + step);
    var path = parts.collect(Collectors.joining()).substring(1);
    // The id of a new version is chosen only by the real deployment.
    var isVersion = path.endsWith("].SecretID") || path.endsWith("].ConfigID");
    var isHidden =
        path.endsWith(".UserData")
            || (steps.contains("RequestHeaders") && path.endsWith(".Value"))
            || SECRET_KEY.matcher(steps.getLast()).find()
            || (FREE_TEXT.matcher(path).find()
                && Stream.of(before, after)
                    .anyMatch(each -> each != null && SECRET_TEXT.matcher(each).find()));
    var change = FieldChange.newBuilder().setPath(path).addAllSteps(steps);
    if (before != null) {
      var shown = isHidden ? "(hidden)" : shortened(before, VALUE_CHARACTERS);
      change.setBefore(isVersion ? "(present version)" : shown);
    }
    if (after != null) {
      var hidden = before == null ? "(hidden)" : "(hidden, changed)";
      var shown = isHidden ? hidden : shortened(after, VALUE_CHARACTERS);
      change.setAfter(isVersion ? "(new version)" : shown);
    }
    return change.build();
  }

  static String shortened(String text, int characters) {
    return text.codePointCount(0, text.length()) <= characters
        ? text
        : text.substring(0, text.offsetByCodePoints(0, characters)) + "…";
  }

  /// In the largest unit that leaves no fraction.
  static String size(long bytes) {
    var unit = 0;
    var count = bytes;
    while (count != 0 && count % 1024 == 0 && unit < SIZES.size() - 1) {
      count /= 1024;
      unit++;
    }
    return count + SIZES.get(unit);
  }

  private static Map<List<String>, String> flattened(Message spec) {
    var diff = new SpecDiff();
    diff.addFields(List.of(), spec instanceof ServiceSpec service ? compared(service) : spec);
    return diff.values;
  }

  /// With its defaults, and without what admission derives from the rest.
  private static ServiceSpec compared(ServiceSpec given) {
    var spec = SpecDefaults.inserted(ServiceCounts.filled(given)).toBuilder();
    spec.clearShippedFrom().clearRoutes().getEndpointSpecBuilder().clearRoutePorts();
    given.getRoutesList().stream().filter(route -> !route.getFromLabel()).forEach(spec::addRoutes);
    if (given.hasStandby()) {
      spec.setStandby(StandbySettings.withDefaults(given.getStandby()));
    }
    return spec.build();
  }

  private static List<String> below(List<String> path, String step) {
    return Stream.concat(path.stream(), Stream.of(step)).toList();
  }

  private void addFields(List<String> prefix, Message message) {
    for (var entry : message.getAllFields().entrySet()) {
      var field = entry.getKey();
      var name = field.getJsonName();
      var path = below(prefix, Character.toUpperCase(name.charAt(0)) + name.substring(1));
      if (entry.getValue() instanceof List<?> list) {
        addList(path, field, list);
      } else {
        add(path, field, entry.getValue());
      }
    }
  }

  private void add(List<String> path, FieldDescriptor field, Object value) {
    if (value instanceof Message inner && !(value instanceof com.google.protobuf.Duration)) {
      var before = values.size();
      addFields(path, inner);
      if (values.size() == before && field.getRealContainingOneof() != null) {
        values.put(path, "{}");
      }
      return;
    }
    var text = text(field, value);
    if (!text.equals(DEFAULTS.get(field.getContainingType().getName() + "." + field.getName()))) {
      values.put(path, text);
    }
  }

  private void addList(List<String> path, FieldDescriptor field, List<?> list) {
    if (field.getJavaType() != FieldDescriptor.JavaType.MESSAGE && !field.getName().equals("env")) {
      var words = list.stream().map(each -> new JsonPrimitive(each.toString()).toString());
      var ordered = UNORDERED.contains(field.getName()) ? words.sorted() : words;
      values.put(path, ordered.collect(Collectors.joining(", ", "[", "]")));
      return;
    }
    var keys = new HashSet<String>();
    for (var each : list) {
      switch (each) {
        case MapEntry<?, ?> entry ->
            values.put(below(path, "[" + entry.getKey() + "]"), entry.getValue().toString());
        case String variable -> {
          var parts = variable.split("=", 2);
          values.put(below(path, "[" + parts[0] + "]"), parts.length == 2 ? parts[1] : "(unset)");
        }
        default -> {
          var key = key(each, keys.size());
          key = keys.add(key) ? key : key + " #" + keys.size();
          keys.add(key);
          add(below(path, "[" + key + "]"), field, each);
        }
      }
    }
  }

  private static String key(Object element, int index) {
    return switch (element) {
      case PortConfig port -> Ports.text(Ports.protocol(port), port.getTargetPort());
      case Route route -> Routes.address(route);
      case RouteHeader header -> header.getName();
      case MountSpec mount -> mount.getTarget();
      case SecretReference secret -> secret.getFile().getName();
      case SecretVariable variable -> variable.getName();
      case ConfigReference config -> config.getFile().getName();
      case NetworkAttachmentConfig network -> network.getTarget();
      case Ulimit limit -> limit.getName();
      case DeviceMapping device -> device.getPathOnHost();
      case Platform platform -> platform.getOs() + "/" + platform.getArchitecture();
      default -> Integer.toString(index);
    };
  }

  private static String text(FieldDescriptor field, Object value) {
    var name = field.getName();
    return switch (value) {
      case com.google.protobuf.Duration time ->
          GoDuration.format(TimeUnit.NANOSECONDS.convert(Times.duration(time)));
      case EnumValueDescriptor choice -> {
        var words = choice.getType().getName().split("(?=[A-Z])", -1).length;
        yield LetterCase.lower(choice.getName().split("_", words + 1)[words]).replace('_', '-');
      }
      case ByteString bytes ->
          "%s, sha256:%s".formatted(size(bytes.size()), Sha256.hex(bytes.toByteArray()));
      case Long bytes when name.endsWith("_bytes") || name.equals("shm_size") -> size(bytes);
      case Long cpus when name.equals("nano_cpus") -> Quantity.cpus(cpus) + " CPUs";
      case Integer mode when name.equals("mode") -> "0" + Integer.toOctalString(mode);
      default -> value.toString();
    };
  }
}
