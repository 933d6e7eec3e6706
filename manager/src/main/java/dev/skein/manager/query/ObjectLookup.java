package dev.skein.manager.query;

import static dev.skein.manager.rpc.Rejection.invalid;
import static dev.skein.manager.rpc.Rejection.notFound;

import com.google.protobuf.Message;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import dev.skein.state.PersistentMap;
import java.util.List;
import java.util.function.Predicate;

/// Resolves a user's reference to an object: by id, then by name (exact case first), then by a
/// unique id prefix. With a [ReadScope], objects that the caller may not see do not exist.
public final class ObjectLookup {
  private static final int MATCHES_SHOWN = 5;

  private ObjectLookup() {}

  /// Ignores services that are being removed.
  public static Service service(ReadScope scope, String ref) throws Rejection {
    return find(
        scope.state(), Kinds.SERVICE, ref, each -> !each.getPendingDelete() && scope.sees(each));
  }

  public static Service service(ClusterState state, String ref) throws Rejection {
    return service(ReadScope.all(state), ref);
  }

  /// Also matches hostnames, which several nodes may share.
  public static Node node(ClusterState state, String ref) throws Rejection {
    var byId = state.node(ref);
    if (byId != null) {
      return byId;
    }
    var named =
        state.nodes().values().stream()
            .filter(node -> NodeNames.of(node).equalsIgnoreCase(ref))
            .toList();
    if (named.isEmpty()) {
      return byPrefix(Kinds.NODE, ref, state.nodes(), node -> true);
    }
    var exact = named.stream().filter(node -> NodeNames.of(node).equals(ref)).toList();
    return only(Kinds.NODE, ref, exact.isEmpty() ? named : exact);
  }

  public static Task task(ReadScope scope, String ref) throws Rejection {
    return object(scope, Kinds.TASK, ref);
  }

  /// Includes the predefined networks, and ignores those that are being removed.
  public static Network network(ReadScope scope, String ref) throws Rejection {
    var found = NetworkCatalog.matching(scope.state(), ref);
    return only(
        Kinds.NETWORK,
        ref,
        found.stream().filter(each -> scope.sees(Kinds.NETWORK, each)).toList());
  }

  public static Network network(ClusterState state, String ref) throws Rejection {
    return network(ReadScope.all(state), ref);
  }

  /// Finds an object of any other kind.
  public static <M extends Message> M object(ReadScope scope, Kind<M> kind, String ref)
      throws Rejection {
    return find(scope.state(), kind, ref, each -> scope.sees(kind, each));
  }

  public static <M extends Message> M object(ClusterState state, Kind<M> kind, String ref)
      throws Rejection {
    return object(ReadScope.all(state), kind, ref);
  }

  private static <M extends Message> M find(
      ClusterState state, Kind<M> kind, String ref, Predicate<M> counts) throws Rejection {
    var byId = state.objects(kind).get(ref);
    var found = byId != null && counts.test(byId) ? byId : state.byName(kind, ref);
    return found != null && counts.test(found)
        ? found
        : byPrefix(kind, ref, state.objects(kind), counts);
  }

  public static Cluster cluster(ClusterState state) throws Rejection {
    var cluster = state.cluster();
    if (cluster == null) {
      throw notFound("this manager has no cluster yet");
    }
    return cluster;
  }

  private static <M extends Message> M byPrefix(
      Kind<M> kind, String ref, PersistentMap<M> objects, Predicate<M> counts) throws Rejection {
    if (ref.isEmpty()) {
      throw invalid("no %s was named: give its id or name", kind);
    }
    return only(kind, ref, objects.valuesWithPrefix(ref).stream().filter(counts).toList());
  }

  private static <M extends Message> M only(Kind<M> kind, String ref, List<M> found)
      throws Rejection {
    if (found.isEmpty()) {
      throw notFound("%s %s not found", kind, ref);
    }
    if (found.size() > 1) {
      var first = found.stream().limit(MATCHES_SHOWN).map(one -> shown(kind, one)).toList();
      throw invalid(
          "%s %s is ambiguous (%d matches found): use the id of one of them: %s%s",
          kind,
          ref,
          found.size(),
          String.join(", ", first),
          found.size() > MATCHES_SHOWN ? ", …" : "");
    }
    return found.getFirst();
  }

  private static <M extends Message> String shown(Kind<M> kind, M found) {
    var name = found instanceof Node node ? NodeNames.of(node) : kind.name(found);
    return name == null ? kind.id(found) : "%s (%s)".formatted(kind.id(found), name);
  }
}
