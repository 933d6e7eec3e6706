package dev.skein.cli.compose.convert;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.ComposeValue;
import dev.skein.cli.framework.HealthCheckSyntax;
import dev.skein.cli.value.TemplateRuntime;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.AppProtocol;
import dev.skein.proto.v1.Autoscale;
import dev.skein.proto.v1.EndpointSpec;
import dev.skein.proto.v1.PortOptions;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.ProxyProtocol;
import dev.skein.proto.v1.Schedule;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.SessionAffinity;
import dev.skein.proto.v1.StandbyConfig;
import dev.skein.proto.v1.TrafficPolicy;
import dev.skein.proto.v1.UpdateConfig;
import java.util.List;
import java.util.TreeSet;
import java.util.stream.Stream;

/// Maps a service's `x-skein`: the settings that Docker lacks, named like their flags.
final class SkeinKeys {
  static final String KEY = "x-skein";

  private SkeinKeys() {}

  static RuntimeKind runtime(ComposeKey service) {
    var given = service.get(KEY).get("runtime");
    var vm = service.get(KEY).get("vm");
    if (vm.value() instanceof ComposeValue.Scalar ? vm.isTrue() : service.get(KEY).has("vm")) {
      if (!given.textOr("vm").equals("vm")) {
        given.error("conflicts with vm: keep one of them");
      }
      return RuntimeKind.VM;
    }
    if (!given.isSet()) {
      return TemplateRuntime.ofImage(service.get("image").text());
    }
    var runtime = RuntimeKind.named(given.text());
    if (runtime.isEmpty()) {
      var known = Stream.of(RuntimeKind.values()).map(RuntimeKind::id).toList();
      given.error("invalid value '" + given.text() + "': use " + String.join(", ", known));
    }
    return runtime.orElse(RuntimeKind.DEFAULT);
  }

  /// @param spec already has what the service's other keys say
  static void map(ComposeKey service, ServiceSpec.Builder spec) {
    var keys = new TreeSet<>(OptionKeys.names(KEY));
    keys.addAll(List.of("health_http", "health_tcp", "keep_disk", "ports", "routes", "runtime"));
    keys.add("secret_env");
    var given = service.get(KEY).allowing(keys);
    var task = spec.getTaskTemplateBuilder();
    if (given.get("autoscale").isSet()) {
      spec.setAutoscale(Autoscale.getDefaultInstance());
      OptionKeys.mapStrictly(service, KEY + ".autoscale", spec);
    }
    if (given.get("standby").value() instanceof ComposeValue.Scalar) {
      if (given.get("standby").isTrue()) {
        spec.setStandby(StandbyConfig.getDefaultInstance());
      }
    } else if (given.has("standby")) {
      spec.setStandby(StandbyConfig.getDefaultInstance());
      OptionKeys.mapStrictly(service, KEY + ".standby", spec);
    }
    if (given.get("schedule").value() instanceof ComposeValue.Scalar expression) {
      spec.getScheduleBuilder().setExpression(expression.text());
    } else if (given.get("schedule").isSet()) {
      spec.setSchedule(Schedule.getDefaultInstance());
      OptionKeys.mapStrictly(service, KEY + ".schedule", spec);
    }
    OptionKeys.mapStrictly(service, KEY + ".budget", spec);
    OptionKeys.map(service, KEY, spec);
    if (spec.hasUpdateConfig()) {
      oneByOne(spec.getUpdateConfigBuilder());
    }
    if (spec.hasRollbackConfig()) {
      oneByOne(spec.getRollbackConfigBuilder());
    }
    given.get("ports").items().forEach(port -> portOptions(port, spec.getEndpointSpecBuilder()));
    if (given.get("health_http").isSet() && given.get("health_tcp").isSet()) {
      given.get("health_tcp").error("conflicts with health_http: a task has one check");
    }
    given
        .get("health_http")
        .read(HealthCheckSyntax::http)
        .or(() -> given.get("health_tcp").read(HealthCheckSyntax::tcp))
        .ifPresent(test ->
            task.getContainerSpecBuilder().getHealthcheckBuilder().clearTest().addAllTest(test));
  }

  /// Docker's clients take an absent parallelism for 0, which means all at once.
  private static void oneByOne(UpdateConfig.Builder config) {
    if (!config.hasParallelism()) {
      config.setParallelism(Defaults.UPDATE_PARALLELISM);
    }
  }

  private static void portOptions(ComposeKey given, EndpointSpec.Builder endpoint) {
    given.allowing(
        "target",
        "published",
        "protocol",
        "proxy_protocol",
        "policy",
        "affinity",
        "app",
        "max_rate",
        "max_connections",
        "allow");
    var options = PortOptions.newBuilder();
    given.get("proxy_protocol").choice(ProxyProtocol.values()).ifPresent(options::setProxyProtocol);
    given.get("policy").choice(TrafficPolicy.values()).ifPresent(options::setPolicy);
    given.get("affinity").choice(SessionAffinity.values()).ifPresent(options::setAffinity);
    given.get("app").choice(AppProtocol.values()).ifPresent(options::setApp);
    given.get("max_rate").smallCount().ifPresent(options::setMaxRate);
    given.get("max_connections").smallCount().ifPresent(options::setMaxConnections);
    options.addAllAllow(given.get("allow").texts());
    var target = given.get("target").count();
    var published = given.get("published").count();
    var protocol = given.get("protocol").choice(Protocol.values()).orElse(Protocol.PROTOCOL_TCP);
    var ports =
        endpoint.getPortsBuilderList().stream()
            .filter(port -> port.getProtocol() == protocol)
            .filter(port -> target.isEmpty() || target.get() == port.getTargetPort())
            .filter(port -> published.isEmpty() || published.get() == port.getPublishedPort())
            .toList();
    if (ports.isEmpty()) {
      given.error("the service has no such port: give the target of one of its ports");
    }
    ports.forEach(port -> port.mergeOptions(options.build()));
  }
}
