package dev.skein.manager.service.admission;

import static dev.skein.manager.rpc.Rejection.exhausted;
import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.common.time.Times;
import dev.skein.manager.mutation.DurationRules;
import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.route.admission.RouteRules;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.cron.CronException;
import dev.skein.manager.service.cron.CronSchedule;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.service.state.TemplateExpander;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.singleton.admission.SingletonRules;
import dev.skein.manager.volume.admission.StandbyRules;
import dev.skein.manager.volume.admission.VolumeBackupRules;
import dev.skein.model.network.FirewallExceptions;
import dev.skein.model.network.Ports;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.ManualJobs;
import dev.skein.model.service.Mode;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.EndpointMode;
import dev.skein.proto.v1.EndpointSpec;
import dev.skein.proto.v1.FailureAction;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.ScheduleConcurrency;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.UpdateConfig;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.template.TemplateException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.regex.Pattern;

/// Validates service specs without looking at the cluster. Messages follow SwarmKit's where they
/// exist.
final class ServiceSpecRules {
  private static final Duration RUN_TIMEOUT_MIN = Duration.ofSeconds(1);
  private static final Duration RUN_TIMEOUT_MAX = Duration.ofDays(365);

  private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9]+(?:[a-zA-Z0-9-_]*[a-zA-Z0-9])?");
  private static final int PORT_MAX = 65_535;

  private ServiceSpecRules() {}

  /// @throws Rejection naming the first problem
  static void check(ServiceSpec spec) throws Rejection {
    if (spec.getSerializedSize() > SpecLimits.SPEC_BYTES) {
      throw exhausted(
          "the service's spec of %d bytes exceeds the limit of %d",
          spec.getSerializedSize(), SpecLimits.SPEC_BYTES);
    }
    checkName(spec.getName());
    SpecLimits.checkLabels("service", spec.getLabelsMap());
    checkMode(spec);
    TaskSpecRules.check(spec.getTaskTemplate());
    checkTemplates(spec);
    ContainerRules.check(spec);
    WorkloadRules.check(spec);
    SingletonRules.check(spec);
    HealthcheckRules.check(spec);
    if (spec.hasUpdateConfig()) {
      checkUpdate("update", spec.getUpdateConfig());
    }
    if (spec.hasRollbackConfig()) {
      checkUpdate("rollback", spec.getRollbackConfig());
    }
    checkEndpoint(spec.getEndpointSpec());
    RouteRules.check(spec);
    Rejection.validate(
        "TaskFirewallAllow",
        () -> spec.getTaskFirewallAllowList().forEach(FirewallExceptions::checked));
    if (spec.hasAutoscale()) {
      AutoscaleRules.check(spec);
    }
    if (spec.hasVolumeBackup()) {
      VolumeBackupRules.check(spec);
    }
    if (spec.hasStandby()) {
      StandbyRules.check(spec);
    }
  }

  private static void checkTemplates(ServiceSpec spec) throws Rejection {
    try {
      var container = spec.getTaskTemplate().getContainerSpec();
      TemplateExpander.check(
          RuntimeKind.of(spec.getTaskTemplate()).hasImage()
              ? TemplateExpander.withoutForeignArguments(container)
              : container,
          spec.getLabelsMap());
    } catch (TemplateException wrong) {
      throw invalid("ContainerSpec: %s", String.valueOf(wrong.getMessage()));
    }
  }

  private static void checkName(String name) throws Rejection {
    if (name.isEmpty()) {
      throw invalid("name must be given");
    }
    if (name.length() > SpecLimits.NAME_CHARACTERS) {
      throw invalid(
          "name must be %d characters or fewer, '%s' has %d",
          SpecLimits.NAME_CHARACTERS, name, name.length());
    }
    if (!NAME.matcher(name).matches()) {
      throw invalid(
          "name must be valid as a DNS name component: '%s' may have letters, digits, - and _ only,"
              + " and must begin and end with a letter or digit",
          name);
    }
  }

  private static void checkMode(ServiceSpec spec) throws Rejection {
    SpecLimits.checkReplicas("replicas", spec.getMode().getReplicated().getReplicas(), 0);
    if (Mode.of(spec).isJob()) {
      checkJob(spec);
    }
    if (spec.hasMaxUnavailable()) {
      checkMaxUnavailable(spec);
    }
    if (spec.hasSchedule()) {
      checkSchedule(spec);
    }
  }

  private static void checkSchedule(ServiceSpec spec) throws Rejection {
    var schedule = spec.getSchedule();
    if (!Mode.of(spec).isJob()) {
      throw invalid(
          "only jobs have a schedule: %s is %s; leave the schedule out, or use mode replicated-job"
              + " or global-job",
          spec.getName(), Mode.of(spec).text());
    }
    if (schedule.getConcurrency() == ScheduleConcurrency.UNRECOGNIZED) {
      throw invalid(
          "unknown concurrency %d of the schedule: use forbid, queue, allow or replace",
          schedule.getConcurrencyValue());
    }
    var timeout = Times.duration(schedule.getTimeout());
    if (!timeout.isZero()
        && (timeout.compareTo(RUN_TIMEOUT_MIN) < 0 || timeout.compareTo(RUN_TIMEOUT_MAX) > 0)) {
      throw invalid(
          "the timeout of a schedule must be between %d second and %d days, or 0 for no limit",
          RUN_TIMEOUT_MIN.toSeconds(), RUN_TIMEOUT_MAX.toDays());
    }
    if (ManualJobs.isManual(spec)) {
      return;
    }
    try {
      CronSchedule.of(schedule);
    } catch (CronException wrong) {
      throw invalid("%s", String.valueOf(wrong.getMessage()));
    }
  }

  private static void checkJob(ServiceSpec spec) throws Rejection {
    var job = spec.getMode().getReplicatedJob();
    // A job of 0 replicas waits until somebody scales it.
    var least = Defaults.totalCompletions(spec) == 0 ? 0 : 1;
    checkJobCount("replicas", job.hasTotalCompletions(), job.getTotalCompletions(), least);
    checkJobCount("max-concurrent", job.hasMaxConcurrent(), job.getMaxConcurrent(), least);
    if (spec.hasUpdateConfig() || spec.hasRollbackConfig()) {
      throw invalid(
          "update and rollback configuration is not supported for jobs: an update of %s runs it"
              + " anew; leave the configuration out",
          spec.getName());
    }
    if (spec.hasMaxUnavailable()) {
      throw invalid(
          "max-unavailable is not supported for jobs: %s has no replicas that serve; leave it out",
          spec.getName());
    }
  }

  private static void checkJobCount(String which, boolean given, long count, int least)
      throws Rejection {
    if (given && (count < least || count > SpecLimits.REPLICAS)) {
      throw invalid(
          "%s %s of a job must be between 1 and %d",
          which, Long.toUnsignedString(count), SpecLimits.REPLICAS);
    }
  }

  private static void checkMaxUnavailable(ServiceSpec spec) throws Rejection {
    var max = spec.getMaxUnavailable();
    SpecLimits.checkReplicas("max-unavailable", max, 0);
    if (max == 0
        && !(UpdateStates.isStartFirst(spec.getUpdateConfig())
            && UpdateStates.isStartFirst(spec.getRollbackConfig()))) {
      throw invalid(
          "max-unavailable 0 lets no replica go before another runs in its place: it needs"
              + " --update-order start-first and --rollback-order start-first");
    }
  }

  private static void checkUpdate(String which, UpdateConfig config) throws Rejection {
    DurationRules.check(which + "-delay", config.getDelay());
    DurationRules.check(which + "-monitor", config.getMonitor());
    if (config.getFailureAction() == FailureAction.UNRECOGNIZED) {
      throw invalid("unknown %s-failure-action %d", which, config.getFailureActionValue());
    }
    if (config.getOrder() == UpdateOrder.UNRECOGNIZED) {
      throw invalid(
          "unknown %s-order %d: use stop-first or start-first", which, config.getOrderValue());
    }
    if (!(config.getMaxFailureRatio() >= 0 && config.getMaxFailureRatio() <= 1)) {
      throw invalid(
          "%s-max-failure-ratio %s cannot be less than 0 or bigger than 1",
          which, config.getMaxFailureRatio());
    }
    DurationRules.checkAtLeast(
        which + "-progress-deadline",
        config.hasProgressDeadline(),
        config.getProgressDeadline(),
        SpecLimits.PROGRESS_DEADLINE_MIN);
    SpecLimits.checkUnsigned(which + "-canary", config.getCanary());
    if (which.equals("rollback") && config.getCanary() != 0) {
      throw invalid("a rollback has no canaries: leave its canary out, got %d", config.getCanary());
    }
    SpecLimits.checkUnsigned(which + "-parallelism", config.getParallelism());
  }

  private record Published(Protocol protocol, int port) {}

  private static void checkEndpoint(EndpointSpec endpoint) throws Rejection {
    if (endpoint.getMode() == EndpointMode.UNRECOGNIZED) {
      throw invalid("unknown endpoint mode %d: use vip or dnsrr", endpoint.getModeValue());
    }
    SpecLimits.checkCount(endpoint.getPortsCount(), "published ports", SpecLimits.PORTS);
    var published = new HashMap<Published, List<PortConfig>>();
    for (var port : endpoint.getPortsList()) {
      checkPort(port);
      PortOptionRules.check(port);
      if (endpoint.getMode() == EndpointMode.ENDPOINT_MODE_DNSRR
          && !ServicePorts.isHostMode(port)) {
        throw invalid(
            "EndpointSpec: port %d published with ingress mode can't be used with dnsrr mode: use"
                + " mode=host or --endpoint-mode vip",
            port.getTargetPort());
      }
      var others =
          published.computeIfAbsent(
              new Published(Ports.protocol(port), port.getPublishedPort()), _ -> new ArrayList<>());
      if (port.getPublishedPort() != 0
          && !others.stream().allMatch(other -> differsInAddressOnly(port, other))) {
        throw invalid(
            "EndpointSpec: duplicate published ports provided: %s: publish it only once. To change"
                + " its target, add --publish-rm %d:%s to \"service update\"",
            Ports.text(Ports.protocol(port), port.getPublishedPort()),
            port.getPublishedPort(),
            Ports.text(Ports.protocol(port), others.getFirst().getTargetPort()));
      }
      others.add(port);
    }
  }

  /// One port may answer at several addresses.
  private static boolean differsInAddressOnly(PortConfig one, PortConfig other) {
    return !one.getHostAddr().isEmpty()
        && !other.getHostAddr().isEmpty()
        && !Ports.address(one).equals(Ports.address(other))
        && one.equals(other.toBuilder().setHostAddr(one.getHostAddr()).build());
  }

  private static void checkPort(PortConfig port) throws Rejection {
    if (port.getTargetPort() < 1 || port.getTargetPort() > PORT_MAX) {
      throw invalid(
          "invalid target port %s: must be between 1 and %d",
          Integer.toUnsignedString(port.getTargetPort()), PORT_MAX);
    }
    if (port.getPublishedPort() < 0 || port.getPublishedPort() > PORT_MAX) {
      throw invalid(
          "invalid published port %s: must be between 1 and %d, or 0 to have one chosen",
          Integer.toUnsignedString(port.getPublishedPort()), PORT_MAX);
    }
    if (port.getProtocol() == Protocol.UNRECOGNIZED) {
      throw invalid(
          "unknown protocol %d of port %d: use tcp, udp or sctp",
          port.getProtocolValue(), port.getTargetPort());
    }
    if (port.getPublishMode() == PublishMode.UNRECOGNIZED) {
      throw invalid(
          "unknown publish mode %d of port %d: use ingress or host",
          port.getPublishModeValue(), port.getTargetPort());
    }
  }
}
