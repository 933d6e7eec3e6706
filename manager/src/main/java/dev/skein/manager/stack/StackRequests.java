package dev.skein.manager.stack;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.model.access.Principals;
import dev.skein.proto.v1.CreateRunRequest;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.EditSecretRequest;
import dev.skein.proto.v1.EditServiceRequest;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RenewRunRequest;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.proto.v1.RunStatus;
import dev.skein.proto.v1.StopStartRequest;
import dev.skein.proto.v1.StopStartResponse;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.IdSource;
import io.grpc.StatusException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Carries out the requests that change stacks, on the leader. Each call blocks. Thread-safe.
public record StackRequests(
    ClusterStore store, MutationExecutor mutations, IdSource ids, InstantSource clock) {
  public DeployStackResponse deploy(DeployStackRequest request)
      throws StatusException, InterruptedException {
    var admission = admission();
    var change = new ChangeStack(request.getName(), state -> admission.deploy(state, request));
    return carryOut(change, request.getDryRun());
  }

  public DeployStackResponse rollback(RollbackStackRequest request)
      throws StatusException, InterruptedException {
    var admission = admission();
    var change = new ChangeStack(request.getName(), state -> admission.rollback(state, request));
    return carryOut(change, request.getDryRun());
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
    var change = new ChangeStack(name, state -> admission.remove(state, name, volumes));
    // A later decision has only what is left to remove.
    var answer = carryOut(change, true);
    return answer.toBuilder().setIndex(carryOut(change, false).getIndex()).build();
  }

  /// Takes the steps that are due, and says how the services stand.
  public StopStartResponse stopStart(StopStartRequest request)
      throws StatusException, InterruptedException {
    var principal = deployer();
    var warnings = new ArrayList<String>();
    // With one time for all steps, a task that this request has caused is not run again.
    var now = clock.instant();
    while (true) {
      var step =
          new StopStartSteps(ReadScope.current(UnaryResponse.await(store.read())), request, now);
      if (step.changes().isEmpty()) {
        return step.answer().addAllWarnings(warnings).build();
      }
      Mutation.ForDeployers change =
          state ->
              new AdmissionResult(
                  request.getStack(),
                  new StopStartSteps(ReadScope.of(principal, state), request, now).changes(),
                  List.of());
      warnings.addAll(mutations.commit(change).admitted().warnings());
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
    var decision = change.on(UnaryResponse.await(store.read()));
    if (dryRun || decision.changes().isEmpty()) {
      return decision.answer();
    }
    while (true) {
      var index = mutations.commit(change).index();
      decision = change.last();
      if (decision.nextSet().size() == decision.changes().size()) {
        return decision.answer().toBuilder().setIndex(index).build();
      }
    }
  }

  @FunctionalInterface
  private interface Rules {
    StackAdmission.Decision decide(ClusterState state) throws Rejection;
  }

  /// Commits the next change set of a decision.
  private static final class ChangeStack implements Mutation.ForDeployers {
    private final String name;
    private final Rules rules;

    // Guarded by this: the last decision, and the index of its state.
    private StackAdmission.@Nullable Decision decision;
    private long index;

    ChangeStack(String name, Rules rules) {
      this.name = name;
      this.rules = rules;
    }

    synchronized StackAdmission.Decision on(ClusterState state) throws Rejection {
      if (decision == null || index != state.index()) {
        decision = rules.decide(state);
        index = state.index();
      }
      return decision;
    }

    synchronized StackAdmission.Decision last() {
      return Objects.requireNonNull(decision);
    }

    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      return new AdmissionResult(name, on(state).nextSet(), List.of());
    }
  }
}
