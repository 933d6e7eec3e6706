package dev.skein.cli.compose.convert;

import static dev.skein.cli.compose.model.ComposeKey.require;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.model.container.ContainerSettingRules;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.EndpointSpec;
import dev.skein.proto.v1.GlobalJob;
import dev.skein.proto.v1.GlobalMode;
import dev.skein.proto.v1.Platform;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.RestartPolicy;
import dev.skein.proto.v1.ServiceMode;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.UpdateConfig;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/// Maps a service's `deploy`, and the older keys that say the same. `deploy` wins.
final class DeployKeys {
  /// Linux's period for CPU quotas, in microseconds.
  private static final long CPU_PERIOD = 100_000;

  private static final Pattern ON_FAILURE = Pattern.compile("on-failure(?::([0-9]{1,9}))?");

  private DeployKeys() {}

  /// @param job whether the service has to complete, whatever its mode says
  static void map(ComposeKey service, boolean job, ServiceSpec.Builder spec) {
    var deploy = service.get("deploy");
    spec.setMode(mode(service, job));
    var task = spec.getTaskTemplateBuilder();
    resources(service, spec);
    var placement = task.getPlacementBuilder();
    OptionKeys.map(service, "deploy.placement", spec);
    if (!service.get("platform").text().isEmpty()) {
      service.get("platform").read(DeployKeys::platform).ifPresent(placement::addPlatforms);
    }
    if (deploy.get("restart_policy").isSet()) {
      task.setRestartPolicy(RestartPolicy.getDefaultInstance());
      OptionKeys.map(service, "deploy.restart_policy", spec);
    } else {
      // A job of Docker's stack files is tried again; a service of Compose is not.
      var once = job && !deploy.get("mode").text().endsWith("-job");
      var mayEnd = !job && !hasSwarmsDefault(service);
      restart(service.get("restart"), once ? "no" : mayEnd ? "on-failure" : "always", task);
    }
    var logging = service.get("logging");
    if (logging.isSet()) {
      var driver = task.getLogDriverBuilder();
      OptionKeys.map(service, "logging", spec);
      logging.check(
          () -> ContainerSettingRules.check(ContainerSpec.getDefaultInstance(), driver.build()));
    }
    spec.mergeEndpointSpec(EndpointSpec.getDefaultInstance());
    OptionKeys.map(service, "deploy", spec);
    rollout(service, "deploy.update_config", spec, spec::setUpdateConfig);
    rollout(service, "deploy.rollback_config", spec, spec::setRollbackConfig);
  }

  static boolean isJob(ServiceSpec.Builder spec) {
    return spec.getMode().hasReplicatedJob() || spec.getMode().hasGlobalJob();
  }

  private static ServiceMode.Builder mode(ComposeKey service, boolean job) {
    var deploy = service.get("deploy");
    var count = deploy.get("replicas").isSet() ? deploy.get("replicas") : service.get("scale");
    var replicas = count.count();
    var written = deploy.get("mode").textOr("replicated");
    var mode = ServiceMode.newBuilder();
    switch (job && !written.endsWith("-job") ? written + "-job" : written) {
      case "replicated" -> replicas.ifPresent(mode.getReplicatedBuilder()::setReplicas);
      case "replicated-job" -> {
        var counts = mode.getReplicatedJobBuilder();
        replicas.ifPresent(each -> counts.setMaxConcurrent(each).setTotalCompletions(each));
      }
      case "global" -> mode.setGlobal(GlobalMode.getDefaultInstance());
      case "global-job" -> mode.setGlobalJob(GlobalJob.getDefaultInstance());
      default ->
          deploy
              .get("mode")
              .error(
                  "invalid value '"
                      + written
                      + "': use replicated, global, replicated-job, global-job");
    }
    if (replicas.isPresent() && written.startsWith("global")) {
      count.error("a global service has one task on each node: leave the number out");
    }
    return mode;
  }

  private static void resources(ComposeKey service, ServiceSpec.Builder spec) {
    var resources = spec.getTaskTemplateBuilder().getResourcesBuilder();
    if (!service.get("cpus").isSet() && !service.at("deploy.resources.limits.cpus").isSet()) {
      var period = service.get("cpu_period").count().filter(each -> each > 0).orElse(CPU_PERIOD);
      var quota = service.get("cpu_quota").integer().filter(each -> each > 0).orElse(0L);
      resources.getLimitsBuilder().setNanoCpus(Math.round(1e9 * quota / period));
    }
    OptionKeys.map(service, "deploy.resources.limits", spec);
    OptionKeys.map(service, "deploy.resources.reservations", spec);
    if (resources.getLimits().getSerializedSize() == 0) {
      resources.clearLimits();
    }
    if (resources.getReservations().getSerializedSize() == 0) {
      resources.clearReservations();
    }
  }

  private static Platform platform(String text) {
    require(text.matches("\\w+(/\\w+){0,2}"), "want OS[/ARCHITECTURE], such as linux/amd64");
    var parts = (text.matches("linux|windows|.*/.*") ? text : "linux/" + text).split("/", -1);
    return Platform.newBuilder()
        .setOs(parts[0])
        .setArchitecture(parts.length > 1 ? parts[1] : "")
        .build();
  }

  /// Whether a service without `restart` is restarted even after exit code 0: its `deploy` has more
  /// than resources.
  private static boolean hasSwarmsDefault(ComposeKey service) {
    return service.get("deploy").entries().stream()
        .anyMatch(key -> !key.name().equals("resources"));
  }

  private static void restart(ComposeKey restart, String otherwise, TaskSpec.Builder task) {
    var written = restart.textOr(otherwise);
    var onFailure = ON_FAILURE.matcher(written);
    if (onFailure.matches()) {
      var policy = task.getRestartPolicyBuilder();
      policy.setCondition(RestartCondition.RESTART_CONDITION_ON_FAILURE);
      if (onFailure.group(1) != null) {
        policy.setMaxAttempts(Long.parseLong(onFailure.group(1)));
      }
    } else if (written.matches("no|false")) {
      task.getRestartPolicyBuilder().setCondition(RestartCondition.RESTART_CONDITION_NONE);
    } else if (!written.matches("always|unless-stopped")) {
      restart.error(
          "invalid value '" + written + "': use no, always, unless-stopped, on-failure[:N]");
    }
  }

  private static void rollout(
      ComposeKey service, String key, ServiceSpec.Builder spec, Consumer<UpdateConfig> setter) {
    var given = service.at(key);
    if (given.isSet() && isJob(spec)) {
      given.warn("has no effect on a job, which runs anew when it changes");
    } else if (given.isSet()) {
      setter.accept(UpdateConfig.getDefaultInstance());
      OptionKeys.map(service, key, spec);
    }
  }
}
