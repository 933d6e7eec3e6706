package dev.skein.api.endpoint.container;

import static dev.skein.api.backend.LocalContainers.ref;
import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.AccessLevel.DEPLOY;
import static dev.skein.api.operation.Operation.operation;
import static java.util.Objects.requireNonNullElse;

import dev.skein.api.backend.HostInfo;
import dev.skein.api.backend.LocalContainers;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.backend.ServiceNameGenerator;
import dev.skein.api.endpoint.image.ImageEndpoints;
import dev.skein.api.endpoint.log.LineFrames;
import dev.skein.api.endpoint.log.LogStream;
import dev.skein.api.endpoint.service.TaskEndpoints;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.ClientIdentity;
import dev.skein.api.http.Response;
import dev.skein.api.json.ProtoJson;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.AuditMode;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.Quirk;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.model.container.ContainerRefs;
import dev.skein.proto.v1.ContainerConfig;
import dev.skein.proto.v1.ContainerExit;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.ContainerProcesses;
import dev.skein.proto.v1.ContainerRemoval;
import dev.skein.proto.v1.ContainerRename;
import dev.skein.proto.v1.ContainerSample;
import dev.skein.proto.v1.ContainerSignal;
import dev.skein.proto.v1.ContainerStats;
import dev.skein.proto.v1.ContainerSummary;
import dev.skein.proto.v1.ContainerUpdate;
import dev.skein.proto.v1.ContainerWait;
import dev.skein.proto.v1.CreatedContainer;
import dev.skein.proto.v1.LogsRequest;
import dev.skein.proto.v1.PrunedContainers;
import dev.skein.proto.v1.UpdatedContainer;
import io.grpc.Status;
import io.grpc.StatusException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// `/containers`: this node's containers, both those of tasks and one-off ones.
public record ContainerEndpoints(
    LocalContainers containers,
    LocalNode node,
    TaskEndpoints tasks,
    HostInfo host,
    ServiceNameGenerator names,
    InstantSource clock) {
  private static final Duration STATS_PERIOD = Duration.ofSeconds(1);
  private static final Response DONE = new Response.Empty(204);
  private static final Response UNCHANGED = new Response.Empty(304);

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /containers/json?filters&limit&all", "container.list", ADMIN)
            .answers(ReplyFormat.list(ContainerSummary.class), this::list),
        operation("POST /containers/create?name&platform", "container.create", ADMIN)
            .takes(ContainerConfig.class)
            .answers(ReplyFormat.created(CreatedContainer.class), this::create),
        operation("POST /containers/prune?filters", "container.prune", ADMIN)
            .answers(PrunedContainers.class, this::prune),
        operation("GET /containers/{id}/json", "container.inspect", DEPLOY)
            .forDocker(Quirk.SHOWS_DISCOVERY_ADDRESSES)
            .answers(ReplyFormat.view(ContainerInfo.class), this::inspect),
        operation("GET /containers/{id}/logs" + LogStream.OPTIONS, "container.logs", ADMIN)
            .answers(LogStream.FRAMES, this::logs),
        operation("GET /containers/{id}/top?ps_args", "container.top", ADMIN)
            .answers(ContainerProcesses.class, this::top),
        operation("GET /containers/{id}/stats?stream&one-shot", "container.stats", ADMIN)
            .answers(ReplyFormat.lines(ContainerSample.class), this::stats),
        operation("POST /containers/{id}/start", "container.start", ADMIN)
            .answers(ReplyFormat.empty(204, 304), this::start),
        operation("POST /containers/{id}/stop?signal&t", "container.stop", ADMIN)
            .answers(ReplyFormat.empty(204, 304), this::stop),
        operation("POST /containers/{id}/restart?signal&t", "container.restart", ADMIN)
            .answersEmpty(204, request -> containers.call().restart(signal(request))),
        operation("POST /containers/{id}/kill?signal&t", "container.kill", ADMIN)
            .answersEmpty(204, request -> containers.call().kill(signal(request))),
        operation("POST /containers/{id}/wait?condition", "container.wait", ADMIN)
            .audited(AuditMode.NEVER)
            .answers(ReplyFormat.lines(ContainerExit.class), this::await),
        operation("POST /containers/{id}/rename?name", "container.rename", ADMIN)
            .answersEmpty(204, this::rename),
        operation("POST /containers/{id}/update", "container.update", ADMIN)
            .takes(ContainerUpdate.class)
            .forDocker(Quirk.IGNORES_UNKNOWN_FIELDS)
            .answers(UpdatedContainer.class, this::update),
        operation("DELETE /containers/{id}?force&v&link", "container.remove", ADMIN)
            .answersEmpty(204, this::remove));
  }

  private List<ContainerSummary> list(ApiRequest<?> request) throws StatusException {
    var filters = request.filters();
    int limit = requireNonNullElse(request.integer("limit"), 0);
    var alsoStopped =
        request.flag("all")
            || limit > 0
            || filters.stream().anyMatch(filter -> filter.getName().equals("status"));
    var all = containers.all();
    return all.stream()
        .filter(container -> alsoStopped || container.getState().getRunning())
        .filter(ContainerFilters.ofList(filters, all))
        .limit(limit > 0 ? limit : all.size())
        .map(container -> ContainerViews.summary(container, clock.instant()))
        .toList();
  }

  private Response inspect(ApiRequest<?> request) throws StatusException {
    if (!ADMIN.isGranted()) {
      return Response.json(tasks.asContainer(request));
    }
    var json = ProtoJson.toJson(current(request.parameter("id")));
    tasks.addTask(request, json);
    return Response.json(json);
  }

  /// A program that inspects its host name wants its own container, not its slot's first.
  private ContainerInfo current(String ref) throws StatusException {
    var found = containers.inspect(ref);
    if (found.getState().getRunning() || !ContainerRefs.hasHostname(found, ref)) {
      return found;
    }
    var successor = ContainerRefs.successor(containers.all(), found, ref);
    return successor.isEmpty() ? found : containers.inspect(successor.get().getId());
  }

  private CreatedContainer create(ApiRequest<ContainerConfig> request)
      throws StatusException, InterruptedException {
    var platform = request.query("platform");
    if (platform != null && !platform.equals(HostInfo.PLATFORM)) {
      throw ApiException.badRequest("the platform " + platform + " is not this node's");
    }
    var config = request.body();
    ImageEndpoints.unpackStored(node, config.getImage());
    var id = containers.newId();
    var name = request.query("name", names.next() + "-" + id.substring(0, 4));
    var created =
        containers
            .call()
            .create(
                ContainerInfo.newBuilder()
                    .setId(id)
                    .setName(slashed(name))
                    .setConfig(config)
                    .build());
    return CreatedContainer.newBuilder()
        .setId(id)
        .addAllWarnings(created.getWarningsList())
        .build();
  }

  private static String slashed(String name) {
    return name.startsWith("/") ? name : "/" + name;
  }

  private void rename(ApiRequest<?> request) throws StatusException {
    var name = slashed(request.query("name", ""));
    containers
        .call()
        .rename(ContainerRename.newBuilder().setRef(request.parameter("id")).setName(name).build());
  }

  private UpdatedContainer update(ApiRequest<ContainerUpdate> request) throws StatusException {
    var update = request.body();
    if (update.getRestartPolicy().getName().isEmpty()) {
      throw ApiException.badRequest("nothing to update: only the restart policy can change");
    }
    containers.call().update(update.toBuilder().setRef(request.parameter("id")).build());
    return UpdatedContainer.getDefaultInstance();
  }

  private Response start(ApiRequest<?> request) throws StatusException {
    var container = containers.inspect(request.parameter("id"));
    if (container.getState().getRunning()) {
      return UNCHANGED;
    }
    containers.call().start(ref(container.getId()));
    return DONE;
  }

  private Response stop(ApiRequest<?> request) throws StatusException {
    if (!containers.inspect(request.parameter("id")).getState().getRunning()) {
      return UNCHANGED;
    }
    containers.call().stop(signal(request));
    return DONE;
  }

  private static ContainerSignal signal(ApiRequest<?> request) {
    var signal =
        ContainerSignal.newBuilder()
            .setRef(request.parameter("id"))
            .setSignal(request.query("signal", ""));
    Optional.ofNullable(request.integer("t")).ifPresent(signal::setSeconds);
    return signal.build();
  }

  private void remove(ApiRequest<?> request) throws StatusException {
    if (request.flag("link")) {
      throw ApiException.badRequest("links are not supported");
    }
    containers
        .call()
        .remove(
            ContainerRemoval.newBuilder()
                .setRef(request.parameter("id"))
                .setForce(request.flag("force"))
                .setVolumes(request.flag("v"))
                .build());
  }

  private PrunedContainers prune(ApiRequest<?> request) throws StatusException {
    var chosen = ContainerFilters.ofPrune(request.filters(), clock.instant());
    var deleted = PrunedContainers.newBuilder();
    for (var container : containers.all()) {
      if (!container.getState().getRunning()
          && chosen.test(container)
          && pruned(container.getId())) {
        deleted.addContainersDeleted(container.getId());
      }
    }
    return deleted.build();
  }

  /// Removes a container. Returns false if it was started or removed meanwhile.
  private boolean pruned(String id) throws StatusException {
    try {
      containers.call().remove(ContainerRemoval.newBuilder().setRef(id).build());
      return true;
    } catch (StatusException e) {
      return switch (e.getStatus().getCode()) {
        case NOT_FOUND, ALREADY_EXISTS -> false;
        default -> throw e;
      };
    }
  }

  private Response.Body await(ApiRequest<?> request) throws StatusException, InterruptedException {
    var condition = request.query("condition", "not-running");
    var states =
        containers
            .call()
            .await(
                ContainerWait.newBuilder()
                    .setRef(request.parameter("id"))
                    .setCondition(condition)
                    .build());
    // The response's head tells the client that it may start the container without missing its end.
    states.read();
    return sink -> {
      var exit = ContainerExit.newBuilder().setStatusCode(states.read().getExitCode());
      sink.write(ReplyFormat.line(exit.build()));
    };
  }

  private Response logs(ApiRequest<?> request) throws StatusException {
    var options = LogStream.options(request);
    var container = containers.inspect(request.parameter("id"));
    var framed = !container.getConfig().getTty();
    var lines = new LineFrames(request.flag("timestamps"), false, false);
    var parts =
        containers
            .call()
            .logs(LogsRequest.newBuilder().setRef(container.getId()).setOptions(options).build());
    return new Response.Stream(
        LogStream.contentType(request.version(), framed),
        sink -> {
          for (var part = parts.read(); part != null; part = parts.read()) {
            sink.write(framed ? lines.of(part) : LogStream.unframed(lines.of(part)));
          }
        });
  }

  private ContainerProcesses top(ApiRequest<?> request) throws StatusException {
    var arguments = request.query("ps_args");
    if (arguments != null && !arguments.equals("-ef")) {
      throw ApiException.badRequest("options of ps are not supported: leave out " + arguments);
    }
    return containers.call().top(ref(request.parameter("id")));
  }

  private Response.Body stats(ApiRequest<?> request) throws StatusException {
    var container = containers.inspect(request.parameter("id"));
    var once = request.query("stream") != null && !request.flag("stream");
    var memory = node.description().getResources().getMemoryBytes();
    return sink -> {
      var before = ContainerStats.getDefaultInstance();
      for (var now = sample(container); now != null; now = sample(container)) {
        // Measuring CPU usage takes two samples.
        if (!once || before.hasRead() || request.flag("one-shot")) {
          var line = ContainerViews.stats(container, before, now, host.processors(), memory);
          sink.write(ReplyFormat.line(line));
          if (once) {
            return;
          }
        }
        before = now;
        if (ClientIdentity.leavesWithin(STATS_PERIOD)) {
          return;
        }
      }
    };
  }

  /// Returns a sample, or null once the container is removed.
  private @Nullable ContainerStats sample(ContainerInfo container) throws StatusException {
    try {
      return containers.call().stats(ref(container.getId()));
    } catch (StatusException e) {
      if (e.getStatus().getCode() == Status.Code.NOT_FOUND) {
        return null;
      }
      throw e;
    }
  }
}
