package dev.skein.manager.stack;

import com.google.protobuf.Timestamp;
import dev.skein.common.time.Times;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.image.admission.ImageAdmission;
import dev.skein.manager.image.state.ImageReferences;
import dev.skein.manager.plan.DirtyKey;
import dev.skein.manager.plan.Wakeup;
import dev.skein.manager.route.state.RemovedRoutes;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.access.Principals;
import dev.skein.model.image.ImageName;
import dev.skein.model.task.TaskImages;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Stack;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ImageTags;
import dev.skein.state.Kinds;
import dev.skein.state.Owners;
import dev.skein.state.Tenant;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/// Sets a stack's expiry, and removes the stack at that time. Pure.
///
/// The first step only marks the expiry as reached, so it conflicts with a deployment that renews
/// it. The stack's object goes last, so a new leader finds what is left to do.
public final class ExpiringStacks {
  private static final Duration LIFETIME_MAX = Duration.ofDays(365);

  /// A leader that comes later than this to an expiry has a wrong clock, or the cluster was down.
  private static final Duration LATE_MAX = Duration.ofHours(1);

  /// The time that users then get to correct the clock, or to renew the stack.
  private static final Duration REPRIEVE = Duration.ofDays(1);

  private static final String POSTPONED = "the expiry is postponed: ";

  private ExpiringStacks() {}

  /// The stack with the request's expiry. Only a new or an expiring stack can get one.
  static Stack renewed(ClusterState state, Stack stack, DeployStackRequest request, Instant now)
      throws Rejection {
    if (!request.hasExpiresAfter()) {
      return stack.toBuilder().clearExpiry().build();
    }
    var lifetime = Times.duration(request.getExpiresAfter());
    if (!lifetime.isPositive() || lifetime.compareTo(LIFETIME_MAX) > 0) {
      throw Rejection.invalid("a stack's expiry must be more than 0 and at most 365d");
    }
    var name = request.getName();
    var exists =
        stack.getRevisionsCount() > 0 || !Stacks.members(state, Kinds.SERVICE, name).isEmpty();
    if (exists && !stack.hasExpiry()) {
      throw Rejection.precondition(
          "stack %s exists and does not expire: to deploy it with --expires, remove it first",
          name);
    }
    var renewed = stack.toBuilder();
    renewed
        .getExpiryBuilder()
        .setAt(Times.timestamp(now.plus(lifetime)))
        .setVolumes(request.getExpireVolumes())
        .setTags(true);
    Admission.requireKnown(state, renewed.build());
    return renewed.build();
  }

  /// The change to a backup's stack that has an expiry. The lost cluster may have renewed the
  /// stack, or given its name to one that stays, so the volumes are no longer at its disposal.
  public static Change restored(Stack stack, Instant now) {
    var restored = stack.toBuilder();
    var expiry = restored.getExpiryBuilder().clearVolumes();
    var earliest = now.plus(REPRIEVE);
    if (!expiry.getReached() && Times.instant(expiry.getAt()).isBefore(earliest)) {
      expiry.setAt(Times.timestamp(earliest));
    }
    return ChangeSets.update(Kinds.STACK, restored.build());
  }

  /// The change with which the stack's removal begins. It ends a running deployment.
  static Change reached(Stack stack, boolean volumes, Instant now) {
    var ended = stack.toBuilder();
    ended.getExpiryBuilder().setAt(Times.timestamp(now)).setVolumes(volumes).setReached(true);
    if (Stacks.isDeploying(stack)) {
      ended
          .getRevisionsBuilder(stack.getRevisionsCount() - 1)
          .setState(DeploymentState.DEPLOYMENT_STATE_FAILED)
          .setMessage("the stack was removed during the deployment");
    }
    return ChangeSets.update(Kinds.STACK, ended.build());
  }

  /// The next step of the removal of a stack that has an expiry; empty while it waits.
  static List<Change> step(ClusterState state, Stack stack, Instant now, List<Wakeup> wakes) {
    var expiry = stack.getExpiry();
    var end = Times.instant(expiry.getAt());
    if (!expiry.getReached()) {
      if (now.isAfter(end.plus(LATE_MAX))) {
        return List.of(postponed(stack, now));
      }
      if (!end.isAfter(now)) {
        return List.of(reached(stack, expiry.getVolumes(), now));
      }
      wakes.add(new Wakeup(new DirtyKey.OfStacks(), end));
      return List.of();
    }
    var name = stack.getSpec().getName();
    if (creations(state, name).map(Times::instant).anyMatch(end::isBefore)) {
      // Docker's client has begun to deploy a new stack of this name.
      return StackRevisions.removal(stack);
    }
    var trial = new TrialState(state, now);
    var isStuck = false;
    try {
      var _ = ResourceSteps.removeAll(trial, name);
    } catch (Rejection tooLarge) {
      // Nobody could remove such a service. The other objects go, and the stack stays listed.
      isStuck = true;
    }
    try {
      trial.apply(RemovedRoutes.of(state, trial.state(), stack.getId()).changes());
    } catch (Rejection noRoom) {
      return List.of(postponed(explained(stack, noRoom), now));
    }
    if (isStuck
        || !trial.changes().isEmpty()
        || (expiry.getVolumes() && mayHaveVolumes(state, stack))) {
      return trial.changes();
    }
    var last = new ArrayList<Change>(expiry.getTags() ? untagged(state, stack) : List.of());
    last.addAll(StackRevisions.removal(stack));
    return last;
  }

  private static Change postponed(Stack stack, Instant now) {
    var later = stack.toBuilder();
    later.getExpiryBuilder().clearReached().setAt(Times.timestamp(now.plus(REPRIEVE)));
    return ChangeSets.update(Kinds.STACK, later.build());
  }

  /// Adds the reason for a postponement to the stack's history, once for each revision.
  private static Stack explained(Stack stack, Rejection reason) {
    var revisions = stack.getRevisionsList();
    if (revisions.isEmpty() || revisions.getLast().getMessage().contains(POSTPONED)) {
      return stack;
    }
    var earlier = revisions.getLast().getMessage();
    var explained = stack.toBuilder();
    explained
        .getRevisionsBuilder(revisions.size() - 1)
        .setMessage(earlier + (earlier.isEmpty() ? "" : "; ") + POSTPONED + reason.getMessage());
    return explained.build();
  }

  /// When the stack's objects were created.
  private static Stream<Timestamp> creations(ClusterState state, String name) {
    return Stream.of(
            Stacks.members(state, Kinds.SERVICE, name).values().stream().map(Service::getCreatedAt),
            Stacks.members(state, Kinds.NETWORK, name).values().stream().map(Network::getCreatedAt),
            Stacks.members(state, Kinds.SECRET, name).values().stream().map(Config::getCreatedAt),
            Stacks.members(state, Kinds.CONFIG, name).values().stream().map(Config::getCreatedAt))
        .flatMap(each -> each);
  }

  private static boolean mayHaveVolumes(ClusterState state, Stack stack) {
    var name = stack.getSpec().getName();
    return state.services().values().stream()
            .anyMatch(each -> Stacks.owner(Kinds.SERVICE, each).equals(name))
        || !StackVolumes.of(state, stack).isEmpty();
  }

  /// Removes the tags that are named after the stack, still lead to what it has deployed, and have
  /// no user. The images then go like all without a tag and a user.
  private static List<Change> untagged(ClusterState state, Stack stack) {
    var tenant = new Tenant(Principals.LEADER, state);
    var users = new ImageReferences(state);
    var deployed =
        stack.getRevisionsList().stream()
            .flatMap(revision -> Stacks.definition(state, revision).getServicesList().stream())
            .flatMap(each -> TaskImages.of(each.getSpec().getTaskTemplate()).stream())
            .filter(ImageName::isValid)
            .map(ImageName::parse)
            .filter(name -> tenant.isNamedAfter(name, stack.getSpec().getName()))
            .map(ImageName::toString)
            .toList();
    var changes = new ArrayList<Change>();
    for (var image : state.objects(Kinds.IMAGE).values()) {
      var tags =
          ImageTags.all(image).stream()
              .filter(tag -> deployed.contains(tag + "@" + image.getId()) && users.of(tag) == null)
              .filter(tag -> isOwner(tenant.owners(), stack, image, tag))
              .toList();
      if (!tags.isEmpty()) {
        changes.add(ImageAdmission.untagged(image, tags));
      }
    }
    return changes;
  }

  private static boolean isOwner(Owners owners, Stack stack, Image image, String tag) {
    return owners.ofImage(image, ImageName.parse(tag).fullRepository()).stream()
        .allMatch(each -> Owners.covers(each, stack.getSpec().getName()));
  }
}
