package dev.skein.cli.compose.convert;

import dev.skein.cli.compose.model.ComposeKey;
import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.option.ContainerOptionTypes;
import dev.skein.manager.service.admission.OfflineSpecCheck;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.stack.ComposeOnlyFields;
import dev.skein.model.task.SecretVariables;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.BindReport;
import dev.skein.proto.v1.Dependency;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.GlobalJob;
import dev.skein.proto.v1.Healthcheck;
import dev.skein.proto.v1.ReplicatedJob;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.ServiceMode;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackContent;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.TaskSpec;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// Assembles the services of a stack from the parts that map their keys.
final class ProjectConverter {
  private final StackNamespace namespace;

  private final ComposeKey root;
  private final StackBuilds images;
  private final StackNetworks networks;
  private final StackFiles secrets;
  private final StackFiles configs;
  private final RelativeBinds binds;
  private final StackMounts mounts;
  private final BackupKeys backups;
  private final ServiceDependencies links;

  ProjectConverter(StackNamespace namespace, ComposeKey root, BindReport cluster) {
    this.namespace = namespace;
    this.root = root;
    images = new StackBuilds(namespace, root);
    networks = new StackNetworks(namespace, root.get("networks"));
    secrets = new StackFiles(namespace, root.get("secrets"), OfflineSpecCheck.SECRET_BYTES);
    configs = new StackFiles(namespace, root.get("configs"), OfflineSpecCheck.CONFIG_BYTES);
    binds = new RelativeBinds(namespace, root, cluster);
    backups = new BackupKeys(root);
    mounts = new StackMounts(namespace, root, binds);
    links = new ServiceDependencies(namespace.stack(), root.get("services"));
  }

  ConvertedStack convert() {
    UnmappedKeys.report(root);
    var specs = new LinkedHashMap<String, ServiceSpec.Builder>();
    root.get("services")
        .entries()
        .forEach(service -> specs.put(service.name(), spec(service, true)));
    links.addOwners(specs);
    links.addAliases(specs);
    var content = StackContent.newBuilder();
    var names = new HashSet<String>();
    var periods = new HashMap<String, Duration>();
    specs.forEach((key, spec) -> {
      var service = root.get("services").get(key);
      var hooks = service.get("pre_start").items().iterator();
      for (var each : withHooks(service, spec.build())) {
        var pulled = hooks.hasNext() ? pullSettings(service, hooks.next()) : service;
        if (!names.add(each.getSpec().getName())) {
          service.error("two services would be named " + each.getSpec().getName() + ": rename one");
        }
        // The managers' rules find only the first mistake, which may have been reported.
        if (!service.hasErrors()) {
          OfflineSpecCheck.problem(each.getSpec()).ifPresent(service::error);
        }
        backups.checkStep(service, spec.build(), each.getSpec(), specs.values());
        content.addServices(images.withPullPolicy(pulled, each));
        StackBuilds.pullPeriod(pulled)
            .ifPresent(period -> periods.put(each.getSpec().getName(), period));
      }
    });
    binds.report();
    mounts.noteSharedVolumes(
        content.getServicesList().stream().map(StackService::getSpec).toList());
    content
        .addAllNetworks(networks.specs())
        .addAllSecrets(secrets.specs())
        .addAllConfigs(configs.specs());
    return new ConvertedStack(content.build(), images.builds(), binds.binds(), periods);
  }

  /// @param isNamed whether its networks know it by its key
  private ServiceSpec.Builder spec(ComposeKey service, boolean isNamed) {
    var runtime = SkeinKeys.runtime(service);
    var image = images.written(service);
    if (image.isEmpty() && !runtime.hasImage()) {
      image = runtime.placeholderImage();
    }
    var spec =
        ServiceSpec.newBuilder()
            .setName(ConvertedStack.serviceName(namespace.stack(), service.name()))
            .putAllLabels(namespace.labels(service.get("deploy").get("labels").pairs()))
            .putLabels(ConvertedStack.IMAGE_LABEL, image);
    ContainerKeys.map(service, spec);
    var container =
        spec.getTaskTemplateBuilder()
            .getContainerSpecBuilder()
            .setImage(images.resolve(image))
            .putAllLabels(namespace.labels(service.get("labels").pairs()));
    for (var secret : secrets.references(service)) {
      container.addSecretsBuilder().setSecretName(secret.name()).setFile(secret.file());
    }
    for (var variable : service.get(SkeinKeys.KEY).get("secret_env").entries()) {
      if (variable.isSet()) {
        variable
            .read(secrets::use)
            .ifPresent(name ->
                container.addSecretEnvBuilder().setName(variable.name()).setSecretName(name));
      } else {
        variable.error("needs the name of a secret");
      }
    }
    for (var config : configs.references(service)) {
      container.addConfigsBuilder().setConfigName(config.name()).setFile(config.file());
    }
    if (!runtime.hasImage()) {
      // A process has no image whose variable a bare name could unset.
      var variables = container.getEnvList().stream().filter(each -> each.contains("=")).toList();
      container.clearEnv().addAllEnv(variables);
    }
    if (runtime != RuntimeKind.DEFAULT) {
      spec.getTaskTemplateBuilder().setRuntime(runtime.id());
    }
    var job =
        JobTriggers.isJob(service)
            || links.isAwaited(service)
            || service.get(SkeinKeys.KEY).get("schedule").isSet();
    DeployKeys.map(service, job, spec);
    networks.map(service, isNamed, spec);
    mounts.map(service, spec);
    if (runtime == RuntimeKind.VM) {
      new VmKeys(mounts).map(service, spec);
    }
    new VmKeys(mounts).mapRoot(service.get(SkeinKeys.KEY), spec.getTaskTemplateBuilder());
    SkeinKeys.map(service, spec);
    if (JobTriggers.isJob(service)) {
      JobTriggers.map(service, spec);
    }
    JobTriggers.checkDependencies(service, root.get("services"));
    if (isNamed) {
      backups.map(service, spec);
    }
    spec.addAllRoutes(RouteKeys.map(service, secrets));
    var own = composeOnly(service);
    return own.isEmpty() ? spec : spec.putLabels(ComposeOnlyFields.LABEL, String.join(":", own));
  }

  /// Lists the keys that Docker's client would drop, and that the managers can't know to keep.
  private static List<String> composeOnly(ComposeKey service) {
    var parts = new ArrayList<String>();
    for (var key : List.of(ComposeOnlyFields.SECURITY, ComposeOnlyFields.NETWORK)) {
      if (service.get(key).isSet()) {
        parts.add(key);
      }
    }
    if (service.get(SkeinKeys.KEY).has("health_http")
        || service.get(SkeinKeys.KEY).has("health_tcp")) {
      parts.add(ComposeOnlyFields.HEALTH);
    }
    service.get("tmpfs").texts().forEach(tmpfs -> parts.add(tmpfs.split(":", 2)[0]));
    return parts;
  }

  /// A job for each step of `pre_start`, and then the service. Each waits for the one before.
  private List<StackService> withHooks(ComposeKey service, ServiceSpec spec) {
    var all = new ArrayList<StackService>();
    var dependencies = links.dependencies(service);
    var before = new ArrayList<>(dependencies);
    for (var hook : service.get("pre_start").items()) {
      hook.spend(spec.getSerializedSize());
      var job =
          hook(
              inherited(service, hook),
              hook,
              spec,
              spec.getName() + ConvertedStack.HOOK + (all.size() + 1));
      all.add(StackService.newBuilder().setSpec(job).addAllDependsOn(before).build());
      before = new ArrayList<>(dependencies);
      before.add(
          Dependency.newBuilder()
              .setService(job.getName())
              .setCondition(DependencyCondition.DEPENDENCY_CONDITION_COMPLETED)
              .build());
    }
    all.add(StackService.newBuilder().setSpec(spec).addAllDependsOn(before).build());
    return all;
  }

  /// A step with all that it inherits, under the key of its service.
  private static ComposeKey inherited(ComposeKey service, ComposeKey hook) {
    return service.withValue(hook.get(ComposeProject.INHERITED).value());
  }

  private static ComposeKey pullSettings(ComposeKey service, ComposeKey hook) {
    return hook.has("pull_policy") || hook.has("pull_refresh_after")
        ? inherited(service, hook)
        : service;
  }

  /// A step runs the task that its keys describe, once and without a health check.
  ///
  /// @param hook see [#inherited]
  /// @param own the step as it is written
  private ServiceSpec hook(ComposeKey hook, ComposeKey own, ServiceSpec service, String name) {
    var converted = spec(hook, false);
    var task = converted.getTaskTemplateBuilder().clearRestartPolicy();
    task.getRestartPolicyBuilder().setCondition(RestartCondition.RESTART_CONDITION_NONE);
    var container =
        task.getContainerSpecBuilder()
            .setHealthcheck(Healthcheck.newBuilder().addTest("NONE"))
            .setIpcShareable(service.getTaskTemplate().getContainerSpec().getIpcShareable());
    links.setOwners(hook, container);
    if (!own.has("entrypoint") && !String.join("", container.getCommandList()).isEmpty()) {
      refuseSecondWriter(own, task.build(), service.getTaskTemplate());
    }
    SecretVariables.removeOverridden(
        container, ContainerOptionTypes.environment(own.get("environment")));
    var written = converted.getLabelsOrDefault(ConvertedStack.IMAGE_LABEL, "");
    var mode = ServiceMode.newBuilder();
    if (hook.get("per_replica").isTrue()) {
      // Replicas may come to any node that the constraints allow.
      mode.setGlobalJob(GlobalJob.getDefaultInstance());
      task.getPlacementBuilder().clearMaxReplicas();
    } else {
      mode.setReplicatedJob(ReplicatedJob.getDefaultInstance());
    }
    return ServiceSpec.newBuilder()
        .setName(name)
        .putAllLabels(namespace.labels(Map.of(ConvertedStack.IMAGE_LABEL, written)))
        .setTaskTemplate(task)
        .setMode(mode)
        .putAllShippedFrom(converted.getShippedFromMap())
        .build();
  }

  /// A step runs beside the service's old tasks, and an inherited entrypoint may ignore the step's
  /// command and start the server.
  private static void refuseSecondWriter(ComposeKey step, TaskSpec task, TaskSpec ofService) {
    var written = DataMount.written(ofService).stream().map(it -> it.spec().getSource()).toList();
    DataMount.written(task).stream()
        .map(DataMount::spec)
        .filter(mount -> written.contains(mount.getSource()))
        .findFirst()
        .ifPresent(mount ->
            step.error(
                ("would inherit the service's entrypoint, which could start a second server on %s:"
                        + " give the step `entrypoint: !reset null` to use its image's, or write"
                        + " the entrypoint that it needs")
                    .formatted(mount.getTarget())));
  }
}
