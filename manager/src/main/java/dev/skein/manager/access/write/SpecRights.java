package dev.skein.manager.access.write;

import static dev.skein.proto.v1.ShareKind.SHARE_KIND_CONFIG;
import static dev.skein.proto.v1.ShareKind.SHARE_KIND_IMAGE;
import static dev.skein.proto.v1.ShareKind.SHARE_KIND_NETWORK;
import static dev.skein.proto.v1.ShareKind.SHARE_KIND_PORT;
import static dev.skein.proto.v1.ShareKind.SHARE_KIND_SECRET;
import static dev.skein.proto.v1.ShareKind.SHARE_KIND_VOLUME;

import dev.skein.common.text.LetterCase;
import dev.skein.manager.access.owner.ServiceNames;
import dev.skein.manager.access.owner.VolumeName;
import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.query.ClusterSecrets;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.BackupRepositories;
import dev.skein.model.image.ImageName;
import dev.skein.model.network.Lans;
import dev.skein.model.network.Networks;
import dev.skein.model.route.Routes;
import dev.skein.model.service.SharedNamespaces;
import dev.skein.model.task.FileReference;
import dev.skein.model.task.TaskImages;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.BackupSettings;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.SpecRevision;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import dev.skein.state.Owners;
import dev.skein.state.StoredImages;
import dev.skein.state.Tenant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Checks that a service's spec gives its tasks nothing beyond a deployer's rights. The spec need
/// not be valid.
record SpecRights(Tenant tenant, ClusterState state, ServiceSpec spec, DeployerDenials denials) {
  private static final String FOREIGN = "does not belong to your stacks";
  private static final int PORT_MIN = 1_024;

  /// The highest allowed port. Nodes use higher ports for their connections and their tasks.
  private static final int PORT_MAX = 32_767;

  /// The ports of Docker's API, and the default ports of RPCs, Raft, the dashboard and transfers.
  private static final Set<Integer> RESERVED = Set.of(2375, 2376, 2377, 2378, 7080, 7946);

  /// Tasks that share namespaces reach each other's traffic, memory or files, so each of them has
  /// the rights of all.
  void check() throws Rejection {
    checkOwn();
    var stack = spec.getLabelsOrDefault(Stacks.LABEL, "");
    var forms = new ArrayList<ServiceSpec>();
    // One-off runs and services that are being removed have tasks too.
    for (var member : state.objects(Kinds.SERVICE).values()) {
      if (!Stacks.owner(Kinds.SERVICE, member).equals(stack)) {
        continue;
      }
      forms.add(member.getSpec());
      member.getRevisionsList().stream()
          .filter(revision -> runs(state, member, revision))
          .forEach(old ->
              forms.add(member.getSpec().toBuilder().setTaskTemplate(old.getTask()).build()));
    }
    var linked = SharedNamespaces.linked(spec, forms).stream().map(ServiceSpec::getName).toList();
    for (var form : forms) {
      if (linked.contains(form.getName())) {
        var subject =
            "%s shares namespaces with service %s".formatted(denials.subject(), form.getName());
        new SpecRights(tenant, state, form, new DeployerDenials(tenant, subject)).checkOwn();
      }
    }
  }

  /// Whether a task of the revision has not ended yet.
  static boolean runs(ClusterState state, Service service, SpecRevision revision) {
    return state.tasksOfService(service.getId()).stream()
        .filter(task -> task.getSpecVersion() == revision.getVersion())
        .anyMatch(task -> !TaskStates.isTerminal(task.getStatus().getState()));
  }

  private void checkOwn() throws Rejection {
    denials.requireAllowed(spec);
    var task = spec.getTaskTemplate();
    for (var network : task.getNetworksList()) {
      checkNetwork(network.getTarget());
    }
    for (var file : FileReference.of(task)) {
      var kind = Kinds.of(file);
      var version = state.objects(kind).get(file.id());
      var latest = state.byName(kind, file.name());
      checkFile(kind, file.name(), version != null ? version : latest);
      if (latest != null) {
        // A rotation can move the service from any version to the next.
        checkFile(kind, file.name(), latest);
      }
    }
    for (var route : spec.getRoutesList()) {
      for (var name : Routes.secrets(withoutPresentSecrets(route))) {
        checkFile(Kinds.SECRET, name, state.byName(Kinds.SECRET, name));
      }
    }
    for (var mount : task.getContainerSpec().getMountsList()) {
      if (mount.getType() == MountType.MOUNT_TYPE_VOLUME && !isOwnVolume(mount.getSource())) {
        var why =
            tenant.owns(mount.getSource()) ? FOREIGN : "has no name of your stacks, STACK_NAME";
        denials.requireShared(SHARE_KIND_VOLUME, mount.getSource(), why);
        if (BackupSettings.isSet(spec)) {
          // A backup would freeze or stop the volume's other users, and delete their snapshots.
          throw spec.getVolumeBackup().getInherited()
              ? denials.of(
                  "only an admin may back up the shared volume %s: write \"x-skein: {backup: false}\" under the service"
                      .formatted(mount.getSource()))
              : denials.adminOnly("backups of the shared volume " + mount.getSource());
        }
        if (spec.hasStandby()) {
          // A standby would freeze those users too, and a failover would lose their writes.
          throw denials.adminOnly("standbys of the shared volume " + mount.getSource());
        }
      }
    }
    for (var image : images(spec)) {
      checkImage(image);
    }
    for (var port : spec.getEndpointSpec().getPortsList()) {
      checkPort(port);
    }
  }

  /// A route may go on using a secret for the purpose that it already has at that address. Only the
  /// proxies get such a secret, so an admin's password or certificate gives the tasks no rights.
  private Route withoutPresentSecrets(Route route) {
    if (Routes.secrets(route).isEmpty()) {
      return route;
    }
    var rest = route.toBuilder();
    for (var present :
        ownRoutes().filter(it -> Routes.address(it).equals(Routes.address(route))).toList()) {
      if (present.getBasicAuthSecret().equals(route.getBasicAuthSecret())) {
        rest.clearBasicAuthSecret();
      }
      if (present.getCertificateSecret().equals(route.getCertificateSecret())) {
        rest.clearCertificateSecret();
      }
      if (present.getMaintenance().getPageSecret().equals(route.getMaintenance().getPageSecret())) {
        rest.clearMaintenance();
      }
    }
    return rest.build();
  }

  /// The routes before the change, with those that a deployment holds while it replaces a service.
  private Stream<Route> ownRoutes() {
    return Stream.concat(
        tenant.state().services().values().stream()
            .filter(service -> tenant.hasStack(Stacks.owner(Kinds.SERVICE, service)))
            .flatMap(service -> service.getSpec().getRoutesList().stream()),
        tenant.state().objects(Kinds.STACK).values().stream()
            .filter(stack -> tenant.hasStack(stack.getSpec().getName()))
            .flatMap(stack -> stack.getHeldRoutesList().stream()));
  }

  static List<ImageName> images(ServiceSpec spec) {
    return TaskImages.of(spec.getTaskTemplate().getContainerSpec()).stream()
        .filter(ImageName::isValid)
        .map(ImageName::parse)
        .toList();
  }

  private void checkNetwork(String target) throws Rejection {
    // Tasks that are stopping may be in a network that is being removed.
    var stored = state.objects(Kinds.NETWORK).get(target);
    var found = stored != null ? List.of(stored) : NetworkCatalog.matching(state, target);
    if (found.isEmpty() && (tenant.owns(target) || tenant.isShared(SHARE_KIND_NETWORK, target))) {
      return;
    }
    if (found.size() != 1) {
      throw denials.unshared(SHARE_KIND_NETWORK, target, FOREIGN);
    }
    var network = found.getFirst();
    var id = network.getId();
    if (id.equals(Networks.HOST)) {
      throw denials.adminOnly("the network to host");
    }
    var name = network.getSpec().getName();
    var isOwn = tenant.hasStack(Stacks.owner(Kinds.NETWORK, network));
    if (isOwn && Lans.isLan(network.getSpec())) {
      denials.requireShared(SHARE_KIND_NETWORK, name, "is on the nodes' LAN");
    }
    if (!Set.of(Networks.BRIDGE, Networks.NONE).contains(id)
        && !isOwn
        && !tenant.isShared(SHARE_KIND_NETWORK, name)) {
      // An id prefix must not reveal a name.
      throw denials.unshared(SHARE_KIND_NETWORK, stored != null ? name : target, FOREIGN);
    }
  }

  private void checkFile(Kind<Config> kind, String written, @Nullable Config file)
      throws Rejection {
    var name = file == null ? written : file.getSpec().getName();
    if (file == null ? !tenant.owns(written) : !tenant.hasStack(Stacks.owner(kind, file))) {
      var share = kind.equals(Kinds.SECRET) ? SHARE_KIND_SECRET : SHARE_KIND_CONFIG;
      if (!tenant.isShared(share, name)) {
        throw denials.unshared(share, written, FOREIGN);
      }
    }
    if (kind.equals(Kinds.SECRET) && !ClusterSecrets.dnsZones(state, name).isEmpty()) {
      throw denials.of(
          "the secret %s opens a DNS zone, so only an admin may use it".formatted(name));
    }
    if (kind.equals(Kinds.SECRET) && BackupRepositories.using(state, name) != null) {
      throw denials.of(
          "the secret %s opens a repository, so only an admin may use it".formatted(name));
    }
  }

  /// A volume's record decides. Without one, a name that fits two stacks belongs to the stack that
  /// mounts it. No placeholder may complete the name of another stack, or of one of its volumes.
  boolean isOwnVolume(String source) {
    var volume = VolumeName.of(spec, source);
    if (mayBeAnonymous(source, volume) || isRecordedForOthers(volume)) {
      return false;
    }
    if (!volume.isOpen() && !volume.records(tenant.state()).isEmpty()) {
      return true;
    }
    var start = volume.start();
    var others = tenant.knownStacks().stream().filter(each -> !tenant.hasStack(each)).toList();
    if (volume.isOpen()
        && others.stream()
            .anyMatch(each -> LetterCase.lower(each + "_").startsWith(LetterCase.lower(start)))) {
      return false;
    }
    var users =
        tenant.owners(start, others).isEmpty()
            ? List.<String>of()
            : tenant.owners(start, stacksMounting(source, volume));
    return source.isEmpty() || (users.isEmpty() ? tenant.owns(start) : tenant.areOwn(users));
  }

  private boolean isRecordedForOthers(VolumeName volume) {
    return volume.records(tenant.state()).stream()
        .anyMatch(record -> !tenant.areOwn(tenant.owners().ofVolume(Owners.volume(record))));
  }

  /// An anonymous volume belongs to its replica, whose service may have more rights than a
  /// deployer.
  private boolean mayBeAnonymous(String source, VolumeName volume) {
    var fixed = source.replace("{{.Task.Slot}}", "1");
    if (!volume.isOpen() || !fixed.contains("{{")) {
      return AnonymousVolumes.isName(fixed) || AnonymousVolumes.isName(volume.start());
    }
    var stack = spec.getLabelsOrDefault(Stacks.LABEL, "");
    return Stream.concat(
            state.services().values().stream().map(service -> service.getSpec().getName()),
            ServiceNames.listNames(state)
                .filter(name -> ServiceNames.isForeign(state, name, stack)))
        .filter(name -> !name.equals(spec.getName()))
        .anyMatch(name -> name.startsWith(volume.start()) || volume.start().startsWith(name + "."));
  }

  /// Returns the stacks that mount the volume, or may mount it under another spelling.
  private List<String> stacksMounting(String source, VolumeName volume) {
    var stacks = new ArrayList<String>();
    for (var service : tenant.state().services().values()) {
      var stack = Stacks.owner(Kinds.SERVICE, service);
      for (var mount : service.getSpec().getTaskTemplate().getContainerSpec().getMountsList()) {
        var other = VolumeName.of(service.getSpec(), mount.getSource());
        var mayBeSame = volume.covers(other) || other.covers(volume);
        if (mount.getSource().equals(source)
            || (mayBeSame && !tenant.hasStack(stack) && tenant.owns(other.start()))) {
          stacks.add(stack);
        }
      }
    }
    return stacks;
  }

  void checkImage(ImageName name) throws Rejection {
    var pushed = StoredImages.find(state, name);
    if (pushed != null ? mayUseAs(pushed, name) : tenant.mayUse(name)) {
      return;
    }
    if (pushed != null || !tenant.owners(name).isEmpty()) {
      throw denials.unshared(SHARE_KIND_IMAGE, repository(name), FOREIGN);
    }
    if (ImageName.isOnNode(name.host())) {
      throw denials.unshared(
          SHARE_KIND_IMAGE, repository(name), "is in a registry of the node itself");
    }
  }

  /// Nodes store an image under the name beside its digest, so that name must be the image's or the
  /// deployer's.
  private boolean mayUseAs(Image pushed, ImageName name) {
    return tenant.mayUse(pushed)
        && (Owners.repositories(pushed).contains(name.fullRepository()) || tenant.mayUse(name));
  }

  /// Returns the image's name without its tag and digest, as users write it.
  static String repository(ImageName name) {
    return new ImageName(name.host(), name.repository(), "", "").familiar();
  }

  private void checkPort(PortConfig port) throws Rejection {
    var number = port.getPublishedPort();
    var isPlain =
        port.getHostAddr().isEmpty()
            && (port.getPublishMode() == PublishMode.PUBLISH_MODE_UNSPECIFIED
                || port.getPublishMode() == PublishMode.PUBLISH_MODE_INGRESS);
    var name = Integer.toUnsignedString(number);
    if (!isPlain && number == 0) {
      throw denials.adminOnly("mode=host or an address on a port that has no published number");
    } else if (!isPlain) {
      denials.requireShared(SHARE_KIND_PORT, name, "is published with mode=host or on one address");
    } else if (number != 0 && (number < PORT_MIN || number > PORT_MAX)) {
      denials.requireShared(
          SHARE_KIND_PORT, name, "is not between %d and %d".formatted(PORT_MIN, PORT_MAX));
    } else if (number != 0 && isOfNodes(number)) {
      denials.requireShared(SHARE_KIND_PORT, name, "is one of the cluster's own");
    }
  }

  private boolean isOfNodes(int port) {
    var routing = ClusterRoutes.config(state);
    var vxlan = NetworkCatalog.dataPathPort(state);
    // WireGuard uses the port after VXLAN's.
    return RESERVED.contains(port)
        || List.of(Routes.httpPort(routing), Routes.httpsPort(routing), vxlan, vxlan + 1)
            .contains(port)
        || state.nodes().values().stream()
            .map(Node::getManagerStatus)
            .flatMap(manager -> Stream.of(manager.getAddr(), manager.getRaftAddr()))
            .anyMatch(address -> address.endsWith(":" + port));
  }
}
