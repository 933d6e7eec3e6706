package dev.skein.manager.stack;

import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.manager.access.owner.SnapshotOwners;
import dev.skein.manager.access.write.DeployerRights;
import dev.skein.manager.access.write.VolumeRights;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.review.ChangeReview;
import dev.skein.manager.review.Losses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.session.feed.ReportSanitizer;
import dev.skein.manager.stack.copy.CopyIsolation;
import dev.skein.manager.stack.copy.CopyJobs;
import dev.skein.manager.stack.copy.CopySecrets;
import dev.skein.manager.stack.copy.SharedStorage;
import dev.skein.manager.stack.copy.SourceVolume;
import dev.skein.manager.stack.copy.SourceVolumes;
import dev.skein.manager.stack.copy.StackKeys;
import dev.skein.manager.stack.copy.VolumeMatcher;
import dev.skein.manager.stack.state.StackCopies;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.access.Principals;
import dev.skein.model.service.ManualJobs;
import dev.skein.model.stack.SharedVolumes;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.CopiedVolume;
import dev.skein.proto.v1.CopyOrigin;
import dev.skein.proto.v1.CopyPlan;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackContent;
import dev.skein.proto.v1.StackCopy;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.StackRevisionOrBuilder;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.StoredVolume;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.Tenant;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The part of a deployment's admission that concerns a copy of another stack's data: that which
/// the request asks for, or that which the stack got earlier. Made for one state.
final class CopyAdmission {
  /// The copy's own time limit, unless the request has a timeout.
  static final Duration COPY_TIME = Duration.ofHours(6);

  /// The stack's object has the jobs of two revisions.
  private static final int JOBS_BYTES = 64 << 10;

  private static final int NAMES_SHOWN = 5;

  /// Images of data stores, which act only when a client asks.
  private static final Pattern DATABASE =
      Pattern.compile(
          "(.*/)?(postgres(ql)?|postgis|pgvector|timescaledb|mysql|mariadb|mongo(db)?|redis|valkey"
              + "|memcached|elasticsearch|opensearch|clickhouse-server|minio)([:@].*)?");

  private final ClusterState state;
  private final Stack stack;
  private final Principal principal;
  private final CopyFacts facts;
  private final StackKeys keys;
  private final List<String> notes = new ArrayList<>();
  private final CopyPlan.Builder plan = CopyPlan.newBuilder();
  private final DeployStackRequest request;
  private CopyOrigin origin;
  private @Nullable VolumeMatcher matcher;

  /// @param stack without revisions if it is new
  CopyAdmission(
      ClusterState state,
      Stack stack,
      DeployStackRequest asked,
      Principal principal,
      CopyFacts facts,
      Instant now)
      throws Rejection {
    this.state = state;
    this.stack = stack;
    this.principal = principal;
    this.facts = facts;
    var source =
        asked.hasDataFrom() ? asked.getDataFrom().getStack() : stack.getCopyOf().getStack();
    this.keys = new StackKeys(source, asked.getName());
    this.origin = stack.getCopyOf().toBuilder().setStack(source).build();
    if (asked.hasDataFrom()) {
      check(state, asked, principal);
    }
    CopyGuards.requireNoOtherCopy(state, stack, asked.hasDataFrom());
    var changed = asked.toBuilder();
    if (asked.hasDataFrom() && asked.getContent().getServicesCount() == 0) {
      addCurrentRevision(changed, now);
    }
    if (!source.isEmpty()) {
      var isolation = new CopyIsolation(state, keys.target(), origin, changed.hasExpiresAfter());
      changed.setContent(isolation.apply(changed.getContent()));
      origin = isolation.origin();
      notes.addAll(isolation.notes());
    }
    if (asked.hasDataFrom()) {
      changed.setContent(match(changed.build()));
    } else if (stack.hasCopyOf()) {
      CopyGuards.requireSeparate(state, stack, deployed(changed.build()));
    }
    this.request = changed.build();
  }

  /// Refuses a request for a copy that no state of the nodes could make right.
  static void check(ClusterState state, DeployStackRequest request, Principal principal)
      throws Rejection {
    var from = request.getDataFrom();
    if (from.getStack().isEmpty() || (from.hasTime() && !ReportSanitizer.isTime(from.getTime()))) {
      throw Rejection.invalid("--data-from needs a stack's name, and optionally a valid time");
    }
    if (DeployerRights.limits(principal)) {
      var rights = new DeployerRights(principal, state, state);
      rights.requireStack(request.getName());
      rights.requireStack(from.getStack());
    }
    Admission.requireKnown(
        state, StackRevision.newBuilder().setCopy(StackCopy.newBuilder().setFrom(from)).build());
    if (from.getStack().equalsIgnoreCase(request.getName())) {
      throw Rejection.invalid(
          "stack %s can't be a copy of itself: name the stack that gets the copy, or restore its"
              + " volumes with \"skein volume restore\"",
          request.getName());
    } else if (request.hasCheckpointKeep() || request.getRollbackOnFailure()) {
      throw Rejection.invalid(
          "--data-from does not go with --checkpoint or --rollback-on-failure: the data that it"
              + " replaces is kept as a retained copy");
    } else if (!from.hasTime() && Stacks.members(state, Kinds.SERVICE, from.getStack()).isEmpty()) {
      throw Rejection.notFound(
          "stack %1$s not found: to copy the last backup of a removed stack, use --data-from"
              + " %1$s@0s",
          SpecDiff.shortened(from.getStack(), 100));
    }
    CopyGuards.requireNotSwapped(state, from.getStack(), request.getName());
  }

  /// The stack's networks, secrets and configs stay without being named. Generated secrets are
  /// named, because they may get the source's values.
  private void addCurrentRevision(DeployStackRequest.Builder refresh, Instant now)
      throws Rejection {
    var current = StackRevisions.lastGood(stack.getRevisionsList());
    if (current == null) {
      throw Rejection.precondition(
          "stack %s has no deployed revision to refresh: deploy it from a Compose file",
          keys.target());
    }
    if (Stacks.isDeploying(stack) && !Stacks.latest(stack).hasCopy()) {
      throw Rejection.precondition(
          "stack %s is being deployed, and a refresh would undo that: wait until it has ended",
          keys.target());
    }
    var content = refresh.clearPrune().getContentBuilder().clear();
    var services = StackProtections.bare(state, current).getServicesList();
    content.addAllServices(services);
    var commits = services.stream().map(StackService::getCommit).distinct().toList();
    if (commits.size() == 1) {
      refresh.setCommit(commits.getFirst());
    }
    for (var secret : Stacks.members(state, Kinds.SECRET, keys.target()).values()) {
      if (secret.getSpec().getGenerate()) {
        content.addSecrets(secret.getSpec().toBuilder().clearData());
      }
    }
    if (stack.hasPasted()) {
      refresh.setPasted(stack.getPasted());
    }
    if (stack.hasExpiry() && !refresh.hasExpiresAfter()) {
      refresh.setExpiresAfter(Times.proto(now.until(Times.instant(stack.getExpiry().getAt()))));
      refresh.setExpireVolumes(stack.getExpiry().getVolumes());
    }
  }

  /// The specs of the services that a request deploys.
  private static List<ServiceSpec> deployed(DeployStackRequest request) {
    return request.getContent().getServicesList().stream()
        .map(each -> each.getSpec().toBuilder().putLabels(Stacks.LABEL, request.getName()).build())
        .filter(it -> request.getOnlyCount() == 0 || request.getOnlyList().contains(it.getName()))
        .toList();
  }

  /// Pairs the volumes, and returns the content with the secrets that their data needs.
  private StackContent match(DeployStackRequest asked) throws Rejection {
    var from = asked.getDataFrom();
    var specs = deployed(asked);
    var snapshots =
        SourceVolumes.ofSource(state, keys, facts.snapshots()).stream()
            .filter(snapshot -> SnapshotOwners.mayRead(state, principal, snapshot))
            .toList();
    var problems = new StackErrors();
    asked.getOnlyList().stream()
        .filter(name -> specs.stream().noneMatch(spec -> spec.getName().equals(name)))
        .forEach(name -> problems.add("service " + name, "the file has no such service"));
    SharedStorage.report(state, keys, snapshots, specs, true, problems::add);
    if (asked.hasExpiresAfter()) {
      SharedStorage.reportUnknown(state, keys, specs, problems::add);
    }
    problems.throwAny();
    var sources =
        from.hasTime()
            ? SourceVolumes.backedUp(state, keys.source(), snapshots)
            : SourceVolumes.live(state, keys.source());
    var found = new VolumeMatcher(state, keys, specs, sources);
    requireAny(asked, sources, found);
    checkRights(found);
    if (asked.hasExpiresAfter()) {
      requireRemovable(found);
      requireNoOwnData(asked, found);
    }
    var secrets = new CopySecrets(state, keys, found.mounting());
    var withSecrets = secrets.apply(asked.getContent());
    notes.addAll(found.notes());
    notes.addAll(secrets.notes());
    plan.addAllSecrets(secrets.copied());
    for (var spec : specs) {
      if (ManualJobs.isCronJob(spec)) {
        plan.addPausedJobs(spec.getName());
      } else if (!ManualJobs.isManual(spec)
          && SharedVolumes.tasks(spec) > 0
          && !DATABASE.matcher(spec.getTaskTemplate().getContainerSpec().getImage()).matches()) {
        plan.addWorkers(spec.getName());
      }
    }
    matcher = found;
    return withSecrets;
  }

  private void requireAny(DeployStackRequest asked, List<SourceVolume> sources, VolumeMatcher found)
      throws Rejection {
    var from = asked.getDataFrom();
    if (sources.isEmpty()) {
      throw Rejection.notFound(
          "stack %s has no %s to copy: see \"skein volume %s\"",
          SpecDiff.shortened(keys.source(), 100),
          from.hasTime() ? "backup" : "volume",
          from.hasTime() ? "snapshots" : "ls --cluster");
    } else if (found.copied().isEmpty()) {
      throw Rejection.precondition(
          "no volume of %s matches one of stack %s, which has %s: give them the same keys"
              + " under \"volumes:\"",
          asked.getOnlyCount() == 0
              ? "stack " + keys.target()
              : UserText.some(asked.getOnlyList(), NAMES_SHOWN),
          keys.source(),
          UserText.some(sources.stream().map(SourceVolume::name).distinct().toList(), NAMES_SHOWN));
    }
  }

  /// An expiry removes only the volumes that are named after the stack, and not external.
  private void requireRemovable(VolumeMatcher found) throws Rejection {
    for (var name : found.filled()) {
      var isExternal =
          found.mounting().stream()
              .flatMap(spec -> spec.getTaskTemplate().getContainerSpec().getMountsList().stream())
              .filter(mount -> mount.getSource().equals(name))
              .anyMatch(mount -> !mount.getVolumeOptions().containsLabels(Stacks.LABEL));
      if (isExternal || !name.startsWith(keys.target() + "_")) {
        throw Rejection.invalid(
            "volume %s would keep the copied data after the stack expires: remove \"name:\" and"
                + " \"external:\" from it",
            name);
      }
    }
  }

  /// A copy's expiry deletes all of the stack's volumes, also those that it has not filled.
  private void requireNoOwnData(DeployStackRequest asked, VolumeMatcher found) throws Rejection {
    if (asked.getExpireVolumes() || stack.getExpiry().getVolumes()) {
      return;
    }
    var tenant = new Tenant(Principals.LEADER, state);
    var own =
        facts.inventories().byNode().values().stream()
            .flatMap(inventory -> inventory.getVolumesList().stream())
            .map(StoredVolume::getName)
            .filter(name -> name.startsWith(keys.target() + "_") && !found.filled().contains(name))
            .filter(name ->
                tenant.owners(name, tenant.knownStacks()).stream().allMatch(keys.target()::equals))
            .distinct()
            .toList();
    if (!own.isEmpty()) {
      throw Rejection.precondition(
          "volume %s already exists, and would be deleted when the copy expires: choose another"
              + " name for the stack, or allow that with --expire-volumes",
          UserText.some(own, NAMES_SHOWN));
    }
  }

  /// A deployer may copy only what it could read with `skein exec`, and replace only its own.
  private void checkRights(VolumeMatcher found) throws Rejection {
    var rights = new VolumeRights(principal, state);
    for (var source : found.copied()) {
      if (source.snapshots().isEmpty()) {
        rights.requireVolume(source.name());
      }
      for (var claim : source.claims()) {
        var service = state.serviceByName(claim.getService());
        if (service != null) {
          rights.requireService(service, source.name());
        }
      }
    }
    for (var name : found.filled()) {
      // An anonymous volume belongs to its service, whose name the deployment checks.
      if (!AnonymousVolumes.isName(name)) {
        rights.requireVolume(name);
      }
    }
  }

  /// Returns the beginning of the revision's message.
  String describe() {
    var from = request.getDataFrom();
    return !request.hasDataFrom()
        ? ""
        : "data from %s%s, "
            .formatted(
                from.getStack(), from.hasTime() ? "@" + SourceVolumes.format(from.getTime()) : "");
  }

  /// Returns the request to deploy.
  DeployStackRequest request() {
    return request;
  }

  /// Makes the revision copy the data first, if the request asks for that.
  void begin(StackRevision.Builder revision) {
    if (!request.hasDataFrom()) {
      return;
    }
    var copy = revision.setAwaited("the copy").getCopyBuilder();
    copy.setFrom(request.getDataFrom()).setOrigin(origin);
    if (!request.hasTimeout()) {
      revision.setTimeout(Times.proto(COPY_TIME));
      copy.setExtendsTimeout(true);
    }
  }

  /// Adds the copy's jobs to the revision, and its plan, warnings and losses to the response.
  ///
  /// @param deployed the state as it will be after the deployment
  void complete(
      StackRevision.Builder revision,
      ClusterState deployed,
      UnaryOperator<String> ids,
      DeployStackResponse.Builder answer)
      throws Rejection {
    answer.addAllWarnings(notes);
    if (matcher == null) {
      return;
    }
    var jobs =
        new CopyJobs(
            state, deployed, keys, request.getDataFrom(), matcher, facts.inventories(), ids);
    jobs.addTo(revision.getCopyBuilder());
    if (revision.getCopy().getSerializedSize() > JOBS_BYTES) {
      throw Rejection.exhausted(
          "the list of the stack's volumes exceeds the limit of %d KiB", JOBS_BYTES >> 10);
    }
    answer.setCopy(plan.addAllVolumes(jobs.volumes()));
    var replaced =
        jobs.volumes().stream()
            .filter(CopiedVolume::getReplaces)
            .map(CopiedVolume::getTarget)
            .distinct()
            .toList();
    if (!replaced.isEmpty()) {
      var loss =
          Losses.of(
              LossType.LOSS_TYPE_DATA,
              keys.target(),
              "stack %s%s stops, and the data of stack %s replaces that in volume %s. The present"
                  + " data is kept as a retained copy %s",
              keys.target(),
              describeSite(),
              keys.source(),
              UserText.some(replaced, NAMES_SHOWN),
              request.hasExpiresAfter() && stack.hasCopyOf()
                  ? "until the stack expires, for at most %d days"
                      .formatted(VolumeJobs.KEEP_REPLACED.toDays())
                  : "for %d days".formatted(VolumeJobs.KEEP_REPLACED.toDays()));
      DeploymentReview.tell(answer, ChangeReview.requireConsent(state, List.of(loss)));
    }
    for (var name : Stacks.definition(deployed, revision).getUntouchedList()) {
      answer.addWarnings(
          "service %s is not deployed, so it stays stopped until you deploy it".formatted(name));
    }
  }

  /// Helps a user to see that the target of a first copy is production.
  private String describeSite() {
    var hosts =
        Stacks.members(state, Kinds.SERVICE, keys.target()).values().stream()
            .flatMap(service -> service.getSpec().getRoutesList().stream())
            .map(Route::getHost)
            .distinct()
            .toList();
    return stack.hasCopyOf() || hosts.isEmpty()
        ? ""
        : ", which is not a copy and serves %s,".formatted(UserText.some(hosts, NAMES_SHOWN));
  }

  /// Returns the stack with what its expiry and its origin need after this deployment. A new copy
  /// changes them only once it has its data: see [CopySteps].
  Stack record(Stack renewed) {
    if (!stack.hasCopyOf()) {
      return renewed;
    }
    var marked = CopySteps.asCopy(renewed, request.hasDataFrom() ? stack.getCopyOf() : origin);
    return marked.build();
  }

  /// Whether the stack's running deployment makes the same copy.
  static boolean isRepeated(StackRevisionOrBuilder asked, StackRevision latest) {
    return asked.hasCopy()
        ? asked.getCopy().getFrom().equals(latest.getCopy().getFrom())
        : !StackCopies.isCopying(latest);
  }
}
