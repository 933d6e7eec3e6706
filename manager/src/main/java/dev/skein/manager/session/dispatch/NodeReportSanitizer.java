package dev.skein.manager.session.dispatch;

import com.google.protobuf.ByteString;
import dev.skein.common.net.NumericAddress;
import dev.skein.common.time.Times;
import dev.skein.manager.session.feed.ReportSanitizer;
import dev.skein.manager.vm.session.VmReportSanitizer;
import dev.skein.manager.volume.session.VolumeReportSanitizer;
import dev.skein.model.code.ReleasedSentences;
import dev.skein.model.network.ContainerExceptions;
import dev.skein.model.network.Lans;
import dev.skein.model.node.NodeConditions;
import dev.skein.proto.v1.Capability;
import dev.skein.proto.v1.ContainerNetwork;
import dev.skein.proto.v1.ContainerStatus;
import dev.skein.proto.v1.DiscreteGenericResource;
import dev.skein.proto.v1.EngineDescription;
import dev.skein.proto.v1.GenericResource;
import dev.skein.proto.v1.Health;
import dev.skein.proto.v1.HealthState;
import dev.skein.proto.v1.ImageFetchResult;
import dev.skein.proto.v1.NamedGenericResource;
import dev.skein.proto.v1.NodeAilment;
import dev.skein.proto.v1.NodeBoot;
import dev.skein.proto.v1.NodeChecks;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeFirewall.PortSpan;
import dev.skein.proto.v1.NodeInterface;
import dev.skein.proto.v1.NodePart;
import dev.skein.proto.v1.NodeTunnel;
import dev.skein.proto.v1.Platform;
import dev.skein.proto.v1.Resources;
import dev.skein.proto.v1.RouteProbe;
import dev.skein.proto.v1.RouteProbeResult;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.TaskStatus;
import dev.skein.proto.v1.TaskStatusUpdate;
import dev.skein.proto.v1.TunnelPhase;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Validates and limits a node's description and the statuses of its tasks, by the rules of
/// [ReportSanitizer].
record NodeReportSanitizer(ReportSanitizer intake) {
  /// Maximum characters of a health check's output.
  static final int PROBE_CHARS = 1_024;

  /// Maximum count of a generic resource, as in the daemon's option.
  static final long COUNT = 999_999_999_999_999_999L;

  /// Room for the two roots of a rotation.
  private static final int ROOTS_CHARS = 2_048;

  private static final int FORMER_NODES = 8;
  private static final int LISTENING_PORTS = 8;
  private static final int PEERS = 16;
  private static final int PORT_SPANS = 256;
  private static final int WIREGUARD_KEY_BYTES = 32;

  // ---- Node descriptions

  NodeDescription description(NodeDescription told) {
    var taken =
        NodeDescription.newBuilder()
            .setHostname(
                intake.line("host name", told.getHostname(), ReportSanitizer.HOSTNAME_CHARS));
    if (told.hasPlatform()) {
      taken.setPlatform(
          Platform.newBuilder()
              .setArchitecture(
                  intake.line(
                      "architecture",
                      told.getPlatform().getArchitecture(),
                      ReportSanitizer.WORD_CHARS))
              .setOs(
                  intake.line(
                      "operating system", told.getPlatform().getOs(), ReportSanitizer.WORD_CHARS)));
    }
    if (told.hasResources()) {
      taken.setResources(resources(told.getResources()));
    }
    if (told.hasEngine()) {
      taken.setEngine(engine(told.getEngine()));
    }
    if (told.hasTlsInfo()) {
      taken
          .getTlsInfoBuilder()
          .setTrustRoot(
              intake.text("root certificates", told.getTlsInfo().getTrustRoot(), ROOTS_CHARS));
    }
    taken.setMaxTasks((int) intake.amount("tasks", told.getMaxTasks()));
    taken.setFeatureLevel((int) intake.amount("feature level", told.getFeatureLevel()));
    taken.addAllCapabilities(
        intake.some(
            "capabilities", told.getCapabilitiesList(), this::capability, Capability::getName));
    told.getFormerNodeIdsList().stream()
        .filter(ReportSanitizer::isWord)
        .limit(FORMER_NODES)
        .forEach(taken::addFormerNodeIds);
    if (told.hasVm()) {
      taken.setVm(VmReportSanitizer.support(intake, told.getVm()));
    }
    if (told.hasVolumes()) {
      taken.setVolumes(VolumeReportSanitizer.names(told.getVolumes()));
    }
    if (told.hasShares()) {
      taken.setShares(VolumeReportSanitizer.shares(told.getShares()));
    }
    taken.addAllOutdatedVolumes(VolumeReportSanitizer.anonymous(told.getOutdatedVolumesList()));
    taken.addAllKeptDisks(VmReportSanitizer.disks(intake, told.getKeptDisksList()));
    if (told.hasProxyOutage()) {
      var outage = told.getProxyOutage();
      taken
          .getProxyOutageBuilder()
          .setReason(intake.line("reason", outage.getReason(), ReportSanitizer.WORD_CHARS))
          .setOverdue(outage.getOverdue());
    }
    if (told.hasTunnel()) {
      taken.setTunnel(tunnel(told.getTunnel()));
    }
    if (told.hasFirewall()) {
      taken
          .getFirewallBuilder()
          .addAllBypassed(spans(told.getFirewall().getBypassedList()))
          .addAllDecidedTargets(spans(told.getFirewall().getDecidedTargetsList()))
          .addAllClosedToProxy(spans(told.getFirewall().getClosedToProxyList()))
          .setForbidden(told.getFirewall().getForbidden());
    }
    told.getUnconfirmedContainersList().stream()
        .filter(each -> each.getId().matches("\\w{1,64}"))
        .filter(each -> each.getName().matches("[\\w.-]{1,128}"))
        .limit(ContainerExceptions.REPORTED_MAX)
        .forEach(each ->
            taken
                .addUnconfirmedContainersBuilder()
                .setId(each.getId())
                .setName(each.getName())
                .setExempt(each.getExempt())
                .setPublishes(each.getPublishes()));
    if (told.hasHostFirewall()) {
      taken.setHostFirewall(HostFirewallSanitizer.sanitize(told.getHostFirewall()));
    }
    if (told.hasBoot()) {
      taken.setBoot(boot(told.getBoot()));
    }
    if (told.hasFloating()) {
      var floating = told.getFloating();
      taken
          .getFloatingBuilder()
          .setAddress(intake.line("address", floating.getAddress(), ReportSanitizer.WORD_CHARS))
          .setHeld(floating.getHeld())
          .setRefusal(intake.line("reason", floating.getRefusal(), ReportSanitizer.WORD_CHARS));
    }
    if (told.hasChecks()) {
      taken.setChecks(checks(told.getChecks()));
    }
    taken.setHasRounds(told.getHasRounds());
    if (told.hasVolumeRoom()) {
      taken.setVolumeRoom(Math.max(0, told.getVolumeRoom()));
    }
    if (told.hasHost()) {
      taken.setHost(HostReportSanitizer.host(intake, told.getHost()));
    }
    networks(told, taken);
    return taken.build();
  }

  /// A node may judge only its own disk and runtime.
  private NodeChecks checks(NodeChecks told) {
    var taken =
        NodeChecks.newBuilder()
            .addAllSilentPeers(addresses(told.getSilentPeersList()))
            .addAllLossyPeers(addresses(told.getLossyPeersList()));
    for (var part : List.of(NodePart.NODE_PART_DISK, NodePart.NODE_PART_RUNTIME)) {
      told.getConditionsList().stream()
          .filter(each -> each.getType() == part && each.getReason() != NodeAilment.UNRECOGNIZED)
          .findFirst()
          .map(each ->
              NodeConditions.of(
                      part,
                      each.getReason(),
                      intake.line("condition", each.getMessage(), ReportSanitizer.WORD_CHARS))
                  .toBuilder()
                  .setSecondDisk(each.getSecondDisk())
                  .build())
          .ifPresent(taken::addConditions);
    }
    return taken.build();
  }

  private static List<String> addresses(List<String> told) {
    return told.stream()
        .filter(each -> NumericAddress.parse(each).isPresent())
        .distinct()
        .limit(PEERS)
        .toList();
  }

  private static List<PortSpan> spans(List<PortSpan> told) {
    return told.stream()
        .filter(span -> span.getProtocol().matches("tcp|udp|sctp"))
        .limit(PORT_SPANS)
        .map(span ->
            PortSpan.newBuilder()
                .setProtocol(span.getProtocol())
                .setFirst(span.getFirst())
                .setLast(span.getLast())
                .build())
        .toList();
  }

  private NodeTunnel tunnel(NodeTunnel told) {
    return NodeTunnel.newBuilder()
        .setKey(key(told.getKey()))
        .setNextKey(key(told.getNextKey()))
        .setPhaseValue(told.getPhase() == TunnelPhase.UNRECOGNIZED ? 0 : told.getPhaseValue())
        .setError(intake.line("error", told.getError(), ReportSanitizer.TEXT_CHARS))
        .addAllUnreachedNodeIds(peers(told.getUnreachedNodeIdsList()))
        .addAllRelayedNodeIds(peers(told.getRelayedNodeIdsList()))
        .setMtu((int) intake.amount("MTU", told.getMtu()))
        .build();
  }

  private static List<String> peers(List<String> ids) {
    return ids.stream().filter(ReportSanitizer::isWord).distinct().limit(PEERS).toList();
  }

  private ByteString key(ByteString told) {
    if (told.isEmpty() || told.size() == WIREGUARD_KEY_BYTES) {
      return told;
    }
    intake.remark("a WireGuard key of %d bytes", told.size());
    return ByteString.EMPTY;
  }

  private NodeBoot.Builder boot(NodeBoot told) {
    return NodeBoot.newBuilder()
        .setId(intake.line("boot id", told.getId(), ReportSanitizer.WORD_CHARS))
        .setRefusal(intake.line("reason", told.getRefusal(), ReportSanitizer.TEXT_CHARS))
        .setFailedRebootId(intake.line("id", told.getFailedRebootId(), ReportSanitizer.WORD_CHARS))
        .setFailure(intake.line("error", told.getFailure(), ReportSanitizer.TEXT_CHARS));
  }

  /// Other nodes put these values into their kernels and name servers.
  private void networks(NodeDescription told, NodeDescription.Builder taken) {
    var address =
        NumericAddress.parse(
            intake.line("data path address", told.getDataPathAddr(), ReportSanitizer.WORD_CHARS));
    if (address.isPresent()) {
      taken.setDataPathAddr(address.get().getHostAddress());
    } else if (!told.getDataPathAddr().isEmpty()) {
      intake.remark("a data path address that is no IP address");
    }
    taken.setWireguardKey(key(told.getWireguardKey()));
    taken.addAllContainerNetworks(
        intake.some(
            "networks of containers",
            told.getContainerNetworksList(),
            NodeReportSanitizer::container,
            each -> each));
    told.getInterfacesList().stream()
        .filter(each -> ReportSanitizer.isWord(each.getName()))
        .limit(Lans.INTERFACES_MAX)
        .map(each ->
            NodeInterface.newBuilder()
                .setName(each.getName())
                .setBridge(each.getBridge())
                .setNoCarrier(each.getNoCarrier()))
        .forEach(taken::addInterfaces);
  }

  private static @Nullable ContainerNetwork container(ContainerNetwork told) {
    // No task has such an id, so a container can't pose as a task.
    return told.getContainerId().matches("[0-9a-f]{64}") && ReportSanitizer.isWord(told.getTarget())
        ? ContainerNetwork.newBuilder()
            .setContainerId(told.getContainerId())
            .setTarget(told.getTarget())
            .addAllNames(told.getNamesList())
            .build()
        : null;
  }

  private Resources resources(Resources told) {
    return Resources.newBuilder()
        .setNanoCpus(intake.amount("CPUs", told.getNanoCpus()))
        .setMemoryBytes(intake.amount("memory", told.getMemoryBytes()))
        .addAllGenericResources(
            intake.some(
                "generic resources",
                told.getGenericResourcesList(),
                NodeReportSanitizer::generic,
                // Keep one count per kind and one entry per name, so that sums can't overflow.
                each ->
                    each.hasDiscreteResourceSpec()
                        ? each.getDiscreteResourceSpec().getKind()
                        : each.getNamedResourceSpec()))
        .build();
  }

  private static @Nullable GenericResource generic(GenericResource told) {
    return switch (told.getResourceCase()) {
      case NAMED_RESOURCE_SPEC -> {
        var named = told.getNamedResourceSpec();
        yield ReportSanitizer.isWord(named.getKind()) && ReportSanitizer.isWord(named.getValue())
            ? GenericResource.newBuilder()
                .setNamedResourceSpec(
                    NamedGenericResource.newBuilder()
                        .setKind(named.getKind())
                        .setValue(named.getValue()))
                .build()
            : null;
      }
      case DISCRETE_RESOURCE_SPEC -> {
        var discrete = told.getDiscreteResourceSpec();
        yield ReportSanitizer.isWord(discrete.getKind())
                && discrete.getValue() >= 0
                && discrete.getValue() <= COUNT
            ? GenericResource.newBuilder()
                .setDiscreteResourceSpec(
                    DiscreteGenericResource.newBuilder()
                        .setKind(discrete.getKind())
                        .setValue(discrete.getValue()))
                .build()
            : null;
      }
      case RESOURCE_NOT_SET -> null;
    };
  }

  /// Drops oversized labels instead of truncating them: tasks are placed by their values.
  private EngineDescription engine(EngineDescription told) {
    var taken =
        EngineDescription.newBuilder()
            .setEngineVersion(
                intake.line("version", told.getEngineVersion(), ReportSanitizer.WORD_CHARS));
    var bytes = 0;
    var left = 0;
    for (var label : new TreeMap<>(told.getLabelsMap()).entrySet()) {
      var size = (label.getKey() + label.getValue()).getBytes(StandardCharsets.UTF_8).length;
      if (!ReportSanitizer.isWord(label.getKey())
          || label.getValue().length() > ReportSanitizer.TEXT_CHARS
          || !ReportSanitizer.isPrintable(label.getValue(), false)
          || taken.getLabelsCount() == ReportSanitizer.ITEMS
          || bytes + size > ReportSanitizer.LIST_BYTES) {
        left++;
      } else {
        bytes += size;
        taken.putLabels(label.getKey(), label.getValue());
      }
    }
    intake.remarkLeft("labels", left, told.getLabelsCount());
    return taken.build();
  }

  private Capability capability(Capability told) {
    return Capability.newBuilder()
        .setName(intake.line("capability", told.getName(), ReportSanitizer.WORD_CHARS))
        .setAvailable(told.getAvailable())
        .setReason(intake.line("reason", told.getReason(), ReportSanitizer.TEXT_CHARS))
        .build();
  }

  // ---- Task statuses

  /// Returns the update's sanitized status with the update's code. If that code is absent or
  /// unknown, it is derived from the error: release 0.9.0 loses the codes of tasks in its journal.
  @Nullable TaskStatus status(TaskStatusUpdate update) {
    var status = status(update.getStatus());
    if (status == null) {
      return null;
    }
    var reported = status.toBuilder().setErrCodeValue(update.getErrCodeValue()).build();
    return reported.toBuilder().setErrCode(ReleasedSentences.codeOf(reported)).build();
  }

  /// Returns the sanitized status, or null if this version does not know the state.
  @Nullable TaskStatus status(TaskStatus told) {
    if (told.getState() == TaskState.UNRECOGNIZED) {
      intake.remark("a task in state %d, which there is not", told.getStateValue());
      return null;
    }
    var taken =
        TaskStatus.newBuilder()
            .setState(told.getState())
            .setMessage(intake.text("message", told.getMessage(), ReportSanitizer.TEXT_CHARS))
            .setErr(intake.text("error", told.getErr(), ReportSanitizer.TEXT_CHARS));
    if (told.hasTimestamp()) {
      if (ReportSanitizer.isTime(told.getTimestamp())) {
        taken.setTimestamp(Times.timestamp(Times.instant(told.getTimestamp())));
      } else {
        intake.remark("a time of %d s", told.getTimestamp().getSeconds());
      }
    }
    if (told.hasContainerStatus()) {
      var container = told.getContainerStatus();
      taken.setContainerStatus(
          ContainerStatus.newBuilder()
              .setContainerId(
                  intake.line(
                      "container id", container.getContainerId(), ReportSanitizer.WORD_CHARS))
              .setPid(container.getPid())
              .setExitCode(container.getExitCode()));
    }
    if (told.hasHealth()) {
      var health = told.getHealth();
      taken.setHealth(
          Health.newBuilder()
              .setStatus(
                  health.getStatus() == HealthState.UNRECOGNIZED
                      ? HealthState.HEALTH_STATE_UNSPECIFIED
                      : health.getStatus())
              .setFailingStreak(intake.amount("failing streak", health.getFailingStreak()))
              .setOutput(intake.text("probe's output", health.getOutput(), PROBE_CHARS)));
    }
    if (told.hasVm()) {
      taken.setVm(VmReportSanitizer.status(intake, told.getVm()));
    }
    if (told.hasGuest()) {
      taken.setGuest(VmReportSanitizer.guest(intake, told.getGuest()));
    }
    taken.addAllWrittenVolumes(VolumeReportSanitizer.anonymous(told.getWrittenVolumesList()));
    if (told.hasNextImages()) {
      taken.setNextImages(fetchResult(told.getNextImages()));
    }
    taken.addAllRouteProbes(
        intake.some("probes", told.getRouteProbesList(), NodeReportSanitizer::probe, each -> each));
    return taken.addAllPorts(intake.ports(told.getPortsList())).build();
  }

  private ImageFetchResult.Builder fetchResult(ImageFetchResult told) {
    var taken =
        ImageFetchResult.newBuilder()
            .setErr(intake.text("error", told.getErr(), ReportSanitizer.TEXT_CHARS));
    if (ReportSanitizer.isTime(told.getUpdateStartedAt())) {
      taken.setUpdateStartedAt(Times.timestamp(Times.instant(told.getUpdateStartedAt())));
    }
    return taken;
  }

  private static @Nullable RouteProbe probe(RouteProbe told) {
    if (told.getResult() == RouteProbeResult.UNRECOGNIZED || told.getResultValue() == 0) {
      return null;
    }
    var taken = RouteProbe.newBuilder().setPort(told.getPort()).setTls(told.getTls());
    told.getListeningList().stream().limit(LISTENING_PORTS).forEach(taken::addListening);
    told.getLoopbackList().stream().limit(LISTENING_PORTS).forEach(taken::addLoopback);
    return taken.setResult(told.getResult()).setAssignedPort(told.getAssignedPort()).build();
  }
}
