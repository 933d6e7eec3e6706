package dev.skein.api.endpoint.service;

import static dev.skein.api.http.ApiException.badRequest;
import static dev.skein.api.operation.AccessLevel.DEPLOY;
import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import com.google.gson.JsonObject;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.backend.ServiceNameGenerator;
import dev.skein.api.endpoint.image.PlaceholderImage;
import dev.skein.api.endpoint.image.RecentLookupFailures;
import dev.skein.api.endpoint.image.RegistryEndpoints;
import dev.skein.api.endpoint.log.LogStream;
import dev.skein.api.http.Response;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.AuditMode;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.Quirk;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.api.operation.WarningsReply;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.image.FailedLookup;
import dev.skein.model.service.SpecDefaults;
import dev.skein.proto.v1.ConvergenceRequest;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.CreateServiceResponse;
import dev.skein.proto.v1.CreatedService;
import dev.skein.proto.v1.ExplainServiceRequest;
import dev.skein.proto.v1.ExplainServiceResponse;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.UpdateState;
import dev.skein.proto.v1.UpdateWarnings;
import io.grpc.Status;
import io.grpc.StatusException;
import java.util.List;

/// `/services`: the swarm's services.
public record ServiceEndpoints(
    ControlClient control,
    LocalNode node,
    ServiceNameGenerator names,
    RecentLookupFailures failedLookups) {
  /// The number of generated names to try, as some may be taken.
  private static final int MAX_NAME_ATTEMPTS = 5;

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /services?filters&status", "service.list", VIEW)
            .forDocker(Quirk.SHOWS_DISCOVERY_ADDRESSES)
            .answers(
                ReplyFormat.views(Service.class), new ServiceListEndpoint(control, node)::handle),
        operation("POST /services/create", "service.create", DEPLOY)
            .takes(ServiceSpec.class, ServiceEndpoints::spec)
            .forDocker(Quirk.IGNORES_UNKNOWN_FIELDS)
            .answers(ReplyFormat.created(CreatedService.class), this::create),
        operation("GET /services/{id}?insertDefaults", "service.inspect", VIEW)
            .forDocker(Quirk.SHOWS_DISCOVERY_ADDRESSES, Quirk.PAUSES_FAILED_JOBS)
            .answers(ReplyFormat.view(Service.class), this::inspect),
        operation(
                "POST /services/{id}/update?version&rollback&moveVolumes", "service.update", DEPLOY)
            .takes(ServiceSpec.class, ServiceEndpoints::spec)
            .forDocker(Quirk.IGNORES_UNKNOWN_FIELDS, Quirk.KEEPS_OWN_FIELDS)
            .answers(UpdateWarnings.class, this::update),
        operation("POST /skein/v1/services/{id}/preview?moveVolumes", "service.preview", DEPLOY)
            .takes(ServiceSpec.class, ServiceEndpoints::spec)
            .audited(AuditMode.NEVER)
            .answers(UpdateWarnings.class, this::preview),
        operation("POST /skein/v1/services/{id}/promote?version", "service.promote", DEPLOY)
            .answers(
                UpdateWarnings.class, request -> send(request, change(request).setPromote(true))),
        operation("POST /skein/v1/services/{id}/abandon?slot", "service.abandon", DEPLOY)
            .answers(UpdateWarnings.class, this::abandon),
        operation("DELETE /services/{id}", "service.remove", DEPLOY)
            .answers(ReplyFormat.view(UpdateWarnings.class), this::remove),
        operation("GET /skein/v1/services/{id}/explain", "service.explain", VIEW)
            .answers(ExplainServiceResponse.class, request -> explain(request.parameter("id"))),
        new LogStream(control)
            .declared(ObjectKind.OBJECT_KIND_SERVICE, "/services/{id}/logs", "service.logs"),
        new LogStream(control).search());
  }

  private Response inspect(ApiRequest<?> request) throws StatusException, InterruptedException {
    var found = control.get(ObjectKind.OBJECT_KIND_SERVICE, request.parameter("id"));
    var service =
        new ServiceDiscovery(request, control, node).service(found.getObject().getService());
    if (request.has(Quirk.PAUSES_FAILED_JOBS)
        && service.hasJobStatus()
        && (!service.getJobStatus().getWaiting() || service.getJobStatus().hasTimedOut())) {
      service = pausedIfFailed(service);
    }
    if (request.has(Quirk.PAUSES_FAILED_JOBS) && hasRemovedNode(service)) {
      service = pausedIfLost(service);
    }
    if (request.flag("insertDefaults")) {
      service = service.toBuilder().setSpec(SpecDefaults.inserted(service.getSpec())).build();
    }
    return Response.json(DockerViews.service(service, null)).at(found.getIndex());
  }

  private ExplainServiceResponse explain(String ref) throws StatusException {
    return control.call().explainService(ExplainServiceRequest.newBuilder().setRef(ref).build());
  }

  /// Docker's client waits until all of a job's tasks have completed, and gives up only on a paused
  /// update. So a run that has ended short of that is shown as a paused update.
  private Service pausedIfFailed(Service job) throws StatusException {
    var run = explain(job.getId());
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

  private boolean hasRemovedNode(Service service) {
    var replica = node.replica();
    var cluster = replica == null ? null : replica.cluster();
    return cluster != null
        && cluster.getRemovedNodesList().stream()
            .flatMap(removed -> removed.getVolumeClaimsList().stream())
            .anyMatch(claim -> claim.getService().equals(service.getSpec().getName()));
  }

  /// Docker's client would also wait for ever for a replica whose node was removed.
  private Service pausedIfLost(Service service) throws StatusException {
    var found =
        control
            .call()
            .getConvergence(ConvergenceRequest.newBuilder().setRef(service.getId()).build());
    var shown = service.toBuilder();
    if (found.getWaitsForRemovedNode()) {
      shown
          .getUpdateStatusBuilder()
          .setState(UpdateState.UPDATE_STATE_PAUSED)
          .setStartedAt(service.getUpdatedAt())
          .setMessage(found.getMessage());
    }
    return shown.build();
  }

  private CreatedService create(ApiRequest<ServiceSpec> request) throws StatusException {
    var asked =
        CreateServiceRequest.newBuilder()
            .setSpec(request.body())
            .setRegistryAuth(RegistryEndpoints.auth(request));
    var created =
        asked.getSpec().getName().isEmpty()
            ? createWithGeneratedName(asked)
            : control.call().createService(asked.build());
    request.answerAt(created.getIndex());
    return CreatedService.newBuilder()
        .setId(created.getId())
        .setName(asked.getSpec().getName())
        .addAllWarnings(created.getWarningsList())
        .build();
  }

  private CreateServiceResponse createWithGeneratedName(CreateServiceRequest.Builder named)
      throws StatusException {
    for (var attempt = 1; ; attempt++) {
      named.getSpecBuilder().setName(names.next());
      try {
        return control.call().createService(named.build());
      } catch (StatusException e) {
        if (e.getStatus().getCode() != Status.Code.ALREADY_EXISTS || attempt == MAX_NAME_ATTEMPTS) {
          throw e;
        }
      }
    }
  }

  private UpdateWarnings update(ApiRequest<ServiceSpec> request)
      throws StatusException, InterruptedException {
    var update =
        change(request)
            .setMoveVolumes(movesVolumes(request))
            .setRegistryAuth(RegistryEndpoints.auth(request))
            .setKeepBeyondDocker(request.has(Quirk.KEEPS_OWN_FIELDS));
    var rollback = request.query("rollback");
    var warnings = UpdateWarnings.newBuilder();
    if (rollback == null || rollback.equals("none")) {
      update.setSpec(withKeptDigest(request, warnings));
    } else if (rollback.equals("previous")) {
      update.setRollback(true);
    } else {
      throw badRequest("invalid 'rollback' value '" + rollback + "', expected previous or none");
    }
    return warnings.mergeFrom(send(request, update)).build();
  }

  /// Returns the request's spec, with the running digest if Docker's client has just failed to look
  /// up the same tag. Skein's client keeps the digest itself.
  private ServiceSpec withKeptDigest(
      ApiRequest<ServiceSpec> request, UpdateWarnings.Builder warnings)
      throws StatusException, InterruptedException {
    var image = request.body().getTaskTemplate().getContainerSpec().getImage();
    var failure = request.has(Quirk.KEEPS_OWN_FIELDS) ? failedLookups.take(image) : null;
    if (failure == null) {
      return request.body();
    }
    var found = control.get(ObjectKind.OBJECT_KIND_SERVICE, request.parameter("id"));
    var running = found.getObject().getService().getSpec();
    var pinned = running.getTaskTemplate().getContainerSpec().getImage();
    if (!FailedLookup.isTagOf(image, pinned)) {
      return request.body();
    }
    warnings.addWarnings(failure.keeps(running.getName(), pinned));
    var kept = request.body().toBuilder();
    var task = kept.getTaskTemplateBuilder();
    task.getContainerSpecBuilder().setImage(pinned);
    var platforms = running.getTaskTemplate().getPlacement().getPlatformsList();
    if (task.getPlacement().getPlatformsCount() == 0 && !platforms.isEmpty()) {
      task.getPlacementBuilder().addAllPlatforms(platforms);
    }
    return kept.build();
  }

  private UpdateWarnings preview(ApiRequest<ServiceSpec> request) throws StatusException {
    var update =
        UpdateServiceRequest.newBuilder()
            .setRef(request.parameter("id"))
            .setSpec(request.body())
            .setMoveVolumes(movesVolumes(request))
            .setRegistryAuth(RegistryEndpoints.auth(request));
    var warnings = control.call().previewServiceUpdate(update.build()).getWarningsList();
    return UpdateWarnings.newBuilder().addAllWarnings(warnings).build();
  }

  private boolean movesVolumes(ApiRequest<?> request) {
    var moves = request.flag("moveVolumes");
    if (moves) {
      requireUpgradedManagers("--move-volumes");
    }
    return moves;
  }

  private UpdateWarnings abandon(ApiRequest<?> request) throws StatusException {
    var slot = request.count("slot");
    if (slot == null) {
      throw badRequest("name the replica with the parameter 'slot'");
    }
    requireUpgradedManagers("volume abandon");
    var update = UpdateServiceRequest.newBuilder().setRef(request.parameter("id"));
    return send(request, update.addAbandonSlots(slot));
  }

  /// A leader of the previous release would ignore the request's new fields.
  private void requireUpgradedManagers(String feature) {
    var replica = node.replica();
    var cluster = replica == null ? null : replica.cluster();
    if (cluster != null && FeatureLevels.level(cluster) < Feature.FEATURE_SAFE_DEFAULTS_VALUE) {
      throw badRequest("not all managers support " + feature + " yet: finish the upgrade first");
    }
  }

  private static UpdateServiceRequest.Builder change(ApiRequest<?> request) {
    return UpdateServiceRequest.newBuilder()
        .setRef(request.parameter("id"))
        .setVersion(request.objectVersion("service"));
  }

  private UpdateWarnings send(ApiRequest<?> request, UpdateServiceRequest.Builder update)
      throws StatusException {
    var updated = control.call().updateService(update.build());
    request.answerAt(updated.getVersion().getIndex());
    return UpdateWarnings.newBuilder().addAllWarnings(updated.getWarningsList()).build();
  }

  private static ServiceSpec spec(ApiRequest<?> request) {
    var json = request.json();
    // Older clients name the networks here. As in Docker, those of the task template win.
    var beside = new JsonObject();
    for (var name : List.copyOf(json.keySet())) {
      if (name.equalsIgnoreCase("Networks")) {
        beside.add(name, json.remove(name));
      }
    }
    var networks = request.parse(beside, TaskSpec.class);
    var read = request.parse(json, ServiceSpec.class);
    if (read.getTaskTemplate().getNetworksCount() == 0 && networks.getNetworksCount() > 0) {
      read = read.toBuilder().mergeTaskTemplate(networks).build();
    }
    return PlaceholderImage.normalized(read);
  }

  private Response remove(ApiRequest<?> request) throws StatusException {
    var removal = RemoveServiceRequest.newBuilder().setRef(request.parameter("id"));
    var removed = control.call().removeService(removal.build());
    return WarningsReply.of(removed.getWarningsList()).at(removed.getIndex());
  }
}
