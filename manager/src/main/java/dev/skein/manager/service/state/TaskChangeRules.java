package dev.skein.manager.service.state;

import dev.skein.common.text.LetterCase;
import dev.skein.common.time.Times;
import dev.skein.model.container.ContainerSettingRules;
import dev.skein.model.network.Networks;
import dev.skein.model.replica.Singletons;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.EndpointSpec;
import dev.skein.proto.v1.GenericResource;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.NetworkAttachmentConfig;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.ResourceRequirements;
import dev.skein.proto.v1.SecretReference;
import dev.skein.proto.v1.SecretVariable;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.SpecRevision;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.Ulimit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.function.Function;
import java.util.regex.Pattern;

/// Decides which changes of a service's spec need new tasks: changes that a task can notice,
/// however the spec is written, and changes of the resources it holds on its node.
///
/// | changed | new tasks |
/// |---|---|
/// | command, environment, directory, user, container labels, health check, way to stop | yes |
/// | limits and reservations, networks, endpoint | yes, as in Docker |
/// | counter of forced updates | yes |
/// | workload | only to or from `singleton`, because a task has its lease from its start |
/// | placement | only if a task may not stay on its node, as in Docker |
/// | restart policy | no: the managers apply the new one at once |
/// | a default written out, the order of variables, mounts, ulimits or hosts | no |
/// | the order of ports | only if the task or its health check uses the first |
/// | the spelling of a path or a DNS server, or whether a bind's source is created | no |
/// | the service's labels, replicas, update and rollback configuration | no |
public final class TaskChangeRules {
  private static final Pattern TRAILING_SLASHES = Pattern.compile("(?<=[^/])/+$");

  private static final Comparator<PortConfig> PORT_ORDER =
      Comparator.comparingInt(PortConfig::getPublishedPort)
          .thenComparingInt(PortConfig::getTargetPort)
          .thenComparing(PortConfig::getProtocol)
          .thenComparing(PortConfig::getPublishMode);

  private TaskChangeRules() {}

  /// Whether tasks of both revisions are the same, apart from their placement.
  public static boolean isSame(SpecRevision a, SpecRevision b) {
    return a.equals(b)
        || (a.getSingleton() == b.getSingleton()
            && content(a.getTask()).equals(content(b.getTask()))
            && endpoint(a).equals(endpoint(b)));
  }

  /// Whether a change of its spec gives a service a new revision.
  public static boolean isNewRevision(ServiceSpec before, ServiceSpec after) {
    if (revision(before).equals(revision(after))) {
      return false; // Spares a scaling the canonical forms.
    }
    return !before.getTaskTemplate().getPlacement().equals(after.getTaskTemplate().getPlacement())
        || !isSame(revision(before), revision(after));
  }

  /// Returns the parts of a spec that a revision keeps.
  public static SpecRevision revision(ServiceSpec spec) {
    return SpecRevision.newBuilder()
        .setTask(spec.getTaskTemplate())
        .setEndpoint(spec.getEndpointSpec())
        .setSingleton(Singletons.isDeclared(spec))
        .build();
  }

  /// Returns the part of the spec that a task sees, in canonical form.
  private static TaskSpec content(TaskSpec spec) {
    var runtime = RuntimeKind.of(spec);
    var networks = new ArrayList<>(spec.getNetworksList());
    // Beside a LAN, the first network decides the default route.
    if (networks.stream().noneMatch(NetworkAttachmentConfig::hasLan)) {
      networks.sort(Comparator.comparing(NetworkAttachmentConfig::getTarget));
    }
    return spec.toBuilder()
        .clearPlacement()
        .clearRestartPolicy()
        .clearNetworks()
        .addAllNetworks(networks)
        .setRuntime(runtime.id())
        .setContainerSpec(
            (runtime.hasImage()
                    ? withImage(spec.getContainerSpec())
                    : withoutImage(spec.getContainerSpec()))
                .toBuilder().setStopGracePeriod(Times.proto(Defaults.stopGracePeriod(spec))))
        .setResources(content(spec.getResources()))
        .build();
  }

  /// An image may say how its containers are stopped and checked where the spec does not.
  private static ContainerSpec withImage(ContainerSpec spec) {
    var content =
        spec.toBuilder()
            .clearEnv()
            .addAllEnv(environment(spec.getEnvList()))
            .clearSecretEnv()
            .addAllSecretEnv(sorted(spec.getSecretEnvList(), SecretVariable::getName))
            .clearMounts()
            .addAllMounts(
                sorted(
                    spec.getMountsList().stream().map(TaskChangeRules::content).toList(),
                    MountSpec::getTarget))
            .clearUlimits()
            .addAllUlimits(sorted(spec.getUlimitsList(), Ulimit::getName))
            .clearHosts()
            .addAllHosts(sorted(spec.getHostsList(), line -> line));
    ContainerSettingRules.normalizeAddresses(content);
    // Docker's client lists secrets and configs in no fixed order.
    var secrets = spec.getSecretsList().stream().map(TaskChangeRules::content).toList();
    content.clearSecrets().addAllSecrets(sorted(secrets, each -> each.getFile().getName()));
    content
        .clearConfigs()
        .addAllConfigs(sorted(spec.getConfigsList(), each -> each.getFile().getName()));
    if (Defaults.hasHealthcheck(spec)) {
      content.setHealthcheck(Defaults.healthcheck(spec.getHealthcheck()));
    } else if (spec.getHealthcheck().getSerializedSize() == 0) {
      content.clearHealthcheck();
    }
    return content.build();
  }

  /// Compose files and Docker's stack files write the same mount in different ways.
  private static MountSpec content(MountSpec mount) {
    var content =
        mount.toBuilder().setTarget(path(mount.getTarget())).setSource(path(mount.getSource()));
    var bind = mount.getBindOptions().toBuilder().clearCreateMountpoint().build();
    if (mount.getVolumeOptions().getSerializedSize() == 0) {
      content.clearVolumeOptions();
    }
    if (mount.getTmpfsOptions().getSerializedSize() == 0) {
      content.clearTmpfsOptions();
    }
    return (bind.getSerializedSize() == 0
            ? content.clearBindOptions()
            : content.setBindOptions(bind))
        .build();
  }

  private static String path(String written) {
    return TRAILING_SLASHES.matcher(written).replaceAll("");
  }

  private static SecretReference content(SecretReference secret) {
    var content = secret.toBuilder();
    var name = secret.getFile().getName();
    content.getFileBuilder().setName(name.startsWith("/") ? name : "/run/secrets/" + name);
    return content.build();
  }

  private static <T> List<T> sorted(List<T> all, Function<T, String> key) {
    return all.stream().sorted(Comparator.comparing(key)).toList();
  }

  private static ContainerSpec withoutImage(ContainerSpec spec) {
    var content =
        withImage(spec).toBuilder()
            .clearImage()
            .clearCommand()
            .addAllCommand(spec.getCommandList())
            .addAllCommand(spec.getArgsList())
            .clearArgs()
            .setStopSignal(signal(Defaults.stopSignal(spec)))
            // A process has its files below a directory of its own, as their targets are written.
            .clearSecrets()
            .addAllSecrets(sorted(spec.getSecretsList(), each -> each.getFile().getName()));
    return Defaults.hasHealthcheck(spec) ? content.build() : content.clearHealthcheck().build();
  }

  /// Normalizes the name of a signal, for example to `SIGTERM`.
  private static String signal(String written) {
    var name = LetterCase.upper(written);
    return name.startsWith("SIG") || Character.isDigit(name.charAt(0)) ? name : "SIG" + name;
  }

  /// A later variable overrides an earlier one of the same name.
  private static List<String> environment(List<String> variables) {
    var byName = new LinkedHashMap<String, String>();
    for (var variable : variables) {
      var equals = variable.indexOf('=');
      byName.put(equals < 0 ? variable : variable.substring(0, equals), variable);
    }
    return byName.values().stream().sorted().toList();
  }

  private static ResourceRequirements content(ResourceRequirements resources) {
    var reserved = resources.getReservations();
    var generic = new ArrayList<>(reserved.getGenericResourcesList());
    generic.sort(
        Comparator.comparing((GenericResource each) -> each.getDiscreteResourceSpec().getKind())
            .thenComparing(each -> each.getNamedResourceSpec().getKind())
            .thenComparing(each -> each.getNamedResourceSpec().getValue()));
    return ResourceRequirements.newBuilder()
        .setLimits(resources.getLimits())
        .setReservations(
            reserved.toBuilder().clearGenericResources().addAllGenericResources(generic))
        .build();
  }

  /// Each version of Docker's client sorts the ports in its own way.
  private static EndpointSpec endpoint(SpecRevision revision) {
    var endpoint = revision.getEndpoint();
    var ports =
        new ArrayList<>(endpoint.getPortsList().stream().map(TaskChangeRules::content).toList());
    if (!usesFirstPort(revision.getTask())) {
      ports.sort(PORT_ORDER);
    }
    return Defaults.endpoint(endpoint).toBuilder().clearPorts().addAllPorts(ports).build();
  }

  /// Whether a task needs its first port for the variable `PORT`, or for a probe that names no
  /// port.
  public static boolean usesFirstPort(TaskSpec task) {
    var test = task.getContainerSpec().getHealthcheck().getTestList();
    return !RuntimeKind.of(task).hasImage()
        || Networks.joins(task, Networks.HOST)
        || (!test.isEmpty() && List.of("HTTP", "TCP").contains(test.getFirst()));
  }

  private static PortConfig content(PortConfig port) {
    // Options concern only the mesh, so changing them replaces no task.
    return ServicePorts.explicit(ServicePorts.forTask(port)).clearOptions().build();
  }
}
