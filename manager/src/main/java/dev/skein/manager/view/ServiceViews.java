package dev.skein.manager.view;

import static dev.skein.proto.v1.Condition.CONDITION_HEALTHY;

import dev.skein.manager.fact.Canary;
import dev.skein.manager.fact.Endpoints;
import dev.skein.manager.fact.Updates;
import dev.skein.manager.query.Lookup;
import dev.skein.manager.query.explain.RouteListing;
import dev.skein.manager.query.explain.RouteProblems;
import dev.skein.manager.query.explain.ServiceExplanation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.Differences;
import dev.skein.model.Mode;
import dev.skein.model.Routes;
import dev.skein.model.RuntimeKind;
import dev.skein.model.SharedVolumes;
import dev.skein.proto.v1.ExplainServiceResponse;
import dev.skein.proto.v1.Load;
import dev.skein.proto.v1.Rollout;
import dev.skein.proto.v1.RouteSummary;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceRow;
import dev.skein.proto.v1.ServiceRows;
import dev.skein.proto.v1.ServiceView;
import dev.skein.proto.v1.SlotExplanation;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.UpdateState;
import dev.skein.proto.v1.ViewQuery;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Services, with their rollouts and routes.
record ServiceViews(Survey survey) {
  private static final int ADDRESSES_MAX = 10;
  private static final int REFUSALS_MAX = 50;
  private static final int CHANGES_MAX = 200;
  private static final int ROUTES_MAX = 200;

  ServiceRows list(ViewQuery query) throws Rejection {
    var node = query.getNode().isEmpty() ? "" : Lookup.node(survey.state, query.getNode()).getId();
    var entries =
        survey
            .services(query)
            .map(survey::standing)
            .filter(
                each ->
                    node.isEmpty()
                        || each.tasks.stream()
                            .anyMatch(rated -> rated.task().getNodeId().equals(node)))
            .map(this::entry);
    var page = Page.of(entries, query);
    return ServiceRows.newBuilder()
        .addAllRows(page.rows())
        .setTotal(page.total())
        .setTally(page.tally())
        .build();
  }

  private Page.Entry<ServiceRow> entry(Standing standing) {
    var service = standing.service;
    return new Page.Entry<>(
        service.getSpec().getName(),
        standing.condition,
        service.getUpdatedAt(),
        () -> load(service),
        () ->
            Stream.of(
                    Stream.of(image(service.getSpec().getTaskTemplate())),
                    addresses(service),
                    labels(service))
                .flatMap(words -> words),
        () -> row(standing));
  }

  /// A search must not find what the caller may not read.
  private Stream<String> labels(Service service) {
    return service.getSpec().getLabelsMap().entrySet().stream()
        .map(
            label ->
                survey.sight.seesValues()
                    ? label.getKey() + "=" + label.getValue()
                    : label.getKey());
  }

  private @Nullable Load load(Service service) {
    return survey.load(survey.state.tasksOfService(service.getId()));
  }

  private ServiceRow row(Standing standing) {
    var service = standing.service;
    var row =
        ServiceRow.newBuilder()
            .setId(service.getId())
            .setName(service.getSpec().getName())
            .setStack(Words.shortened(Survey.stack(service)))
            .setImage(image(service.getSpec().getTaskTemplate()))
            .setMode(Mode.of(service.getSpec()).text().replace('-', ' '))
            .setCondition(standing.condition)
            .setRunningTasks(standing.running())
            .setWantedTasks(standing.wanted)
            .setSummary(standing.condition == CONDITION_HEALTHY ? "" : reason(standing))
            .addAllAddresses(addresses(service).limit(ADDRESSES_MAX).toList())
            .setUpdatedAt(service.getUpdatedAt());
    Optional.ofNullable(load(service)).ifPresent(row::setLoad);
    return row.build();
  }

  String image(TaskSpec task) {
    var container = task.getContainerSpec();
    var runtime = RuntimeKind.of(task);
    if (runtime.hasImage()) {
      return Words.shortened(Words.withoutDigest(container.getImage()));
    }
    var words =
        container.getCommandCount() > 0 ? container.getCommandList() : container.getArgsList();
    return words.isEmpty() || !survey.sight.seesValues()
        ? runtime.id()
        : Words.shortened(runtime.id() + ": " + words.getFirst());
  }

  private static Stream<String> addresses(Service service) {
    return Stream.concat(
        service.getSpec().getRoutesList().stream().map(Routes::address),
        service.getEndpoint().getPortsList().stream()
            .filter(port -> !Endpoints.isHostMode(port) && port.getPublishedPort() != 0)
            .map(Facts::port));
  }

  /// The sentence of the service's explanation that tells best why it is not healthy.
  String reason(Standing standing) {
    var service = standing.service;
    var explained = ServiceExplanation.withoutRefusals(survey.state, service, survey.now);
    var worst =
        standing.tasks.stream()
            .filter(rated -> Conditions.isBad(rated.condition()) && !Standing.isPaused(service))
            .min(Comparator.comparingInt(rated -> Conditions.rank(rated.condition())))
            .map(Standing.Rated::task);
    var text = explained.getSentences(Math.min(1, explained.getSentencesCount() - 1));
    if (worst.isPresent()) {
      var restart = new TaskViews(survey).restart(standing, worst.get());
      text =
          restart.isEmpty()
              ? explained.getSlotsList().stream()
                  .filter(slot -> slot.getTaskId().equals(worst.get().getId()))
                  .map(SlotExplanation::getSentence)
                  .findAny()
                  .orElse(explained.getSentences(0))
              : new TaskViews(survey).name(service, worst.get()) + " " + restart + ".";
    }
    return survey.sentence(service, text);
  }

  ServiceView get(ViewQuery query, Timeline timeline) throws Rejection {
    var service = Lookup.service(survey.sight, query.getRef());
    var standing = survey.standing(service);
    var spec = service.getSpec();
    var view =
        ServiceView.newBuilder()
            .setService(row(standing))
            .setExplanation(explanation(service))
            .setCanRollBack(service.hasPreviousSpec())
            .setCanPromote(
                Updates.isRolling(service)
                    && !Updates.isRollingBack(service)
                    && Canary.isInForce(service))
            .setHasImage(RuntimeKind.of(spec.getTaskTemplate()).hasImage())
            .addAllFacts(Facts.of(survey.state, survey.sight.redacted(service)))
            .addAllRoutes(routes(List.of(service)))
            .addAllEvents(timeline.ofService(service));
    if (!Mode.of(spec).isPerNode() && !spec.hasAutoscale()) {
      view.setReplicas(SharedVolumes.tasks(spec));
    }
    if (service.getUpdateStatus().getState() != UpdateState.UPDATE_STATE_UNSPECIFIED) {
      view.setRollout(rollout(standing));
    }
    Differences.ofLastUpdate(survey.state, service).stream()
        .limit(CHANGES_MAX)
        .forEach(change -> view.addChanges(survey.sight.redacted(change)));
    return view.build();
  }

  /// Most waiting slots are refused for the same reasons, so only the first one lists them.
  private ExplainServiceResponse.Builder explanation(Service service) {
    var whole = ServiceExplanation.of(survey.state, service, survey.now);
    var shown = whole.toBuilder().clearSentences().clearSlots();
    Stream.concat(
            whole.getSentencesList().stream(),
            RouteProblems.sentences(survey.state, service, survey.now).stream())
        .forEach(sentence -> shown.addSentences(survey.sentence(service, sentence)));
    var isListed = false;
    for (var slot : whole.getSlotsList()) {
      var copy =
          slot.toBuilder()
              .clearRefusals()
              .setSentence(survey.sentence(service, slot.getSentence()));
      slot.getRefusalsList().stream()
          .limit(isListed ? 0 : REFUSALS_MAX)
          .forEach(
              each ->
                  copy.addRefusals(
                      each.toBuilder().setReason(survey.sentence(service, each.getReason()))));
      isListed |= slot.getRefusalsCount() > 0;
      shown.addSlots(copy);
    }
    return shown;
  }

  Rollout rollout(Standing standing) {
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
    var isOver = !Updates.isRolling(service) && !Standing.isPaused(service);
    return Rollout.newBuilder()
        .setKind("service")
        .setName(service.getSpec().getName())
        .setState(state)
        .setCondition(isOver ? CONDITION_HEALTHY : standing.condition)
        .setDone(isOver ? standing.wanted : Math.min(standing.updated(), standing.wanted))
        .setTotal(standing.wanted)
        .setMessage(survey.sentence(service, update.getMessage()))
        .setStartedAt(update.getStartedAt())
        .build();
  }

  List<RouteSummary> routes(List<Service> services) {
    return services.stream()
        .flatMap(service -> RouteListing.of(survey.state, service, survey.now))
        .limit(ROUTES_MAX)
        .toList();
  }
}
