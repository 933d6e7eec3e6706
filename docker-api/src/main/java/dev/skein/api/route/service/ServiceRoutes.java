package dev.skein.api.route.service;

import static dev.skein.api.http.ApiException.badRequest;

import com.google.gson.JsonArray;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.backend.ServiceNames;
import dev.skein.api.http.Request;
import dev.skein.api.http.Response;
import dev.skein.api.http.Route;
import dev.skein.api.json.ProtoJson;
import dev.skein.api.operation.AuditEntry;
import dev.skein.api.operation.Queries;
import dev.skein.api.route.image.ProcessImage;
import dev.skein.api.route.image.RegistryRoutes;
import dev.skein.api.route.log.LogStream;
import dev.skein.model.Defaults;
import dev.skein.model.Mode;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.CreateServiceResponse;
import dev.skein.proto.v1.ExplainServiceRequest;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.UpdateState;
import io.grpc.Status;
import io.grpc.StatusException;
import java.util.List;

/// `/services`: the swarm's services.
public final class ServiceRoutes {
  /// Generated names to try, as some may be taken.
  private static final int MAX_NAME_ATTEMPTS = 5;

  private final ControlClient control;
  private final LocalNode node;
  private final ServiceNames names;

  public ServiceRoutes(ControlClient control, LocalNode node, ServiceNames names) {
    this.control = control;
    this.node = node;
    this.names = names;
  }

  public List<Route> routes() {
    var logs = new LogStream(control, ObjectKind.OBJECT_KIND_SERVICE);
    return List.of(
        Route.of("GET", "/services", this::list),
        Route.of("POST", "/services/create", this::create),
        Route.of("GET", "/services/{id}", this::inspect),
        Route.of("POST", "/services/{id}/update", this::update),
        Route.of("POST", "/skein/v1/services/{id}/promote", this::promote),
        Route.of("DELETE", "/services/{id}", this::remove),
        Route.of("GET", "/services/{id}/logs", logs::handle));
  }

  private Response list(Request request) throws StatusException, InterruptedException {
    var withStatus = request.flag("status");
    var found = control.list(ObjectKind.OBJECT_KIND_SERVICE, Queries.filters(request), withStatus);
    var discovery = new Discovery(request, control, node);
    var services = new JsonArray();
    for (var i = 0; i < found.getObjectsCount(); i++) {
      services.add(
          Views.service(
              discovery.service(found.getObjects(i).getService()),
              withStatus ? found.getServiceStatuses(i) : null));
    }
    return Response.json(services).at(found.getIndex());
  }

  private Response inspect(Request request) throws StatusException, InterruptedException {
    var found = control.get(ObjectKind.OBJECT_KIND_SERVICE, request.parameter("id"));
    var service = new Discovery(request, control, node).service(found.getObject().getService());
    if (request.isDockers() && service.hasJobStatus() && !service.getJobStatus().getWaiting()) {
      service = pausedIfFailed(service);
    }
    if (request.flag("insertDefaults")) {
      service = service.toBuilder().setSpec(SpecDefaults.inserted(service.getSpec())).build();
    }
    return Response.json(Views.service(service, null)).at(found.getIndex());
  }

  /// Docker's client waits until all of a job's tasks have completed, and gives up only on a paused
  /// update. So a run that has ended short of that is shown as one.
  private Service pausedIfFailed(Service job) throws StatusException {
    var run =
        control
            .call()
            .explainService(ExplainServiceRequest.newBuilder().setRef(job.getId()).build());
    if (!run.getSettled() || run.getAchievedTasks() >= run.getWantedTasks()) {
      return job;
    }
    var shown = job.toBuilder();
    shown
        .getUpdateStatusBuilder()
        .setState(UpdateState.UPDATE_STATE_PAUSED)
        .setStartedAt(job.getJobStatus().getLastExecution())
        .setMessage(
            "the job has failed: %d of %d tasks have completed, and no more will run; see \"docker service ps --no-trunc %s\""
                .formatted(run.getAchievedTasks(), run.getWantedTasks(), job.getSpec().getName()));
    return shown.build();
  }

  private Response create(Request request) throws StatusException {
    var spec = spec(request);
    var asked =
        CreateServiceRequest.newBuilder()
            .setSpec(spec)
            .setRegistryAuth(RegistryRoutes.auth(request));
    var created =
        spec.getName().isEmpty()
            ? createWithGeneratedName(asked)
            : control.call().createService(asked.build());
    var json = new JsonObject();
    json.addProperty("ID", created.getId());
    addWarnings(json, created.getWarningsList());
    return new Response.Json(201, json).at(created.getIndex());
  }

  private CreateServiceResponse createWithGeneratedName(CreateServiceRequest.Builder named)
      throws StatusException {
    for (var attempt = 1; ; attempt++) {
      named.getSpecBuilder().setName(names.next());
      AuditEntry.noted(named.getSpec());
      try {
        return control.call().createService(named.build());
      } catch (StatusException e) {
        if (e.getStatus().getCode() != Status.Code.ALREADY_EXISTS || attempt == MAX_NAME_ATTEMPTS) {
          throw e;
        }
      }
    }
  }

  private Response update(Request request) throws StatusException {
    var update =
        UpdateServiceRequest.newBuilder()
            .setRef(request.parameter("id"))
            .setVersion(Queries.version(request, "service"))
            .setRegistryAuth(RegistryRoutes.auth(request))
            .setKeepBeyondDocker(request.isDockers());
    var rollback = request.query("rollback");
    if (rollback == null || rollback.equals("none")) {
      update.setSpec(spec(request));
    } else if (rollback.equals("previous")) {
      update.setRollback(true);
    } else {
      throw badRequest("invalid 'rollback' value '" + rollback + "', expected previous or none");
    }
    return send(update);
  }

  private Response promote(Request request) throws StatusException {
    return send(
        UpdateServiceRequest.newBuilder()
            .setRef(request.parameter("id"))
            .setVersion(Queries.version(request, "service"))
            .setPromote(true));
  }

  private Response send(UpdateServiceRequest.Builder update) throws StatusException {
    var updated = control.call().updateService(update.build());
    var json = new JsonObject();
    addWarnings(json, updated.getWarningsList());
    return Response.json(json).at(updated.getVersion().getIndex());
  }

  private static ServiceSpec spec(Request request) {
    var json = request.json();
    // Older clients name the networks here. As in Docker, those of the task template win.
    var beside = new JsonObject();
    for (var name : List.copyOf(json.keySet())) {
      if (name.equalsIgnoreCase("Networks")) {
        beside.add(name, json.remove(name));
      }
    }
    var networks = ProtoJson.fromJson(beside, TaskSpec.getDefaultInstance(), request.isDockers());
    var read = ProtoJson.fromJson(json, ServiceSpec.getDefaultInstance(), request.isDockers());
    if (read.getTaskTemplate().getNetworksCount() == 0 && networks.getNetworksCount() > 0) {
      read = read.toBuilder().mergeTaskTemplate(networks).build();
    }
    AuditEntry.noted(read);
    var spec = ProcessImage.normalized(read);
    return AuditEntry.noted(counted(spec));
  }

  /// Fills in replica and completion counts: Docker stores them, and its clients read them without
  /// a check.
  private static ServiceSpec counted(ServiceSpec spec) {
    var counted = spec.toBuilder();
    switch (Mode.of(spec)) {
      case REPLICATED ->
          counted.getModeBuilder().getReplicatedBuilder().setReplicas(Defaults.replicas(spec));
      case REPLICATED_JOB -> {
        var job = counted.getModeBuilder().getReplicatedJobBuilder();
        job.setTotalCompletions(Defaults.totalCompletions(spec));
        if (Defaults.maxConcurrent(spec) > 0) {
          job.setMaxConcurrent(Defaults.maxConcurrent(spec));
        } else if (job.getTotalCompletions() == 0) {
          // A stack file's `replicas: 0` sets both. The job must run when it is scaled.
          job.clearMaxConcurrent();
        }
      }
      case GLOBAL, GLOBAL_JOB -> {}
    }
    return counted.build();
  }

  private Response remove(Request request) throws StatusException {
    var removal = RemoveServiceRequest.newBuilder().setRef(request.parameter("id"));
    var removed = control.call().removeService(removal.build());
    return new Response.Empty(200).at(removed.getIndex());
  }

  /// Writes null without warnings, as Docker does.
  public static void addWarnings(JsonObject json, List<String> warnings) {
    var array = new JsonArray();
    warnings.forEach(array::add);
    json.add("Warnings", warnings.isEmpty() ? JsonNull.INSTANCE : array);
  }
}
