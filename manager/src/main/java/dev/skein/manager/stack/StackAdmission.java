package dev.skein.manager.stack;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.common.text.LetterCase;
import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.manager.access.owner.RenamedSecrets;
import dev.skein.manager.access.write.DeployerRights;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.SharedVolumeAffinity;
import dev.skein.manager.review.ChangeReview;
import dev.skein.manager.route.state.RemovedRoutes;
import dev.skein.manager.route.traefik.TraefikHints;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.admission.OfflineSpecCheck;
import dev.skein.manager.stack.state.NameAuthors;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.plan.CheckpointRules;
import dev.skein.model.access.Principals;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackChange;
import dev.skein.proto.v1.StackDefinition;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.StackService;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import dev.skein.state.StateLimits;
import dev.skein.state.Tenant;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;

/// Decides one request for a stack. It may be asked again on a newer state, and then leaves out the
/// changes that this state has already. Owned by one thread at a time.
public final class StackAdmission {
  private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9][a-zA-Z0-9_.-]{0,62}");
  private static final int DEFINITION_BYTES = 500 << 10;
  private static final int AUTHS_BYTES = 64 << 10;
  private static final int PASTED_BYTES = 101 << 10;
  private static final Duration TIMEOUT_MAX = Duration.ofDays(1);
  private static final int CHANGES_NAMED = 8;

  private final UnaryOperator<String> ids;
  private final Principal principal;
  private final Instant now;

  /// @param principal who asks
  public StackAdmission(IdSource source, Principal principal, Instant now) {
    var given = new HashMap<String, String>();
    this.ids = key -> given.computeIfAbsent(key, _ -> source.next());
    this.principal = principal;
    this.now = now;
  }

  /// An accepted request.
  ///
  /// @param changes to commit in this order; empty if there is nothing to do. They may need several
  ///   change sets, and a deployment begins only with the last change.
  public record Decision(DeployStackResponse answer, List<Change> changes) {
    /// The first changes, as many as fit into a change set.
    public List<Change> nextSet() {
      var count = 0;
      var bytes = 0;
      for (var change : changes) {
        bytes += change.getSerializedSize() + Long.BYTES;
        if (count > 0
            && (bytes > StateLimits.BYTES_PER_SET - 1_024
                || count == StateLimits.CHANGES_PER_SET)) {
          break;
        }
        count++;
      }
      return changes.subList(0, count);
    }
  }

  public Decision deploy(ClusterState state, DeployStackRequest request) throws Rejection {
    return deploy(state, request, CopyFacts.NONE);
  }

  /// Decides a deployment that may copy another stack's data.
  public Decision deploy(ClusterState state, DeployStackRequest asked, CopyFacts facts)
      throws Rejection {
    if (DeployerRights.limits(principal)) {
      checkAsked(new DeployerRights(principal, state, state), asked);
    }
    var name = asked.getName();
    var stack = StackRevisions.withCompleted(state, withAuths(storedOrNew(state, name), asked));
    requireNotRemoved(state, stack);
    var copy = new CopyAdmission(state, stack, asked, principal, facts, now);
    var request = copy.request();
    var renewed =
        copy.record(withPasted(ExpiringStacks.renewed(state, stack, request, now), request));
    var source = DeploymentSource.of(state, request);
    var problems = new StackErrors();
    var timeout =
        request.hasTimeout() ? Times.duration(request.getTimeout()) : StackRevisions.TIMEOUT;
    if (!timeout.isPositive() || timeout.compareTo(TIMEOUT_MAX) > 0) {
      problems.add("stack " + name, "the timeout must be more than 0 and at most 24h");
    }
    if (request.getContent().getServicesCount() == 0) {
      problems.add("stack " + name, "it has no service: add one, or remove the stack");
    }
    var inherited = new ArrayList<String>();
    var withValues = RenamedSecrets.inherit(state, principal, request, inherited);
    var draft = new DefinitionBuilder(state, stack, withValues, ids, problems, now);
    var definition =
        NameAuthors.recorded(
            state,
            stack,
            source.applyTo(draft.definition()).setId(ids.apply("definition")),
            DeployerRights.limits(principal));
    var revision =
        signed(StackRevision.newBuilder())
            .setState(DeploymentState.DEPLOYMENT_STATE_DEPLOYING)
            .setDefinitionId(definition.getId())
            .setTimeout(Times.proto(timeout))
            .setRollbackOnFailure(request.getRollbackOnFailure())
            .setPrune(request.getPrune())
            .addAllRemovals(draft.removals());
    source.applyTo(revision);
    if (request.hasCheckpointKeep()) {
      new CheckpointRules(state, now).checkKeep(Times.duration(request.getCheckpointKeep()));
      revision
          .setAwaited("the checkpoint")
          .getCheckpointBuilder()
          .setKeep(request.getCheckpointKeep());
    }
    copy.begin(revision);
    var kept = new ArrayList<String>();
    var merged = StackProtections.protect(state, stack, definition, revision.build(), kept);
    // The definition comes first, because it keeps its versions from being collected.
    var changes = stored(state, merged, definition, name, problems);
    changes.addAll(draft.versions());
    var next = StackRevisions.begun(stack, revision, now);
    var dryRun = rehearse(state, changes, next, request.getRegistryAuthsMap().values(), problems);
    source.describe(state, stack, dryRun.answer());
    copy.complete(revision, dryRun.state(), ids, dryRun.answer());
    dryRun.answer().addAllWarnings(kept);
    dryRun.answer().addAllWarnings(draft.warnings()).addAllWarnings(inherited);
    dryRun.answer().addAllWarnings(new SharedVolumeAffinity(state).warnings(name, definition));
    var specs = definition.getServicesList().stream().map(StackService::getSpec).toList();
    dryRun.answer().addAllWarnings(TraefikHints.warnings(state, specs));
    DeploymentReview.tell(
        dryRun.answer(), GeneratedSecretRules.ofNewValues(state, draft.generated(), specs));
    if (!DeployerRights.limits(principal) && !request.hasDataFrom()) {
      dryRun.answer().addAllWarnings(OrphanedServices.ofRenamedProject(state, name, specs));
    }
    if (stack.getRevisionsCount() == 0 && !request.hasDataFrom()) {
      dryRun.answer().addAllWarnings(OrphanedServices.ofRemovedStack(state, name, specs));
    }
    if (renewed.hasExpiry()) {
      dryRun.answer().setExpiresAt(renewed.getExpiry().getAt());
    } else if (stack.hasExpiry()) {
      dryRun.answer().addWarnings("with this deployment, stack " + name + " no longer expires");
    }
    var isCurrent = isCurrent(state, stack, definition, revision, dryRun);
    if (revision.hasCheckpoint()) {
      dryRun.answer().setCheckpoint(true);
      if (!isCurrent) {
        CheckpointSteps.review(state, name, revision, specs, dryRun.answer());
      } else if (!Stacks.isDeploying(stack)) {
        dryRun.answer().addWarnings("no checkpoint is taken, because nothing changes");
      }
    }
    if (isCurrent) {
      var recorded = source.recordUnchanged(renewed, revision.getUser(), now);
      var commits = source.updateDefinition(state, stack, definition);
      return recorded.equals(stack) && commits.isEmpty()
          ? unchanged(stack, dryRun)
          : decided(state, recorded, dryRun, commits);
    }
    stack = withRestorePoint(state, renewed, true, changes);
    var ofOthers = DefinitionMapper.ofRunning(state, name).setId(ids.apply("running"));
    ofOthers.addAllUntouched(Stacks.members(state, Kinds.SERVICE, name).keySet());
    var running = NameAuthors.recorded(state, stack, ofOthers, false);
    if (stack.getRevisionsCount() == 0 && running.getServicesCount() > 0 && !dryRun.isNeedless()) {
      changes.addAll(0, stored(state, running, name, problems));
      problems.throwAny();
      var found =
          StackRevision.newBuilder()
              .setState(DeploymentState.DEPLOYMENT_STATE_DEPLOYED)
              .setDefinitionId(running.getId())
              .setMessage("the stack as another client had deployed it");
      stack = StackRevisions.begun(stack, found, now);
    }
    revision.setMessage(copy.describe() + summary(dryRun.answer().getChangesList()));
    return decided(state, StackRevisions.begun(stack, revision, now), dryRun, changes);
  }

  /// Refuses before any other error can tell of another stack.
  static void checkAsked(DeployerRights deployer, DeployStackRequest request) throws Rejection {
    var name = request.getName();
    var content = request.getContent();
    deployer.requireStack(name);
    for (var service : content.getServicesList()) {
      var spec = service.getSpec();
      if (request.getOnlyCount() == 0 || request.getOnlyList().contains(spec.getName())) {
        deployer.checkName(Kinds.SERVICE, name, spec.getName());
        deployer.checkAsked(OfflineSpecCheck.tidied(spec));
      }
    }
    for (var network : content.getNetworksList()) {
      deployer.checkName(Kinds.NETWORK, name, network.getName());
    }
    for (var secret : content.getSecretsList()) {
      deployer.checkName(Kinds.SECRET, name, secret.getName());
    }
    for (var config : content.getConfigsList()) {
      deployer.checkName(Kinds.CONFIG, name, config.getName());
    }
  }

  StackRevision.Builder signed(StackRevision.Builder revision) {
    revision.setUser(Principals.named(principal));
    return DeployerRights.limits(principal)
        ? revision.setDeployer(principal.toBuilder().clearTokenId().clearForwardedBy())
        : revision;
  }

  static void requireNotRemoved(ClusterState state, Stack stack) throws Rejection {
    if (stack.getExpiry().getReached()) {
      var left =
          StackVolumes.of(state, stack).stream()
              .map(each -> ", with volume " + each.name() + " on " + NodeNames.of(each.node()))
              .findFirst();
      throw Rejection.precondition(
          "stack %1$s is being removed%2$s: wait, or keep its remaining volumes with \"skein stack"
              + " rm %1$s\"",
          stack.getSpec().getName(), left.orElse(""));
    }
  }

  private void requireSeen(ClusterState state, String name) throws Rejection {
    if (DeployerRights.limits(principal) && !new Tenant(principal, state).hasStack(name)) {
      throw Rejection.notFound("stack %s not found", name);
    }
  }

  /// Whether the name is that of no present stack. Refuses the names of other users' stacks.
  boolean isGone(ClusterState state, String name) throws Rejection {
    requireSeen(state, name);
    return NAME.matcher(name).matches()
        && state.byName(Kinds.STACK, name) == null
        && Stacks.members(state, Kinds.SERVICE, name).isEmpty();
  }

  /// Decides a rollback that keeps all protections.
  public Decision rollback(ClusterState state, RollbackStackRequest request) throws Rejection {
    return rollback(state, request, Set.of());
  }

  /// Decides a rollback that keeps the protections whose types are not dropped.
  public Decision rollback(ClusterState state, RollbackStackRequest request, Set<LossType> dropped)
      throws Rejection {
    requireSeen(state, request.getName());
    var stack = StackRevisions.withCompleted(state, StackViews.stack(state, request.getName()));
    requireNotRemoved(state, stack);
    CopyGuards.requireNoOtherCopy(state, stack, false);
    // The data and the protections may follow a rollback that has left them alone, or has failed.
    var number =
        request.getRevision() == 0 && (request.getCheckpoint() || !dropped.isEmpty())
            ? Stacks.latest(stack).getRestores()
            : request.getRevision();
    var target =
        number == 0 ? StackRevisions.earlierGood(stack) : StackViews.revision(stack, number);
    if (target == null) {
      throw Rejection.precondition(
          "stack %s has no earlier successful revision to roll back to", request.getName());
    }
    Supplier<String> newId = () -> ids.apply("definition");
    var restored =
        request.getCheckpoint()
            ? GeneratedSecretRules.withCheckpointValues(state, stack, target, dropped, newId)
            : RollbackDefinition.of(state, stack, target, dropped, newId);
    CopyGuards.requireSeparate(
        state, stack, StackProtections.specs(restored.definition().getServicesList()));
    var problems = new StackErrors();
    var changes = new ArrayList<Change>();
    if (restored.isNew(target)) {
      changes.addAll(stored(state, restored.definition(), request.getName(), problems));
    }
    var staged = new TrialState(state, now);
    staged.apply(changes);
    var revision = signed(StackRevisions.restoring(target, restored));
    var warnings =
        request.getCheckpoint()
            ? RevertSteps.admit(staged.state(), stack, target, revision, now)
            : RevertSteps.offer(stack, target, now);
    var next = StackRevisions.begun(stack, revision, now);
    var dryRun = rehearse(state, changes, next, List.of(), problems);
    DeploymentSource.describe(state, stack, revision.getCommit(), dryRun.answer());
    dryRun.answer().addAllWarnings(restored.notes());
    warnings.stream()
        .filter(warning -> !dryRun.answer().getWarningsList().contains(warning))
        .forEach(dryRun.answer()::addWarnings);
    if (request.getCheckpoint()) {
      dryRun.answer().setCheckpoint(true).setRestores(target.getNumber());
    }
    if (isCurrent(state, stack, restored.definition(), revision, dryRun)) {
      return unchanged(stack, dryRun);
    }
    stack = withRestorePoint(state, stack, false, changes);
    return decided(state, StackRevisions.begun(stack, revision, now), dryRun, changes);
  }

  /// @param changes takes the definitions to store
  private Stack withRestorePoint(
      ClusterState state, Stack stack, boolean withScale, List<Change> changes) {
    var point = RestorePoint.of(state, stack, withScale, () -> ids.apply("restore point"));
    if (point == null) {
      return stack;
    }
    var name = stack.getSpec().getName();
    changes.addAll(0, stored(state, point.definition(), point.bare(), name, new StackErrors()));
    return point.stack();
  }

  /// Removes the stack with all that belongs to it, unless something outside uses that.
  ///
  /// @param volumes whether its volumes go too; the planner then ends the removal
  public Decision remove(ClusterState state, String name, boolean volumes) throws Rejection {
    if (name.isEmpty()) {
      throw invalid("no stack was named");
    }
    requireSeen(state, name);
    var trial = new TrialState(state, now);
    var stack = state.byName(Kinds.STACK, name);
    if (volumes) {
      var begun = ExpiringStacks.reached(StackViews.stack(state, name), true, now);
      Admission.requireKnown(state, begun);
      trial.apply(List.of(begun));
    } else if (stack != null && stack.getSpec().getName().equals(name)) {
      trial.apply(StackRevisions.removal(stack));
    }
    var warnings = new ArrayList<>(ResourceSteps.removeAll(trial, name));
    if (!volumes && stack != null && stack.getExpiry().getErases()) {
      warnings.add(
          "the volumes with the data of stack %s stay, and no longer expire: remove them with \"skein stack rm --volumes %s\""
              .formatted(stack.getCopyOf().getStack(), name));
    }
    if (trial.changes().isEmpty() && warnings.isEmpty()) {
      throw Rejection.notFound("stack %s not found", name);
    }
    warnings.addAll(ResourceSteps.generatedLeft(trial.state(), name, List.of()));
    // The removal may need several change sets, so the paths are closed in the first.
    var held = RemovedRoutes.of(state, trial.state(), stack == null ? "" : stack.getId());
    var changes = new ArrayList<>(held.changes());
    changes.addAll(trial.changes());
    trial.apply(held.changes());
    var answer =
        DeployStackResponse.newBuilder()
            .addAllWarnings(held.notes())
            .addAllChanges(DeploymentDryRun.removals(state, trial.state(), name))
            .addAllWarnings(warnings);
    DeploymentReview.tell(answer, ChangeReview.of(state, trial.state()));
    if (volumes) {
      answer.setExpiresAt(Times.timestamp(now));
    }
    return new Decision(answer.build(), changes);
  }

  private Stack storedOrNew(ClusterState state, String name) throws Rejection {
    if (!NAME.matcher(name).matches()) {
      throw invalid(
          "invalid stack name '%s': use 1 to 63 of a-z, A-Z, 0-9, '-', '_' and '.', beginning with"
              + " a letter or digit",
          SpecDiff.shortened(name, 100));
    }
    var stored = state.byName(Kinds.STACK, name);
    if (stored != null && !stored.getSpec().getName().equals(name)) {
      throw Rejection.alreadyExists(
          "the stack %s exists, and names that differ only in case conflict",
          stored.getSpec().getName());
    }
    if (stored != null) {
      return stored;
    }
    var stack = Stack.newBuilder().setId(ids.apply("stack"));
    stack.getSpecBuilder().setName(name);
    Admission.requireKnown(state, Kinds.STACK.wrap(stack.build()));
    if (state.objects(Kinds.STACK).size() >= Kinds.STACK.limit()) {
      throw Rejection.exhausted(
          "the cluster has its limit of %d stacks: remove some first", Kinds.STACK.limit());
    }
    return stack.build();
  }

  /// A deployment of some services leaves the text, which still describes the others.
  private static Stack withPasted(Stack stack, DeployStackRequest request) throws Rejection {
    if (request.getPasted().getSerializedSize() > PASTED_BYTES) {
      throw invalid("the pasted text is longer than %d bytes", PASTED_BYTES);
    }
    if (request.hasPasted()) {
      return stack.toBuilder().setPasted(request.getPasted()).build();
    }
    return request.getOnlyCount() > 0 ? stack : stack.toBuilder().clearPasted().build();
  }

  /// Earlier logins stay, for the images that a rollback brings back.
  private static Stack withAuths(Stack stack, DeployStackRequest request) throws Rejection {
    var changed = stack.toBuilder();
    request
        .getRegistryAuthsMap()
        .forEach((host, auth) -> changed.putRegistryAuths(ImageName.hostOf(host), auth));
    if (changed.clone().clearRevisions().clearPasted().clearHeldRoutes().build().getSerializedSize()
        > AUTHS_BYTES) {
      throw invalid("the stack's logins for registries are longer than %d bytes", AUTHS_BYTES);
    }
    return changed.build();
  }

  /// Stores a definition with its originals.
  private static List<Change> stored(
      ClusterState state,
      StackDefinition definition,
      StackDefinition bare,
      String name,
      StackErrors problems) {
    var changes = new ArrayList<>(stored(state, definition, name, problems));
    var originals = StackProtections.originals(definition, bare);
    // An earlier attempt of this request may have stored other originals.
    if (originals.getServicesCount() > 0
        || state.objects(Kinds.STACK_DEFINITION).containsKey(originals.getId())) {
      changes.addAll(stored(state, originals, name, problems));
    }
    return changes;
  }

  private static List<Change> stored(
      ClusterState state, StackDefinition definition, String name, StackErrors problems) {
    if (definition.getSerializedSize() > DEFINITION_BYTES) {
      problems.add(
          "stack " + name,
          "its specs of %d bytes exceed the limit of %d: split it"
              .formatted(definition.getSerializedSize(), DEFINITION_BYTES));
    }
    var present = state.objects(Kinds.STACK_DEFINITION).get(definition.getId());
    if (present == null) {
      return List.of(ChangeSets.create(Kinds.STACK_DEFINITION, definition));
    }
    var stamped =
        definition.toBuilder()
            .setVersion(present.getVersion())
            .setCreatedAt(present.getCreatedAt())
            .setUpdatedAt(present.getUpdatedAt())
            .build();
    return stamped.equals(present)
        ? List.of()
        : List.of(ChangeSets.update(Kinds.STACK_DEFINITION, stamped));
  }

  /// @param logins those that the request brings
  private DeploymentDryRun rehearse(
      ClusterState state,
      List<Change> staged,
      Stack stack,
      Collection<RegistryAuth> logins,
      StackErrors problems)
      throws Rejection {
    var trial = new TrialState(state, now);
    trial.apply(staged);
    var dryRun = new DeploymentDryRun(trial, stack, ids, problems);
    problems.throwAny();
    if (DeployerRights.limits(principal)) {
      new DeployerRights(principal, state, trial.state()).check(trial.changes(), logins::contains);
    }
    DeploymentReview.tell(dryRun.answer(), DeploymentReview.of(state, trial, stack));
    return dryRun;
  }

  /// Whether the request needs no revision: all is as it asks, or it repeats the running
  /// deployment.
  private static boolean isCurrent(
      ClusterState state,
      Stack stack,
      StackDefinition definition,
      StackRevision.Builder asked,
      DeploymentDryRun dryRun) {
    var stored = state.objects(Kinds.STACK).get(stack.getId());
    if (stored == null) {
      return false;
    }
    var latest = Stacks.latest(stored);
    var present =
        asked.getRestores() > 0
            ? Stacks.definition(state, latest)
            : StackProtections.bare(state, latest);
    var isRepeated =
        Stacks.isDeploying(stored)
            && stored.equals(stack)
            && asked.getTimeout().equals(latest.getTimeout())
            && asked.getRollbackOnFailure() == latest.getRollbackOnFailure()
            && asked.getPrune() == latest.getPrune()
            && asked.hasCheckpoint() == latest.hasCheckpoint()
            && asked.hasRevert() == latest.hasRevert()
            && CopyAdmission.isRepeated(asked, latest)
            && asked.getRestores() == latest.getRestores()
            && definition.getUntouchedList().equals(present.getUntouchedList())
            && definition.getSecretsList().equals(present.getSecretsList())
            && definition.getConfigsList().equals(present.getConfigsList());
    var isDone =
        dryRun.isNeedless()
            && !asked.hasRevert()
            && !asked.hasCopy()
            && asked.getEdited() == latest.getEdited()
            && latest.getState() == DeploymentState.DEPLOYMENT_STATE_DEPLOYED;
    return (isRepeated || isDone) && DefinitionMapper.isSame(definition, present);
  }

  private static Decision unchanged(Stack stack, DeploymentDryRun dryRun) {
    return new Decision(
        dryRun.answer().setRevision(Stacks.latest(stack).getNumber()).build(), List.of());
  }

  private static Decision decided(
      ClusterState state, Stack stack, DeploymentDryRun dryRun, List<Change> before) {
    var changes = new ArrayList<>(before);
    changes.add(
        state.objects(Kinds.STACK).containsKey(stack.getId())
            ? ChangeSets.update(Kinds.STACK, stack)
            : ChangeSets.create(Kinds.STACK, stack));
    return new Decision(
        dryRun.answer().setRevision(Stacks.latest(stack).getNumber()).build(), changes);
  }

  /// For example `update service shop_web, create secret shop_key`.
  static String summary(List<StackChange> changes) {
    var named =
        changes.stream()
            .sorted(Comparator.comparing(each -> each.getKindValue() != Kinds.SERVICE.number()))
            .map(each ->
                "%s %s %s"
                    .formatted(
                        LetterCase.lower(each.getAction().name().replace("STACK_ACTION_", "")),
                        Kinds.of(each.getKindValue()),
                        each.getName()))
            .toList();
    return changes.isEmpty() ? "no change" : UserText.some(named, CHANGES_NAMED);
  }
}
