package dev.skein.manager.access.read;

import com.google.protobuf.Message;
import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.access.Principals;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.Event;
import dev.skein.proto.v1.FieldChange;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.RootCa;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ShareKind;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import dev.skein.state.Tenant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The part of one state that one caller may read. Kinds of objects that are not named here are for
/// admins only. An instance is cheap and serves one request. Not thread-safe.
public final class ReadScope {
  private static final Principal ADMIN =
      Principal.newBuilder().setRole(UserRole.USER_ROLE_ADMIN).build();

  private final Principal principal;
  private final ClusterState state;
  private final Tenant tenant;
  private final Map<String, Redaction> redactions = new HashMap<>();

  private ReadScope(Principal principal, ClusterState state) {
    this.principal = principal;
    this.state = state;
    this.tenant = new Tenant(principal, state);
  }

  public static ReadScope of(Principal principal, ClusterState state) {
    return new ReadScope(principal, state);
  }

  /// Returns the scope of the current RPC's caller.
  public static ReadScope current(ClusterState state) {
    return of(Principals.CURRENT.get(), state);
  }

  /// Returns an admin's scope.
  public static ReadScope all(ClusterState state) {
    return of(ADMIN, state);
  }

  /// Returns the whole state, including the objects that the caller may not see.
  public ClusterState state() {
    return state;
  }

  // ---- Which objects

  public boolean isAdmin() {
    return principal.getRole() == UserRole.USER_ROLE_ADMIN;
  }

  /// Whether the caller sees all stacks and all objects outside stacks, as admins and viewers
  /// without stacks do.
  public boolean seesAll() {
    return isAdmin()
        || (principal.getRole() == UserRole.USER_ROLE_VIEWER && principal.getStacksCount() == 0);
  }

  /// Whether the caller sees a stack. The empty name stands for the objects outside stacks.
  public boolean seesStack(String name) {
    return seesAll()
        || (Principals.has(principal, UserRole.USER_ROLE_VIEWER) && tenant.hasStack(name));
  }

  /// The stacks that limit the caller: names, or prefixes that end in `*`.
  public List<String> stacks() {
    return principal.getStacksList();
  }

  public boolean mayChangeStack(String name) {
    return isAdmin()
        || (principal.getRole() == UserRole.USER_ROLE_DEPLOYER && tenant.hasStack(name));
  }

  public boolean sees(@Nullable Service service) {
    return service != null && seesStack(Stacks.owner(Kinds.SERVICE, service));
  }

  public boolean sees(Task task) {
    return seesAll() || sees(state.service(task.getServiceId()));
  }

  public <M extends Message> boolean sees(Kind<M> kind, M object) {
    return isAdmin()
        || switch (object) {
          case Service service -> sees(service);
          case Task task -> sees(task);
          case Network network when NetworkCatalog.isPredefined(network) -> true;
          case Network network when network.getSpec().getIngress() -> true;
          case Network network ->
              sees(kind, network.getSpec().getName(), Stacks.owner(kind, object));
          case Config config -> sees(kind, config.getSpec().getName(), Stacks.owner(kind, object));
          case Stack stack -> seesStack(stack.getSpec().getName());
          case Image image -> seesAll() || tenant.mayUse(image);
          default -> sees(kind, "", "");
        };
  }

  /// Whether the caller sees an object that may be gone, given only its name and stack.
  public boolean sees(Kind<?> kind, String name, String stack) {
    return isAdmin()
        || switch (ObjectKind.forNumber(kind.number())) {
          case OBJECT_KIND_CLUSTER, OBJECT_KIND_NODE ->
              Principals.has(principal, UserRole.USER_ROLE_VIEWER);
          case OBJECT_KIND_SERVICE, OBJECT_KIND_TASK -> seesStack(stack);
          case OBJECT_KIND_STACK -> seesStack(name);
          case OBJECT_KIND_NETWORK ->
              seesStack(stack) || tenant.isShared(ShareKind.SHARE_KIND_NETWORK, name);
          case OBJECT_KIND_SECRET ->
              seesStack(stack) || tenant.isShared(ShareKind.SHARE_KIND_SECRET, name);
          case OBJECT_KIND_CONFIG ->
              seesStack(stack) || tenant.isShared(ShareKind.SHARE_KIND_CONFIG, name);
          case OBJECT_KIND_REPOSITORY, OBJECT_KIND_VOLUME_JOB -> seesAll();
          case OBJECT_KIND_IMAGE -> seesAll() || seesTag(name);
          case null, default -> false;
        };
  }

  private boolean seesTag(String tag) {
    return ImageName.isValid(tag) && tenant.mayUse(ImageName.parse(tag));
  }

  // ---- Which values

  /// Whether the caller sees the values of variables, commands and configs in visible objects.
  public boolean seesValues() {
    return Principals.has(principal, UserRole.USER_ROLE_DEPLOYER);
  }

  /// Redacts a visible object, or a part of one, for the caller. For a viewer, the sentences in a
  /// service, task or stack also lose the values that they quote.
  @SuppressWarnings("unchecked") // A copy is of the same type.
  public <M extends Message> M redacted(M message) {
    if (message instanceof Node node && !isAdmin()) {
      return (M) redaction(node).apply(withoutForeign(node));
    }
    if (message instanceof Image image && !seesAll()) {
      var tags =
          image.getTagsList().stream()
              .filter(tag -> tenant.mayUse(image, ImageName.parse(tag).fullRepository()))
              .toList();
      var shown = image.toBuilder().clearRepositories().clearTags().addAllTags(tags);
      shown.clearDeploymentTags().clearAwaitedPushes();
      image.getDeploymentTagsList().stream()
          .filter(group -> tenant.mayUse(image, group.getRepository()))
          .forEach(shown::addDeploymentTags);
      return (M) redacted(image, shown.build());
    }
    if (message instanceof Cluster cluster && !isAdmin()) {
      return (M) redaction(cluster).apply(outline(cluster));
    }
    return redacted(message, message);
  }

  /// Redacts a response about a service, task or stack, which may quote that object's values.
  @SuppressWarnings("unchecked") // A copy is of the same type.
  public <M extends Message> M redacted(Message about, M answer) {
    return seesValues() ? answer : (M) redaction(about).apply(answer);
  }

  /// Whether the caller may read, and so search for, a label's value on objects other than nodes.
  public boolean seesLabel(String name) {
    return seesValues() || Redaction.isShownLabel(name);
  }

  /// Returns a spec diff without the values that [#redacted] hides in specs.
  public FieldChange redacted(FieldChange change) {
    return seesValues() ? change : DiffRedaction.redacted(change);
  }

  /// Removes quoted values and health check output from one of Skein's sentences about a service,
  /// task or stack.
  public String sentence(Message about, String text) {
    return seesValues() || text.isEmpty() ? text : redaction(about).sentence(text);
  }

  private Redaction redaction(Message about) {
    return switch (about) {
      case Service service -> redaction(service.getId(), () -> Stream.of(service));
      case Task task ->
          redaction(
              task.getServiceId(), () -> Stream.ofNullable(state.service(task.getServiceId())));
      case Stack stack -> redaction(stack.getId(), () -> parts(stack));
      default -> redaction("", Stream::empty);
    };
  }

  private Redaction redaction(String id, Supplier<Stream<? extends Message>> known) {
    return redactions.computeIfAbsent(id, _ -> new Redaction(known.get().toList(), true));
  }

  private Stream<Message> parts(Stack stack) {
    return Stream.concat(
        stack.getRevisionsList().stream().map(revision -> Stacks.definition(state, revision)),
        Stacks.members(state, Kinds.SERVICE, stack.getSpec().getName()).values().stream());
  }

  private Node withoutForeign(Node node) {
    var shown =
        node.toBuilder()
            .clearContainerAttachments()
            .clearContainerSettlements()
            .clearVolumeClaims();
    if (node.hasDescription()) {
      shown
          .getDescriptionBuilder()
          .clearContainerNetworks()
          .clearUnconfirmedContainers()
          .clearVolumes();
    }
    node.getVolumeClaimsList().stream()
        .filter(claim -> seesAll() || sees(state.serviceByName(claim.getService())))
        .forEach(shown::addVolumeClaims);
    return shown.build();
  }

  /// Returns the cluster without its tokens, keys, backups, upgrades and moves.
  private static Cluster outline(Cluster cluster) {
    var shown = Cluster.newBuilder();
    if (cluster.hasFloatingHolder()) {
      shown.setFloatingHolder(cluster.getFloatingHolder());
    }
    return shown
        .setId(cluster.getId())
        .setVersion(cluster.getVersion())
        .setCreatedAt(cluster.getCreatedAt())
        .setUpdatedAt(cluster.getUpdatedAt())
        .setSpec(cluster.getSpec().toBuilder().clearBackup().clearLabels())
        .setRootCa(RootCa.newBuilder().setCertificate(cluster.getRootCa().getCertificate()))
        .addAllDefaultAddrPool(cluster.getDefaultAddrPoolList())
        .setSubnetSize(cluster.getSubnetSize())
        .setDataPathPort(cluster.getDataPathPort())
        .setFeatureLevel(cluster.getFeatureLevel())
        .setTunnelPhase(cluster.getTunnelPhase())
        .build();
  }

  // ---- Problems

  /// Returns the problems that the caller may see, redacted.
  public List<Problem> shown(List<Problem> problems) {
    return isAdmin() ? problems : new ProblemScope(this).shown(problems);
  }

  // ---- Events

  /// Returns the redacted event, or null if the caller can't see the event's object.
  public @Nullable Event shown(Event event) {
    return isAdmin() ? event : EventScope.shown(this, event);
  }
}
