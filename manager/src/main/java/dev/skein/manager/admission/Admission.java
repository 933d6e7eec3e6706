package dev.skein.manager.admission;

import static dev.skein.manager.rpc.Rejection.precondition;

import com.google.protobuf.Message;
import dev.skein.manager.access.admission.UserAdmission;
import dev.skein.manager.access.owner.OwnerRecords;
import dev.skein.manager.access.write.DeployerRights;
import dev.skein.manager.alert.admission.ChannelAdmission;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.KindRules;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.plan.cluster.FeatureLevelPlanner;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.review.ChangeReview;
import dev.skein.manager.review.Losses;
import dev.skein.manager.route.state.RemovedRoutes;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.admission.ServiceAdmission;
import dev.skein.manager.service.protection.PendingSteps;
import dev.skein.manager.volume.admission.OmittedMounts;
import dev.skein.manager.volume.admission.PinnedReplicaLimit;
import dev.skein.manager.volume.admission.RepositoryAdmission;
import dev.skein.manager.volume.admission.SharingRules;
import dev.skein.manager.volume.admission.VolumeWarnings;
import dev.skein.manager.volume.placement.ConstraintConflicts;
import dev.skein.manager.volume.placement.DataRequests;
import dev.skein.manager.volume.placement.VolumesInUse;
import dev.skein.model.access.Principals;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.ChangeSet;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.proto.v1.Object;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.ratis.PeerStatus;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;

/// Validates each mutation against a state, and returns the changes to propose. Thread-safe.
public final class Admission {
  private static final List<KindRules<?>> KINDS =
      List.of(
          new NetworkAdmission(),
          ConfigAdmission.CONFIGS,
          ConfigAdmission.SECRETS,
          new UserAdmission(),
          new RepositoryAdmission(),
          new ChannelAdmission());

  private final NodeAdmission nodes;
  private final ClusterAdmission cluster;

  /// @param peers the Raft group's members as the leader sees them
  /// @param random for new join tokens
  public Admission(Supplier<List<PeerStatus>> peers, SecureRandom random) {
    this.nodes = new NodeAdmission(peers);
    this.cluster = new ClusterAdmission(random);
  }

  /// Validates the spec of a new cluster, which has no state yet.
  public static void requireValid(ClusterSpec spec) throws Rejection {
    ClusterAdmission.check(spec);
    var acme = spec.getRouting().getAcme();
    if (acme.getDnsZonesCount() > 0 || !acme.getDnsResolver().isEmpty()) {
      throw Rejection.invalid("set up DNS zones afterwards, with \"skein swarm update\"");
    }
    if (spec.hasBackup()) {
      throw Rejection.invalid("schedule backups afterwards, with \"skein swarm update\"");
    }
  }

  /// Validates the spec of a joining node.
  public static void requireValid(NodeSpec spec) throws Rejection {
    NodeAdmission.check(spec);
  }

  /// Validates the labels of an object.
  public static void requireValidLabels(Kind<?> kind, Map<String, String> labels) throws Rejection {
    SpecLimits.checkLabels(kind.toString(), labels);
  }

  /// Checks that the principal may ask for the mutation, and validates it.
  ///
  /// @throws Rejection if the mutation is not allowed
  public AdmissionResult admit(ClusterState state, Principal principal, Mutation mutation)
      throws Rejection {
    var needed =
        switch (mutation) {
          case Mutation.CreateService _,
              Mutation.UpdateService _,
              Mutation.RemoveService _,
              Mutation.CreateObject _,
              Mutation.UpdateObject _,
              Mutation.RemoveObject _ ->
              UserRole.USER_ROLE_DEPLOYER;
          case Mutation.WithRules own -> own.role();
          default -> UserRole.USER_ROLE_ADMIN;
        };
    if (!Principals.has(principal, needed)) {
      throw Rejection.denied(principal, needed);
    }
    if (DeployerRights.limits(principal)) {
      var admitted = new DeployerAdmission(principal, state).admit(this, mutation);
      return OwnerRecords.added(state, principal, admitted);
    }
    return OwnerRecords.added(state, principal, admit(state, mutation));
  }

  /// Validates a mutation against a state and reviews its changes, whoever asks.
  ///
  /// @throws Rejection if the mutation is not allowed
  public AdmissionResult admit(ClusterState state, Mutation mutation) throws Rejection {
    var admitted =
        validate(
            state,
            mutation instanceof Mutation.UpdateService(var asked, var dropped, var now)
                    && !asked.getRollback()
                ? new Mutation.UpdateService(DataRequests.withLabels(state, asked), dropped, now)
                : mutation);
    if (admitted.changes().isEmpty() || mutation.isReviewed()) {
      return admitted;
    }
    var set = ChangeSet.newBuilder().addAllChanges(admitted.changes()).build();
    var after = state.apply(state.index() + 1, List.of(set)).state();
    // Removals, stops and rollbacks are ways out of an outage, so their losses are advisory, except
    // for a bypass that a rollback can't leave out.
    var bringsSpec =
        mutation instanceof Mutation.CreateService
            || (mutation instanceof Mutation.UpdateService(var request, _, _)
                && !request.getRollback()
                && !onlyAbandons(request));
    var updated = bringsSpec ? state.service(admitted.id()) : null;
    if (updated != null) {
      PendingSteps.check(state, updated, after);
    }
    if (bringsSpec) {
      var service = Objects.requireNonNull(after.service(admitted.id()));
      SharingRules.check(state, after, service, SharingRules.findClient(mutation));
      PinnedReplicaLimit.check(state, service);
      OmittedMounts.checkChange(state, after, service.getSpec().getName());
    }
    switch (mutation) {
      case Mutation.CreateService create ->
          VolumesInUse.requireReachable(state, after, admitted.id(), mutation, create.now());
      case Mutation.UpdateService update when bringsSpec -> {
        ConstraintConflicts.requireNoNew(state, after, update.now());
        VolumesInUse.requireReachable(state, after, admitted.id(), mutation, update.now());
      }
      case Mutation.UpdateNode update ->
          ConstraintConflicts.requireNoNew(state, after, update.now());
      default -> {}
    }
    var reviewed =
        switch (mutation) {
          case Mutation.UpdateCluster _ -> ChangeReview.ofSettings(state, after);
          case Mutation.UpdateService update when update.request().getRollback() ->
              ChangeReview.ofRollback(state, after, Map.of());
          default ->
              bringsSpec
                  ? ChangeReview.needingConsent(state, after, Map.of(), List.of())
                  : ChangeReview.of(state, after);
        };
    var warnings = new ArrayList<>(admitted.warnings());
    warnings.addAll(Losses.texts(reviewed));
    var losses = new ArrayList<>(admitted.losses());
    losses.addAll(reviewed);
    var changes = new ArrayList<>(admitted.changes());
    if (mutation instanceof Mutation.UpdateService update && update.request().getRollback()) {
      var service = Objects.requireNonNull(state.service(admitted.id()));
      changes.addAll(PendingSteps.afterRollback(state, service, after));
    }
    return new AdmissionResult(admitted.id(), changes, warnings, losses);
  }

  /// Validates a mutation without a review, as one step of a change that is reviewed as a whole.
  ///
  /// @throws Rejection if the mutation is not allowed
  public AdmissionResult validate(ClusterState state, Mutation mutation) throws Rejection {
    var admitted = decide(state, mutation);
    for (var change : admitted.changes()) {
      var object = change.hasCreate() ? change.getCreate() : change.getUpdate();
      requireKnown(state, object);
    }
    var warnings = new ArrayList<>(admitted.warnings());
    warnings.addAll(VolumeWarnings.of(state, admitted));
    warnings.addAll(FirewallWarnings.of(state, admitted.changes()));
    warnings.addAll(HostWarnings.of(state, admitted));
    return admitted.with(warnings);
  }

  /// Refuses fields that some managers don't know yet: those managers would stop.
  public static void requireKnown(ClusterState state, Message object) throws Rejection {
    var newer = FeatureLevels.beyond(FeatureLevels.level(state.cluster()), object);
    if (newer != null) {
      var leaderKnows = FeatureLevels.beyond(FeatureLevels.PROGRAM, object) == null;
      throw precondition(
          "not all managers know `%s` yet: update skein on %s",
          newer,
          String.join(
              ", ",
              FeatureLevelPlanner.below(
                  leaderKnows ? FeatureLevels.PROGRAM : FeatureLevels.PROGRAM + 1, state)));
    }
  }

  private AdmissionResult decide(ClusterState state, Mutation mutation) throws Rejection {
    return switch (mutation) {
      case Mutation.CreateService(var request, var id, var now) ->
          ServiceAdmission.create(state, request, id, now);
      case Mutation.UpdateService(var request, _, var now) when onlyAbandons(request) ->
          DataRequests.abandon(state, request, now);
      case Mutation.UpdateService(var request, var dropped, var now) ->
          DataRequests.addTo(
              ServiceAdmission.update(state, request, dropped, now), state, request, now);
      case Mutation.Autoscale decided -> ServiceAdmission.autoscale(state, decided);
      case Mutation.WithRules own -> own.decide(state);
      case Mutation.RemoveService(var request) -> removeService(state, request);
      case Mutation.UpdateNode(var request, var now) -> nodes.update(state, request, now);
      case Mutation.RemoveNode(var request) -> nodes.remove(state, request);
      case Mutation.UpdateCluster(var request, var now) -> cluster.update(state, request, now);
      case Mutation.CreateObject(var request, var id) ->
          create(rules(request.getObject()), state, request.getObject(), id);
      case Mutation.UpdateObject update ->
          rules(update.request().getObject()).update(state, update);
      case Mutation.RemoveObject(var request) ->
          rules(request.getKindValue()).remove(state, request.getRef());
    };
  }

  private static boolean onlyAbandons(UpdateServiceRequest request) {
    return request.getAbandonSlotsCount() > 0 && !request.hasSpec();
  }

  private static AdmissionResult removeService(ClusterState state, RemoveServiceRequest request)
      throws Rejection {
    var removal = ServiceAdmission.remove(state, request);
    var changes = new ArrayList<>(removal.changes());
    changes.addAll(PendingSteps.afterRemoval(state, ObjectLookup.service(state, removal.id())));
    var after =
        state
            .apply(
                state.index() + 1, List.of(ChangeSet.newBuilder().addAllChanges(changes).build()))
            .state();
    var held = RemovedRoutes.of(state, after, "");
    changes.addAll(held.changes());
    var warnings = new ArrayList<>(removal.warnings());
    warnings.addAll(held.notes());
    return new AdmissionResult(removal.id(), changes, warnings);
  }

  private static KindRules<?> rules(Object object) throws Rejection {
    return rules(object.getObjectCase().getNumber());
  }

  private static KindRules<?> rules(int kind) throws Rejection {
    for (var rules : KINDS) {
      if (rules.kind().number() == kind) {
        return rules;
      }
    }
    throw Rejection.invalid("objects of kind %d have calls of their own", kind);
  }

  private static <M extends Message> AdmissionResult create(
      KindRules<M> rules, ClusterState state, Object object, String id) throws Rejection {
    var kind = rules.kind();
    var admitted = rules.create(state, kind.in(object), id);
    var name = kind.name(kind.in(admitted.changes().getFirst().getCreate()));
    if (name != null && state.byName(kind, name) != null) {
      throw Rejection.alreadyExists("%s %s already exists", kind, name);
    }
    if (state.objects(kind).size() >= kind.limit()) {
      throw Rejection.exhausted(
          "the cluster has its limit of %d %ss: remove some first", kind.limit(), kind);
    }
    return admitted;
  }
}
