package dev.skein.api.operation;

import com.google.protobuf.Message;
import dev.skein.api.backend.ControlClient;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.CreatedObject;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.state.Kind;
import io.grpc.StatusException;
import java.util.List;

/// The handlers that all kinds of stored objects share. Each gives its answer the Raft index.
public record ObjectHandlers<M extends Message>(ControlClient control, Kind<M> kind) {
  /// Returns the objects that pass the request's filters.
  public List<M> list(ApiRequest<?> request) throws StatusException, InterruptedException {
    var found = control.list(ObjectKind.forNumber(kind.number()), request.filters(), false);
    request.answerAt(found.getIndex());
    return found.getObjectsList().stream().map(kind::in).toList();
  }

  /// Returns the object that the path's `id` names.
  public M inspect(ApiRequest<?> request) throws StatusException {
    var found = control.get(ObjectKind.forNumber(kind.number()), request.parameter("id"));
    request.answerAt(found.getIndex());
    return kind.in(found.getObject());
  }

  /// Stores a new object, and returns its id.
  public CreatedObject create(ApiRequest<?> request, M object) throws StatusException {
    var asked = CreateObjectRequest.newBuilder().setObject(kind.wrap(object));
    var created = control.call().createObject(asked.build());
    request.answerAt(created.getIndex());
    return CreatedObject.newBuilder().setId(created.getId()).build();
  }

  /// Removes the object that the path's `id` names.
  public void remove(ApiRequest<?> request) throws StatusException {
    var removal =
        RemoveObjectRequest.newBuilder()
            .setKindValue(kind.number())
            .setRef(request.parameter("id"));
    request.answerAt(control.call().removeObject(removal.build()).getIndex());
  }
}
