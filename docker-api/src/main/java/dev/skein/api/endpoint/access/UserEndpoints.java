package dev.skein.api.endpoint.access;

import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.ObjectHandlers;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.model.access.Principals;
import dev.skein.proto.v1.CreatedObject;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.proto.v1.User;
import dev.skein.proto.v1.UserSpec;
import dev.skein.state.Kinds;
import io.grpc.StatusException;
import java.util.List;

/// `/skein/v1/users` and `/skein/v1/whoami`.
public record UserEndpoints(ControlClient control) {
  public List<Operation<?, ?>> operations() {
    var users = new ObjectHandlers<>(control, Kinds.USER);
    return List.of(
        operation("GET /skein/v1/whoami", "system.whoami", VIEW)
            .answers(Principal.class, _ -> Principals.CURRENT.get()),
        operation("GET /skein/v1/users?filters", "user.list", ADMIN)
            .answers(ReplyFormat.list(User.class), users::list),
        operation("POST /skein/v1/users", "user.create", ADMIN)
            .takes(UserSpec.class)
            .answers(
                ReplyFormat.created(CreatedObject.class),
                request ->
                    users.create(request, User.newBuilder().setSpec(request.body()).build())),
        operation("GET /skein/v1/users/{id}", "user.inspect", ADMIN)
            .answers(User.class, users::inspect),
        operation("POST /skein/v1/users/{id}/update?version", "user.update", ADMIN)
            .takes(UserSpec.class)
            .answersEmpty(200, this::update),
        operation("DELETE /skein/v1/users/{id}", "user.remove", ADMIN)
            .answersEmpty(204, users::remove));
  }

  /// Updates a user. A request without a version replaces any version.
  private void update(ApiRequest<UserSpec> request) throws StatusException {
    var asked = UpdateObjectRequest.newBuilder().setRef(request.parameter("id"));
    var user = asked.getObjectBuilder().getUserBuilder().setSpec(request.body());
    if (request.query("version") != null) {
      user.setVersion(request.objectVersion("user"));
    }
    request.answerAt(control.call().updateObject(asked.build()).getVersion().getIndex());
  }
}
