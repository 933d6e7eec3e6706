package dev.skein.api.route.container;

import static dev.skein.api.http.ApiException.badRequest;
import static dev.skein.api.http.ApiException.notFound;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.LocalContainers;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.Request;
import dev.skein.api.http.Response;
import dev.skein.api.http.Route;
import dev.skein.api.json.ProtoJson;
import dev.skein.api.operation.AuditEntry;
import dev.skein.api.operation.Queries;
import dev.skein.proto.v1.ContainerResize;
import dev.skein.proto.v1.ExecAttach;
import dev.skein.proto.v1.ExecConfig;
import dev.skein.proto.v1.ExecGrpc;
import dev.skein.proto.v1.ExecRun;
import dev.skein.proto.v1.TerminalSize;
import io.grpc.Channel;
import io.grpc.StatusException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// `/exec` and `/containers/{id}/attach`. An exec is made for a container of this node, or below
/// `/skein/` for a task anywhere; both are then started, resized and inspected alike.
public final class ExecRoutes {
  /// Execs that are remembered. The oldest that doesn't run makes room.
  private static final int EXECS_MAX = 512;

  private static final int CONFIG_BYTES_MAX = 128 << 10;

  private final LocalContainers containers;
  private final LocalNode node;
  private final ControlClient control;
  private final Channel leader;

  // Guarded by this.
  private final Map<String, ExecStream> execs = new LinkedHashMap<>();

  public ExecRoutes(
      LocalContainers containers, LocalNode node, ControlClient control, Channel leader) {
    this.containers = containers;
    this.node = node;
    this.control = control;
    this.leader = leader;
  }

  public List<Route> routes() {
    return List.of(
        Route.of("POST", "/containers/{id}/exec", this::createHere),
        Route.of("POST", "/skein/v1/services/{id}/exec", this::createAnywhere),
        Route.of("POST", "/exec/{id}/start", this::start),
        Route.of("POST", "/exec/{id}/resize", this::resize),
        Route.of("GET", "/exec/{id}/json", this::inspect),
        Route.of("POST", "/containers/{id}/attach", this::attach),
        Route.of("POST", "/containers/{id}/resize", this::resizeContainer));
  }

  private Response createHere(Request request) throws StatusException {
    var container = containers.inspect(request);
    if (!container.getState().getRunning()) {
      throw new ApiException(409, "container " + container.getId() + " is not running");
    }
    return created(here(run(container.getId(), config(request)).build()));
  }

  private Response createAnywhere(Request request) {
    control.requireManager();
    var run = run(request.parameter("id"), config(request)).build();
    return created(new ExecStream(ExecGrpc.newBlockingV2Stub(leader), run, true));
  }

  private ExecStream here(ExecRun run) {
    return new ExecStream(ExecGrpc.newBlockingV2Stub(node.requireLocal()), run, false);
  }

  private ExecRun.Builder run(String target, ExecConfig config) {
    return ExecRun.newBuilder().setId(containers.newId()).setTarget(target).setConfig(config);
  }

  private static ExecConfig config(Request request) {
    var json = request.json();
    // Docker's Python library and Portainer repeat the path's parameter.
    json.remove("Container");
    json.remove("id");
    var config = AuditEntry.noted(ProtoJson.fromJson(json, ExecConfig.getDefaultInstance(), false));
    if (config.getCmdCount() == 0) {
      throw badRequest("No exec command specified");
    }
    if (config.getSerializedSize() > CONFIG_BYTES_MAX) {
      throw badRequest("the command and its environment exceed " + CONFIG_BYTES_MAX + " bytes");
    }
    if (!config.getWorkingDir().isEmpty() && !config.getWorkingDir().startsWith("/")) {
      throw badRequest("the working directory " + config.getWorkingDir() + " must be absolute");
    }
    return config;
  }

  private synchronized Response created(ExecStream exec) {
    if (execs.size() == EXECS_MAX) {
      var oldest =
          execs.values().stream()
              .filter(known -> !known.isRunning())
              .findFirst()
              .orElseThrow(
                  () -> ApiException.unavailable(EXECS_MAX + " commands run already, the limit"));
      execs.remove(oldest.run().getId());
    }
    execs.put(exec.run().getId(), exec);
    var json = new JsonObject();
    json.addProperty("Id", exec.run().getId());
    return new Response.Json(201, json);
  }

  private synchronized ExecStream find(Request request) {
    var exec = execs.get(request.parameter("id"));
    if (exec == null) {
      throw notFound("No such exec instance: " + request.parameter("id"));
    }
    return exec;
  }

  private Response start(Request request) throws Exception {
    var exec = find(request);
    AuditEntry.noted(exec.run());
    if (request.json().get("Detach") instanceof JsonPrimitive detach && detach.getAsBoolean()) {
      exec.startDetached();
      return new Response.Empty(200);
    }
    return exec.start(request.version());
  }

  private Response resize(Request request) throws StatusException, InterruptedException {
    find(request).resize(size(request));
    return new Response.Empty(200);
  }

  private Response resizeContainer(Request request) throws StatusException {
    containers
        .call()
        .resize(
            ContainerResize.newBuilder()
                .setRef(request.parameter("id"))
                .setSize(size(request))
                .build());
    return new Response.Empty(200);
  }

  private static TerminalSize size(Request request) {
    return TerminalSize.newBuilder()
        .setRows(extent(request, "h"))
        .setColumns(extent(request, "w"))
        .build();
  }

  private static int extent(Request request, String name) {
    var value = Queries.integer(request, name);
    if (value == null || value < 0 || value > Character.MAX_VALUE) {
      throw badRequest("'" + name + "' must be a number from 0 to 65535");
    }
    return value;
  }

  private Response inspect(Request request) {
    var exec = find(request);
    var config = exec.run().getConfig();
    var arguments = new JsonArray();
    config.getCmdList().stream().skip(1).forEach(arguments::add);
    var process = new JsonObject();
    process.addProperty("entrypoint", config.getCmd(0));
    process.add("arguments", arguments);
    process.addProperty("tty", config.getTty());
    process.addProperty("user", config.getUser());
    var json = new JsonObject();
    json.addProperty("ID", exec.run().getId());
    json.addProperty("ContainerID", exec.run().getTarget());
    json.addProperty("Running", exec.isRunning());
    json.addProperty("ExitCode", exec.exitCode());
    json.addProperty("OpenStdin", config.getAttachStdin());
    json.add("ProcessConfig", process);
    return Response.json(json);
  }

  private Response attach(Request request) throws Exception {
    var container = containers.inspect(request);
    var config =
        ExecConfig.newBuilder()
            .setTty(container.getConfig().getTty())
            .setAttachStdin(request.flag("stdin") && container.getConfig().getOpenStdin())
            .setAttachStdout(request.flag("stdout"))
            .setAttachStderr(request.flag("stderr"));
    var attach =
        ExecAttach.newBuilder().setLogs(request.flag("logs")).setStream(request.flag("stream"));
    return here(run(container.getId(), config.build()).setAttach(attach).build())
        .start(request.version());
  }
}
