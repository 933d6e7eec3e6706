package dev.skein.manager.query;

import com.google.protobuf.Message;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.network.NetworkCatalog;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.Slot;
import dev.skein.model.service.Defaults;
import dev.skein.model.service.Mode;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.Filter;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeRole;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// The list filters of each kind of object, with Docker's names and meanings.
final class ObjectFilter {
  private static final Set<String> NAMED = Set.of("id", "name", "names", "label");
  private static final Set<String> SERVICE = Set.of("id", "name", "label", "mode", "runtime");
  private static final Set<String> NODE =
      Set.of("id", "name", "label", "node.label", "role", "membership");
  private static final Set<String> TASK =
      Set.of("id", "name", "service", "node", "desired-state", "label", "runtime", "_up-to-date");

  private static final Map<String, TaskState> STATES =
      Stream.of(TaskState.values())
          .filter(state -> state != TaskState.UNRECOGNIZED)
          .collect(
              Collectors.toMap(
                  state -> state.name().substring("TASK_STATE_".length()).toLowerCase(Locale.ROOT),
                  state -> state));

  private static final Map<String, Mode> MODES =
      Stream.of(Mode.values()).collect(Collectors.toMap(Mode::text, mode -> mode));

  private ObjectFilter() {}

  /// A filter, with the objects to apply it to: listing the tasks of one service or node doesn't
  /// scan all tasks.
  record Choice<M>(Collection<M> candidates, Predicate<M> chosen) {}

  /// For kinds that have only id, name and label filters.
  static <M extends Message> Choice<M> of(Kind<M> kind, ClusterState state, List<Filter> list)
      throws Rejection {
    var filters = new Filters(list, NAMED);
    Predicate<M> chosen =
        object -> {
          var name = Objects.requireNonNullElse(kind.name(object), "");
          return !(object instanceof Config config && config.getSuperseded())
              && filters.prefix("id", kind.id(object))
              && filters.prefixIgnoringCase("name", name)
              && filters.any("names", name, String::equals)
              && filters.labels("label", kind.labels(object));
        };
    return new Choice<>(state.objects(kind).values(), chosen);
  }

  static Choice<Service> services(ClusterState state, List<Filter> list) throws Rejection {
    var filters = new Filters(list, SERVICE);
    var modes = filters.choices("mode", MODES);
    return new Choice<>(
        state.services().values(),
        service ->
            !service.getPendingDelete()
                && filters.prefix("id", service.getId())
                && filters.prefixIgnoringCase("name", service.getSpec().getName())
                && filters.labels("label", service.getSpec().getLabelsMap())
                && (modes.isEmpty() || modes.contains(Mode.of(service.getSpec())))
                && filters.any(
                    "runtime",
                    Defaults.runtime(service.getSpec().getTaskTemplate()),
                    String::equals));
  }

  /// Only `dangling` needs the state. Each daemon applies the other filters itself, because workers
  /// list networks too.
  static Choice<Network> networks(ClusterState state, List<Filter> list) throws Rejection {
    var filters = new Filters(list, Set.of("dangling"));
    var dangling = filters.flag("dangling", true);
    return new Choice<>(
        NetworkCatalog.all(state),
        each -> filters.of("dangling").isEmpty() || isDangling(state, each) == dangling);
  }

  private static boolean isDangling(ClusterState state, Network network) {
    return !NetworkCatalog.isPredefined(network)
        && !network.getSpec().getIngress()
        && NetworkCatalog.user(state, network) == null;
  }

  static Choice<Node> nodes(ClusterState state, List<Filter> list) throws Rejection {
    var filters = new Filters(list, NODE);
    var roles =
        filters.choices(
            "role",
            Map.of("manager", NodeRole.NODE_ROLE_MANAGER, "worker", NodeRole.NODE_ROLE_WORKER));
    // Every known node was accepted by its join token: there are no pending nodes.
    var memberships = filters.choices("membership", Map.of("accepted", true, "pending", false));
    return new Choice<>(
        state.nodes().values(),
        node ->
            filters.prefix("id", node.getId())
                && filters.prefixIgnoringCase("name", NodeNames.of(node))
                && filters.labels("label", node.getDescription().getEngine().getLabelsMap())
                && filters.labels("node.label", node.getSpec().getLabelsMap())
                && (roles.isEmpty() || roles.contains(node.getSpec().getRole()))
                && (memberships.isEmpty() || memberships.contains(true)));
  }

  static Choice<Task> tasks(ReadScope scope, List<Filter> list) throws Rejection {
    var state = scope.state();
    var filters = new Filters(list, TASK);
    var services = new HashSet<String>();
    for (var ref : filters.of("service")) {
      // An id also finds a service that is being removed: its tasks are still draining.
      services.add(scope.sees(state.service(ref)) ? ref : ObjectLookup.service(scope, ref).getId());
    }
    var nodes = new HashSet<String>();
    for (var ref : filters.of("node")) {
      nodes.add(ObjectLookup.node(state, ref).getId());
    }
    var desired = filters.choices("desired-state", STATES);
    var anyAge = filters.of("_up-to-date").isEmpty();
    var upToDate = filters.flag("_up-to-date", true);
    var revisions = new HashMap<String, RequirementsCache>();
    Predicate<Task> chosen =
        task -> {
          var service = state.service(task.getServiceId());
          if (service == null) {
            return false;
          }
          return (services.isEmpty() || services.contains(task.getServiceId()))
              && (nodes.isEmpty() || nodes.contains(task.getNodeId()))
              && filters.prefix("id", task.getId())
              && filters.prefixIgnoringCase(
                  "name", Slot.taskName(service.getSpec().getName(), task))
              && (desired.isEmpty() || desired.contains(ObjectView.desired(task)))
              && filters.labels("label", service.getSpec().getLabelsMap())
              && filters.any(
                  "runtime", Defaults.runtime(service.getSpec().getTaskTemplate()), String::equals)
              && (anyAge
                  || revisions
                          .computeIfAbsent(service.getId(), id -> new RequirementsCache(service))
                          .isUpToDate(task, state.node(task.getNodeId()))
                      == upToDate);
        };
    return new Choice<>(candidates(state, services, nodes), chosen);
  }

  private static Collection<Task> candidates(
      ClusterState state, Set<String> services, Set<String> nodes) {
    if (services.size() == 1) {
      return state.tasksOfService(services.iterator().next());
    }
    if (nodes.size() == 1) {
      return state.tasksOfNode(nodes.iterator().next());
    }
    return state.tasks().values();
  }
}
