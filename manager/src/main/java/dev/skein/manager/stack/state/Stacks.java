package dev.skein.manager.stack.state;

import com.google.protobuf.Message;
import dev.skein.model.task.FileReference;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.HeldExceptions;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackDefinition;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.StackRevisionOrBuilder;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import dev.skein.state.Tenant;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Finds a stack's objects and the state of its deployment. As in Docker, a label says which stack
/// an object belongs to.
public final class Stacks {
  public static final String LABEL = Tenant.LABEL;

  /// The kinds of objects that a stack consists of.
  public static final List<Kind<?>> KINDS =
      List.of(Kinds.SERVICE, Kinds.NETWORK, Kinds.SECRET, Kinds.CONFIG);

  /// The origin of the jobs by which a rollback returns a stack's volumes to a checkpoint.
  public static final String ROLLBACK = "rollback";

  private Stacks() {}

  /// The rollback that has begun a job; an empty revision if it is gone.
  public static StackRevision rollbackOf(ClusterState state, VolumeJob job) {
    return state.objects(Kinds.STACK).values().stream()
        .flatMap(stack -> stack.getRevisionsList().stream())
        .filter(revision -> revision.getRevert().getJobIdsList().contains(job.getId()))
        .findFirst()
        .orElse(StackRevision.getDefaultInstance());
  }

  /// The name of the object's stack; empty if it belongs to none.
  public static <M extends Message> String owner(Kind<M> kind, M object) {
    return object instanceof Service service
        ? owner(service.getSpec())
        : kind.labels(object).getOrDefault(LABEL, "");
  }

  /// The name of the stack of a service with this spec; empty if it belongs to none.
  public static String owner(ServiceSpec spec) {
    return spec.getLabelsOrDefault(LABEL, "");
  }

  /// Whether `spec` has a stack and `other` is not in it, so that its deployer may not see `other`.
  public static boolean isOutsideStackOf(ServiceSpec spec, ServiceSpec other) {
    var stack = owner(spec);
    return !stack.isEmpty() && !stack.equals(owner(other));
  }

  /// Whether Skein's client has deployed the service's stack, so that Compose's meanings apply.
  public static boolean isInProject(ClusterState state, Service service) {
    var stack = owner(Kinds.SERVICE, service);
    return !stack.isEmpty() && state.byName(Kinds.STACK, stack) != null;
  }

  /// The stack's objects of a kind by name, without one-off runs, former versions and those being
  /// removed.
  public static <M extends Message> SortedMap<String, M> members(
      ClusterState state, Kind<M> kind, String stack) {
    var members = new TreeMap<String, M>();
    for (var object : state.objects(kind).values()) {
      var name = kind.name(object);
      var isRun = object instanceof Service service && service.hasOneOff();
      if (name != null && !isRun && owner(kind, object).equals(stack)) {
        members.put(name, object);
      }
    }
    return members;
  }

  /// The number of each stack's [#members] of a kind, by the stack's name.
  public static <M extends Message> SortedMap<String, Integer> counts(
      ClusterState state, Kind<M> kind) {
    var counts = new TreeMap<String, Integer>();
    for (var object : state.objects(kind).values()) {
      if (kind.name(object) != null) {
        counts.merge(owner(kind, object), 1, Integer::sum);
      }
    }
    counts.remove("");
    return counts;
  }

  public static StackRevision latest(Stack stack) {
    return stack.getRevisionsList().getLast();
  }

  public static boolean isDeploying(Stack stack) {
    return latest(stack).getState() == DeploymentState.DEPLOYMENT_STATE_DEPLOYING;
  }

  /// Whether a deployment of a file or a rollback runs, and may still change or remove a service.
  public static boolean hasStepsLeft(ClusterState state, Stack stack) {
    var revision = latest(stack);
    if (!isDeploying(stack) || (revision.getEdited() && revision.getRestores() == 0)) {
      return false;
    }
    return revision.getRemovalsCount() > 0
        || deployed(definition(state, revision), revision).stream()
            .map(wanted -> state.serviceByName(wanted.getSpec().getName()))
            .anyMatch(it -> it == null || it.getDeployment().getRevision() != revision.getNumber());
  }

  /// The revision's definition; an empty one if it is gone.
  public static StackDefinition definition(ClusterState state, StackRevisionOrBuilder revision) {
    return Objects.requireNonNullElse(
        state.objects(Kinds.STACK_DEFINITION).get(revision.getDefinitionId()),
        StackDefinition.getDefaultInstance());
  }

  /// The definitions of the revisions that a stack keeps; none if there is no such stack.
  public static Stream<StackDefinition> definitions(ClusterState state, String stack) {
    var stored = state.byName(Kinds.STACK, stack);
    return stored == null
        ? Stream.empty()
        : stored.getRevisionsList().stream().map(revision -> definition(state, revision));
  }

  /// The services that a deployment of the definition changes or waits for.
  public static List<StackService> deployed(StackDefinition definition, StackRevision revision) {
    var untouched = Set.copyOf(definition.getUntouchedList());
    return definition.getServicesList().stream()
        .filter(each -> revision.getRestores() > 0 || !untouched.contains(each.getSpec().getName()))
        .toList();
  }

  /// The ids of the versions of secrets and configs that the definition needs.
  public static Stream<String> versions(StackDefinition definition) {
    var listed =
        Stream.concat(definition.getSecretsList().stream(), definition.getConfigsList().stream());
    var used =
        definition.getServicesList().stream()
            .flatMap(each -> FileReference.of(each.getSpec().getTaskTemplate()).stream());
    return Stream.concat(listed.map(Config::getId), used.map(FileReference::id));
  }

  /// The changes that end the deployment of a service which a user removes or stops. Otherwise the
  /// service would come back.
  public static List<Change> interruption(ClusterState state, Service removed) {
    var stack = state.byName(Kinds.STACK, owner(Kinds.SERVICE, removed));
    if (stack == null || !isDeploying(stack)) {
      return List.of();
    }
    var name = removed.getSpec().getName();
    if (deployed(definition(state, latest(stack)), latest(stack)).stream()
        .noneMatch(each -> each.getSpec().getName().equals(name))) {
      return List.of();
    }
    return interruption(stack, name, removed.getStopped() ? "stopped" : "removed");
  }

  /// Returns the change that fails a running deployment, because a user has changed a service.
  ///
  /// @param action for example `removed`
  public static List<Change> interruption(Stack stack, String service, String action) {
    var ended = stack.toBuilder();
    ended
        .getRevisionsBuilder(stack.getRevisionsCount() - 1)
        .setState(DeploymentState.DEPLOYMENT_STATE_FAILED)
        .setMessage("service %s was %s during the deployment".formatted(service, action));
    return List.of(ChangeSets.update(Kinds.STACK, ended.build()));
  }

  /// Returns the service with exactly this name in the stack of `spec`, or null if there is none.
  public static @Nullable Service sibling(ClusterState state, ServiceSpec spec, String name) {
    var stack = owner(spec);
    var found = state.serviceByName(name);
    return found != null
            && !stack.isEmpty()
            && found.getSpec().getName().equals(name)
            && owner(Kinds.SERVICE, found).equals(stack)
        ? found
        : null;
  }

  /// Returns the exceptions that the stack holds for a service that it recreates; none otherwise.
  public static HeldExceptions heldExceptions(Stack stack, String service) {
    return stack.getHeldExceptionsList().stream()
        .filter(held -> held.getService().equals(service))
        .findFirst()
        .orElse(HeldExceptions.getDefaultInstance());
  }
}
