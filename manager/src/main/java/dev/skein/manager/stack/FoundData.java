package dev.skein.manager.stack;

import dev.skein.common.text.UserText;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.plan.schedule.NodeRequirements;
import dev.skein.manager.review.ChangeReview;
import dev.skein.manager.review.Losses;
import dev.skein.manager.service.state.WorkloadGroups;
import dev.skein.manager.volume.plan.VolumeClaimPlanner;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.manager.volume.session.VolumeReportSanitizer;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeLocator;
import dev.skein.model.node.NodeStates;
import dev.skein.model.replica.VolumeSharing;
import dev.skein.model.service.Mode;
import dev.skein.model.stack.SharedVolumes;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.Mounts;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.DataSources;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VolumeAnswer;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.proto.v1.VolumeQuestion;
import dev.skein.proto.v1.Workload;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/// The data that nodes have for the mounts which a change adds, and that the state does not show:
/// in paths, in Docker's volumes, and in volumes that were just filled. Pure, except for [#ask].
///
/// @param answers by the nodes' ids
public record FoundData(Map<String, VolumeAnswer> answers) {
  private static final Duration PATIENCE = Duration.ofSeconds(3);
  private static final int SOURCES_MAX = 500;
  private static final int NODES_NAMED = 5;

  /// A volume or a path that a service does not mount yet.
  ///
  /// @param source as a claim has it
  /// @param path where the node has the files; empty for a volume of Skein's
  private record Added(ServiceSpec spec, String source, String path, boolean writes) {}

  /// Asks the nodes, unless the specs add no mount.
  public static CompletableFuture<FoundData> ask(
      ClusterState state, List<ServiceSpec> specs, VolumeQueries nodes) {
    var asked = DataSources.newBuilder();
    var added = added(state, specs).stream().limit(SOURCES_MAX).toList();
    for (var each : added) {
      var _ = each.path.isEmpty() ? asked.addDockerVolumes(each.source) : asked.addPaths(each.path);
    }
    var addsAnonymous =
        specs.stream()
            .filter(spec -> state.serviceByName(spec.getName()) == null)
            .flatMap(spec -> mounts(spec).stream())
            .anyMatch(AnonymousVolumes::isAnonymous);
    if (added.isEmpty() && !addsAnonymous) {
      return CompletableFuture.completedFuture(new FoundData(Map.of()));
    }
    var able = state.nodes().values().stream().filter(NodeStates::isReady).toList();
    return nodes
        .startAsking(able, VolumeQuestion.newBuilder().setData(asked), PATIENCE)
        .thenApply(FoundData::new);
  }

  private static List<MountSpec> mounts(ServiceSpec spec) {
    return spec.getTaskTemplate().getContainerSpec().getMountsList();
  }

  private static List<Added> added(ClusterState state, List<ServiceSpec> specs) {
    var added = new ArrayList<Added>();
    for (var spec : specs) {
      NodePaths.of(spec.getTaskTemplate())
          .forEach((path, writes) -> added.add(new Added(spec, path, path, writes)));
      var volumes = VolumeLocator.volumesOf(spec.getTaskTemplate());
      for (var mount : mounts(spec)) {
        var options = mount.getVolumeOptions().getDriverConfig().getOptionsMap();
        var path = options.getOrDefault("device", "");
        if (volumes.contains(mount.getSource())
            && (options.isEmpty() || (Mounts.isBound(options) && NodePaths.mayHoldData(path)))) {
          added.add(new Added(spec, mount.getSource(), path, !mount.getReadOnly()));
        }
      }
    }
    added.removeIf(each -> {
      var old = state.serviceByName(each.spec.getName());
      return (each.source + each.path).contains("{{")
          || (old != null && VolumeLocator.mounts(old, each.source));
    });
    return added;
  }

  /// Sends the replicas of a service that is created or updated on its own to their data, and adds
  /// the losses of those that would start without it.
  ///
  /// @param isAdmin whether the user's change may include nodes
  public AdmissionResult amend(
      ClusterState state, ServiceSpec spec, AdmissionResult admitted, boolean isAdmin) {
    if (answers.isEmpty()) {
      return admitted;
    }
    // An update that abandons or moves volumes has its own changes of the nodes' claims.
    var mayTie = isAdmin && admitted.changes().stream().noneMatch(it -> it.getUpdate().hasNode());
    // A writer is pinned at its first start anyway. A reader's pin would outlast the copying of its
    // files to the other nodes, and would keep it from failing over.
    var verdict = new Verdict(state, List.of(spec), added -> mayTie && added.writes);
    var warnings = new ArrayList<>(admitted.warnings());
    warnings.addAll(verdict.warnings);
    warnings.addAll(Losses.texts(verdict.losses));
    var losses = new ArrayList<>(admitted.losses());
    losses.addAll(verdict.losses);
    var changes = mayTie ? verdict.withNodes(admitted.changes()) : admitted.changes();
    return new AdmissionResult(admitted.id(), changes, warnings, losses);
  }

  /// Whether a service writes to the path or has left a claim to it, so that the rules for claims
  /// apply. Docker's client creates a stack's services one by one, so an earlier one may have just
  /// written the files.
  private static boolean isKnown(ClusterState state, Added added) {
    return state.services().values().stream()
            .map(service -> service.getSpec().getTaskTemplate())
            .anyMatch(task ->
                NodePaths.writesTo(task.getContainerSpec(), added.path)
                    || DataMount.written(task).stream()
                        .anyMatch(mount -> mount.source().equals(added.source)))
        || VolumeClaimHolders.of(state).stream()
            .flatMap(node -> node.getVolumeClaimsList().stream())
            .anyMatch(claim -> claim.getVolume().equals(added.source));
  }

  /// Sends the replicas of a deployment to their data, and names those that would start without it.
  ///
  /// @param mayTie whether the user's change may include nodes
  StackAdmission.Decision amend(
      ClusterState state,
      List<ServiceSpec> specs,
      StackAdmission.Decision decision,
      boolean mayTie) {
    if (answers.isEmpty() || decision.changes().isEmpty()) {
      return decision;
    }
    var verdict = new Verdict(state, specs, _ -> mayTie);
    var changes = mayTie ? verdict.withNodes(decision.changes()) : decision.changes();
    var answer = decision.answer().toBuilder().addAllWarnings(verdict.warnings);
    return new StackAdmission.Decision(
        DeploymentReview.tell(answer, verdict.losses).build(), changes);
  }

  private final class Verdict {
    private final ClusterState state;
    private final List<String> warnings = new ArrayList<>();
    private final List<Loss> losses = new ArrayList<>();

    /// The nodes that have answered, with their present volumes and their new claims.
    private final Map<String, Node> nodes = new TreeMap<>();

    Verdict(ClusterState state, List<ServiceSpec> specs, Predicate<Added> ties) {
      this.state = state;
      var silent = new ArrayList<Node>();
      answers.forEach((id, answer) -> {
        var node = state.node(id);
        if (node != null && answer.hasFound()) {
          nodes.put(id, withVolumes(node, answer));
        } else if (node != null) {
          silent.add(node);
        }
      });
      if (!silent.isEmpty()) {
        warnings.add(
            "node %s did not tell within %d s whether it has data for the new mounts"
                .formatted(names(silent), PATIENCE.toSeconds()));
      }
      for (var each : added(state, specs)) {
        if (each.path.isEmpty()) {
          judgeVolume(each);
        } else if (!each.spec.getVolumeRoaming() && !Mode.of(each.spec).isPerNode()) {
          judgePath(each, ties.test(each));
        }
      }
    }

    /// Puts the changes of the nodes before these changes.
    List<Change> withNodes(List<Change> others) {
      var changes = new ArrayList<>(others);
      nodes.values().stream()
          .filter(node -> !node.equals(state.node(node.getId())))
          .forEach(node -> changes.addFirst(ChangeSets.update(node)));
      return changes;
    }

    /// A loss needs consent if the service would write its own data in place of what was found.
    private void add(Added added, Loss loss) {
      var needsConsent = added.writes && (added.path.isEmpty() || !isKnown(state, added));
      var judged = needsConsent ? ChangeReview.requireConsent(state, added.spec, loss) : loss;
      var same = losses.stream().filter(other -> other.getId().equals(loss.getId())).findAny();
      if (same.isEmpty() || judged.getNeedsConsent()) {
        same.ifPresent(losses::remove);
        losses.add(judged);
      }
    }

    /// A node reports a volume that was just filled only a moment later.
    private static Node withVolumes(Node node, VolumeAnswer answer) {
      var told = VolumeReportSanitizer.names(answer.getVolumes());
      var known = node.getDescription().getVolumes().getWithDataList();
      return known.containsAll(told.getWithDataList())
          ? node
          : node.toBuilder()
              .setDescription(node.getDescription().toBuilder().setVolumes(told))
              .build();
    }

    private List<Node> having(Predicate<DataSources> data) {
      return nodes.values().stream()
          .filter(node ->
              data.test(
                  answers.getOrDefault(node.getId(), VolumeAnswer.getDefaultInstance()).getFound()))
          .toList();
    }

    private void judgeVolume(Added added) {
      var ofDocker = having(found -> found.getDockerVolumesList().contains(added.source));
      var isFilled =
          VolumeClaimHolders.of(state).stream()
              .map(node -> nodes.getOrDefault(node.getId(), node).getDescription().getVolumes())
              .anyMatch(volumes -> volumes.getWithDataList().contains(added.source));
      if (ofDocker.isEmpty() || isFilled) {
        return;
      }
      var loss =
          Losses.of(
              LossType.LOSS_TYPE_DATA,
              added.source,
              "volume %s starts empty, although Docker has data under that name on node %s: \"skein"
                  + " stack import --from ssh://HOST NAME\" takes a project along with its data",
              added.source,
              names(ofDocker));
      add(added, loss);
    }

    private void judgePath(Added added, boolean ties) {
      var name = added.spec.getName();
      var service = Service.newBuilder().setSpec(added.spec).build();
      var needs = NodeRequirements.of(service);
      var holders = having(found -> found.getPathsList().contains(added.path));
      var allowed = nodes.values().stream().filter(needs::constraintsHold).toList();
      if (holders.isEmpty() || holders.containsAll(allowed)) {
        return;
      }
      var places = holders.stream().filter(allowed::contains).toList();
      var homes = homes(added, needs);
      if (!homes.isEmpty() && places.containsAll(homes)) {
        return;
      }
      if (!homes.isEmpty() || places.isEmpty()) {
        add(
            added,
            Losses.of(
                LossType.LOSS_TYPE_DATA,
                name,
                "%s starts without the files of %s, which are on node %s, because %s",
                name,
                added.path,
                names(holders),
                homes.isEmpty()
                    ? "its constraints exclude that node"
                    : "its other data is on node " + names(homes)));
      } else {
        place(added, places.stream().filter(node -> !hasMember(node, service)).toList(), ties);
      }
    }

    /// Whether another service of the workload group is on the node, so that the files are its own.
    private boolean hasMember(Node node, Service service) {
      return WorkloadGroups.members(state, service).stream()
          .filter(member -> !member.getSpec().getName().equals(service.getSpec().getName()))
          .flatMap(member -> state.tasksOfService(member.getId()).stream())
          .anyMatch(task -> task.getNodeId().equals(node.getId()));
    }

    private void place(Added added, List<Node> places, boolean ties) {
      if (places.isEmpty()) {
        return;
      }
      var name = added.spec.getName();
      var text =
          "only node %s has files in %s: keep %s there with the constraint node.hostname==NAME"
              .formatted(names(places), added.path, name);
      if (ties && (added.writes || places.size() == 1)) {
        tie(added, places);
      } else if (added.writes) {
        add(added, Losses.of(LossType.LOSS_TYPE_DATA, name, "%s", text));
      } else {
        warnings.add(text);
      }
    }

    /// Returns the nodes to which other data ties the service.
    private List<Node> homes(Added added, NodeRequirements needs) {
      var name = added.spec.getName();
      var stored = state.serviceByName(name);
      var service =
          (stored == null ? Service.newBuilder() : stored.toBuilder()).setSpec(added.spec).build();
      var homes = new ArrayList<Node>();
      needs.data(state, service).homes().values().forEach(home -> homes.add(home.node()));
      for (var node : nodes.values()) {
        if (needs.constraintsHold(node)
            && node.getVolumeClaimsList().stream()
                .anyMatch(claim ->
                    claim.getService().equals(name)
                        && VolumeLocator.mounts(service, claim.getVolume()))) {
          homes.add(node);
        }
      }
      return homes.stream().map(node -> nodes.getOrDefault(node.getId(), node)).distinct().toList();
    }

    /// Returns the slots of that many replicas. Scaling down may have left gaps in those in use.
    private List<Integer> findSlots(ServiceSpec spec, int count) {
      var stored = state.serviceByName(spec.getName());
      var used = new TreeSet<Integer>();
      if (stored != null) {
        used.addAll(stored.getStoppedSlotsList());
        state.tasksOfService(stored.getId()).stream()
            .filter(TaskStates::wantsToRun)
            .forEach(task -> used.add(task.getSlot()));
      }
      return Stream.concat(used.stream(), IntStream.rangeClosed(1, count).boxed())
          .filter(slot -> slot >= 1 && slot <= VolumeLocator.SLOT_MAX)
          .distinct()
          .limit(count)
          .sorted()
          .toList();
    }

    private void tie(Added added, List<Node> places) {
      var spreads = SharedVolumes.spreads(added.spec);
      var tasks = Math.clamp(SharedVolumes.tasks(added.spec), 1, VolumeLocator.SLOT_MAX);
      var chosen = places.subList(0, spreads ? Math.min(places.size(), tasks) : 1);
      // Spread writers each have their own files, so the remaining replicas start on other nodes.
      var count = spreads && added.writes && !sharesFiles(added.spec) ? chosen.size() : tasks;
      var slots = findSlots(added.spec, count);
      for (var first = 0; first < chosen.size(); first++) {
        var claim =
            VolumeClaim.newBuilder().setService(added.spec.getName()).setVolume(added.source);
        for (var index = first; index < slots.size(); index += chosen.size()) {
          claim.addSlots(slots.get(index));
        }
        var node = chosen.get(first);
        var claims = VolumeClaimPlanner.merged(node.getVolumeClaimsList(), List.of(claim.build()));
        nodes.put(
            node.getId(), node.toBuilder().clearVolumeClaims().addAllVolumeClaims(claims).build());
      }
      var name = added.spec.getName();
      var goes =
          "%s goes to node %s, which has files in %s".formatted(name, names(chosen), added.path);
      var others = places.subList(chosen.size(), places.size());
      if (others.isEmpty()) {
        warnings.add(goes);
      } else {
        add(
            added,
            Losses.of(
                LossType.LOSS_TYPE_DATA,
                name,
                "%s; node %s has such files too: choose with the constraint node.hostname==NAME",
                goes,
                names(others)));
      }
    }
  }

  private static boolean sharesFiles(ServiceSpec spec) {
    return VolumeSharing.isTogether(spec) || spec.getWorkload() == Workload.WORKLOAD_STATELESS;
  }

  private static String names(List<Node> nodes) {
    return UserText.some(nodes.stream().map(NodeNames::of).sorted().toList(), NODES_NAMED);
  }
}
