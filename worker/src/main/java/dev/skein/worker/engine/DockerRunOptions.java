package dev.skein.worker.engine;

import static dev.skein.common.text.InputChecks.require;

import com.google.protobuf.ByteString;
import dev.skein.common.net.NumericAddress;
import dev.skein.common.time.Times;
import dev.skein.host.cgroup.CgroupLimits;
import dev.skein.host.process.Signal;
import dev.skein.model.container.ContainerSettingRules;
import dev.skein.model.container.SecurityOption;
import dev.skein.model.network.Ports;
import dev.skein.model.service.Defaults;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.ContainerConfig;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.DnsConfig;
import dev.skein.proto.v1.DriverConfig;
import dev.skein.proto.v1.Healthcheck;
import dev.skein.proto.v1.HostConfig;
import dev.skein.proto.v1.PortBindings;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Privileges;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.PublishMode;
import dev.skein.worker.runtime.ContainerOptions;
import dev.skein.worker.runtime.ExecProcess;
import dev.skein.worker.runtime.TaskSpec;
import java.net.Inet4Address;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// Reads the options of `docker run` as a task. Pure. Whatever a task can't do is refused with an
/// [IllegalArgumentException].
final class DockerRunOptions {
  private static final Pattern PORT = Pattern.compile("([0-9]{1,5})(?:/(tcp|udp|sctp))?");

  /// Docker's client sends the text of a seccomp profile, not its path.
  private static final Pattern SECURITY_OPTION =
      Pattern.compile(
          "no-new-privileges([=:](true|false))?|(apparmor|seccomp)[=:]unconfined|seccomp=\\{.*",
          Pattern.DOTALL);

  private static final int PORT_MAX = 65_535;
  private static final int PORTS_MAX = 1024;
  private static final Duration PROBE_TIME_MIN = Duration.ofMillis(100);

  private DockerRunOptions() {}

  static TaskSpec task(ContainerInfo container) {
    var config = container.getConfig();
    var host = container.getHostConfig();
    refuseUnsupported(config, host);
    var spec = spec(container);
    var log = DriverConfig.newBuilder().putAllOptions(host.getLogConfig().getConfigMap()).build();
    ContainerSettingRules.check(spec, log);
    Mounts.check(spec.getMountsList());
    return new TaskSpec(
        container.getId(),
        Stream.concat(spec.getCommandList().stream(), spec.getArgsList().stream()).toList(),
        ExecProcess.environment(false, config.getEnvList()),
        config.getWorkingDir().isEmpty() ? null : config.getWorkingDir(),
        config.getUser().isEmpty() ? null : config.getUser(),
        config.getStopSignal().isEmpty() ? Signal.TERM : Signal.parse(config.getStopSignal()),
        config.hasStopTimeout() ? grace(config.getStopTimeout()) : Defaults.STOP_GRACE_PERIOD,
        new CgroupLimits(host.getNanoCpus(), host.getMemory(), Math.max(0, host.getPidsLimit())),
        ByteString.EMPTY,
        new ContainerOptions(spec, log));
  }

  /// @param seconds negative for no limit
  static Duration grace(int seconds) {
    return Duration.ofSeconds(seconds < 0 ? Integer.MAX_VALUE : seconds);
  }

  private static void refuseUnsupported(ContainerConfig config, HostConfig host) {
    RestartPolicies.check(host);
    checkHealthcheck(config.getHealthcheck());
    require(
        !host.hasMemorySwappiness() || host.getMemorySwappiness() == -1,
        "--memory-swappiness is not supported");
    require(
        Set.of("", "json-file", "local").contains(host.getLogConfig().getType()),
        "the log driver " + host.getLogConfig().getType() + " is not supported");
    require(
        Set.of("", "host").contains(host.getPidMode()),
        "--pid " + host.getPidMode() + " is not supported");
    require(host.getNanoCpus() >= 0 && host.getMemory() >= 0, "limits can't be negative");
    require(
        config.getWorkingDir().isEmpty() || config.getWorkingDir().startsWith("/"),
        "the working directory " + config.getWorkingDir() + " must be absolute");
    require(
        config.getHostname().matches("[\\w.-]{0,64}"), "invalid hostname " + config.getHostname());
  }

  private static void checkHealthcheck(Healthcheck check) {
    var test = check.getTestList();
    require(
        test.isEmpty()
            || test.getFirst().equals("NONE")
            || (test.size() > 1 && Set.of("CMD", "CMD-SHELL").contains(test.getFirst())),
        "a one-off container's health check must be NONE, or CMD or CMD-SHELL with a command");
    require(
        check.getRetries() >= 0
            && Stream.of(
                    check.getInterval(),
                    check.getTimeout(),
                    check.getStartPeriod(),
                    check.getStartInterval())
                .map(Times::duration)
                .allMatch(time -> time.isZero() || time.compareTo(PROBE_TIME_MIN) >= 0),
        "a health check's times must be at least 100ms, and its retries can't be negative");
  }

  private static ContainerSpec spec(ContainerInfo container) {
    var config = container.getConfig();
    var host = container.getHostConfig();
    // `--entrypoint ""` leaves only the command.
    var bare = config.getEntrypointList().equals(List.of(""));
    require(!bare || config.getCmdCount() > 0, "no command specified");
    return ContainerSpec.newBuilder()
        .setImage(config.getImage())
        .addAllCommand(bare ? config.getCmdList() : config.getEntrypointList())
        .addAllArgs(bare ? List.of() : config.getCmdList())
        .addAllEnv(config.getEnvList())
        .setHostname(config.getHostname())
        .setStopSignal(config.getStopSignal())
        .setHealthcheck(config.getHealthcheck())
        .setTty(config.getTty())
        .setOpenStdin(config.getOpenStdin())
        .addAllGroups(host.getGroupAddList())
        .setInit(host.getInit())
        .setReadOnly(host.getReadonlyRootfs())
        .addAllMounts(DockerRunMounts.of(container))
        .addAllHosts(host.getExtraHostsList().stream().map(DockerRunOptions::hostsLine).toList())
        .setDnsConfig(
            DnsConfig.newBuilder()
                .addAllNameservers(
                    host.getDnsList().stream().map(NumericAddress::normalize).toList())
                .addAllSearch(host.getDnsSearchList())
                .addAllOptions(host.getDnsOptionsList()))
        .setPrivileges(privileges(host.getSecurityOptList()))
        .setPrivileged(host.getPrivileged())
        .setHostPid(!host.getPidMode().isEmpty())
        .putAllSysctls(host.getSysctlsMap())
        .addAllCapabilityAdd(host.getCapAddList())
        .addAllCapabilityDrop(host.getCapDropList())
        .addAllUlimits(host.getUlimitsList())
        .setOomScoreAdj(host.getOomScoreAdj())
        .addAllDevices(host.getDevicesList())
        .build();
  }

  private static String hostsLine(String extraHost) {
    var parts = extraHost.split("[:=]", 2);
    require(parts.length == 2, "invalid extra host " + extraHost + ": expected NAME:ADDRESS");
    return parts[1] + " " + parts[0];
  }

  private static Privileges privileges(List<String> options) {
    var privileges = Privileges.newBuilder();
    for (var text : options) {
      require(
          SECURITY_OPTION.matcher(text).matches(), "--security-opt " + text + " is not supported");
      var option = SecurityOption.parse(text);
      switch (option.name()) {
        case SecurityOption.APPARMOR ->
            privileges.getAppArmorBuilder().setMode(option.appArmorMode());
        case SecurityOption.SECCOMP -> {
          var seccomp = privileges.getSeccompBuilder().setMode(option.seccompMode());
          if (option.hasSeccompProfile()) {
            seccomp.setProfile(ByteString.copyFromUtf8(option.value()));
          }
        }
        default -> privileges.setNoNewPrivileges(option.value().equals("true"));
      }
    }
    return privileges.build();
  }

  /// Ports of the node; a published port of 0 asks for any.
  static List<PortConfig> ports(Map<String, PortBindings> bindings) {
    var ports = new ArrayList<PortConfig>();
    bindings.forEach((target, published) -> {
      var port = PORT.matcher(target);
      require(
          port.matches(),
          "invalid port " + target + ": expected NUMBER/tcp, NUMBER/udp or NUMBER/sctp");
      for (var binding : published.getElementsList()) {
        ports.add(
            PortConfig.newBuilder()
                .setPublishMode(PublishMode.PUBLISH_MODE_HOST)
                .setProtocol(
                    port.group(2) == null ? Protocol.PROTOCOL_TCP : Ports.protocol(port.group(2)))
                .setHostAddr(hostAddress(binding.getHostIp()))
                .setTargetPort(portNumber(port.group(1), 1))
                .setPublishedPort(
                    binding.getHostPort().isEmpty() ? 0 : portNumber(binding.getHostPort(), 0))
                .build());
      }
    });
    require(ports.size() <= PORTS_MAX, "a container can publish at most " + PORTS_MAX + " ports");
    return ports;
  }

  /// Empty for all addresses.
  private static String hostAddress(String text) {
    var address = NumericAddress.parse(text.isEmpty() ? "0.0.0.0" : text).orElse(null);
    if (!(address instanceof Inet4Address)) {
      throw new IllegalArgumentException(
          "publishing on " + text + " is not supported: name an IPv4 address");
    }
    return address.isAnyLocalAddress() ? "" : address.getHostAddress();
  }

  private static int portNumber(String text, int least) {
    var number = text.matches("[0-9]{1,5}") ? Integer.parseInt(text) : -1;
    require(
        number >= least && number <= PORT_MAX,
        "invalid port " + text + ": expected one number up to " + PORT_MAX);
    return number;
  }
}
