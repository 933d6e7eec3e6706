package dev.skein.api.endpoint.container;

import static dev.skein.api.http.ApiException.badRequest;
import static dev.skein.api.http.ApiException.notFound;
import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.AccessLevel.DEPLOY;
import static dev.skein.api.operation.Operation.operation;

import com.google.gson.JsonPrimitive;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.LocalContainers;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.backend.TaskHostnames;
import dev.skein.api.endpoint.log.LogStream;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.Response;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.AuditMode;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.model.access.Principals;
import dev.skein.model.container.ContainerRefs;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.Console;
import dev.skein.proto.v1.ContainerResize;
import dev.skein.proto.v1.CopyRequest;
import dev.skein.proto.v1.CreatedCopy;
import dev.skein.proto.v1.CreatedExec;
import dev.skein.proto.v1.ExecAttach;
import dev.skein.proto.v1.ExecConfig;
import dev.skein.proto.v1.ExecGrpc;
import dev.skein.proto.v1.ExecInfo;
import dev.skein.proto.v1.ExecRun;
import dev.skein.proto.v1.ExecStart;
import dev.skein.proto.v1.TerminalSize;
import dev.skein.state.Kinds;
import io.grpc.Channel;
import io.grpc.StatusException;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// `/exec` and `/containers/{id}/attach`. An exec is made for a container of this node, or below
/// `/skein/` for a task anywhere; both are then started, resized and inspected alike. A deployer's
/// exec always goes through the leader, which decides.
public final class ExecEndpoints {
  /// The maximum number of remembered execs. The oldest exec that doesn't run is evicted.
  private static final int EXECS_MAX = 512;

  private static final int CONFIG_BYTES_MAX = 128 << 10;

  private final LocalContainers containers;
  private final LocalNode node;
  private final ControlClient control;
  private final Channel leader;

  // Guarded by this.
  private final Map<String, ExecStream> execs = new LinkedHashMap<>();
  private final Map<ExecStream, String> creators = new HashMap<>();

  public ExecEndpoints(
      LocalContainers containers, LocalNode node, ControlClient control, Channel leader) {
    this.containers = containers;
    this.node = node;
    this.control = control;
    this.leader = leader;
  }

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("POST /containers/{id}/exec", "container.exec", DEPLOY)
            .takes(ExecConfig.class, ExecEndpoints::read)
            .answers(ReplyFormat.created(CreatedExec.class), this::createInContainer),
        operation("POST /skein/v1/services/{id}/exec", "service.exec", DEPLOY)
            .takes(ExecConfig.class, ExecEndpoints::read)
            .answers(
                ReplyFormat.created(CreatedExec.class),
                request -> createAnywhere(request.parameter("id"), request.body(), true)),
        operation("POST /skein/v1/runs/{id}/attach?tty&stdin", "run.attach", DEPLOY)
            .answers(ReplyFormat.created(CreatedExec.class), this::createAttach),
        operation("POST /skein/v1/copies", "copy.create", DEPLOY)
            .takes(CopyRequest.class)
            .answers(ReplyFormat.created(CreatedCopy.class), this::createCopy),
        operation("POST /exec/{id}/start", "exec.start", DEPLOY)
            .takes(ExecStart.class, ExecEndpoints::readStart)
            .audited(AuditMode.about(this::started))
            .answers(LogStream.FRAMES.or(101), this::start),
        operation("POST /exec/{id}/resize?h&w", "exec.resize", DEPLOY)
            .audited(AuditMode.NEVER)
            .answersEmpty(200, request -> find(request).resize(size(request))),
        operation("GET /exec/{id}/json", "exec.inspect", DEPLOY)
            .answers(ExecInfo.class, this::inspect),
        operation(
                "POST /containers/{id}/attach?stdin&stdout&stderr&logs&stream",
                "container.attach",
                ADMIN)
            .answers(LogStream.FRAMES.or(101), this::attach),
        operation("POST /containers/{id}/resize?h&w", "container.resize", ADMIN)
            .audited(AuditMode.NEVER)
            .answersEmpty(200, this::resizeContainer));
  }

  private CreatedExec createInContainer(ApiRequest<ExecConfig> request) throws StatusException {
    if (!request.body().getImage().isEmpty()) {
      throw badRequest("Image works only with POST /skein/v1/services/{id}/exec");
    }
    var ref = request.parameter("id");
    if (!ADMIN.isGranted()) {
      return createAnywhere(TaskHostnames.running(node.replica(), ref), request.body(), false);
    }
    var found = containers.inspect(ref);
    var container =
        found.getState().getRunning()
            ? found
            : ContainerRefs.successor(containers.all(), found, ref)
                .orElseThrow(
                    () -> new ApiException(409, "container " + found.getId() + " is not running"));
    return created(here(run(container.getId(), checked(request.body())).build()));
  }

  private CreatedExec createAnywhere(String target, ExecConfig config, boolean framesTerminal) {
    control.requireManager();
    var run = run(target, checked(config)).build();
    return created(new ExecStream(ExecGrpc.newBlockingV2Stub(leader), run, true, framesTerminal));
  }

  private CreatedExec createAttach(ApiRequest<?> request) {
    control.requireManager();
    var config = ExecConfig.newBuilder().setAttachStdout(true).setAttachStderr(true);
    config.setTty(request.flag("tty")).setAttachStdin(request.flag("stdin"));
    var attach = ExecAttach.newBuilder().setLogs(true).setStream(true).setBeforeStart(true);
    var run = run(request.parameter("id"), config.build()).setAttach(attach).build();
    return created(new ExecStream(ExecGrpc.newBlockingV2Stub(leader), run, true, true));
  }

  /// A copy is an exec whose input or output is a tar archive.
  private CreatedCopy createCopy(ApiRequest<CopyRequest> request) throws StatusException {
    var copy = control.call(ExecGrpc::newBlockingV2Stub).locate(request.body());
    var streams = ExecConfig.newBuilder().setAttachStdin(copy.getInward()).setAttachStdout(true);
    var run = run(copy.getTask(), streams.build()).setCopy(copy).build();
    // The way through the leader would encrypt and decrypt each byte on this very node.
    var isHere = ADMIN.isGranted() && copy.getNode().equals(node.info().getNodeId());
    var local = isHere ? node.local() : null;
    var stub = ExecGrpc.newBlockingV2Stub(local == null ? leader : local);
    var id = created(new ExecStream(stub, run, true, true)).getId();
    return CreatedCopy.newBuilder().setId(id).setNodeName(copy.getNodeName()).build();
  }

  private ExecStream here(ExecRun run) {
    return new ExecStream(ExecGrpc.newBlockingV2Stub(node.requireLocal()), run, false, false);
  }

  private ExecRun.Builder run(String target, ExecConfig config) {
    return ExecRun.newBuilder().setId(containers.newId()).setTarget(target).setConfig(config);
  }

  private static ExecConfig read(ApiRequest<?> request) {
    var json = request.json();
    // Docker's Python library and Portainer repeat the path's parameter.
    json.remove("Container");
    json.remove("id");
    return request.parse(json, ExecConfig.class);
  }

  private static ExecConfig checked(ExecConfig config) {
    var isConsole = config.getConsole() != Console.CONSOLE_UNSPECIFIED;
    if (config.getPort() != 0) {
      if (config.getPort() < 0
          || config.getPort() > 65_535
          || isConsole
          || config.getTty()
          || config.getCmdCount() > 0) {
        throw badRequest("Port takes 1 to 65535, and goes with no command, console or terminal");
      }
    } else if (isConsole == (config.getCmdCount() > 0)) {
      throw badRequest(isConsole ? "a console takes no command" : "No exec command specified");
    }
    if (!config.getImage().isEmpty()) {
      if (config.getCmdCount() == 0) {
        throw badRequest("Image takes a command, and goes with no port or console");
      }
      var _ = ApiException.parsed(() -> ImageName.parse(config.getImage()));
    }
    if (config.getSerializedSize() > CONFIG_BYTES_MAX) {
      throw badRequest("the command and its environment exceed " + CONFIG_BYTES_MAX + " bytes");
    }
    if (!config.getWorkingDir().isEmpty() && !config.getWorkingDir().startsWith("/")) {
      throw badRequest("the working directory " + config.getWorkingDir() + " must be absolute");
    }
    return config;
  }

  private synchronized CreatedExec created(ExecStream exec) {
    if (execs.size() == EXECS_MAX) {
      var oldest =
          execs.values().stream()
              .filter(known -> !known.isRunning())
              .findFirst()
              .orElseThrow(
                  () -> ApiException.unavailable(EXECS_MAX + " commands run already, the limit"));
      execs.remove(oldest.run().getId());
      creators.remove(oldest);
    }
    execs.put(exec.run().getId(), exec);
    creators.put(exec, caller());
    return CreatedExec.newBuilder().setId(exec.run().getId()).build();
  }

  private synchronized ExecStream find(ApiRequest<?> request) {
    var exec = execs.get(request.parameter("id"));
    if (exec == null || !(ADMIN.isGranted() || caller().equals(creators.get(exec)))) {
      throw notFound("No such exec instance: " + request.parameter("id"));
    }
    return exec;
  }

  /// Returns the id of the caller's user, because a name may pass to another user.
  private String caller() {
    var principal = Principals.CURRENT.get();
    var state = node.replica();
    var token = state == null ? null : state.objects(Kinds.TOKEN).get(principal.getTokenId());
    return token == null ? Principals.audited(principal) : token.getUserId();
  }

  private synchronized @Nullable ExecRun started(ApiRequest<?> request) {
    var exec = execs.get(request.parameter("id"));
    return exec == null ? null : exec.run();
  }

  private static ExecStart readStart(ApiRequest<?> request) {
    var detach = request.json().get("Detach") instanceof JsonPrimitive flag && flag.getAsBoolean();
    return ExecStart.newBuilder().setDetach(detach).build();
  }

  private Response start(ApiRequest<ExecStart> request) throws Exception {
    var exec = find(request);
    if (request.body().getDetach()) {
      exec.startDetached();
      return new Response.Empty(200);
    }
    return exec.start(request.version());
  }

  private void resizeContainer(ApiRequest<?> request) throws StatusException {
    containers
        .call()
        .resize(
            ContainerResize.newBuilder()
                .setRef(request.parameter("id"))
                .setSize(size(request))
                .build());
  }

  private static TerminalSize size(ApiRequest<?> request) {
    return TerminalSize.newBuilder()
        .setRows(extent(request, "h"))
        .setColumns(extent(request, "w"))
        .build();
  }

  private static int extent(ApiRequest<?> request, String name) {
    var value = request.integer(name);
    if (value == null || value < 0 || value > Character.MAX_VALUE) {
      throw badRequest("'" + name + "' must be a number from 0 to 65535");
    }
    return value;
  }

  private ExecInfo inspect(ApiRequest<?> request) {
    var exec = find(request);
    var config = exec.run().getConfig();
    var info =
        ExecInfo.newBuilder()
            .setId(exec.run().getId())
            .setContainerId(exec.run().getTarget())
            .setRunning(exec.isRunning())
            .setOpenStdin(config.getAttachStdin());
    Optional.ofNullable(exec.exitCode()).ifPresent(info::setExitCode);
    info.getProcessConfigBuilder()
        .setEntrypoint(config.getCmdList().stream().findFirst().orElse(""))
        .addAllArguments(config.getCmdList().stream().skip(1).toList())
        .setTty(config.getTty())
        .setUser(config.getUser());
    return info.build();
  }

  private Response attach(ApiRequest<?> request) throws Exception {
    var container = containers.inspect(request.parameter("id"));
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
