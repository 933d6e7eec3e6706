package dev.skein.manager.query;

import com.google.protobuf.Message;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.Event;
import dev.skein.proto.v1.Filter;
import dev.skein.state.Commit;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import dev.skein.state.ObjectChange;
import java.util.List;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;

/// How readers see one kind of object. A kind without an entry here is [#plain].
///
/// @param finder resolves a user's reference
/// @param chooser applies the filters of a list
/// @param shown adds computed fields and removes secrets
record KindView<M extends Message>(
    Kind<M> kind,
    Finder<M> finder,
    Chooser<M> chooser,
    BiFunction<ObjectView, M, M> shown,
    Announcer<M> announcer) {
  private static final List<KindView<?>> ENTRIES =
      List.of(
          new KindView<>(
              Kinds.NODE,
              (scope, ref) -> ObjectLookup.node(scope.state(), ref),
              (scope, filters) -> ObjectFilter.nodes(scope.state(), filters),
              ObjectView::node,
              EventMapper::node),
          new KindView<>(
              Kinds.SERVICE,
              ObjectLookup::service,
              (scope, filters) -> ObjectFilter.services(scope.state(), filters),
              (_, service) -> ObjectView.service(service),
              EventMapper::service),
          new KindView<>(
              Kinds.TASK,
              ObjectLookup::task,
              ObjectFilter::tasks,
              ObjectView::task,
              EventMapper::task),
          new KindView<>(
              Kinds.NETWORK,
              ObjectLookup::network,
              (scope, filters) -> ObjectFilter.networks(scope.state(), filters),
              (_, network) -> network,
              EventMapper::network),
          new KindView<>(
              Kinds.CLUSTER,
              (scope, _) -> ObjectLookup.cluster(scope.state()),
              (scope, _) ->
                  new ObjectFilter.Choice<>(
                      scope.state().objects(Kinds.CLUSTER).values(), _ -> true),
              ObjectView::withWaits,
              EventMapper::named),
          plain(
              Kinds.STACK,
              (_, stack) -> stack.toBuilder().clearRegistryAuths().build(),
              EventMapper::stack),
          plain(Kinds.STACK_DEFINITION, (_, definition) -> definition, (_, _) -> null),
          plain(Kinds.PROBLEM_RECORD, (_, record) -> record, (_, _) -> null),
          plain(Kinds.OWNERSHIP, (_, record) -> record, (_, _) -> null),
          plain(Kinds.REGISTRY_COPY, (_, copy) -> copy, (_, _) -> null),
          plain(Kinds.IMAGE, (_, image) -> image, EventMapper::storedImage),
          plain(Kinds.CERTIFICATE, (_, each) -> ObjectView.certificate(each), EventMapper::named),
          plain(
              Kinds.TOKEN, (_, token) -> token.toBuilder().clearHash().build(), EventMapper::named),
          plain(Kinds.ALERT_CHANNEL, (_, each) -> ObjectView.channel(each), EventMapper::channel),
          plain(
              Kinds.REPOSITORY,
              (_, each) -> each.toBuilder().clearKeyring().build(),
              EventMapper::named),
          plain(Kinds.VOLUME_JOB, (_, job) -> job, EventMapper::volumeJob),
          plain(Kinds.CONFIG, (_, config) -> config, EventMapper::config),
          plain(Kinds.SECRET, (_, secret) -> ObjectView.secret(secret), EventMapper::config));

  @FunctionalInterface
  interface Finder<M> {
    M find(ReadScope scope, String ref) throws Rejection;
  }

  @FunctionalInterface
  interface Chooser<M> {
    ObjectFilter.Choice<M> choose(ReadScope scope, List<Filter> filters) throws Rejection;
  }

  @FunctionalInterface
  interface Announcer<M extends Message> {
    /// The event of a change; null for none.
    Event.@Nullable Builder event(Commit commit, ObjectChange<M> change);
  }

  @SuppressWarnings("unchecked") // There is one instance of each kind.
  static <M extends Message> KindView<M> of(Kind<M> kind) {
    for (var entry : ENTRIES) {
      if (entry.kind.equals(kind)) {
        return (KindView<M>) entry;
      }
    }
    return plain(kind, (_, object) -> object, EventMapper::named);
  }

  /// A kind whose objects are found and filtered by id, name and labels.
  private static <M extends Message> KindView<M> plain(
      Kind<M> kind, BiFunction<ObjectView, M, M> shown, Announcer<M> announcer) {
    return new KindView<>(
        kind,
        (scope, ref) -> ObjectLookup.object(scope, kind, ref),
        (scope, filters) -> ObjectFilter.of(kind, scope.state(), filters),
        shown,
        announcer);
  }
}
