package dev.skein.manager.exception;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toSet;

import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.review.Losses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.network.FirewallExceptions;
import dev.skein.model.node.NodeStates;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SettleExceptionsRequest;
import dev.skein.proto.v1.SettleExceptionsResponse;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.StateLimits;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;

/// One request to confirm or close unconfirmed exceptions. Each decision covers as many services as
/// fit into a change set, and has the losses of all that are left. Only admins may ask for it.
///
/// @param isContinued whether an earlier decision of the request is committed, so that its losses
///   are accepted
public record SettleExceptions(SettleExceptionsRequest request, boolean isContinued, Instant now)
    implements Mutation.WithRules {
  private static final int SERVICES_PER_SET = 500;
  private static final int NODES_PER_SET = 250;
  private static final int OBSTACLES_MAX = 20;

  @Override
  public boolean isReviewed() {
    return true;
  }

  @Override
  public AdmissionResult decide(ClusterState state) throws Rejection {
    var settlements = plan(state).stream().filter(each -> !each.settled().isEmpty()).toList();
    var changes = new ArrayList<Change>();
    var bytes = 0L;
    // Containers that a node reports later have no consent, so only the first decision covers any.
    var containers = isContinued ? List.<StandaloneContainer>of() : findUndecided(state);
    var byNode = containers.stream().collect(groupingBy(each -> each.node().getId()));
    for (var some : new TreeMap<>(byNode).values()) {
      var node = StandaloneContainer.decide(some.getFirst().node(), some, request.getClose());
      bytes += node.getSerializedSize();
      if (changes.isEmpty()
          || (bytes <= StateLimits.BYTES_PER_SET / 2 && changes.size() < NODES_PER_SET)) {
        changes.add(ChangeSets.update(node));
      }
    }
    for (var settlement : settlements.subList(0, Math.min(settlements.size(), SERVICES_PER_SET))) {
      bytes += settlement.after().getSerializedSize();
      if (bytes > StateLimits.BYTES_PER_SET / 2 && !changes.isEmpty()) {
        break;
      }
      changes.add(ChangeSets.update(settlement.after()));
    }
    var losses =
        request.getClose() && !isContinued
            ? ClosingLosses.of(state, settlements, containers)
            : List.<Loss>of();
    return new AdmissionResult("", changes, Losses.texts(losses), losses);
  }

  /// Returns the response as it would be if the request were carried out on this state. It counts
  /// no container as settled, and once the request [#isContinued], the open ones as remaining.
  public SettleExceptionsResponse preview(ClusterState state) throws Rejection {
    var settlements = plan(state);
    var obstacles =
        Stream.of(
                settlements.stream().flatMap(each -> each.obstacles().stream()),
                findContainers(state).filter(_ -> isContinued).map(StandaloneContainer::obstacle),
                explainOlderNodes(state).filter(_ -> request.getClose()))
            .flatMap(each -> each)
            .toList();
    return SettleExceptionsResponse.newBuilder()
        .setSettled(settlements.stream().mapToInt(each -> each.settled().size()).sum())
        .setRemaining(obstacles.size())
        .addAllWarnings(obstacles.stream().limit(OBSTACLES_MAX).toList())
        .build();
  }

  /// Such a node ignores the defaults, and so lets its tasks and ports work as with an exception.
  private static Stream<String> explainOlderNodes(ClusterState state) {
    return state.nodes().values().stream()
        .filter(NodeStates::isReady)
        .filter(node -> FeatureLevels.level(node) < Feature.FEATURE_SAFE_DEFAULTS_VALUE)
        .map(node ->
            "node %s still runs release %s, and keeps that access open until you upgrade it"
                .formatted(NodeNames.of(node), FeatureLevels.PREVIOUS_RELEASE));
  }

  /// Returns the ids of the containers for which the request has not taken effect.
  public Set<String> findOpenContainers(ClusterState state) {
    return findContainers(state).map(each -> each.report().getId()).collect(toSet());
  }

  /// Whether a ready node has yet to apply a decision about one of its containers.
  public static boolean awaitsNodes(ClusterState state) {
    return state.nodes().values().stream()
        .filter(NodeStates::isReady)
        .anyMatch(node ->
            node.getDescription().getUnconfirmedContainersList().stream()
                .anyMatch(report -> new StandaloneContainer(node, report).decision().isPresent()));
  }

  private Stream<StandaloneContainer> findContainers(ClusterState state) {
    var refs = request.getServicesList();
    return StandaloneContainer.unconfirmed(state).stream()
        .filter(each -> request.getNamesCount() == 0)
        .filter(each -> refs.isEmpty() || refs.contains(each.name()))
        .filter(each -> request.getClose() || each.decision().isEmpty());
  }

  private List<StandaloneContainer> findUndecided(ClusterState state) throws Rejection {
    var found = findContainers(state).toList();
    for (var ref : request.getServicesList()) {
      if (StandaloneContainer.isName(ref)
          && found.stream().noneMatch(each -> each.name().equals(ref))) {
        throw Rejection.precondition(
            "no container %s waits for a decision: \"skein swarm exceptions\" lists them", ref);
      }
    }
    return found.stream().filter(each -> each.decision().isEmpty()).toList();
  }

  private List<ServiceSettlement> plan(ClusterState state) throws Rejection {
    if (!FirewallExceptions.areRecorded(state.clusterOrEmpty())) {
      throw Rejection.precondition(
          "the upgrade has not recorded the exceptions yet: repeat the command when all managers"
              + " are upgraded, and \"skein swarm upgrade\" has ended");
    }
    for (var stack : state.objects(Kinds.STACK).values()) {
      if (request.getServicesCount() == 0
          && Stacks.latest(stack).getRecordsExceptions()
          && Stacks.hasStepsLeft(state, stack)) {
        throw Rejection.precondition(
            "stack %s has been deploying since the upgrade, and may need further exceptions:"
                + " name the services, or repeat the command when that deployment has ended",
            stack.getSpec().getName());
      }
    }
    var settlements = new ArrayList<ServiceSettlement>();
    for (var service : findServices(state)) {
      var names =
          ExceptionListing.unconfirmed(state, service).stream()
              .filter(name -> request.getNamesCount() == 0 || request.getNamesList().contains(name))
              .toList();
      if (!names.isEmpty()) {
        settlements.add(
            request.getClose()
                ? ServiceSettlement.close(state, service, names, now)
                : ServiceSettlement.confirm(service, names));
      }
    }
    settlements.sort(Comparator.comparing(ServiceSettlement::name));
    return settlements;
  }

  private Collection<Service> findServices(ClusterState state) throws Rejection {
    var named = new LinkedHashSet<Service>();
    for (var ref : request.getServicesList()) {
      if (!StandaloneContainer.isName(ref)) {
        named.add(ObjectLookup.service(state, ref));
      }
    }
    return request.getServicesCount() == 0 ? state.services().values() : named;
  }
}
