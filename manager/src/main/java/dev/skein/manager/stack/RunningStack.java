package dev.skein.manager.stack;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.NameAuthors;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackDefinition;
import dev.skein.proto.v1.StackRevision;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.time.Instant;

/// Records a stack as it runs, whatever its file says. Pure.
final class RunningStack {
  private RunningStack() {}

  static StackDefinition.Builder definition(ClusterState state, Stack stack, Instant now)
      throws Rejection {
    var nothing = DeployStackRequest.newBuilder().setName(stack.getSpec().getName()).build();
    var problems = new StackErrors();
    var definition = new DefinitionBuilder(state, stack, nothing, key -> key, problems, now);
    problems.throwAny();
    return NameAuthors.recorded(state, stack, definition.definition(), false).toBuilder();
  }

  /// Stores the definition, and returns the stack with a successful revision for it.
  static Stack recorded(
      TrialState trial, Stack stack, String definitionId, StackRevision.Builder revision)
      throws Rejection {
    var state = trial.state();
    var definition = definition(state, stack, trial.now()).setId(definitionId).build();
    trial.create(Kinds.STACK_DEFINITION, definition);
    DeploymentSource.inheritCommit(stack, definition, revision);
    revision.setState(DeploymentState.DEPLOYMENT_STATE_DEPLOYED).setDefinitionId(definitionId);
    return StackRevisions.begun(StackRevisions.withCompleted(state, stack), revision, trial.now());
  }
}
