package dev.skein.manager.access.write;

import com.google.protobuf.Message;
import dev.skein.manager.access.owner.ServiceNames;
import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.query.ClusterSecrets;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.TaskChangeRules;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.BackupRepositories;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.image.ImageName;
import dev.skein.model.route.Routes;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.FileReference;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ClusterState;
import dev.skein.state.ImageTags;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import dev.skein.state.Owners;
import dev.skein.state.StoredImages;
import dev.skein.state.Tenant;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/// Decides whether a deployer may make some changes. It judges the objects as they would be stored,
/// so all requests that lead to the same change get the same answer. Made for one request; not
/// thread-safe.
public final class DeployerRights {
  private final Tenant tenant;
  private final ClusterState before;
  private final ClusterState after;

  /// @param after the state with the changes
  public DeployerRights(Principal principal, ClusterState before, ClusterState after) {
    this.tenant = new Tenant(principal, before);
    this.before = before;
    this.after = after;
  }

  /// Whether these rules apply to a principal whose role suffices for a request.
  public static boolean limits(Principal principal) {
    return principal.getRole() == UserRole.USER_ROLE_DEPLOYER;
  }

  /// Checks the changes to stacks' objects and to images. Mutations of other kinds declare their
  /// own required role.
  ///
  /// @param isGiven whether the deployer has sent a registry's login itself
  public void check(List<Change> changes, Predicate<RegistryAuth> isGiven) throws Rejection {
    var conflicts = new CrossStackConflicts(tenant);
    for (var change : changes) {
      var object = change.hasCreate() ? change.getCreate() : change.getUpdate();
      if (change.getCreate().getVolumeJob().getOrigin().equals(VolumeJobs.CONSTRAINT_ORIGIN)) {
        throw Rejection.forbidden("only an admin may move volumes to another node");
      }
      var kind =
          change.hasRemove() ? Kinds.of(change.getRemove().getKindValue()) : Kinds.of(object);
      if (kind != null && (Stacks.KINDS.contains(kind) || kind.equals(Kinds.IMAGE))) {
        check(
            kind,
            change.hasRemove() ? change.getRemove().getId() : id(kind, object),
            conflicts,
            isGiven);
      }
    }
  }

  private static <M extends Message> String id(Kind<M> kind, dev.skein.proto.v1.Object object) {
    return kind.id(kind.in(object));
  }

  private <M extends Message> void check(
      Kind<M> kind, String id, CrossStackConflicts conflicts, Predicate<RegistryAuth> isGiven)
      throws Rejection {
    var old = before.objects(kind).get(id);
    var changed = after.objects(kind).get(id);
    var was = Objects.requireNonNullElse(old, kind.none());
    var is = Objects.requireNonNullElse(changed, was);
    if (is instanceof Image image) {
      checkTags((Image) was, image);
      return;
    }
    var stack = Stacks.owner(kind, is);
    var name = name(is);
    var denials = new DeployerDenials(tenant, kind + " " + name);
    if (old == null) {
      checkName(kind, stack, name);
    } else if (!tenant.hasStack(Stacks.owner(kind, old))) {
      throw new DeployerDenials(tenant, "a " + kind + " outside your stacks")
          .of("only an admin may change it");
    } else if (!Stacks.owner(kind, old).equals(stack)) {
      throw denials.of("only an admin may change the label " + Stacks.LABEL);
    }
    switch (is) {
      case Service service when !service.getPendingDelete() -> {
        requireGranted(
            old == null ? grantedToNew(service) : granted((Service) was), service, denials);
        if (old == null || !isSameApartFromScale((Service) was, service)) {
          requireUnprivileged((Service) was, "you may only scale, restart or remove it");
          checkSpec(service.getSpec());
        }
        conflicts.check((Service) was, service, isGiven, denials);
        conflicts.checkCookies((Service) was, service, after, denials);
      }
      case Network network when old == null -> denials.requireAllowed(network.getSpec());
      case Config file -> {
        denials.requireAllowed(file.getSpec());
        requireOnlyOwnUsers(kind.equals(Kinds.SECRET), name, denials);
      }
      default -> {}
    }
  }

  /// A deployer may keep or remove a service's firewall exceptions, but never add one.
  private static void requireGranted(List<String> granted, Service service, DeployerDenials denials)
      throws Rejection {
    for (var exception : granted(service)) {
      if (!granted.contains(exception)) {
        throw denials.of(
            "only an admin may set the exception %1$s: remove it from task_firewall_allow, or ask an admin to deploy it or to run \"skein service update --task-firewall-allow-add %1$s %2$s\""
                .formatted(exception, service.getSpec().getName()));
      }
    }
  }

  private static List<String> granted(Service service) {
    return service.getSpec().getTaskFirewallAllowList();
  }

  /// A one-off run shares the exceptions of its service. A service that a deployment recreates gets
  /// those of the service that it replaces.
  private List<String> grantedToNew(Service service) {
    var owner = Stacks.owner(Kinds.SERVICE, service);
    var name = service.hasOneOff() ? service.getOneOff().getService() : service.getSpec().getName();
    var origin = before.serviceByName(name);
    if (origin != null) {
      return Stacks.owner(Kinds.SERVICE, origin).equals(owner) ? granted(origin) : List.of();
    }
    var stack = before.byName(Kinds.STACK, owner);
    return stack == null || !Stacks.isDeploying(stack)
        ? List.of()
        : Stacks.heldExceptions(stack, name).getGrantedList();
  }

  private static String name(Message object) {
    return switch (object) {
      case Service service -> service.getSpec().getName();
      case Network network -> network.getSpec().getName();
      case Config file -> file.getSpec().getName();
      default -> "";
    };
  }

  public void requireStack(String stack) throws Rejection {
    if (!tenant.hasStack(stack)) {
      throw new DeployerDenials(tenant, "stack " + stack)
          .of(
              "it is not one of your stacks; an admin can add it with \"skein user update %s --stack-add %s\""
                  .formatted(tenant.principal().getUser(), stack));
    }
  }

  /// Refuses unless the volume belongs to one of the deployer's stacks. A share does not suffice.
  public void requireOwnVolume(String name) throws Rejection {
    var denials = new DeployerDenials(tenant, "volume " + name);
    if (!new SpecRights(tenant, before, ServiceSpec.getDefaultInstance(), denials)
        .isOwnVolume(name)) {
      throw denials.of("it belongs to none of your stacks, so only an admin may copy its files");
    }
  }

  /// Refuses unless the deployer could deploy the image without a login.
  public void requireImage(ImageName image) throws Rejection {
    var denials = new DeployerDenials(tenant, "the debug container");
    new SpecRights(tenant, before, ServiceSpec.getDefaultInstance(), denials).checkImage(image);
    new CrossStackConflicts(tenant).checkLogin(image, null, _ -> false, denials);
  }

  /// Checks the name of a new object or version. The name of one of the stack's objects may stay.
  public <M extends Message> void checkName(Kind<M> kind, String stack, String name)
      throws Rejection {
    var denials = new DeployerDenials(tenant, kind + " " + name);
    if (stack.isEmpty()) {
      throw denials.of(
          "it must belong to one of your stacks (%s): name it STACK_NAME, and give it the label %s=STACK"
              .formatted(String.join(", ", tenant.principal().getStacksList()), Stacks.LABEL));
    }
    requireStack(stack);
    var present = before.byName(kind, name);
    if (present != null
        ? !Stacks.owner(kind, present).equals(stack)
        : !name.startsWith(stack + "_") || !tenant.owns(name)) {
      throw denials.of(
          name.startsWith(stack + "_")
              ? "the name belongs to another stack: choose another one"
              : "its name must begin with %s_, unless it is external".formatted(stack));
    }
    if (present == null
        && kind.equals(Kinds.SERVICE)
        && ServiceNames.isForeign(before, name, stack)) {
      throw denials.of(
          "a removed service of this name, which may have left anonymous volumes, is not known to"
              + " have been in this stack: choose another name, or ask an admin to deploy it once");
    }
  }

  /// Checks a new network, secret or config.
  public <M extends Message> void checkNew(Kind<M> kind, M object) throws Rejection {
    if (object instanceof Network network) {
      new DeployerDenials(tenant, kind + " " + name(object)).requireAllowed(network.getSpec());
    }
    checkName(kind, Stacks.owner(kind, object), name(object));
  }

  /// Checks a spec as the deployer sent it. A spec for a service that already has more rights may
  /// repeat those rights, and is left to [#check].
  public void checkAsked(ServiceSpec spec) throws Rejection {
    var running = before.serviceByName(spec.getName());
    if (running != null && tenant.hasStack(Stacks.owner(Kinds.SERVICE, running))) {
      try {
        requireUnprivileged(running, "");
      } catch (Rejection privileged) {
        return;
      }
    }
    checkSpec(spec);
  }

  private void checkSpec(ServiceSpec spec) throws Rejection {
    new SpecRights(tenant, after, spec, new DeployerDenials(tenant, "service " + spec.getName()))
        .check();
  }

  /// Labels count, because placeholders can name them.
  private static boolean isSameApartFromScale(Service was, Service is) {
    var spec = is.getSpec().toBuilder();
    spec.getTaskTemplateBuilder().setForceUpdate(was.getSpec().getTaskTemplate().getForceUpdate());
    return was.getPromotedVersion() == is.getPromotedVersion()
        && !TaskChangeRules.isNewRevision(was.getSpec(), spec.build())
        && rest(was.getSpec()).equals(rest(is.getSpec()))
        && besideTasks(was.getSpec()).equals(besideTasks(is.getSpec()));
  }

  /// Returns the settings of the template and the endpoint whose change replaces no task.
  private static List<?> besideTasks(ServiceSpec spec) {
    var task = spec.getTaskTemplate();
    var restart = task.getRestartPolicy();
    return List.of(
        Defaults.restartCondition(restart),
        Defaults.restartDelay(restart),
        restart.getMaxAttempts(),
        restart.getWindow(),
        restart.getMaxDelay(),
        spec.getEndpointSpec().getPortsList().stream()
            .filter(port -> port.getOptions().getSerializedSize() > 0)
            .map(port -> List.of(port.getPublishedPort(), port.getTargetPort(), port.getOptions()))
            .collect(Collectors.toSet()));
  }

  private static ServiceSpec rest(ServiceSpec spec) {
    return spec.toBuilder()
        .clearTaskTemplate()
        .clearEndpointSpec()
        .clearMode()
        .clearAutoscale()
        .build();
  }

  /// Refuses if the service, or a task that an update has yet to replace, has more rights than the
  /// deployer could give it.
  ///
  /// @param consequence for the user
  public void requireUnprivileged(Service service, String consequence) throws Rejection {
    var denials =
        new DeployerDenials(
            tenant,
            "service %s has rights that you lack, so %s"
                .formatted(service.getSpec().getName(), consequence));
    new SpecRights(tenant, before, service.getSpec(), denials).check();
    for (var revision : service.getRevisionsList()) {
      if (SpecRights.runs(before, service, revision)) {
        var spec =
            service.getSpec().toBuilder()
                .setTaskTemplate(revision.getTask())
                .setEndpointSpec(revision.getEndpoint());
        new SpecRights(tenant, before, spec.build(), denials).check();
      }
    }
  }

  private void requireOnlyOwnUsers(boolean secret, String name, DeployerDenials denials)
      throws Rejection {
    var settings = ClusterSecrets.users(before, name);
    if (secret && settings != null) {
      throw denials.of(settings + " use it, so only an admin may change it");
    }
    if (secret && BackupRepositories.using(before, name) != null) {
      throw denials.of("a repository uses it, so only an admin may change it");
    }
    requireOnlyOwnUsers(
        spec ->
            FileReference.of(spec.getTaskTemplate()).stream()
                    .anyMatch(file -> file.secret() == secret && file.name().equals(name))
                || (secret
                    && spec.getRoutesList().stream()
                        .flatMap(each -> Routes.secrets(each).stream())
                        .anyMatch(name::equalsIgnoreCase)),
        denials);
  }

  /// Changing a file or a tag changes what its users run, now or after a rollback.
  private void requireOnlyOwnUsers(Predicate<ServiceSpec> uses, DeployerDenials denials)
      throws Rejection {
    for (var service : before.services().values()) {
      var left = after.service(service.getId());
      var usesNow = uses.test(service.getSpec());
      var usedBefore = uses.test(service.getPreviousSpec());
      if (left == null || left.getPendingDelete() || !(usesNow || usedBefore)) {
        continue;
      }
      if (!tenant.hasStack(Stacks.owner(Kinds.SERVICE, service))) {
        throw denials.of(
            "a service outside your stacks %s, so only an admin may change it"
                .formatted(usesNow ? "uses it" : "would use it after a rollback"));
      }
      if (usesNow) {
        requireUnprivileged(service, "you can't change its " + denials.subject());
      }
      if (usedBefore) {
        requirePlainRollback(service, denials.subject());
      }
    }
  }

  private void requirePlainRollback(Service service, String changed) throws Rejection {
    var spec = service.getPreviousSpec().toBuilder();
    // A network that has been removed grants nothing.
    var networks =
        spec.getTaskTemplate().getNetworksList().stream()
            .filter(each -> !NetworkCatalog.matching(before, each.getTarget()).isEmpty())
            .toList();
    spec.getTaskTemplateBuilder().clearNetworks().addAllNetworks(networks);
    var subject =
        "a rollback would give service %s rights that you lack, so run \"skein service update --force\" on it before you change its %s"
            .formatted(service.getSpec().getName(), changed);
    new SpecRights(tenant, before, spec.build(), new DeployerDenials(tenant, subject)).check();
  }

  private void checkTags(Image was, Image is) throws Rejection {
    // Pushing a tag again changes when retention removes it.
    var deployed = ImageTags.deployed(is).collect(Collectors.toSet());
    for (var tag : ImageTags.deployed(was).filter(each -> !deployed.contains(each)).toList()) {
      if (!tenant.areOwn(tenant.owners().ofImage(was, tag.repository()))
          && ImageTags.has(is, tag.name())) {
        throw new DeployerDenials(tenant, "image " + StoredImages.familiar(tag.name()))
            .of("the tag belongs to another stack: choose another tag");
      }
    }
    for (var tag : ImageTags.notIn(is, was)) {
      var name = ImageName.parse(tag);
      var denials = new DeployerDenials(tenant, "image " + name.familiar());
      if (!tenant.areOwn(tenant.owners(name))) {
        var stacks = tenant.principal().getStacksList();
        if (!Owners.fittingImage(name.fullRepository(), stacks).isEmpty()) {
          throw denials.of("the name belongs to another stack: choose another one");
        }
        throw denials.of(
            "you may push only images that are named after one of your stacks (%s), such as STACK-web"
                .formatted(String.join(", ", stacks)));
      }
      var tagged = StoredImages.find(before, name);
      if (tagged != null
          && !tenant.areOwn(tenant.owners().ofImage(tagged, name.fullRepository()))) {
        throw denials.of(
            "the tag belongs to another stack: choose another tag, or ask an admin to remove it");
      }
      requireOnlyOwnUsers(spec -> SpecRights.images(spec).contains(name), denials);
    }
  }
}
