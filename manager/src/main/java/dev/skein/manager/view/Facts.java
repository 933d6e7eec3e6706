package dev.skein.manager.view;

import com.google.protobuf.Message;
import com.google.protobuf.Timestamp;
import dev.skein.manager.fact.Endpoints;
import dev.skein.manager.query.ObjectView;
import dev.skein.manager.stack.Differences;
import dev.skein.model.Features;
import dev.skein.model.FileReference;
import dev.skein.model.LetterCase;
import dev.skein.model.Mounts;
import dev.skein.model.Ports;
import dev.skein.model.Quantity;
import dev.skein.model.RouteText;
import dev.skein.model.RuntimeKind;
import dev.skein.model.SpecDefaults;
import dev.skein.model.Times;
import dev.skein.proto.v1.EndpointMode;
import dev.skein.proto.v1.Fact;
import dev.skein.proto.v1.GenericResource;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.NetworkAttachmentConfig;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Service;
import dev.skein.state.ClusterState;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// The settings of a service or a node in words. The object is redacted already.
final class Facts {
  /// Of each fact; the rest are counted.
  private static final int VALUES_MAX = 100;

  private static final Pattern NEXT_WORD = Pattern.compile("(?<=[a-z])(?=[A-Z])|\\.");
  private static final Pattern UNIT = Pattern.compile("Nano(?=CPUs)|Bytes");

  private final List<Fact> facts = new ArrayList<>();

  private Facts() {}

  static List<Fact> of(ClusterState state, Service service) {
    var spec = SpecDefaults.inserted(Differences.withNetworkNames(state, service.getSpec()));
    var task = spec.getTaskTemplate();
    var container = task.getContainerSpec();
    var sheet = new Facts();
    sheet.add("ID", service.getId());
    sheet.add("Created", time(service.getCreatedAt()));
    sheet.add("Image", RuntimeKind.of(task).hasImage() ? container.getImage() : "");
    sheet.add(
        "Command",
        String.join(
            " ",
            Stream.concat(container.getCommandList().stream(), container.getArgsList().stream())
                .toList()));
    sheet.add("Variables", container.getEnvList().stream());
    sheet.add("Ports", service.getEndpoint().getPortsList().stream().map(Facts::portWithOptions));
    sheet.add("Routes", spec.getRoutesList().stream().map(RouteText::format));
    sheet.add("Networks", task.getNetworksList().stream().map(NetworkAttachmentConfig::getTarget));
    sheet.add("Mounts", container.getMountsList().stream().map(Facts::mount));
    var files = FileReference.of(task);
    sheet.add("Secrets", files.stream().filter(FileReference::secret).map(Facts::file));
    sheet.add("Configs", files.stream().filter(file -> !file.secret()).map(Facts::file));
    sheet.add("Resources", settings(task.getResources()));
    sheet.add("Constraints", task.getPlacement().getConstraintsList().stream());
    sheet.add(
        "Placement",
        settings(task.getPlacement().toBuilder().clearConstraints().clearPlatforms().build()));
    sheet.add("Autoscaling", settings(spec.getAutoscale()));
    sheet.add("Schedule", settings(spec.getSchedule()));
    var job = ObjectView.service(service).getJobStatus();
    sheet.add("Last run", job.hasLastExecution() ? time(job.getLastExecution()) : "");
    sheet.add("Next run", job.hasNextExecution() ? time(job.getNextExecution()) : "");
    sheet.add("Job", settings(spec.getMode().getReplicatedJob()));
    sheet.add("Health check", settings(container.getHealthcheck()));
    sheet.add("Restarts", settings(task.getRestartPolicy()));
    sheet.add("Updates", settings(spec.getUpdateConfig()));
    sheet.add("Rollbacks", settings(spec.getRollbackConfig()));
    sheet.add("Log driver", settings(task.getLogDriver()));
    sheet.add("Labels", pairs(spec.getLabelsMap()));
    var rest =
        container.toBuilder()
            .clearImage()
            .clearCommand()
            .clearArgs()
            .clearEnv()
            .clearMounts()
            .clearSecrets()
            .clearConfigs()
            .clearHealthcheck();
    var others =
        Stream.of(
            spec.hasMaxUnavailable() ? "max unavailable: " + spec.getMaxUnavailable() : "",
            spec.getVolumeRoaming() ? "volume roaming: true" : "",
            spec.getEndpointSpec().getMode() == EndpointMode.ENDPOINT_MODE_DNSRR
                ? "endpoint mode: dnsrr"
                : "");
    sheet.add("Other settings", Stream.concat(others, settings(rest.build())));
    return sheet.facts;
  }

  static List<Fact> of(Node node) {
    var description = node.getDescription();
    var resources = description.getResources();
    var platform = description.getPlatform();
    var sheet = new Facts();
    sheet.add("ID", node.getId());
    sheet.add("Host name", description.getHostname());
    sheet.add("Joined", time(node.getCreatedAt()));
    sheet.add("Message", node.getStatus().getMessage());
    sheet.add("Draining since", node.hasDrainStartedAt() ? time(node.getDrainStartedAt()) : "");
    sheet.add("Address", node.getStatus().getAddr());
    sheet.add("Manager's address", node.getManagerStatus().getAddr());
    sheet.add(
        "Platform",
        description.hasPlatform() ? platform.getOs() + "/" + platform.getArchitecture() : "");
    sheet.add("CPUs", Quantity.cpus(resources.getNanoCpus()));
    sheet.add(
        "Memory", String.format(Locale.ROOT, "%.1f GiB", resources.getMemoryBytes() / 0x1p30));
    sheet.add(
        "Generic resources", resources.getGenericResourcesList().stream().map(Facts::resource));
    sheet.add("Version", description.getEngine().getEngineVersion());
    sheet.add("Feature level", Integer.toString(Features.level(node)));
    sheet.add(
        "Certificate expires",
        node.hasCertificateExpiresAt() ? time(node.getCertificateExpiresAt()) : "");
    sheet.add("Engine labels", pairs(description.getEngine().getLabelsMap()));
    sheet.add(
        "Unavailable",
        description.getCapabilitiesList().stream()
            .filter(each -> !each.getAvailable())
            .map(each -> each.getName() + ": " + each.getReason()));
    return sheet.facts;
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
    all.stream().limit(VALUES_MAX).map(Words::shortened).forEach(fact::addValues);
    if (all.size() > VALUES_MAX) {
      fact.addValues("and " + (all.size() - VALUES_MAX) + " more");
    }
    facts.add(fact.build());
  }

  /// Each field that is set, as in `failure action: pause`.
  private static Stream<String> settings(Message message) {
    return Differences.fields(message).stream()
        .map(
            field -> {
              var parts = field.getPath().split("(?=\\[)", 2);
              var words = NEXT_WORD.matcher(UNIT.matcher(parts[0]).replaceAll("")).replaceAll(" ");
              return LetterCase.lower(words)
                  + (parts.length == 2 ? parts[1] : "")
                  + ": "
                  + field.getAfter();
            });
  }

  /// As in `service ls`: `*:8080->80/tcp`.
  static String port(PortConfig port) {
    var address = port.getHostAddr();
    var where = address.isEmpty() ? "*" : address.contains(":") ? "[" + address + "]" : address;
    return where
        + ":"
        + port.getPublishedPort()
        + "->"
        + Ports.text(Ports.protocol(port), port.getTargetPort());
  }

  private static String portWithOptions(PortConfig port) {
    var options = settings(port.getOptions()).map(option -> ", " + option);
    return port(port)
        + (Endpoints.isHostMode(port) ? ", host mode" : "")
        + String.join("", options.toList());
  }

  private static String mount(MountSpec mount) {
    var type = LetterCase.lower(Mounts.type(mount).name().substring("MOUNT_TYPE_".length()));
    return (type + " " + mount.getSource()).strip()
        + " at "
        + mount.getTarget()
        + (mount.getReadOnly() ? ", read-only" : "");
  }

  private static String file(FileReference file) {
    return file.name() + " as " + file.file().getName();
  }

  private static String resource(GenericResource resource) {
    var named = resource.getNamedResourceSpec();
    var discrete = resource.getDiscreteResourceSpec();
    return resource.hasNamedResourceSpec()
        ? named.getKind() + "=" + named.getValue()
        : discrete.getKind() + "=" + discrete.getValue();
  }

  private static Stream<String> pairs(Map<String, String> map) {
    return new TreeMap<>(map)
        .entrySet().stream().map(pair -> pair.getKey() + "=" + pair.getValue());
  }

  private static String time(Timestamp time) {
    return Times.instant(time).truncatedTo(ChronoUnit.SECONDS).toString();
  }
}
