package dev.skein.api.route.user;

import static dev.skein.api.operation.Access.ADMIN;
import static dev.skein.api.operation.Access.VIEW;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.Reply;
import dev.skein.model.Principals;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.CreatedObject;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.proto.v1.User;
import dev.skein.proto.v1.UserSpec;
import dev.skein.state.Kinds;
import io.grpc.StatusException;
import java.util.List;

/// `/skein/v1/users` and `/skein/v1/whoami`.
public record UserRoutes(ControlClient control) {
  private static final ObjectKind KIND = ObjectKind.OBJECT_KIND_USER;

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /skein/v1/whoami", "system.whoami", VIEW)
            .answers(Principal.class, _ -> Principals.CURRENT.get()),
        operation("GET /skein/v1/users?filters", "user.list", ADMIN)
            .answers(Reply.list(User.class), this::list),
        operation("POST /skein/v1/users", "user.create", ADMIN)
            .takes(UserSpec.class)
            .answers(Reply.created(CreatedObject.class), this::create),
        operation("GET /skein/v1/users/{id}", "user.inspect", ADMIN)
            .answers(User.class, this::inspect),
        operation("POST /skein/v1/users/{id}/update?version", "user.update", ADMIN)
            .takes(UserSpec.class)
            .answersEmpty(200, this::update),
        operation("DELETE /skein/v1/users/{id}", "user.remove", ADMIN)
            .answersEmpty(204, this::remove));
  }

  private List<User> list(ApiRequest<?> request) throws StatusException, InterruptedException {
    var found = control.list(KIND, request.filters(), false);
    request.answerAt(found.getIndex());
    return found.getObjectsList().stream().map(Kinds.USER::in).toList();
  }

  private User inspect(ApiRequest<?> request) throws StatusException {
    var found = control.get(KIND, request.parameter("id"));
    request.answerAt(found.getIndex());
    return found.getObject().getUser();
  }

  private CreatedObject create(ApiRequest<UserSpec> request) throws StatusException {
    var asked = CreateObjectRequest.newBuilder();
    asked.getObjectBuilder().getUserBuilder().setSpec(request.body());
    var created = control.call().createObject(asked.build());
    request.answerAt(created.getIndex());
    return CreatedObject.newBuilder().setId(created.getId()).build();
  }

  /// Without a version, it replaces any.
  private void update(ApiRequest<UserSpec> request) throws StatusException {
    var asked = UpdateObjectRequest.newBuilder().setRef(request.parameter("id"));
    var user = asked.getObjectBuilder().getUserBuilder().setSpec(request.body());
    if (request.query("version") != null) {
      user.setVersion(request.objectVersion("user"));
    }
    request.answerAt(control.call().updateObject(asked.build()).getVersion().getIndex());
  }

  private void remove(ApiRequest<?> request) throws StatusException {
    var removal = RemoveObjectRequest.newBuilder().setKind(KIND).setRef(request.parameter("id"));
    request.answerAt(control.call().removeObject(removal.build()).getIndex());
  }
}
