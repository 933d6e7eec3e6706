package dev.skein.manager.mutation;

import com.google.protobuf.Message;
import dev.skein.manager.rpc.Rejection;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;

/// Validates the changes of a kind that `CreateObject`, `UpdateObject` and `RemoveObject` serve.
/// [dev.skein.manager.admission.Admission] lists these kinds, and checks that a new object's name
/// is free and that the kind's limit holds.
public interface KindRules<M extends Message> {
  Kind<M> kind();

  /// Validates a new object. The result's first change must create the object.
  AdmissionResult create(ClusterState state, M asked, String id) throws Rejection;

  /// Refuses, unless the kind's objects can be changed.
  default AdmissionResult update(ClusterState state, Mutation.UpdateObject update)
      throws Rejection {
    throw Rejection.invalid("a %s can't be changed: create another one", kind());
  }

  AdmissionResult remove(ClusterState state, String ref) throws Rejection;
}
