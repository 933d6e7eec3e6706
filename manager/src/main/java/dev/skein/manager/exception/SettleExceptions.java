package dev.skein.manager.exception;

import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.review.Losses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.network.FirewallExceptions;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SettleExceptionsRequest;
import dev.skein.proto.v1.SettleExceptionsResponse;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.StateLimits;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;

/// One request to confirm or close unconfirmed exceptions. Each decision covers as many services as
/// fit into a change set, and has the losses of all that are left. Only admins may ask for it.
///
/// @param isContinued whether an earlier decision of the request is committed, so that its losses
///   are accepted
public record SettleExceptions(SettleExceptionsRequest request, boolean isContinued, Instant now)
    implements Mutation.WithRules {
  private static final int SERVICES_PER_SET = 500;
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
    for (var settlement : settlements.subList(0, Math.min(settlements.size(), SERVICES_PER_SET))) {
      bytes += settlement.after().getSerializedSize();
      if (bytes > StateLimits.BYTES_PER_SET / 2 && !changes.isEmpty()) {
        break;
      }
      changes.add(ChangeSets.update(settlement.after()));
    }
    var losses =
        request.getClose() && !isContinued ? ClosingLosses.of(state, settlements) : List.<Loss>of();
    return new AdmissionResult("", changes, Losses.texts(losses), losses);
  }

  /// Returns the response as it would be if the request were carried out on this state.
  public SettleExceptionsResponse preview(ClusterState state) throws Rejection {
    var settlements = plan(state);
    var obstacles = settlements.stream().flatMap(each -> each.obstacles().stream()).toList();
    return SettleExceptionsResponse.newBuilder()
        .setSettled(settlements.stream().mapToInt(each -> each.settled().size()).sum())
        .setRemaining(obstacles.size())
        .addAllWarnings(obstacles.stream().limit(OBSTACLES_MAX).toList())
        .build();
  }

  private List<ServiceSettlement> plan(ClusterState state) throws Rejection {
    if (!FirewallExceptions.areRecorded(state.clusterOrEmpty())) {
      throw Rejection.precondition(
          "the upgrade has not recorded the exceptions yet: repeat the command when all managers"
              + " are upgraded, and \"skein swarm upgrade\" and running deployments have ended");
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
      named.add(ObjectLookup.service(state, ref));
    }
    return named.isEmpty() ? state.services().values() : named;
  }
}
