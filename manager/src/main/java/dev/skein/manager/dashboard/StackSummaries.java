package dev.skein.manager.dashboard;

import static dev.skein.proto.v1.Condition.CONDITION_CHANGING;
import static dev.skein.proto.v1.Condition.CONDITION_DEGRADED;
import static dev.skein.proto.v1.Condition.CONDITION_FAILING;
import static dev.skein.proto.v1.Condition.CONDITION_HEALTHY;
import static dev.skein.proto.v1.Condition.CONDITION_IDLE;

import dev.skein.common.time.Times;
import dev.skein.manager.problem.state.ConditionCounts;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.RevisionDiff;
import dev.skein.manager.stack.StackViews;
import dev.skein.manager.stack.state.Commits;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.stack.SharedVolumes;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.RevisionView;
import dev.skein.proto.v1.Rollout;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackRequest;
import dev.skein.proto.v1.StackRevision;
import dev.skein.proto.v1.StackRow;
import dev.skein.proto.v1.StackRows;
import dev.skein.proto.v1.StackServiceState;
import dev.skein.proto.v1.StackStatus;
import dev.skein.proto.v1.StackView;
import dev.skein.proto.v1.Tally;
import dev.skein.proto.v1.ViewQuery;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Summarizes stacks, including those that only Docker's client has deployed.
record StackSummaries(ViewContext context) {
  StackRows list(ViewQuery query) {
    var members = new TreeMap<String, List<Service>>();
    recorded().forEach(stack -> members.put(stack.getSpec().getName(), new ArrayList<>()));
    context
        .services()
        .forEach(each ->
            members.computeIfAbsent(ViewContext.stack(each), _ -> new ArrayList<>()).add(each));
    members.remove("");
    var page =
        ResultPage.of(
            members.entrySet().stream().map(each -> entry(each.getKey(), each.getValue())), query);
    return StackRows.newBuilder()
        .addAllRows(page.rows())
        .setTotal(page.total())
        .setTally(page.tally())
        .build();
  }

  /// The stacks with revisions.
  Stream<Stack> recorded() {
    return context.state.objects(Kinds.STACK).values().stream()
        .filter(stack -> context.scope.seesStack(stack.getSpec().getName()));
  }

  private @Nullable Stack recorded(String name) {
    var stack = context.state.byName(Kinds.STACK, name);
    return stack != null && stack.getSpec().getName().equals(name) && context.scope.seesStack(name)
        ? stack
        : null;
  }

  private ResultPage.Entry<StackRow> entry(String name, List<Service> services) {
    var stack = recorded(name);
    var latest = stack == null ? StackRevision.getDefaultInstance() : Stacks.latest(stack);
    var row =
        StackRow.newBuilder().setName(ViewText.shortened(name)).setRevision(latest.getNumber());
    var updated = latest.getCreatedAt();
    var conditions = new ConditionCounts();
    for (var service : services) {
      var standing = context.standing(service);
      conditions.add(context.condition(service));
      row.setRunningTasks(row.getRunningTasks() + standing.running());
      row.setWantedTasks(row.getWantedTasks() + standing.wanted);
      updated =
          Times.compare(service.getUpdatedAt(), updated) > 0 ? service.getUpdatedAt() : updated;
    }
    row.setServices(conditions.tally()).setUpdatedAt(updated);
    if (stack != null && stack.hasExpiry()) {
      row.setExpiresAt(stack.getExpiry().getAt());
    }
    row.setCondition(condition(row.getServices(), latest.getState()));
    return new ResultPage.Entry<>(
        name,
        row.getCondition(),
        updated,
        () -> context.load(services),
        () -> services.stream().map(service -> service.getSpec().getName()),
        () -> {
          context.load(services).ifPresent(row::setLoad);
          if (stack != null) {
            row.addAllCommits(Commits.ofStack(context.state, stack, services));
            row.setCopyOf(stack.getCopyOf().getStack());
          }
          return row.build();
        });
  }

  private static Condition condition(Tally services, DeploymentState deployment) {
    var hasFailed = deployment == DeploymentState.DEPLOYMENT_STATE_FAILED;
    if (hasFailed || services.getFailing() + services.getDegraded() > 0) {
      var working = services.getHealthy() + services.getChanging() + services.getDegraded();
      return working == 0 ? CONDITION_FAILING : CONDITION_DEGRADED;
    }
    if (deployment == DeploymentState.DEPLOYMENT_STATE_DEPLOYING || services.getChanging() > 0) {
      return CONDITION_CHANGING;
    }
    return services.getHealthy() > 0 ? CONDITION_HEALTHY : CONDITION_IDLE;
  }

  StackView get(ViewQuery query, RecentEvents timeline) throws Rejection {
    var name = query.getRef();
    var stack = recorded(name);
    var services = context.services().filter(each -> ViewContext.stack(each).equals(name)).toList();
    if (name.isEmpty() || (stack == null && services.isEmpty())) {
      throw Rejection.notFound("stack %s not found", name);
    }
    var view =
        StackView.newBuilder()
            .setStack(entry(name, services).row().get())
            .addAllRoutes(new ServiceViews(context).routes(services))
            .addAllEvents(timeline.ofStack(context, name));
    var names = services.stream().map(each -> each.getSpec().getName()).collect(Collectors.toSet());
    context.problems().stream()
        .filter(it ->
            names.contains(it.getService())
                || (it.getKind().equals("stack") && it.getName().equals(name)))
        .limit(OverviewView.PROBLEMS_MAX)
        .forEach(view::addProblems);
    if (stack != null) {
      view.setStatus(status(stack)).setRollbackRevision(StackViews.rollbackRevision(stack));
      view.addAllRevisions(
          StackViews.history(context.scope, name, context.now).getRevisionsList().reversed());
    }
    return view.build();
  }

  private StackStatus status(Stack stack) throws Rejection {
    var request = StackRequest.newBuilder().setName(stack.getSpec().getName()).build();
    var status = StackViews.status(context.scope, request, context.now).toBuilder();
    for (var service : status.getServicesBuilderList()) {
      service.setMessage(ViewText.timeless(service.getMessage()));
    }
    return status.build();
  }

  /// Returns the rollout of a deploying stack. Tasks of services yet to be created count too.
  Rollout rollout(Stack stack) throws Rejection {
    var latest = Stacks.latest(stack);
    var rollout =
        Rollout.newBuilder()
            .setKind("stack")
            .setName(stack.getSpec().getName())
            .setState(latest.getRestores() == 0 ? "deploying" : "rolling back")
            .setCondition(CONDITION_CHANGING)
            .setStartedAt(latest.getCreatedAt());
    var specs = new HashMap<String, ServiceSpec>();
    Stacks.definition(context.state, latest)
        .getServicesList()
        .forEach(each -> specs.put(each.getSpec().getName(), each.getSpec()));
    for (var service : status(stack).getServicesList()) {
      var isWaiting = service.getState() == StackServiceState.STACK_SERVICE_STATE_WAITING;
      var planned =
          SharedVolumes.tasks(
              specs.getOrDefault(service.getName(), ServiceSpec.getDefaultInstance()));
      rollout.setDone(rollout.getDone() + service.getAchievedTasks());
      rollout.setTotal(rollout.getTotal() + (isWaiting ? planned : service.getWantedTasks()));
      if (rollout.getMessage().isEmpty() && !service.getMessage().isEmpty()) {
        rollout.setMessage(ViewText.shortened(service.getName() + ": " + service.getMessage()));
      }
    }
    return rollout.build();
  }

  RevisionView revision(ViewQuery query) throws Rejection {
    var stack = recorded(query.getRef());
    if (stack == null) {
      throw Rejection.notFound("stack %s not found, or without revisions", query.getRef());
    }
    var to = query.getRevision() == 0 ? Stacks.latest(stack).getNumber() : query.getRevision();
    var from = query.getFromRevision();
    var view = RevisionDiff.ofRevision(context.state, stack, from, to).toBuilder();
    var history = StackViews.history(context.scope, query.getRef(), context.now);
    for (var revision : history.getRevisionsList()) {
      if (revision.getRevision() == to) {
        view.setTo(revision);
      }
      if (revision.getRevision() == (from == 0 ? to - 1 : from)) {
        view.setFrom(revision);
      }
    }
    for (var change : view.getChangesBuilderList()) {
      var fields =
          query.getAll()
              ? change.getFieldsList().stream().map(context.scope::redacted).toList()
              : new ServiceViews(context).shown(change.getFieldsList());
      change.clearFields().addAllFields(fields);
    }
    return view.build();
  }
}
