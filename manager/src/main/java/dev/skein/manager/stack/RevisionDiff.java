package dev.skein.manager.stack;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.FieldChange;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.RevisionView;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackAction;
import dev.skein.proto.v1.StackDefinition;
import dev.skein.proto.v1.StackService;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.Function;

/// The changes that an update of a service or a revision of a stack has made. Pure.
public final class RevisionDiff {
  private RevisionDiff() {}

  /// Compares two specs, with the names of networks in place of their ids.
  public static List<FieldChange> between(ClusterState state, ServiceSpec was, ServiceSpec is) {
    return SpecDiff.between(
        DefinitionMapper.withNetworkNames(state, was),
        DefinitionMapper.withNetworkNames(state, is));
  }

  /// Compares the definitions of two revisions.
  ///
  /// @param from 0 for the revision before `number`
  public static RevisionView ofRevision(ClusterState state, Stack stack, long from, long number)
      throws Rejection {
    var is = Stacks.definition(state, StackViews.revision(stack, number));
    var view = RevisionView.newBuilder();
    var earlier =
        from > 0
            ? Optional.of(StackViews.revision(stack, from))
            : stack.getRevisionsList().stream()
                .filter(each -> each.getNumber() == number - 1)
                .findAny();
    if (earlier.isEmpty() && number > 1) {
      return view.setRemark("Revision %d is no longer kept.".formatted(number - 1)).build();
    }
    var was =
        earlier
            .map(each -> Stacks.definition(state, each))
            .orElse(StackDefinition.getDefaultInstance());
    // Only a file changes exceptions. Other definitions record those that the services had.
    var areFiles =
        StackExceptions.isFromFile(StackViews.revision(stack, number))
            && earlier.stream().allMatch(StackExceptions::isFromFile);
    compare(
        view,
        Kinds.SERVICE,
        was.getServicesList(),
        is.getServicesList(),
        each -> each.getSpec().getName(),
        (before, after) -> {
          var name = after.getSpec().getName();
          return areFiles
                  && !was.getUntouchedList().contains(name)
                  && !is.getUntouchedList().contains(name)
              ? ofService(before, after)
              : ofService(withoutExceptions(before), withoutExceptions(after));
        });
    compare(
        view,
        Kinds.NETWORK,
        was.getNetworksList(),
        is.getNetworksList(),
        NetworkSpec::getName,
        SpecDiff::between);
    for (var kind : ResourceSteps.FILES) {
      compare(
          view,
          kind,
          ResourceSteps.files(was, kind),
          ResourceSteps.files(is, kind),
          each -> each.getSpec().getName(),
          RevisionDiff::ofFile);
    }
    return view.build();
  }

  private static <M> void compare(
      RevisionView.Builder view,
      Kind<?> kind,
      List<M> was,
      List<M> is,
      Function<M, String> name,
      BiFunction<M, M, List<FieldChange>> fields) {
    var earlier = new TreeMap<String, M>();
    was.forEach(each -> earlier.put(name.apply(each), each));
    for (var each : is) {
      var before = earlier.remove(name.apply(each));
      var changed = before == null ? List.<FieldChange>of() : fields.apply(before, each);
      if (before == null || !changed.isEmpty()) {
        view.addChangesBuilder()
            .setKindValue(kind.number())
            .setName(name.apply(each))
            .setAction(
                before == null ? StackAction.STACK_ACTION_CREATE : StackAction.STACK_ACTION_UPDATE)
            .addAllFields(changed);
      }
    }
    for (var gone : earlier.keySet()) {
      view.addChangesBuilder()
          .setKindValue(kind.number())
          .setName(gone)
          .setAction(StackAction.STACK_ACTION_REMOVE);
    }
  }

  private static StackService withoutExceptions(StackService service) {
    return service.toBuilder()
        .setSpec(service.getSpec().toBuilder().clearTaskFirewallAllow())
        .build();
  }

  private static List<FieldChange> ofService(StackService before, StackService after) {
    var fields = new ArrayList<>(SpecDiff.between(before.getSpec(), after.getSpec()));
    fields.addAll(
        SpecDiff.between(
            before.toBuilder().clearSpec().clearCommit().build(),
            after.toBuilder().clearSpec().clearCommit().build()));
    return fields;
  }

  private static List<FieldChange> ofFile(Config before, Config after) {
    var fields = new ArrayList<>(SpecDiff.between(before.getSpec(), after.getSpec()));
    if (!before.getId().equals(after.getId())) {
      fields.addFirst(SpecDiff.change("Data", "(hidden)", "(hidden, changed)"));
    }
    return fields;
  }
}
