package dev.skein.manager.route.query;

import static dev.skein.proto.v1.Condition.CONDITION_FAILING;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_NODE_DOWN;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_PROXY_DOWN;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_ROUTE_CERTIFICATE;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_ROUTE_ERRORS;
import static dev.skein.proto.v1.ProblemType.PROBLEM_TYPE_ROUTE_UNANSWERED;

import dev.skein.common.text.UserText;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.ProblemRecords;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.route.state.CertificateStatus;
import dev.skein.manager.route.state.ClusterRoutes;
import dev.skein.manager.route.state.RouteProxies;
import dev.skein.manager.route.state.RouteReferences;
import dev.skein.manager.route.state.RouteReplicas;
import dev.skein.manager.service.query.ServiceProblems;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.Slot;
import dev.skein.model.node.NodeStates;
import dev.skein.model.route.Routes;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UpdateState;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Finds what visitors meet: proxies that don't serve, replicas that don't answer, many errors, and
/// certificates that are missing or near their end. Pure.
public final class RouteProblems {
  /// The most routes that are listed with one type of problem. The rest are only counted.
  private static final int LISTED_MAX = 100;

  /// Errors are a problem from the first share on, and until they fall below the second.
  private static final double ERRORS_BEGIN = 0.25;

  private static final double ERRORS_END = 0.1;
  private static final double ERRORS_FAILING = 0.75;

  /// One failed request or one failed page is no problem: errors must come in this many steps.
  private static final int FAILING_STEPS_MIN = 3;

  private static final int EJECTED_NAMED_MAX = 3;

  private final Observation seen;
  private final ClusterState state;
  private final RouteFailures failures;
  private final Map<String, Problem> stored = new HashMap<>();
  private final List<Problem> found = new ArrayList<>();

  /// The id of the first certificate's problem with each repair.
  private final Map<String, String> firstByRepair = new HashMap<>();

  /// The id of the problem that keeps all nodes from serving; empty if a node serves.
  private String unserved = "";

  private RouteProblems(Observation seen) {
    this.seen = seen;
    this.state = seen.state();
    this.failures = new RouteFailures(state, seen.stats(), seen.now());
    ProblemRecords.stored(state).forEach(each -> stored.put(each.getId(), each));
  }

  public static List<Problem> of(Observation seen) {
    return ClusterRoutes.isEmpty(seen.state()) ? List.of() : new RouteProblems(seen).all();
  }

  private List<Problem> all() {
    var proxies = proxies();
    if (RouteProxies.ofAll(state) != null && !proxies.isEmpty()) {
      unserved = proxies.getFirst().getId();
    }
    certificates(RouteReferences.of(state.cluster()), "");
    for (var service : state.services().values()) {
      var routes = RouteReferences.of(service);
      if (!routes.isEmpty()) {
        var replicas = RouteReplicas.of(state, service, seen.now());
        unanswered(routes, replicas);
        routes.forEach(route -> errors(route, replicas));
        certificates(routes, service.getSpec().getName());
      }
    }
    var byType = found.stream().collect(Collectors.groupingBy(Problem::getType));
    return Stream.concat(proxies.stream(), byType.values().stream().flatMap(RouteProblems::some))
        .toList();
  }

  private List<Problem> proxies() {
    var nodes = RouteProxies.nodes(state);
    var ofAll = RouteProxies.ofAll(state);
    if (ofAll != null && nodes.isEmpty()) {
      var problem =
          Problems.failing(
              PROBLEM_TYPE_PROXY_DOWN, "cluster", "routes", ofAll.cause(), ofAll.repair());
      state.nodes().values().stream()
          .filter(node -> ClusterRoutes.isChosen(state, node) && NodeStates.isDown(node))
          .findFirst()
          .ifPresent(
              down -> problem.setCausedBy(Problems.id(PROBLEM_TYPE_NODE_DOWN, NodeNames.of(down))));
      return List.of(problem.build());
    }
    var problems = new ArrayList<Problem>();
    for (var node : nodes) {
      var fault = RouteProxies.of(state, node);
      if (fault != null && !fault.isStarting()) {
        problems.add(
            Problems.failing(
                    PROBLEM_TYPE_PROXY_DOWN,
                    "node",
                    NodeNames.of(node),
                    fault.cause(),
                    fault.repair())
                .build());
      }
    }
    return problems;
  }

  private void unanswered(List<Route> routes, RouteReplicas replicas) {
    var service = replicas.service();
    var name = service.getSpec().getName();
    // Without a problem of its own, a service without replicas is starting, or idle on purpose.
    var lack =
        replicas.tasks().isEmpty()
            ? new ServiceProblems(state, service, seen.now()).ofTasks()
            : null;
    var firstByPort = new HashMap<Integer, String>();
    for (var route : routes) {
      var subject = "Route %s does not answer".formatted(Routes.address(route));
      var needsReplicas = !route.hasRedirect() && !route.hasMaintenance();
      var fault = replicas.fault(route);
      if (fault != null && !fault.isStarting()) {
        var isTotal =
            route.hasRedirect() || replicas.silent(route).size() == replicas.tasks().size();
        var cause = subject + (isTotal ? ". " : " at every replica. ") + fault.cause();
        var problem = problem(PROBLEM_TYPE_ROUTE_UNANSWERED, route, name, cause, fault.repair());
        add(problem, isTotal, firstByPort.getOrDefault(route.getTargetPort(), ""));
        firstByPort.putIfAbsent(route.getTargetPort(), problem.getId());
      } else if (lack != null && needsReplicas) {
        var cause = subject + ", since service %s has no running replica.".formatted(name);
        var problem = problem(PROBLEM_TYPE_ROUTE_UNANSWERED, route, name, cause, lack.getRepair());
        add(problem, true, lack.getId());
      } else if (!unserved.isEmpty() && !replicas.tasks().isEmpty()) {
        var cause = subject + ", since no node serves routes.";
        var repair = "\"skein doctor\" says why.";
        add(problem(PROBLEM_TYPE_ROUTE_UNANSWERED, route, name, cause, repair), true, unserved);
      }
    }
  }

  private void errors(Route route, RouteReplicas replicas) {
    var service = replicas.service();
    var address = Routes.address(route);
    var earlier = stored.get(Problems.id(PROBLEM_TYPE_ROUTE_ERRORS, address));
    var window = seen.answers().byAddress().get(address);
    if (ServiceStates.isHalted(service) || isScaledToZero(service)) {
      return;
    }
    var ejected = failures.ejected(replicas, route);
    var causes = new ArrayList<String>();
    if (!ejected.isEmpty()) {
      causes.add(describeEjection(address, service, ejected));
    }
    var isFailing = false;
    if (window != null) {
      var share = (double) window.errors() / (double) window.answers();
      var begins = share >= ERRORS_BEGIN && window.failingSteps() >= FAILING_STEPS_MIN;
      if (begins || (earlier != null && share >= ERRORS_END)) {
        isFailing = share >= ERRORS_FAILING;
        causes.add(
            "Route %s has answered %d of its latest %d requests with a status from 500."
                .formatted(address, window.errors(), window.answers()));
        failures.of(service.getId(), route).stream()
            .limit(2)
            .forEach(
                each -> causes.add("Status %d: %s.".formatted(each.getStatus(), each.getDetail())));
      }
    }
    if (causes.isEmpty()) {
      if (window == null && earlier != null && !seen.answers().isComplete()) {
        // A new leader has not seen a request yet.
        found.add(earlier);
      }
      return;
    }
    var name = service.getSpec().getName();
    var repair = "Read \"skein service logs %s\" and \"skein route ls\".".formatted(name);
    if (ejected.stream().anyMatch(task -> isCanary(service, task))) {
      repair = "Don't promote the update while its canary fails. " + repair;
    }
    var cause = String.join(" ", causes);
    add(problem(PROBLEM_TYPE_ROUTE_ERRORS, route, name, cause, repair), isFailing, "");
  }

  private String describeEjection(String address, Service service, List<Task> ejected) {
    var names =
        ejected.stream()
            .map(task ->
                "%s on node %s"
                    .formatted(
                        Slot.of(task).name(state, service),
                        NodeNames.ofId(state, task.getNodeId())))
            .toList();
    return "Route %s has repeatedly ejected %s %s for failing far more requests than the others."
        .formatted(
            address,
            ejected.size() == 1 ? "replica" : "replicas",
            UserText.some(names, EJECTED_NAMED_MAX));
  }

  private boolean isCanary(Service service, Task task) {
    return service.getUpdateStatus().getState() == UpdateState.UPDATE_STATE_CANARY
        && new RequirementsCache(service).isUpToDate(task, state.node(task.getNodeId()));
  }

  private static boolean isScaledToZero(Service service) {
    var spec = service.getSpec();
    return Defaults.isReplicated(spec) && Defaults.replicas(spec) == 0 && !spec.hasAutoscale();
  }

  /// Adds one problem for each host. Hosts that need the same repair share a cause.
  private void certificates(List<Route> routes, String service) {
    var hosts = new HashSet<String>();
    for (var route : routes) {
      var status = CertificateStatus.of(state, route, seen.now());
      var fault = status.fault();
      if (fault != null && !fault.isStarting() && hosts.add(route.getHost())) {
        var problem =
            problem(PROBLEM_TYPE_ROUTE_CERTIFICATE, route, service, fault.cause(), fault.repair());
        var first = firstByRepair.putIfAbsent(fault.repair(), problem.getId());
        var isFailing = status.health() == CertificateStatus.Health.FAILED;
        add(problem, isFailing, first == null ? "" : first);
      }
    }
  }

  private static Problem.Builder problem(
      ProblemType type, Route route, String service, String cause, String repair) {
    return Problems.degraded(type, "route", Routes.address(route), cause, repair)
        .setService(service);
  }

  private void add(Problem.Builder problem, boolean isFailing, String causedBy) {
    problem.setCausedBy(causedBy);
    found.add((isFailing ? problem.setCondition(CONDITION_FAILING) : problem).build());
  }

  /// Keeps the worst of the problems of one type.
  private static Stream<Problem> some(List<Problem> all) {
    if (all.size() <= LISTED_MAX) {
      return all.stream();
    }
    var sorted =
        all.stream()
            .sorted(Comparator.comparing(each -> each.getCondition() != CONDITION_FAILING))
            .toList();
    var type = all.getFirst().getType();
    var cause =
        "%s the problem %s."
            .formatted(
                UserText.count(all.size() - LISTED_MAX, "more route has", "more routes have"),
                Problems.word(type));
    var rest = Problems.degraded(type, "cluster", "routes", cause, "See \"skein route ls\".");
    return Stream.concat(sorted.stream().limit(LISTED_MAX), Stream.of(rest.build()));
  }
}
