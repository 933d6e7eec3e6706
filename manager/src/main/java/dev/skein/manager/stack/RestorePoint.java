package dev.skein.manager.stack;

import dev.skein.manager.service.protection.Protections;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackDefinition;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The last successful revision with the scale and the protections that were set outside it. The
/// next revision may reset that scale or remove what is protected, and its rollback needs them
/// back. Pure.
///
/// @param stack whose revision names the new definition
/// @param bare the definition without the protections that were added outside it
record RestorePoint(Stack stack, StackDefinition definition, StackDefinition bare) {
  /// Returns null if there is nothing new to record.
  ///
  /// @param withScale whether the next revision resets the scale
  static @Nullable RestorePoint of(
      ClusterState state, Stack stack, boolean withScale, Supplier<String> newId) {
    var revisions = stack.getRevisionsList();
    var good = StackRevisions.lastGood(revisions);
    if (good == null) {
      return null;
    }
    var stored = Stacks.definition(state, good);
    var bare = StackProtections.bare(state, good).toBuilder();
    if (withScale && good.equals(Stacks.latest(stack))) {
      for (var service : bare.getServicesBuilderList()) {
        RollbackDefinition.keepScale(state, service.getSpecBuilder(), List.of(), new ArrayList<>());
      }
    }
    var services = bare.build().getServicesList();
    var recorded = StackProtections.specs(stored.getServicesList());
    var gone = Protections.ofReturn(state, StackProtections.specs(services), recorded, Set.of());
    services = StackProtections.merged(services, gone);
    var kept = StackProtections.of(state, revisions, StackProtections.specs(services), List.of());
    var definition =
        stored.toBuilder().clearServices().addAllServices(StackProtections.merged(services, kept));
    if (definition.build().equals(stored)) {
      return null;
    }
    RollbackDefinition.addSecrets(state, stack.getSpec().getName(), bare.build(), definition);
    var renamed = RollbackDefinition.renamed(definition, newId.get());
    var changed = stack.toBuilder();
    changed.getRevisionsBuilder(revisions.indexOf(good)).setDefinitionId(renamed.getId());
    return new RestorePoint(changed.build(), renamed, bare.build());
  }
}
