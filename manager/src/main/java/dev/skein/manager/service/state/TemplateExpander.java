package dev.skein.manager.service.state;

import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.template.Template;
import dev.skein.template.TemplateException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// Expands the templates in a task's environment, host name, directory, command, arguments and
/// mounts.
///
/// The manager expands them when it sends a task to its node: all values are in the replicated
/// state, nodes don't need labels that only templates use, and a node runs, stores and shows
/// exactly what it received. A task starts only once, so later changes of the values don't affect
/// it.
public final class TemplateExpander {
  /// Maximum characters of a spec's expanded texts together; templates may repeat a long label.
  public static final int EXPANDED_MAX = 512 << 10;

  /// A sample value that is longer than any id, host name or platform.
  private static final String LONGEST = "x".repeat(256);

  /// Matches a label that is used as a field. Unlike in Go, its name may contain dots and dashes.
  private static final Pattern LABEL =
      Pattern.compile("\\{\\{\\s*\\.Service\\.Labels\\.([^\\s|(`{}]+)\\s*}}");

  /// None of these operations loops or makes a text longer, so they cost the leader little per
  /// task.
  private static final Set<String> OPERATIONS =
      Set.of("index", "if", "else", "end", "eq", "ne", "lt", "le", "gt", "ge", "and", "or", "not");

  private TemplateExpander() {}

  private static List<String> texts(ContainerSpec spec) {
    var texts = new ArrayList<String>(spec.getCommandList());
    texts.addAll(spec.getArgsList());
    texts.addAll(spec.getEnvList());
    texts.add(spec.getHostname());
    texts.add(spec.getDir());
    for (var mount : spec.getMountsList()) {
      texts.add(mount.getSource());
      texts.add(mount.getTarget());
      texts.add(mount.getVolumeOptions().getSubpath());
      texts.addAll(mount.getVolumeOptions().getLabelsMap().values());
      texts.addAll(mount.getVolumeOptions().getDriverConfig().getOptionsMap().values());
    }
    return texts;
  }

  /// Validates all templates.
  ///
  /// @param labels the service's labels
  /// @throws TemplateException for the first invalid template, or if the texts could become too
  ///   long
  public static void check(ContainerSpec spec, Map<String, String> labels) {
    var templates = texts(spec);
    templates.removeIf(text -> !isTemplate(text));
    if (templates.isEmpty()) {
      return;
    }
    var longest =
        context(
            Service.newBuilder().setSpec(ServiceSpec.newBuilder().putAllLabels(labels)).build(),
            Node.getDefaultInstance(),
            Task.getDefaultInstance());
    lengthen(longest);
    var length = 0L;
    for (var text : templates) {
      length += expand(text, longest).length();
      if (length > EXPANDED_MAX) {
        throw new TemplateException(
            "the texts may become longer than %d characters".formatted(EXPANDED_MAX), text, 0);
      }
    }
  }

  private static void lengthen(JsonObject fields) {
    for (var field : fields.entrySet()) {
      if (field.getValue().isJsonPrimitive()) {
        field.setValue(new JsonPrimitive(LONGEST));
      } else if (!field.getKey().equals("Labels")) {
        lengthen(field.getValue().getAsJsonObject());
      }
    }
  }

  private static boolean isTemplate(String text) {
    return text.contains("{{");
  }

  private static String expand(String text, JsonObject context) {
    var template =
        Template.parse(LABEL.matcher(text).replaceAll("{{index .Service.Labels `$1`}}"), true);
    if (!OPERATIONS.containsAll(template.operations())) {
      throw new TemplateException(
          "a spec may use only fields, quoted texts, index, if and comparisons", text, 0);
    }
    return template.apply(context);
  }

  /// The fields that a task's templates can name, as in Docker.
  public static JsonObject context(Service service, Node node, Task task) {
    var name = service.getSpec().getName();
    var platform = node.getDescription().getPlatform();
    var slot = task.getSlot() == 0 ? task.getNodeId() : Integer.toUnsignedString(task.getSlot());
    var root = new JsonObject();
    var ofService = add(root, "Service", Map.of("ID", service.getId(), "Name", name));
    add(ofService, "Labels", service.getSpec().getLabelsMap());
    var ofNode =
        add(
            root,
            "Node",
            Map.of("ID", node.getId(), "Hostname", node.getDescription().getHostname()));
    add(
        ofNode,
        "Platform",
        Map.of("OS", platform.getOs(), "Architecture", platform.getArchitecture()));
    add(
        root,
        "Task",
        Map.of("ID", task.getId(), "Name", name + "." + slot + "." + task.getId(), "Slot", slot));
    return root;
  }

  private static JsonObject add(JsonObject parent, String name, Map<String, String> fields) {
    var child = new JsonObject();
    new TreeMap<>(fields).forEach(child::addProperty);
    parent.add(name, child);
    return child;
  }

  /// Expands one text of the task's spec.
  public static String expanded(String text, Service service, Node node, Task task) {
    return text.contains("{{") ? new Values(context(service, node, task)).in(text) : text;
  }

  /// The task's spec with all templates expanded.
  public static TaskSpec expanded(TaskSpec spec, Service service, Node node, Task task) {
    if (texts(spec.getContainerSpec()).stream().noneMatch(TemplateExpander::isTemplate)) {
      return spec;
    }
    var values = new Values(context(service, node, task));
    var container = spec.getContainerSpec().toBuilder();
    container.clearCommand().addAllCommand(values.in(spec.getContainerSpec().getCommandList()));
    container.clearArgs().addAllArgs(values.in(spec.getContainerSpec().getArgsList()));
    container.clearEnv().addAllEnv(values.in(spec.getContainerSpec().getEnvList()));
    container.setHostname(values.in(container.getHostname()));
    container.setDir(values.in(container.getDir()));
    container.clearMounts().addAllMounts(values.inMounts(spec.getContainerSpec()));
    return spec.toBuilder().setContainerSpec(container).build();
  }

  /// A service's mounts as a task might get them, for checking.
  public static List<MountSpec> sampleMounts(ServiceSpec spec) {
    var node = Node.newBuilder().setId("NODE");
    node.getDescriptionBuilder()
        .setHostname("HOSTNAME")
        .getPlatformBuilder()
        .setOs("OS")
        .setArchitecture("ARCHITECTURE");
    var context =
        context(
            Service.newBuilder().setId("SERVICE").setSpec(spec).build(),
            node.build(),
            Task.newBuilder().setId("TASK").setSlot(1).build());
    return new Values(context).inMounts(spec.getTaskTemplate().getContainerSpec());
  }

  /// Returns the spec without the arguments that are not Skein's templates. Docker expands no
  /// arguments, so images such as Traefik take templates of their own there, which reach the
  /// program as written.
  public static ContainerSpec withoutForeignArguments(ContainerSpec spec) {
    var values =
        new Values(
            context(
                Service.getDefaultInstance(),
                Node.getDefaultInstance(),
                Task.getDefaultInstance()));
    var ours =
        Stream.concat(spec.getCommandList().stream(), spec.getArgsList().stream())
            .filter(text -> !values.in(text).equals(text));
    return spec.toBuilder().clearCommand().clearArgs().addAllArgs(ours.toList()).build();
  }

  private static final class Values {
    private final JsonObject context;
    // Admission tried only one branch of each condition.
    private long room = EXPANDED_MAX;

    Values(JsonObject context) {
      this.context = context;
    }

    List<MountSpec> inMounts(ContainerSpec spec) {
      return spec.getMountsList().stream().map(this::inMount).toList();
    }

    private MountSpec inMount(MountSpec mount) {
      var filled =
          mount.toBuilder().setSource(in(mount.getSource())).setTarget(in(mount.getTarget()));
      if (mount.hasVolumeOptions()) {
        var given = mount.getVolumeOptions();
        var options = filled.getVolumeOptionsBuilder().setSubpath(in(given.getSubpath()));
        given.getLabelsMap().forEach((key, value) -> options.putLabels(key, in(value)));
        given
            .getDriverConfig()
            .getOptionsMap()
            .forEach((key, value) -> options.getDriverConfigBuilder().putOptions(key, in(value)));
      }
      return filled.build();
    }

    List<String> in(List<String> texts) {
      return texts.stream().map(this::in).toList();
    }

    String in(String text) {
      if (!isTemplate(text) || room < 0) {
        return text;
      }
      try {
        var expanded = expand(text, context);
        room -= expanded.length();
        return room < 0 ? text : expanded;
      } catch (TemplateException unreadable) {
        // The text is a container's own template, or a template that another version accepted.
        return text;
      }
    }
  }
}
