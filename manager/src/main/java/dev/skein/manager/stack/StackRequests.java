package dev.skein.manager.stack;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.access.write.DeployerRights;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.review.Losses;
import dev.skein.manager.rpc.ChangeId;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.service.protection.Protections;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.model.access.Principals;
import dev.skein.model.review.Consent;
import dev.skein.proto.v1.CreateRunRequest;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.EditSecretRequest;
import dev.skein.proto.v1.EditServiceRequest;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RenewRunRequest;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.proto.v1.RunStatus;
import dev.skein.proto.v1.StackChange;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.StopStartRequest;
import dev.skein.proto.v1.StopStartResponse;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.IdSource;
import io.grpc.Status;
import io.grpc.StatusException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Carries out the requests that change stacks, on the leader. Each call blocks. Thread-safe.
public record StackRequests(
    ClusterStore store,
    MutationExecutor mutations,
    VolumeQueries nodes,
    IdSource ids,
    InstantSource clock) {
  /// A node removes a task's container shortly after it has reported the task's end.
  private static final Duration CONTAINER_REMOVAL_TIME = Duration.ofSeconds(15);

  public DeployStackResponse deploy(DeployStackRequest request)
      throws StatusException, InterruptedException {
    var admission = admission();
    var specs =
        request.getContent().getServicesList().stream()
            .map(StackService::getSpec)
            .filter(
                it -> request.getOnlyCount() == 0 || request.getOnlyList().contains(it.getName()))
            .toList();
    var mayTie = !DeployerRights.limits(deployer());
    var facts = request.hasDataFrom() ? askAboutCopy(request) : CopyFacts.NONE;
    if (!mayTie) {
      // Nodes inspect the mounts as root, so a refusal must come first.
      var latest = UnaryResponse.await(store.read());
      var earlier = recalled(latest);
      if (earlier != null) {
        return earlier;
      }
      var _ = admission.deploy(latest, request, facts);
    }
    var found = UnaryResponse.await(FoundData.ask(store.state(), specs, nodes));
    Rules rules =
        state -> found.amend(state, specs, admission.deploy(state, request, facts), mayTie);
    return carryOut(new ChangeStack(request.getName(), rules), request.getDryRun());
  }

  private CopyFacts askAboutCopy(DeployStackRequest request)
      throws StatusException, InterruptedException {
    var state = UnaryResponse.await(store.read());
    CopyAdmission.check(state, request, deployer());
    return CopyFacts.ask(state, request.getDataFrom(), nodes, !DeployerRights.limits(deployer()));
  }

  public DeployStackResponse rollback(RollbackStackRequest request)
      throws StatusException, InterruptedException {
    var admission = admission();
    var dropped = Protections.droppedBy(Consent.CURRENT.get());
    Rules rules = state -> PreviewedRollback.decide(admission, state, request, dropped);
    return carryOut(new ChangeStack(request.getName(), rules), request.getDryRun());
  }

  public DeployStackResponse edit(EditServiceRequest request)
      throws StatusException, InterruptedException {
    var principal = deployer();
    Rules rules = state -> new EditAdmission(state, ids, principal, clock.instant()).edit(request);
    return carryOut(new ChangeStack(request.getRef(), rules), request.getDryRun());
  }

  public DeployStackResponse edit(EditSecretRequest request)
      throws StatusException, InterruptedException {
    var principal = deployer();
    Rules rules = state -> new EditAdmission(state, ids, principal, clock.instant()).edit(request);
    return carryOut(new ChangeStack(request.getRef(), rules), request.getDryRun());
  }

  public DeployStackResponse remove(String name, boolean volumes)
      throws StatusException, InterruptedException {
    var admission = admission();
    var latest = UnaryResponse.await(store.read());
    if (volumes && admission.isGone(latest, name) && recalled(latest) == null) {
      return new RemovedStackVolumes(store::state, nodes, name).remove(CONTAINER_REMOVAL_TIME);
    }
    var change = new ChangeStack(name, state -> admission.remove(state, name, volumes), true);
    return carryOut(change, false);
  }

  /// Gives the leader the order, takes the steps that are due, and says how the services stand.
  public StopStartResponse stopStart(StopStartRequest request)
      throws StatusException, InterruptedException {
    var principal = deployer();
    var warnings = new ArrayList<String>();
    // With one time for all steps, a task that this request has caused is not run again.
    var now = clock.instant();
    Steps steps = state -> new StopStartSteps(ReadScope.of(principal, state), request, now);
    var isOrdered = !request.getWatch() && order(request.getStack(), steps);
    while (true) {
      var step = steps.on(UnaryResponse.await(store.read()));
      var restarts = isOrdered && request.getRestart();
      if (step.changes().isEmpty() || restarts || request.getWatch()) {
        return step.answer().addAllWarnings(warnings).setRestarts(restarts).build();
      }
      var change = new TakeStep(request.getStack(), steps);
      warnings.addAll(mutations.commit(change).admitted().warnings());
    }
  }

  /// Returns false if the cluster has no room for the order. The client's repeated requests then
  /// take all steps.
  private boolean order(String stack, Steps steps) throws StatusException, InterruptedException {
    var state = UnaryResponse.await(store.read());
    Mutation.ForDeployers order =
        latest -> new AdmissionResult(stack, steps.on(latest).orders(), List.of());
    try {
      if (!steps.on(state).orders().isEmpty()) {
        mutations.commit(order);
      }
      return true;
    } catch (StatusException e) {
      if (e.getStatus().getCode() == Status.Code.RESOURCE_EXHAUSTED) {
        return false;
      }
      throw e;
    }
  }

  @FunctionalInterface
  private interface Steps {
    StopStartSteps on(ClusterState state) throws Rejection;
  }

  private record TakeStep(String stack, Steps steps) implements Mutation.ForDeployers {
    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      return new AdmissionResult(stack, steps.on(state).changes(), List.of());
    }

    @Override
    public boolean concludes() {
      return false;
    }
  }

  public RunStatus createRun(CreateRunRequest request)
      throws StatusException, InterruptedException {
    var principal = deployer();
    Mutation.ForDeployers change =
        state -> StackRuns.create(state, principal, request, ids, clock.instant());
    var admitted = mutations.commit(change).admitted();
    return StackRuns.status(ReadScope.current(UnaryResponse.await(store.read())), admitted.id())
        .addAllWarnings(admitted.warnings())
        .build();
  }

  public RunStatus renewRun(RenewRunRequest request) throws StatusException, InterruptedException {
    var principal = deployer();
    Mutation.ForDeployers change =
        state ->
            new AdmissionResult(
                request.getId(),
                StackRuns.renewal(ReadScope.of(principal, state), request, clock.instant()),
                List.of());
    var state = UnaryResponse.await(store.read());
    if (!change.decide(state).changes().isEmpty()) {
      mutations.commit(change);
    }
    return StackRuns.status(ReadScope.of(principal, state), request.getId()).build();
  }

  private static Principal deployer() throws Rejection {
    Rejection.requireRole(UserRole.USER_ROLE_DEPLOYER);
    return Principals.CURRENT.get();
  }

  /// A dry run commits nothing, so the role is checked here.
  private StackAdmission admission() throws Rejection {
    return new StackAdmission(ids, deployer(), clock.instant());
  }

  private DeployStackResponse carryOut(ChangeStack change, boolean dryRun)
      throws StatusException, InterruptedException {
    var state = UnaryResponse.await(store.read());
    var earlier = recalled(state);
    if (earlier != null) {
      return earlier;
    }
    var decision = change.on(state);
    // A client that tries its request before a build learns of the losses before that build.
    // A preview has no consent, and gets the losses as warnings.
    var consent = Consent.CURRENT.get();
    if (consent != null || !dryRun) {
      Losses.requireAccepted(consent, decision.answer().getLossesList());
    }
    if (dryRun || decision.changes().isEmpty()) {
      return decision.answer();
    }
    while (true) {
      var done = mutations.commit(change);
      earlier = done.admitted().changes().isEmpty() ? recalled(store.state()) : null;
      if (earlier != null) {
        return earlier;
      }
      if (change.concludes()) {
        return change.response().toBuilder().setIndex(done.index()).build();
      }
    }
  }

  /// The answer of an earlier attempt of the present request, or null.
  private static @Nullable DeployStackResponse recalled(ClusterState state) throws StatusException {
    var id = ChangeId.CURRENT.get();
    var receipt = id == null ? null : id.receiptIn(state);
    try {
      return receipt == null
          ? null
          : DeployStackResponse.newBuilder()
              .mergeFrom(receipt.getAnswer())
              .setIndex(receipt.getIndex())
              .build();
    } catch (InvalidProtocolBufferException e) {
      throw Status.UNKNOWN
          .withDescription("the stored answer is damaged")
          .withCause(e)
          .asException();
    }
  }

  @FunctionalInterface
  private interface Rules {
    StackAdmission.Decision decide(ClusterState state) throws Rejection;
  }

  /// Commits the next change set of a decision.
  private static final class ChangeStack implements Mutation.ForDeployers {
    private static final int ANSWER_BYTES_MAX = 2_048;

    private final String name;
    private final boolean isRemoval;
    private final Rules rules;

    // Guarded by this: the last and the first decision, and the index of the last one's state.
    private StackAdmission.@Nullable Decision decision;
    private StackAdmission.@Nullable Decision first;
    private long index;

    ChangeStack(String name, Rules rules) {
      this(name, rules, false);
    }

    ChangeStack(String name, Rules rules, boolean isRemoval) {
      this.isRemoval = isRemoval;
      this.name = name;
      this.rules = rules;
    }

    synchronized StackAdmission.Decision on(ClusterState state) throws Rejection {
      if (decision == null || index != state.index()) {
        decision = rules.decide(state);
        first = first == null ? decision : first;
        index = state.index();
      }
      return decision;
    }

    /// Of a removal, a later decision has only what is left to remove.
    synchronized DeployStackResponse response() {
      return Objects.requireNonNull(isRemoval ? first : decision).answer();
    }

    @Override
    public synchronized boolean concludes() {
      var last = Objects.requireNonNull(decision);
      return last.nextSet().size() == last.changes().size();
    }

    /// The changed fields may have the values of variables, so only the changed objects are named.
    @Override
    public ByteString answer() {
      var brief = response().toBuilder().clearLosses();
      brief.getChangesBuilderList().forEach(StackChange.Builder::clearFields);
      if (brief.build().getSerializedSize() > ANSWER_BYTES_MAX) {
        brief.clearChanges().clearWarnings();
        brief.addWarnings("the list of changes and the warnings were lost with the leader");
      }
      return brief.build().toByteString();
    }

    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var next = on(state);
      return new AdmissionResult(name, next.nextSet(), List.of(), next.answer().getLossesList());
    }

    @Override
    public boolean isReviewed() {
      return true;
    }
  }
}
