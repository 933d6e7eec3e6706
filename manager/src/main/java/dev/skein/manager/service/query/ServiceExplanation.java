package dev.skein.manager.service.query;

import dev.skein.common.text.UserText;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.PlacementReasons;
import dev.skein.manager.plan.schedule.RequirementsCache;
import dev.skein.manager.plan.schedule.WaitReasons;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.route.state.RouteReplicas;
import dev.skein.manager.service.reconcile.GlobalServiceSlots;
import dev.skein.manager.service.state.JobRuns;
import dev.skein.manager.service.state.ServicePorts;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.service.state.Slot;
import dev.skein.manager.service.state.SlotHistory;
import dev.skein.manager.service.state.UpdateStates;
import dev.skein.manager.vm.state.GuestSilence;
import dev.skein.manager.volume.state.Replicas;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.node.NodeConditions;
import dev.skein.model.service.Defaults;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.AbandonedData;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.ExplainServiceResponse;
import dev.skein.proto.v1.NodeRefusal;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SlotExplanation;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateState;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Explains in sentences whether and why a service differs from its spec. Depends only on the
/// replicated state and the time, so every leader gives the same answer.
public final class ServiceExplanation {
  /// Maximum slots explained; the rest are only counted.
  public static final int SLOTS_MAX = 50;

  private final ClusterState state;
  private final Service service;
  private final Instant now;
  private final RequirementsCache revisions;
  private final WaitReasons waitReasons;
  private final SlotStatusText sentences;
  private final ExplainServiceResponse.Builder answer = ExplainServiceResponse.newBuilder();
  private final Map<String, List<NodeRefusal>> refusals = new HashMap<>();
  private @Nullable PlacementReasons reasons;
  private boolean withRefusals = true;

  private ServiceExplanation(ClusterState state, Service service, Instant now) {
    this.state = state;
    this.service = service;
    this.now = now;
    this.revisions = new RequirementsCache(service);
    this.waitReasons = new WaitReasons(state);
    this.sentences = new SlotStatusText(state, service, revisions, now);
  }

  /// Explains a service.
  ///
  /// @param now current time, for remaining delays
  public static ExplainServiceResponse of(ClusterState state, Service service, Instant now) {
    return new ServiceExplanation(state, service, now).answer();
  }

  /// Explains a service to a user, with its problems. A problem that the explanation of its tasks
  /// doesn't tell becomes a sentence.
  ///
  /// @param problems as the user may see them
  public static ExplainServiceResponse shown(
      ReadScope scope, Service service, List<Problem> problems, Instant now) {
    var answer = scope.redacted(service, of(scope.state(), service, now)).toBuilder();
    var own =
        problems.stream().filter(it -> it.getService().equals(answer.getServiceName())).toList();
    for (var problem : own) {
      var isTold =
          switch (problem.getType()) {
            case PROBLEM_TYPE_REPLICAS_FAILING, PROBLEM_TYPE_JOB_FAILED ->
                answer.getSlotsCount() > 0;
            case PROBLEM_TYPE_UPDATE_FAILED -> UpdateStates.isPaused(service);
            default -> false;
          };
      if (!isTold) {
        answer.addSentences(problem.getText());
      }
    }
    if (service.getSpec().getRoutesCount() > 0) {
      problems.stream()
          .filter(it -> it.getType() == ProblemType.PROBLEM_TYPE_PROXY_DOWN)
          .limit(SLOTS_MAX)
          .forEach(it -> answer.addSentences(it.getText()));
      RouteReplicas.of(scope.state(), service, now).starting().forEach(answer::addSentences);
    }
    var impairments = own.stream().filter(Problems::impairsService).toList();
    if (answer.getAsDesired() && !impairments.isEmpty()) {
      answer.setSentences(
          0, answer.getSentences(0).replaceFirst(" is as desired", " has a problem"));
      // Scripts end their wait by this field, so a past crash must not clear it.
      answer.setAsDesired(impairments.stream().noneMatch(ServiceExplanation::failsVisitors));
    }
    return answer.addAllProblems(own).build();
  }

  private static boolean failsVisitors(Problem problem) {
    return problem.getKind().equals("route")
        && problem.getCondition() == Condition.CONDITION_FAILING;
  }

  /// Works like [#of], but omits each node's refusals, which take a pass over the whole cluster.
  public static ExplainServiceResponse withoutRefusals(
      ClusterState state, Service service, Instant now) {
    var explanation = new ServiceExplanation(state, service, now);
    explanation.withRefusals = false;
    return explanation.answer();
  }

  private ExplainServiceResponse answer() {
    answer.setServiceId(service.getId()).setServiceName(service.getSpec().getName());
    if (ServiceStates.isHalted(service)) {
      return halted();
    }
    if (JobRuns.isJob(service)) {
      return job();
    }
    var completed = 0;
    var wrong = new ArrayList<Task>();
    var cutOff = new ArrayList<String>();
    var running = 0;
    var filled = 0;
    for (var history : slots()) {
      var filling = history.filling();
      if (filling.isEmpty()) {
        continue;
      }
      var last = filling.getLast();
      if (!isWell(last) || !revisions.isUpToDate(last, state.node(last.getNodeId()))) {
        wrong.add(last);
      }
      if (GlobalServiceSlots.isStranded(last, state)) {
        continue;
      }
      var lost = SlotStatusText.lostLan(last, state);
      if (lost != null) {
        cutOff.add("%s %s.".formatted(sentences.name(last), lost));
      }
      filled++;
      completed += isDone(last) ? 1 : 0;
      if (filling.stream().anyMatch(this::isWell)) {
        running++;
      }
    }
    var wanted =
        Defaults.isReplicated(service.getSpec())
            ? Defaults.replicas(service.getSpec())
            : filled + GlobalServiceSlots.of(service, state).unfilled().size();
    var missing = Math.max(0, wanted - filled);
    var paused = UpdateStates.isPaused(service);
    // If no node may run a global service, a task that says so is still to be created.
    var unseen = wanted == 0 && wrong.isEmpty() && !Defaults.isReplicated(service.getSpec());
    answer.setWantedTasks(wanted).setAchievedTasks(running);
    answer.setAsDesired(
        wrong.stream().allMatch(this::isDone)
            && missing == 0
            && filled == wanted
            && !paused
            && cutOff.isEmpty()
            && GuestSilence.all(state, service).isEmpty()
            && !unseen);
    answer.setSettled(
        filled == wanted
            && !unseen
            && !UpdateStates.isReplacing(service)
            && ServicePorts.isAllocated(service)
            && wrong.stream().allMatch(this::stays));
    answer.addSentences(
        "Service %s is %s: %d of %d tasks are running%s."
            .formatted(
                service.getSpec().getName(),
                answer.getAsDesired() ? "as desired" : "not as desired",
                running,
                wanted,
                completed == 0 ? "" : ", and " + completed + " completed"));
    addUpdate(paused);
    cutOff.stream().limit(SLOTS_MAX).forEach(answer::addSentences);
    if (completed > 0 && ServiceStates.isMachine(service)) {
      answer.addSentences(
          "%1$s has powered off: start it with 'skein service start %2$s'."
              .formatted(wanted == 1 ? "It" : "A replica", service.getSpec().getName()));
    }
    GuestSilence.booting(state, service).stream()
        .limit(SLOTS_MAX)
        .forEach(guest -> answer.addSentences(guest.sentence()));
    addAbandonments();
    addFormerData();
    addOutdatedVolumes();
    addThoseOnUnhealthyNodes();
    if (!ServicePorts.isAllocated(service)) {
      answer.addSentences("It waits for its published ports to be allocated.");
    }
    if (missing > 0) {
      answer.addSentences(UserText.count(missing, "task is", "tasks are") + " still to be made.");
    }
    if (filled > wanted) {
      answer.addSentences(
          UserText.count(filled - wanted, "task too many is", "tasks too many are")
              + " still to be removed.");
    }
    return withSlots(wrong);
  }

  private boolean isDone(Task task) {
    return ServiceStates.isDone(service, task)
        && revisions.isUpToDate(task, state.node(task.getNodeId()));
  }

  private ExplainServiceResponse halted() {
    var name = service.getSpec().getName();
    var text =
        service.getStopped()
            ? "Service %1$s is stopped: start it with 'skein service start %1$s'."
            : "Service %1$s has completed before a rollback, and is not run again.";
    answer.setAsDesired(true).setSettled(true).addSentences(text.formatted(name));
    addAbandonments();
    return answer.build();
  }

  private ExplainServiceResponse job() {
    var job = new JobExplanation(state, service, now);
    answer
        .setAsDesired(job.isAsDesired())
        .setSettled(job.isOver())
        .setWantedTasks(job.total())
        .setAchievedTasks(job.completed())
        .addAllSentences(job.sentences());
    if (!ServicePorts.isAllocated(service)) {
      answer.setAsDesired(false).addSentences("It waits for its published ports to be allocated.");
    }
    return withSlots(job.toExplain());
  }

  private ExplainServiceResponse withSlots(List<Task> wrong) {
    wrong.stream().limit(SLOTS_MAX).forEach(this::addSlot);
    answer.setSlotsOmitted(Math.max(0, wrong.size() - SLOTS_MAX));
    return answer.build();
  }

  /// Whether a task stays as it is without outside changes. A task without a node counts only once
  /// the scheduler has looked at it.
  private boolean stays(Task task) {
    return sentences.isGivenUp(task)
        || (GlobalServiceSlots.isStranded(task, state)
            && !(task.getNodeId().isEmpty() && task.getStatus().getErr().isEmpty()));
  }

  private List<SlotHistory> slots() {
    var tasks = new TreeMap<Slot, List<Task>>();
    for (var task : state.tasksOfService(service.getId())) {
      tasks.computeIfAbsent(Slot.of(task), slot -> new ArrayList<>(2)).add(task);
    }
    return tasks.values().stream().map(SlotHistory::of).toList();
  }

  private boolean isWell(Task task) {
    return SlotStatusText.isWell(task, state);
  }

  /// Says why replicas don't leave a node that running replicas normally leave.
  private void addThoseOnUnhealthyNodes() {
    var said = 0;
    for (var task : state.tasksOfService(service.getId())) {
      var node = state.node(task.getNodeId());
      if (node != null
          && task.getSlot() > 0
          && NodeConditions.failsReplicas(node)
          && isWell(task)) {
        var why = Replicas.traits(state, service, task).whyNotLeave(node);
        if (why != null && said++ < SLOTS_MAX) {
          answer.addSentences(
              "%s stays on the unhealthy node %s, because it %s."
                  .formatted(sentences.name(task), NodeNames.of(node), why));
        }
      }
    }
  }

  private void addAbandonments() {
    service.getAbandonedDataList().stream()
        .filter(AbandonedData::getPending)
        .limit(SLOTS_MAX)
        .forEach(abandoned -> answer.addSentences(sentences.describeAbandonment(abandoned)));
  }

  private void addOutdatedVolumes() {
    var name = service.getSpec().getName();
    state.nodesWithAnonymousVolumesOf(name).stream()
        .filter(node ->
            state.tasksOfServiceOnNode(service.getId(), node.getId()).stream()
                .anyMatch(TaskStates::isLive))
        .flatMap(node -> node.getDescription().getOutdatedVolumesList().stream())
        .filter(volume -> AnonymousVolumes.isOf(volume, name))
        .filter(volume -> VolumeLocator.mounts(service, volume))
        .limit(SLOTS_MAX)
        .forEach(volume ->
            answer.addSentences(
                "The volume %s was written to, and hides files that have changed in the image. Update them with 'skein cp', or give every task the image's files with 'skein service update --volume-discard --accept-losses data --force %s'."
                    .formatted(volume, name)));
  }

  /// Says where a replica has left an anonymous volume with data, for example while it roamed.
  private void addFormerData() {
    if (!withRefusals || !VolumeLocator.handsOn(state, service)) {
      return;
    }
    var name = service.getSpec().getName();
    var sentences = new ArrayList<String>();
    for (var node : state.nodesWithAnonymousVolumesOf(name)) {
      for (var volume : node.getDescription().getVolumes().getWithDataList()) {
        if (!volume.startsWith(name + ".")) {
          continue;
        }
        state.tasksOfService(service.getId()).stream()
            .filter(
                task -> task.getSlot() > 0 && AnonymousVolumes.isOf(volume, name, task.getSlot()))
            .filter(task -> isWell(task) && !task.getNodeId().equals(node.getId()))
            .forEach(task ->
                sentences.add(
                    "%s.%d has former data in the volume %s on node %s."
                        .formatted(name, task.getSlot(), volume, NodeNames.of(node))));
      }
    }
    sentences.stream().limit(SLOTS_MAX).forEach(answer::addSentences);
  }

  private void addUpdate(boolean paused) {
    var update = service.getUpdateStatus();
    var message = update.getMessage();
    var name = service.getSpec().getName();
    if (paused) {
      var canGoBack = service.hasPreviousSpec() && !UpdateStates.isRollingBack(service);
      var orBack = ", or go back with 'skein service update --rollback %s'".formatted(name);
      answer.addSentences(
          "Its update has stopped: %s. Update the service again to go on%s."
              .formatted(message.isEmpty() ? "paused" : message, canGoBack ? orBack : ""));
    } else if (UpdateStates.isReplacing(service)) {
      answer.addSentences("An update is under way: %s.".formatted(message));
      if (!update.getWaiting().isEmpty()) {
        answer.addSentences("It waits, because %s.".formatted(update.getWaiting()));
      }
    } else if (update.getState() == UpdateState.UPDATE_STATE_CANARY) {
      answer.addSentences(
          ("Its update holds at its canaries: %s. Go on with 'skein service promote %s', or go back"
                  + " with 'skein service update --rollback %s'.")
              .formatted(message, name, name));
    }
  }

  private void addSlot(Task task) {
    var slot =
        SlotExplanation.newBuilder()
            .setSlot(sentences.name(task))
            .setTaskId(task.getId())
            .setNodeId(task.getNodeId())
            .setState(task.getStatus().getState())
            .setSentence(sentences.of(waitReasons.explained(task)))
            .setGivenUp(sentences.isGivenUp(task));
    if (withRefusals && task.getStatus().getState() == TaskState.TASK_STATE_PENDING) {
      // Pending tasks with the same revision and node are refused for the same reasons.
      slot.addAllRefusals(
          refusals.computeIfAbsent(
              task.getSpecVersion() + "/" + task.getNodeId(), key -> reasons().refusals(task)));
    }
    answer.addSlots(slot);
  }

  private PlacementReasons reasons() {
    if (reasons == null) {
      reasons = new PlacementReasons(state);
    }
    return reasons;
  }
}
