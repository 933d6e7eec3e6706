package dev.skein.manager.dashboard;

import static dev.skein.proto.v1.Condition.CONDITION_HEALTHY;

import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.query.ServiceCondition;
import dev.skein.manager.service.query.ServiceExplanation;
import dev.skein.manager.service.state.Canary;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.stack.RevisionDiff;
import dev.skein.manager.stack.state.StackCopies;
import dev.skein.model.network.Ports;
import dev.skein.model.route.RouteText;
import dev.skein.model.route.Routes;
import dev.skein.model.service.ManualJobs;
import dev.skein.model.service.Mode;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.stack.SharedVolumes;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.ExplainServiceResponse;
import dev.skein.proto.v1.FieldChange;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Rollout;
import dev.skein.proto.v1.RouteSummary;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceRow;
import dev.skein.proto.v1.ServiceRows;
import dev.skein.proto.v1.ServiceView;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.UpdateState;
import dev.skein.proto.v1.ViewQuery;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// Builds the views of services, with their rollouts and routes.
record ServiceViews(ViewContext context) {
  private static final int ADDRESSES_MAX = 10;
  private static final int REFUSALS_MAX = 50;
  private static final int CHANGES_MAX = 200;
  private static final int ROUTES_MAX = 200;

  ServiceRows list(ViewQuery query) throws Rejection {
    var node =
        query.getNode().isEmpty() ? "" : ObjectLookup.node(context.state, query.getNode()).getId();
    var standings = context.services(query).map(context::standing);
    var page =
        ResultPage.of(
            standings.filter(each -> node.isEmpty() || each.isOn(node)).map(this::entry), query);
    return ServiceRows.newBuilder()
        .addAllRows(page.rows())
        .setTotal(page.total())
        .setTally(page.tally())
        .build();
  }

  private ResultPage.Entry<ServiceRow> entry(ServiceCondition standing) {
    var service = standing.service;
    return new ResultPage.Entry<>(
        service.getSpec().getName(),
        context.condition(service),
        service.getUpdatedAt(),
        () -> context.load(List.of(service)),
        () -> words(service),
        () -> row(standing));
  }

  /// Returns the words to search. A search must not find text that the caller may not read.
  private Stream<String> words(Service service) {
    var words = Stream.<String>builder().add(image(service.getSpec().getTaskTemplate()));
    var labels = service.getSpec().getLabelsMap();
    labels.forEach(
        (key, value) -> words.add(context.scope.seesLabel(key) ? key + "=" + value : key));
    return Stream.concat(words.build(), addresses(service));
  }

  private ServiceRow row(ServiceCondition standing) {
    var service = standing.service;
    var condition = context.condition(service);
    var isManual = ManualJobs.isManual(service.getSpec());
    var isPaused = StackCopies.isPaused(context.state, service);
    var mode = isManual ? "manual job" : Mode.of(service.getSpec()).text().replace('-', ' ');
    var row =
        ServiceRow.newBuilder()
            .setId(service.getId())
            .setName(service.getSpec().getName())
            .setStack(ViewText.shortened(ViewContext.stack(service)))
            .setImage(image(service.getSpec().getTaskTemplate()))
            .setMode(mode + (isPaused ? " (paused)" : service.getStopped() ? " (stopped)" : ""))
            .setManual(isManual)
            .setScheduledOnly(service.getSpec().getSchedule().getScheduledOnly())
            .setPaused(isPaused)
            .setStopped(service.getStopped())
            .setJob(JobRuns.isJob(service))
            .setCondition(condition)
            .setRunningTasks(standing.running())
            .setWantedTasks(standing.wanted)
            .setSummary(condition == CONDITION_HEALTHY ? "" : reason(service))
            .addAllAddresses(addresses(service).limit(ADDRESSES_MAX).toList())
            .setUpdatedAt(service.getUpdatedAt());
    context.load(List.of(service)).ifPresent(row::setLoad);
    var task = service.getSpec().getTaskTemplate();
    if (Vms.isVm(task)) {
      row.setMachine(VmText.size(Vms.filled(task.getVm(), Map.of())));
    }
    return row.build();
  }

  String image(TaskSpec task) {
    var container = task.getContainerSpec();
    var runtime = RuntimeKind.of(task);
    if (runtime.hasImage()) {
      return ViewText.shortened(ViewText.withoutDigest(container.getImage()));
    }
    var words =
        container.getCommandCount() > 0 ? container.getCommandList() : container.getArgsList();
    return words.isEmpty() || !context.scope.seesValues()
        ? runtime.id()
        : ViewText.shortened(runtime.id() + ": " + words.getFirst());
  }

  private static Stream<String> addresses(Service service) {
    return Stream.concat(
        service.getSpec().getRoutesList().stream().map(Routes::address),
        service.getEndpoint().getPortsList().stream()
            .filter(port -> !ServicePorts.isHostMode(port) && port.getPublishedPort() != 0)
            .map(ServiceViews::port));
  }

  /// Formats a port as `service ls` does: `*:8080->80/tcp`.
  private static String port(PortConfig port) {
    var address = port.getHostAddr();
    var where = address.isEmpty() ? "*" : address.contains(":") ? "[" + address + "]" : address;
    var target = Ports.text(Ports.protocol(port), port.getTargetPort());
    return where + ":" + port.getPublishedPort() + "->" + target;
  }

  /// Returns the sentence that best says why the service is not healthy.
  private String reason(Service service) {
    var problem = context.impairment(service);
    if (problem.isPresent() && !UpdateStates.isPaused(service)) {
      return problem.get().getCause();
    }
    var explained = ServiceExplanation.withoutRefusals(context.state, service, context.now);
    var text = explained.getSentences(Math.min(1, explained.getSentencesCount() - 1));
    return context.sentence(service, text);
  }

  ServiceView get(ViewQuery query, RecentEvents timeline) throws Rejection {
    var service = ObjectLookup.service(context.scope, query.getRef());
    var standing = context.standing(service);
    var spec = service.getSpec();
    var view =
        ServiceView.newBuilder()
            .setService(row(standing))
            .setSpecIndex(service.getSpecIndex())
            .setExplanation(explanation(service))
            .setCanPromote(
                UpdateStates.isRolling(service)
                    && !UpdateStates.isRollingBack(service)
                    && Canary.isInForce(service))
            .setHasImage(RuntimeKind.of(spec.getTaskTemplate()).hasImage())
            .addAllFacts(SettingsText.of(context.state, context.scope.redacted(service)))
            .addAllRoutes(routes(List.of(service)))
            .addAllEvents(timeline.of(context, "service.id", service.getId()));
    if (Vms.isVm(spec.getTaskTemplate())) {
      view.addAllHardware(
          SettingsText.ofVm(
              context.scope.redacted(service).getSpec().getTaskTemplate(),
              Vms.keepsDisks(service)));
    }
    for (var route : spec.getRoutesList()) {
      if (context.scope.seesValues() && !route.getFromLabel()) {
        view.addRouteTexts(RouteText.format(route));
      }
    }
    if (!Mode.of(spec).isPerNode() && !spec.hasAutoscale()) {
      view.setReplicas(SharedVolumes.tasks(spec));
    }
    if (service.getUpdateStatus().getState() != UpdateState.UPDATE_STATE_UNSPECIFIED) {
      view.setRollout(rollout(standing));
    }
    if (service.hasPreviousSpec()) {
      var changes = RevisionDiff.between(context.state, service.getPreviousSpec(), spec);
      view.addAllChanges(shown(changes));
      // A restart that has ended leaves nothing to go back to.
      view.setCanRollBack(
          UpdateStates.isRolling(service)
              || UpdateStates.isPaused(service)
              || changes.stream().anyMatch(each -> !each.getPath().endsWith(".ForceUpdate")));
    }
    return view.build();
  }

  List<FieldChange> shown(List<FieldChange> changes) {
    return changes.stream().limit(CHANGES_MAX).map(context.scope::redacted).toList();
  }

  /// Most waiting slots are refused for the same reasons, so only the first slot lists them.
  private ExplainServiceResponse explanation(Service service) {
    var answer =
        ServiceExplanation.shown(context.scope, service, context.problems(service), context.now)
            .toBuilder();
    var isListed = false;
    for (var slot : answer.getSlotsBuilderList()) {
      var refusals = slot.getRefusalsList().stream().limit(isListed ? 0 : REFUSALS_MAX).toList();
      slot.clearRefusals()
          .addAllRefusals(refusals)
          .setSentence(ViewText.timeless(slot.getSentence()));
      isListed |= !refusals.isEmpty();
    }
    return answer.build();
  }

  Rollout rollout(ServiceCondition standing) {
    var service = standing.service;
    var update = service.getUpdateStatus();
    var state =
        switch (update.getState()) {
          case UPDATE_STATE_UPDATING -> "updating";
          case UPDATE_STATE_CANARY -> "canary";
          case UPDATE_STATE_PAUSED, UPDATE_STATE_ROLLBACK_PAUSED -> "paused";
          case UPDATE_STATE_ROLLBACK_STARTED -> "rolling back";
          case UPDATE_STATE_ROLLBACK_COMPLETED -> "rolled back";
          case UPDATE_STATE_COMPLETED, UPDATE_STATE_UNSPECIFIED, UNRECOGNIZED -> "completed";
        };
    var isOver = !UpdateStates.isRolling(service) && !UpdateStates.isPaused(service);
    return Rollout.newBuilder()
        .setKind("service")
        .setName(service.getSpec().getName())
        .setState(state)
        .setCondition(isOver ? CONDITION_HEALTHY : standing.condition)
        .setDone(isOver ? standing.wanted : Math.min(standing.updated(), standing.wanted))
        .setTotal(standing.wanted)
        .setMessage(context.sentence(service, update.getMessage()))
        .setStartedAt(update.getStartedAt())
        .build();
  }

  List<RouteSummary> routes(List<Service> services) {
    return services.stream().flatMap(context.routes()::of).limit(ROUTES_MAX).toList();
  }
}
