package dev.skein.manager.dashboard;

import com.google.protobuf.Timestamp;
import dev.skein.common.text.LetterCase;
import dev.skein.common.text.Quantity;
import dev.skein.manager.query.ObjectView;
import dev.skein.manager.stack.RevisionDiff;
import dev.skein.model.node.NodePorts;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Fact;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// The settings of a service or a node in words. The object is redacted already.
final class SettingsText {
  /// The maximum number of values shown for each fact. The rest are only counted.
  private static final int VALUES_MAX = 100;

  /// The fields that only group settings.
  private static final Set<String> GROUPS = Set.of("TaskTemplate", "ContainerSpec", "EndpointSpec");

  /// The nested fields that have the same names as the service's own fields.
  private static final Map<String, String> NAMESAKES =
      Map.of("ContainerSpec.Labels", "ContainerLabels", "EndpointSpec.Mode", "EndpointMode");

  /// Matches the fields that a service's row already shows, and those that only Skein needs.
  private static final Pattern LEFT_OUT =
      Pattern.compile(
          "^Name$|^Mode\\.|^TaskTemplate\\.Placement\\.Platforms|(ForceUpdate|SecretID|ConfigID)$");

  private static final Pattern NEXT_WORD = Pattern.compile("(?<=[a-z])(?=[A-Z])");
  private static final Pattern UNIT = Pattern.compile("Nano(?=CPUs)|Bytes");

  private final List<Fact> facts = new ArrayList<>();

  private SettingsText() {}

  /// Returns the facts of a service, with all settings that differ from their defaults.
  static List<Fact> of(ClusterState state, Service service) {
    var sheet = new SettingsText();
    sheet.add("ID", service.getId());
    sheet.add("Created", service.getCreatedAt());
    sheet.add("Last run", service.getJobStatus().getLastExecution());
    sheet.add("Next run", ObjectView.service(service).getJobStatus().getNextExecution());
    // The values of each setting, by the key of their element.
    var settings = new TreeMap<String, Map<String, List<String>>>();
    for (var field :
        RevisionDiff.between(state, ServiceSpec.getDefaultInstance(), service.getSpec())) {
      if (!field.hasAfter() || LEFT_OUT.matcher(field.getPath()).find()) {
        continue;
      }
      var steps = new ArrayDeque<>(field.getStepsList());
      var group = "";
      while (steps.size() > 1 && GROUPS.contains(steps.getFirst())) {
        group = steps.removeFirst();
      }
      var name = steps.removeFirst();
      var key = !steps.isEmpty() && isKey(steps.getFirst()) ? words(steps.removeFirst()) : "";
      var values =
          settings
              .computeIfAbsent(
                  NAMESAKES.getOrDefault(group + "." + name, name), _ -> new TreeMap<>())
              .computeIfAbsent(key, _ -> new ArrayList<>());
      if (steps.isEmpty()) {
        values.add(field.getAfter());
      } else if (!field.getAfter().equals(key) || steps.getLast().equals("Source")) {
        var rest = String.join(" ", steps.stream().map(SettingsText::words).toList());
        values.add(rest + (isKey(steps.getLast()) ? "=" : " ") + field.getAfter());
      }
    }
    settings.forEach((name, elements) ->
        sheet.add(
            name.charAt(0) + words(name).substring(1),
            elements.entrySet().stream().flatMap(SettingsText::lines)));
    return sheet.facts;
  }

  private static boolean isKey(String step) {
    return step.startsWith("[");
  }

  /// Spells out a step of a path: `FailureAction` becomes `failure action`. A key is user text.
  private static String words(String step) {
    return isKey(step)
        ? step.substring(1, step.length() - 1)
        : LetterCase.lower(NEXT_WORD.matcher(UNIT.matcher(step).replaceAll("")).replaceAll(" "));
  }

  /// An element, such as a mount, has one line.
  private static Stream<String> lines(Map.Entry<String, List<String>> element) {
    var values = element.getValue();
    return element.getKey().isEmpty()
        ? values.stream()
        : Stream.of(element.getKey() + (values.isEmpty() ? "" : ": ") + String.join(", ", values));
  }

  /// Returns a VM's settings, including the defaults, which a service's settings leave out.
  static List<Fact> ofVm(TaskSpec task, boolean keepsDisk) {
    var hardware = Vms.filled(task.getVm(), Map.of());
    var sheet = new SettingsText();
    sheet.add("Size", VmText.size(hardware));
    sheet.add("Firmware", LetterCase.upper(Vms.name(hardware.getFirmware())));
    sheet.add("Secure Boot", hardware.getSecureBoot() ? "On" : "");
    sheet.add("TPM", hardware.getTpm() ? "2.0" : "");
    sheet.add("Machine type", hardware.getMachineType());
    sheet.add("CPU model", hardware.getCpuModel());
    sheet.add("Network card", Vms.name(hardware.getNetworkCard()));
    sheet.add("Disk bus", Vms.name(hardware.getDiskBus()));
    sheet.add("Disks", VmText.disks(task, keepsDisk));
    return sheet.facts;
  }

  static List<Fact> of(Node node) {
    var description = node.getDescription();
    var resources = description.getResources();
    var platform = description.getPlatform();
    var sheet = new SettingsText();
    sheet.add("ID", node.getId());
    sheet.add("Joined", node.getCreatedAt());
    sheet.add("Draining since", node.getDrainStartedAt());
    sheet.add("Address", node.getStatus().getAddr());
    sheet.add("Seen at", node.getStatus().getSeenAddr());
    sheet.add(
        "Encryption between nodes",
        switch (description.getTunnel().getPhase()) {
          case TUNNEL_PHASE_ON -> "on";
          case TUNNEL_PHASE_PREPARING -> "preparing";
          case TUNNEL_PHASE_OFF, UNRECOGNIZED -> "off";
        });
    sheet.add("Manager's address", node.getManagerStatus().getAddr());
    sheet.add(
        "Platform",
        description.hasPlatform() ? platform.getOs() + "/" + platform.getArchitecture() : "");
    sheet.add("CPUs", Quantity.cpus(resources.getNanoCpus()));
    sheet.add(
        "Memory", String.format(Locale.ROOT, "%.1f GiB", resources.getMemoryBytes() / 0x1p30));
    sheet.add("Virtual machines", VmText.of(description.getVm()));
    sheet.add("Version", description.getEngine().getEngineVersion());
    sheet.add("Certificate expires", node.getCertificateExpiresAt());
    var labels = new TreeMap<>(description.getEngine().getLabelsMap()).entrySet();
    sheet.add("Engine labels", labels.stream().map(each -> each.getKey() + ": " + each.getValue()));
    sheet.add(
        "Reserved ports",
        description.getHost().getReservedPortsList().stream().map(NodePorts::text).distinct());
    sheet.add(
        "Unavailable",
        description.getCapabilitiesList().stream()
            .filter(each -> !each.getAvailable())
            .map(each -> each.getName() + ": " + each.getReason()));
    return sheet.facts;
  }

  private void add(String name, Timestamp time) {
    add(name, time.getSeconds() == 0 ? "" : Instant.ofEpochSecond(time.getSeconds()).toString());
  }

  private void add(String name, String value) {
    add(name, Stream.of(value));
  }

  private void add(String name, Stream<String> values) {
    var all = values.filter(value -> !value.isEmpty()).toList();
    if (all.isEmpty()) {
      return;
    }
    var fact = Fact.newBuilder().setName(name);
    all.stream().limit(VALUES_MAX).map(ViewText::shortened).forEach(fact::addValues);
    if (all.size() > VALUES_MAX) {
      fact.addValues("and " + (all.size() - VALUES_MAX) + " more");
    }
    facts.add(fact.build());
  }
}
