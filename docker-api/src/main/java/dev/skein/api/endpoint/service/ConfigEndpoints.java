package dev.skein.api.endpoint.service;

import static dev.skein.api.operation.AccessLevel.DEPLOY;
import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.http.Response;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.ObjectHandlers;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.Quirk;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.api.operation.WarningsReply;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.CreatedObject;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.proto.v1.UpdateWarnings;
import dev.skein.state.Kind;
import io.grpc.StatusException;
import java.util.List;

/// `/configs` or `/secrets`: small files stored for services.
public record ConfigEndpoints(ControlClient control, Kind<Config> kind) {
  public List<Operation<?, ?>> operations() {
    var path = " /" + kind + "s";
    var objects = new ObjectHandlers<>(control, kind);
    return List.of(
        operation("GET" + path + "?filters", kind + ".list", VIEW)
            .answers(ReplyFormat.list(Config.class), objects::list),
        operation("POST" + path + "/create", kind + ".create", DEPLOY)
            .takes(ConfigSpec.class)
            .forDocker(Quirk.IGNORES_UNKNOWN_FIELDS)
            .answers(
                ReplyFormat.created(CreatedObject.class),
                request ->
                    objects.create(request, Config.newBuilder().setSpec(request.body()).build())),
        operation("GET" + path + "/{id}", kind + ".inspect", VIEW)
            .answers(Config.class, objects::inspect),
        operation("POST" + path + "/{id}/update?version", kind + ".update", DEPLOY)
            .takes(ConfigSpec.class)
            .forDocker(Quirk.IGNORES_UNKNOWN_FIELDS, Quirk.DEPLOYS_SECRETS)
            .answers(ReplyFormat.view(UpdateWarnings.class), this::update),
        operation("DELETE" + path + "/{id}", kind + ".remove", DEPLOY)
            .answersEmpty(204, objects::remove));
  }

  private Response update(ApiRequest<ConfigSpec> request) throws StatusException {
    var config =
        Config.newBuilder()
            .setSpec(request.body())
            .setVersion(request.objectVersion(kind.toString()));
    var asked =
        UpdateObjectRequest.newBuilder()
            .setRef(request.parameter("id"))
            .setFromFile(request.has(Quirk.DEPLOYS_SECRETS))
            .setObject(kind.wrap(config.build()));
    var updated = control.call().updateObject(asked.build());
    return WarningsReply.of(updated.getWarningsList()).at(updated.getVersion().getIndex());
  }
}
