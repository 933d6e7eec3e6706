package dev.skein.manager.mutation;

import com.google.protobuf.ByteString;
import dev.skein.manager.rpc.Rejection;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.RemoveNodeRequest;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.UpdateClusterRequest;
import dev.skein.proto.v1.UpdateNodeRequest;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.Version;
import dev.skein.state.ClusterState;
import java.time.Instant;
import java.util.Set;

/// A requested change. It carries all ids and times, so that
/// [dev.skein.manager.admission.Admission] can repeat its decision on a newer state.
public sealed interface Mutation {
  /// Whether the latest decision completes its request, and so is committed with the request's id.
  /// A request's other commits must bear being repeated.
  default boolean concludes() {
    return true;
  }

  /// Whether its decision has the losses of the whole request already.
  default boolean isReviewed() {
    return false;
  }

  /// What a repeated request needs for its answer, beyond the [AdmissionResult]'s id and warnings.
  /// It is stored, so it must be small and hold no secret.
  default ByteString answer() {
    return ByteString.EMPTY;
  }

  /// A mutation that depends only on the state, and so implements its own rules.
  non-sealed interface WithRules extends Mutation {
    AdmissionResult decide(ClusterState state) throws Rejection;

    /// The lowest role that may request the mutation.
    default UserRole role() {
      return UserRole.USER_ROLE_ADMIN;
    }
  }

  /// A mutation that a deployer may ask for. Admission checks that the changes concern only the
  /// deployer's stacks.
  interface ForDeployers extends WithRules {
    @Override
    default UserRole role() {
      return UserRole.USER_ROLE_DEPLOYER;
    }
  }

  /// Creates a service.
  ///
  /// @param id id of the new service
  /// @param now start of a job's first iteration
  record CreateService(CreateServiceRequest request, String id, Instant now) implements Mutation {}

  /// Changes a service's spec, rolls it back, or promotes its canaries.
  ///
  /// @param dropped the types of protection that a rollback does not keep
  /// @param now start of a rollback or of a job's iteration
  record UpdateService(UpdateServiceRequest request, Set<LossType> dropped, Instant now)
      implements Mutation {
    public UpdateService(UpdateServiceRequest request, Instant now) {
      this(request, Set.of(), now);
    }
  }

  /// Changes the replicas of an autoscaled service, as decided by the leader.
  ///
  /// @param spec autoscaling settings that the decision was based on
  /// @param message the change and its reason
  record Autoscale(
      String serviceId,
      dev.skein.proto.v1.Autoscale spec,
      long from,
      long to,
      String message,
      Instant now)
      implements Mutation {}

  /// Removes a service, after its tasks have drained and stopped.
  record RemoveService(RemoveServiceRequest request) implements Mutation {}

  /// Changes a node's spec.
  ///
  /// @param now start of a drain
  record UpdateNode(UpdateNodeRequest request, Instant now) implements Mutation {}

  /// Removes a node.
  record RemoveNode(RemoveNodeRequest request) implements Mutation {}

  /// Creates an object of a kind without mutations of its own.
  ///
  /// @param id id of the new object
  record CreateObject(CreateObjectRequest request, String id) implements Mutation {}

  /// Changes the spec of an object of a kind without mutations of its own.
  ///
  /// @param id id of a new version
  record UpdateObject(UpdateObjectRequest request, String id, Instant now) implements Mutation {}

  /// Removes an object of a kind without mutations of its own.
  record RemoveObject(RemoveObjectRequest request) implements Mutation {}

  /// Changes the cluster's spec, join tokens, unlock key or root.
  record UpdateCluster(UpdateClusterRequest request, Instant now) implements Mutation {}

  /// Refuses a request based on an outdated spec. Changes to other parts of the object don't
  /// matter. A request without a version applies to the current object.
  ///
  /// @param specIndex version at which the spec last changed
  static void requireVersion(boolean given, Version seen, long specIndex, Version stored)
      throws Rejection {
    if (given && (seen.getIndex() < specIndex || seen.getIndex() > stored.getIndex())) {
      throw Rejection.outOfSequence();
    }
  }
}
