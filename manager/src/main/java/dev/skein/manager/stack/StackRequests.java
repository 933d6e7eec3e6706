package dev.skein.manager.stack;

import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.Mutation;
import dev.skein.manager.admission.Mutations;
import dev.skein.manager.rpc.Answer;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.Principals;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.IdSource;
import io.grpc.StatusException;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Carries out the requests that change stacks, on the leader. Each call blocks. Thread-safe.
public record StackRequests(
    ClusterStore store, Mutations mutations, IdSource ids, InstantSource clock) {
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

  public DeployStackResponse remove(String name) throws StatusException, InterruptedException {
    var admission = admission();
    var change = new ChangeStack(name, state -> admission.remove(state, name));
    // A later decision has only what is left to remove.
    var answer = carryOut(change, true);
    return answer.toBuilder().setIndex(carryOut(change, false).getIndex()).build();
  }

  /// A dry run commits nothing, so the role is checked here.
  private StackAdmission admission() throws Rejection {
    Rejection.requireRole(UserRole.USER_ROLE_DEPLOYER);
    return new StackAdmission(ids, Principals.CURRENT.get(), clock.instant());
  }

  private DeployStackResponse carryOut(ChangeStack change, boolean dryRun)
      throws StatusException, InterruptedException {
    var decision = change.on(Answer.await(store.read()));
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
  private static final class ChangeStack implements Mutation.WithRules {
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
    public Admission.Admitted decide(ClusterState state) throws Rejection {
      return new Admission.Admitted(name, on(state).nextSet(), List.of());
    }

    @Override
    public UserRole role() {
      return UserRole.USER_ROLE_DEPLOYER;
    }
  }
}
