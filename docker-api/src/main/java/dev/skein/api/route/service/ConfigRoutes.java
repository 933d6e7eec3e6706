package dev.skein.api.route.service;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.http.Request;
import dev.skein.api.http.Response;
import dev.skein.api.http.Route;
import dev.skein.api.json.ProtoJson;
import dev.skein.api.operation.Queries;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.Object;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.state.Kind;
import io.grpc.StatusException;
import java.util.List;

/// `/configs` or `/secrets`: small files stored for services.
public final class ConfigRoutes {
  private final ControlClient control;

  private final Kind<Config> kind;

  public ConfigRoutes(ControlClient control, Kind<Config> kind) {
    this.kind = kind;
    this.control = control;
  }

  public List<Route> routes() {
    var path = "/" + kind + "s";
    return List.of(
        Route.of("GET", path, this::list),
        Route.of("POST", path + "/create", this::create),
        Route.of("GET", path + "/{id}", this::inspect),
        Route.of("POST", path + "/{id}/update", this::update),
        Route.of("DELETE", path + "/{id}", this::remove));
  }

  private Response list(Request request) throws StatusException, InterruptedException {
    var found = control.list(ObjectKind.forNumber(kind.number()), Queries.filters(request), false);
    var configs = new JsonArray();
    found.getObjectsList().forEach(object -> configs.add(ProtoJson.toJson(kind.in(object))));
    return Response.json(configs).at(found.getIndex());
  }

  private Response inspect(Request request) throws StatusException {
    var found = control.get(ObjectKind.forNumber(kind.number()), request.parameter("id"));
    return Response.json(ProtoJson.toJson(kind.in(found.getObject()))).at(found.getIndex());
  }

  private Response create(Request request) throws StatusException {
    var asked = CreateObjectRequest.newBuilder().setObject(object(config(request)));
    var created = control.call().createObject(asked.build());
    var json = new JsonObject();
    json.addProperty("ID", created.getId());
    return new Response.Json(201, json).at(created.getIndex());
  }

  private Response update(Request request) throws StatusException {
    var asked =
        UpdateObjectRequest.newBuilder()
            .setRef(request.parameter("id"))
            .setObject(
                object(config(request).setVersion(Queries.version(request, kind.toString()))));
    var updated = control.call().updateObject(asked.build());
    return new Response.Empty(200).at(updated.getVersion().getIndex());
  }

  private Response remove(Request request) throws StatusException {
    var removal =
        RemoveObjectRequest.newBuilder()
            .setKind(ObjectKind.forNumber(kind.number()))
            .setRef(request.parameter("id"));
    var removed = control.call().removeObject(removal.build());
    return new Response.Empty(204).at(removed.getIndex());
  }

  private static Config.Builder config(Request request) {
    return Config.newBuilder().setSpec(Queries.body(request, ConfigSpec.getDefaultInstance()));
  }

  private Object object(Config.Builder config) {
    return kind.wrap(config.build());
  }
}
