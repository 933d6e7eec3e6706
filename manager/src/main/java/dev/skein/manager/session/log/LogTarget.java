package dev.skein.manager.session.log;

import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.log.LogSearches;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.LogOrigin;
import dev.skein.proto.v1.LogSearch;
import dev.skein.proto.v1.LogsRequest;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// What a call for logs names, and what of it the caller may read. Services and tasks are found by
/// id, service name or unique id prefix. Thread-safe.
final class LogTarget {

  /// The most sources of a search, and the most characters of one.
  private static final int SOURCES_MAX = 256;

  private final ReadScope scope;
  private final Set<String> wholeServices = new HashSet<>();
  private final Set<String> taskIds = new HashSet<>();
  private final Set<String> serviceIds = new TreeSet<>();

  /// The sources, or the stack, of which neither the state nor a node has told anything yet.
  private final Set<String> missing = new ConcurrentSkipListSet<>();

  private @Nullable LogSearch search;
  private @Nullable RouteLogTarget requests;

  private LogTarget(ReadScope scope) {
    this.scope = scope;
  }

  /// @throws Rejection for an invalid search, and for a missing object outside a search
  static LogTarget of(ReadScope scope, LogsRequest asked) throws Rejection {
    var target = new LogTarget(scope);
    if (asked.hasRequests()) {
      checkOptions(asked);
      target.requests = RouteLogTarget.of(scope, asked.getRequests());
    } else if (asked.hasSearch()) {
      check(asked);
      target.resolve(asked.getSearch());
    } else if (asked.getOptions().hasPattern()) {
      throw Rejection.invalid("a pattern needs a search");
    } else if (target.add(asked.getKind(), asked.getRef()) == null) {
      var kind = asked.getKind() == ObjectKind.OBJECT_KIND_TASK ? "task" : "service";
      throw Rejection.notFound("%s %s not found", kind, asked.getRef());
    }
    return target;
  }

  private static void check(LogsRequest asked) throws Rejection {
    var sources = asked.getSearch().getSourcesList();
    if (sources.isEmpty() && asked.getSearch().getStack().isEmpty()) {
      throw Rejection.invalid("name a stack, or the services or tasks whose logs to search");
    }
    if (sources.size() > SOURCES_MAX
        || sources.stream().anyMatch(it -> it.length() > SOURCES_MAX)) {
      throw Rejection.invalid(
          "a search takes %1$d sources of %1$d characters at most", SOURCES_MAX);
    }
    checkOptions(asked);
  }

  private static void checkOptions(LogsRequest asked) throws Rejection {
    if (asked.getOptions().getFollow() && asked.getOptions().hasUntil()) {
      throw Rejection.invalid("follow and until do not go together");
    }
    Rejection.validate("grep", () -> LogSearches.compile(asked.getOptions().getPattern()));
  }

  /// Adds the ids of what exists to the search: a service may have had another name.
  private void resolve(LogSearch asked) {
    var resolved = asked.toBuilder();
    missing.addAll(
        asked.getSourcesCount() == 0 ? List.of(asked.getStack()) : asked.getSourcesList());
    if (asked.getStack().isEmpty()) {
      for (var source : asked.getSourcesList()) {
        var id = add(ObjectKind.OBJECT_KIND_UNSPECIFIED, source);
        if (id != null) {
          resolved.addSources(id);
          missing.remove(source);
        }
      }
    } else {
      search = asked;
      for (var service : scope.state().services().values()) {
        var origin =
            LogOrigin.newBuilder()
                .setServiceId(service.getId())
                .setServiceName(service.getSpec().getName())
                .setStack(Stacks.owner(Kinds.SERVICE, service));
        if (admit(origin.build())) {
          add(ObjectKind.OBJECT_KIND_SERVICE, service.getId());
        }
      }
    }
    search = resolved.build();
  }

  /// Adds a service or else a task; returns its id, or null if there is none.
  private @Nullable String add(ObjectKind kind, String ref) {
    var service = kind == ObjectKind.OBJECT_KIND_TASK || ref.isEmpty() ? null : service(ref);
    if (service != null) {
      wholeServices.add(service.getId());
      serviceIds.add(service.getId());
      return service.getId();
    }
    var task = kind == ObjectKind.OBJECT_KIND_SERVICE || ref.isEmpty() ? null : task(ref);
    if (task == null) {
      return null;
    }
    taskIds.add(task.getId());
    serviceIds.add(task.getServiceId());
    return task.getId();
  }

  /// Whether the search selects a log and the caller may read it. A service that is gone counts as
  /// part of the stack that it was in last, whoever has its name now.
  boolean admit(LogOrigin origin) {
    var asked = search;
    var service = scope.state().service(origin.getServiceId());
    if (asked == null
        || !LogSearches.selects(asked, origin)
        || !(service == null ? scope.seesStack(origin.getStack()) : scope.sees(service))) {
      return false;
    }
    missing.removeIf(source ->
        asked.getSourcesCount() == 0 || LogSearches.names(source, asked.getStack(), origin));
    return true;
  }

  /// What the nodes are to look for; null unless the call is a search.
  @Nullable LogSearch search() {
    return search;
  }

  /// Null unless the call is for the requests of a route.
  @Nullable RouteLogTarget requests() {
    return requests;
  }

  /// Whether all nodes are asked, not only those with tasks.
  boolean isSearch() {
    return search != null || requests != null;
  }

  /// Whether the state has something that the call names.
  boolean exists() {
    return requests == null ? !serviceIds.isEmpty() : requests.hasRoute();
  }

  Set<String> missing() {
    return missing;
  }

  /// The services that were named, or whose tasks were.
  Set<String> serviceIds() {
    return serviceIds;
  }

  boolean hasWholeService() {
    return !wholeServices.isEmpty();
  }

  boolean wants(Task task) {
    return wholeServices.contains(task.getServiceId()) || taskIds.contains(task.getId());
  }

  /// The tasks of [#serviceIds].
  List<Task> tasks(ClusterState now) {
    return serviceIds.stream().flatMap(id -> now.tasksOfService(id).stream()).toList();
  }

  /// Whether one of the services still exists, or one of the tasks has not ended. A route can
  /// return at any time.
  boolean mayGrow(ClusterState now) {
    return requests != null
        || wholeServices.stream().anyMatch(id -> now.service(id) != null)
        || taskIds.stream()
            .map(now::task)
            .anyMatch(task -> task != null && !TaskStates.isTerminal(task.getStatus().getState()));
  }

  private @Nullable Service service(String ref) {
    var state = scope.state();
    var byId = state.service(ref);
    if (scope.sees(byId)) {
      return byId;
    }
    var byName = state.serviceByName(ref);
    return scope.sees(byName)
        ? byName
        : only(state.services().valuesWithPrefix(ref).stream().filter(scope::sees));
  }

  private @Nullable Task task(String ref) {
    var byId = scope.state().task(ref);
    return byId != null && scope.sees(byId)
        ? byId
        : only(scope.state().tasks().valuesWithPrefix(ref).stream().filter(scope::sees));
  }

  private static <T> @Nullable T only(Stream<T> found) {
    var first = found.limit(2).toList();
    return first.size() == 1 ? first.getFirst() : null;
  }
}
