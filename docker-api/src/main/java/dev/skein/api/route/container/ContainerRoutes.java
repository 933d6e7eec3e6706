package dev.skein.api.route.container;

import static dev.skein.api.backend.LocalContainers.ref;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNullElse;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.api.backend.Host;
import dev.skein.api.backend.LocalContainers;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.backend.ServiceNames;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.Request;
import dev.skein.api.http.Response;
import dev.skein.api.http.Route;
import dev.skein.api.json.ProtoJson;
import dev.skein.api.operation.AuditEntry;
import dev.skein.api.operation.Queries;
import dev.skein.api.route.log.LineFrames;
import dev.skein.api.route.log.LogStream;
import dev.skein.proto.v1.ContainerConfig;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.ContainerRemoval;
import dev.skein.proto.v1.ContainerRename;
import dev.skein.proto.v1.ContainerSignal;
import dev.skein.proto.v1.ContainerStats;
import dev.skein.proto.v1.ContainerUpdate;
import dev.skein.proto.v1.ContainerWait;
import dev.skein.proto.v1.LogsRequest;
import io.grpc.Context;
import io.grpc.Status;
import io.grpc.StatusException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// `/containers`: this node's containers, both those of tasks and one-off ones.
public final class ContainerRoutes {
  private static final Duration STATS_PERIOD = Duration.ofSeconds(1);
  private static final Response DONE = new Response.Empty(204);
  private static final Response UNCHANGED = new Response.Empty(304);

  /// Without these routes, Docker's client would say that the container doesn't exist.
  private static final Map<String, String> UNSUPPORTED =
      Map.of(
          "GET /containers/{id}/changes",
          "diff",
          "GET /containers/{id}/export",
          "export",
          "POST /containers/{id}/pause",
          "pause",
          "POST /containers/{id}/unpause",
          "unpause",
          "POST /commit",
          "commit");

  private final LocalContainers containers;
  private final LocalNode node;
  private final Host host;
  private final ServiceNames names;
  private final InstantSource clock;

  public ContainerRoutes(
      LocalContainers containers,
      LocalNode node,
      Host host,
      ServiceNames names,
      InstantSource clock) {
    this.containers = containers;
    this.node = node;
    this.host = host;
    this.names = names;
    this.clock = clock;
  }

  public List<Route> routes() {
    var routes = new ArrayList<>(supported());
    routes.addAll(new ArchiveRoutes(containers).routes());
    UNSUPPORTED.forEach(
        (operation, command) -> {
          var words = operation.split(" ", 2);
          routes.add(
              Route.of(
                  words[0],
                  words[1],
                  _ -> Response.error(501, "Skein does not support \"docker " + command + "\"")));
        });
    return routes;
  }

  private List<Route> supported() {
    return List.of(
        Route.of("GET", "/containers/json", this::list),
        Route.of("POST", "/containers/create", this::create),
        Route.of("POST", "/containers/prune", this::prune),
        Route.of("GET", "/containers/{id}/json", this::inspect),
        Route.of("GET", "/containers/{id}/logs", this::logs),
        Route.of("GET", "/containers/{id}/top", this::top),
        Route.of("GET", "/containers/{id}/stats", this::stats),
        Route.of("POST", "/containers/{id}/start", this::start),
        Route.of("POST", "/containers/{id}/stop", this::stop),
        Route.of("POST", "/containers/{id}/restart", this::restart),
        Route.of("POST", "/containers/{id}/kill", this::kill),
        Route.of("POST", "/containers/{id}/wait", this::await),
        Route.of("POST", "/containers/{id}/rename", this::rename),
        Route.of("POST", "/containers/{id}/update", this::update),
        Route.of("DELETE", "/containers/{id}", this::remove));
  }

  private Response list(Request request) throws StatusException {
    var filters = Queries.filters(request);
    int limit = requireNonNullElse(Queries.integer(request, "limit"), 0);
    var alsoStopped =
        request.flag("all")
            || limit > 0
            || filters.stream().anyMatch(filter -> filter.getName().equals("status"));
    var all = containers.all();
    var json = new JsonArray();
    all.stream()
        .filter(container -> alsoStopped || container.getState().getRunning())
        .filter(ContainerFilters.ofList(filters, all))
        .limit(limit > 0 ? limit : all.size())
        .forEach(container -> json.add(ContainerViews.summary(container, clock.instant())));
    return Response.json(json);
  }

  private Response inspect(Request request) throws StatusException {
    return Response.json(ProtoJson.toJson(containers.inspect(request)));
  }

  private Response create(Request request) throws StatusException {
    var platform = request.query("platform");
    if (platform != null && !platform.equals(Host.OS + "/" + Host.ARCHITECTURE)) {
      throw ApiException.badRequest("the platform " + platform + " is not this node's");
    }
    var config =
        AuditEntry.noted(
            ProtoJson.fromJson(request.json(), ContainerConfig.getDefaultInstance(), false));
    var id = containers.newId();
    var name = requireNonNullElse(request.query("name"), names.next() + "-" + id.substring(0, 4));
    containers
        .call()
        .create(
            ContainerInfo.newBuilder().setId(id).setName(slashed(name)).setConfig(config).build());
    var json = new JsonObject();
    json.addProperty("Id", id);
    json.add("Warnings", new JsonArray());
    return new Response.Json(201, json);
  }

  private static String slashed(String name) {
    return name.startsWith("/") ? name : "/" + name;
  }

  private Response rename(Request request) throws StatusException {
    var name = slashed(requireNonNullElse(request.query("name"), ""));
    containers
        .call()
        .rename(ContainerRename.newBuilder().setRef(request.parameter("id")).setName(name).build());
    return DONE;
  }

  private Response update(Request request) throws StatusException {
    var update = Queries.body(request, ContainerUpdate.getDefaultInstance());
    if (update.getRestartPolicy().getName().isEmpty()) {
      throw ApiException.badRequest("nothing to update: only the restart policy can change");
    }
    containers.call().update(update.toBuilder().setRef(request.parameter("id")).build());
    var json = new JsonObject();
    json.add("Warnings", new JsonArray());
    return Response.json(json);
  }

  private Response start(Request request) throws StatusException {
    var container = containers.inspect(request);
    if (container.getState().getRunning()) {
      return UNCHANGED;
    }
    containers.call().start(ref(container.getId()));
    return DONE;
  }

  private Response stop(Request request) throws StatusException {
    if (!containers.inspect(request).getState().getRunning()) {
      return UNCHANGED;
    }
    containers.call().stop(signal(request));
    return DONE;
  }

  private Response restart(Request request) throws StatusException {
    containers.call().restart(signal(request));
    return DONE;
  }

  private Response kill(Request request) throws StatusException {
    containers.call().kill(signal(request));
    return DONE;
  }

  private static ContainerSignal signal(Request request) {
    var signal =
        ContainerSignal.newBuilder()
            .setRef(request.parameter("id"))
            .setSignal(requireNonNullElse(request.query("signal"), ""));
    Optional.ofNullable(Queries.integer(request, "t")).ifPresent(signal::setSeconds);
    return signal.build();
  }

  private Response remove(Request request) throws StatusException {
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
    return DONE;
  }

  private Response prune(Request request) throws StatusException {
    var chosen = ContainerFilters.ofPrune(Queries.filters(request), clock.instant());
    var deleted = new JsonArray();
    for (var container : containers.all()) {
      if (!container.getState().getRunning()
          && chosen.test(container)
          && pruned(container.getId())) {
        deleted.add(container.getId());
      }
    }
    var json = new JsonObject();
    json.add("ContainersDeleted", deleted);
    json.addProperty("SpaceReclaimed", 0);
    return Response.json(json);
  }

  /// False if it was started or removed meanwhile.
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

  private Response await(Request request) throws StatusException, InterruptedException {
    var condition = requireNonNullElse(request.query("condition"), "not-running");
    var states =
        containers
            .call()
            .await(
                ContainerWait.newBuilder()
                    .setRef(request.parameter("id"))
                    .setCondition(condition)
                    .build());
    // The answer's head tells the client that it may start the container without missing its end.
    states.read();
    return new Response.Stream(
        "application/json",
        sink -> {
          var json = new JsonObject();
          json.addProperty("StatusCode", states.read().getExitCode());
          sink.write((json + "\n").getBytes(UTF_8));
        });
  }

  private Response logs(Request request) throws StatusException {
    var options = LogStream.options(request);
    var container = containers.inspect(request);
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

  private Response top(Request request) throws StatusException {
    var arguments = request.query("ps_args");
    if (arguments != null && !arguments.equals("-ef")) {
      throw ApiException.badRequest("options of ps are not supported: leave out " + arguments);
    }
    return Response.json(ProtoJson.toJson(containers.call().top(ref(request.parameter("id")))));
  }

  private Response stats(Request request) throws StatusException {
    var container = containers.inspect(request);
    var once = request.query("stream") != null && !request.flag("stream");
    var memory = node.description().getResources().getMemoryBytes();
    return new Response.Stream(
        "application/json",
        sink -> {
          var gone = new CountDownLatch(1);
          Context.current().addListener(_ -> gone.countDown(), Runnable::run);
          var before = ContainerStats.getDefaultInstance();
          for (var now = sample(container); now != null; now = sample(container)) {
            // The use of the processor takes two samples.
            if (!once || before.hasRead() || request.flag("one-shot")) {
              var json = ContainerViews.stats(container, before, now, host.processors(), memory);
              sink.write((json + "\n").getBytes(UTF_8));
              if (once) {
                return;
              }
            }
            before = now;
            if (gone.await(STATS_PERIOD.toNanos(), TimeUnit.NANOSECONDS)) {
              return;
            }
          }
        });
  }

  /// Null once the container is removed.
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
