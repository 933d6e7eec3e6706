package dev.skein.api.endpoint.dashboard;

import static dev.skein.api.http.ApiException.badRequest;
import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.AccessLevel.DEPLOY;
import static dev.skein.api.operation.Operation.operation;

import com.google.protobuf.Message;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.endpoint.image.PlaceholderImage;
import dev.skein.api.endpoint.image.RegistryEndpoints;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.ErrorResponses;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.model.image.FailedLookup;
import dev.skein.model.image.ImageName;
import dev.skein.model.image.PullPolicy;
import dev.skein.model.service.Mode;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.ChangeResult;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.EditServiceRequest;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeChange;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.ServiceChange;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.UpdateNodeRequest;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.Version;
import dev.skein.state.StoredImages;
import io.grpc.Status;
import io.grpc.StatusException;
import java.util.List;

/// Changes single settings of a service or a node: reads its spec, edits it and writes it back.
public record SpecPatchEndpoints(ControlClient control, RegistryEndpoints registry) {
  private static final int ATTEMPTS_MAX = 20;

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("POST /skein/v1/services/{id}/change?version", "service.change", DEPLOY)
            .takes(ServiceChange.class)
            .answers(ChangeResult.class, this::changeService),
        operation("POST /skein/v1/services/{id}/edit", "service.edit", DEPLOY)
            .takes(EditServiceRequest.class)
            .answers(DeployStackResponse.class, this::editService),
        operation("POST /skein/v1/nodes/{id}/change?version", "node.change", ADMIN)
            .takes(NodeChange.class)
            .answers(ChangeResult.class, request -> inSequence(request, this::changeNode)));
  }

  private DeployStackResponse editService(ApiRequest<EditServiceRequest> request)
      throws StatusException, InterruptedException {
    var asked = request.body().toBuilder().setRef(request.parameter("id"));
    var lookup = ChangeResult.newBuilder();
    if (asked.hasImage()) {
      var service = control.get(ObjectKind.OBJECT_KIND_SERVICE, asked.getRef()).getObject();
      var spec = service.getService().getSpec().toBuilder();
      setImage(spec, asked.getImage(), request, lookup);
      var task = spec.getTaskTemplate();
      asked.setImage(task.getContainerSpec().getImage());
      asked.clearPlatforms().addAllPlatforms(task.getPlacement().getPlatformsList());
    }
    var answer = control.call().editService(asked.build());
    request.answerAt(answer.getIndex());
    return answer.toBuilder().addAllWarnings(lookup.getWarningsList()).build();
  }

  private ChangeResult changeService(ApiRequest<ServiceChange> request) throws Exception {
    var change = request.body();
    var edits = change.hasReplicas() || change.hasImage() || change.getRestart();
    if (edits == change.getRollBack()) {
      throw badRequest("give either RollBack, or some of Replicas, Image and Restart");
    }
    if (edits) {
      return inSequence(request, this::update);
    }
    try {
      return update(request);
    } catch (StatusException e) {
      if (e.getStatus().getCode() != Status.Code.ABORTED) {
        throw e;
      }
      // Another attempt would undo an update that the user has not seen.
      throw outdated();
    }
  }

  private static ApiException outdated() {
    return new ApiException(
        409,
        "the settings have changed since they were shown, so nothing was done: look at them again");
  }

  private ChangeResult update(ApiRequest<ServiceChange> request)
      throws StatusException, InterruptedException {
    var change = request.body();
    var service =
        control
            .get(ObjectKind.OBJECT_KIND_SERVICE, request.parameter("id"))
            .getObject()
            .getService();
    var result = ChangeResult.newBuilder();
    var spec = service.getSpec().toBuilder();
    if (change.hasReplicas()) {
      scale(spec, change.getReplicas());
    }
    if (change.hasImage()) {
      setImage(spec, change.getImage(), request, result);
    }
    if (change.getRestart()) {
      spec.getTaskTemplateBuilder().setForceUpdate(spec.getTaskTemplate().getForceUpdate() + 1);
    }
    var update =
        UpdateServiceRequest.newBuilder()
            .setRef(service.getId())
            .setVersion(version(request, "service", service.getVersion()))
            .setSpec(PlaceholderImage.normalized(spec.build()))
            .setRollback(change.getRollBack())
            .setRegistryAuth(RegistryEndpoints.auth(request));
    var updated = control.call().updateService(update.build());
    request.answerAt(updated.getVersion().getIndex());
    return result.addAllWarnings(updated.getWarningsList()).build();
  }

  private static void scale(ServiceSpec.Builder spec, long replicas) {
    switch (Mode.of(spec.build())) {
      case REPLICATED -> spec.getModeBuilder().getReplicatedBuilder().setReplicas(replicas);
      case REPLICATED_JOB ->
          spec.getModeBuilder().getReplicatedJobBuilder().setTotalCompletions(replicas);
      case GLOBAL, GLOBAL_JOB ->
          throw badRequest(
              spec.getName() + ": scale can only be used with replicated or replicated-job mode");
    }
  }

  /// Pins the image to its digest. If the lookup fails, warns, and keeps the running digest of the
  /// same tag or else leaves the tag alone.
  private void setImage(
      ServiceSpec.Builder spec, String image, ApiRequest<?> request, ChangeResult.Builder result)
      throws InterruptedException {
    var running = spec.getTaskTemplate();
    var task = spec.getTaskTemplateBuilder();
    task.getContainerSpecBuilder().setImage(image);
    // Admission says what is wrong with a name.
    if (!RuntimeKind.of(running).hasImage() || !ImageName.isValid(image)) {
      return;
    }
    if (task.hasPlacement()) {
      task.getPlacementBuilder().clearPlatforms();
    }
    if (PullPolicy.isNever(running)
        && StoredImages.find(registry.cluster().newest(), ImageName.parse(image)) == null) {
      return;
    }
    try {
      var found = registry.resolve(image, RegistryEndpoints.auth(request));
      task.getContainerSpecBuilder()
          .setImage(ImageName.parse(image).withDigest(found.getDigest()).familiar());
      task.getPlacementBuilder().addAllPlatforms(found.getPlatformsList());
    } catch (StatusException e) {
      var failure = new FailedLookup(image, ErrorResponses.message(e.getStatus()));
      var pinned = running.getContainerSpec().getImage();
      if (FailedLookup.isTagOf(image, pinned)) {
        spec.setTaskTemplate(running);
        result.addWarnings(failure.keeps(spec.getName(), pinned));
      } else {
        result.addWarnings(failure.warning());
      }
    }
  }

  private ChangeResult changeNode(ApiRequest<NodeChange> request) throws StatusException {
    var change = request.body();
    if (change.equals(NodeChange.getDefaultInstance())) {
      throw badRequest("give some of Availability, Role, AddLabels and RemoveLabels");
    }
    var node =
        control.get(ObjectKind.OBJECT_KIND_NODE, request.parameter("id")).getObject().getNode();
    var spec = node.getSpec().toBuilder();
    if (change.getAvailabilityValue() != 0) {
      spec.setAvailabilityValue(change.getAvailabilityValue());
    }
    if (change.getMoveVolumes()) {
      if (spec.getAvailability() != NodeAvailability.NODE_AVAILABILITY_DRAIN) {
        throw badRequest("MoveVolumes is for a drain: set Availability to drain");
      }
      spec.setMoveVolumes(true);
    }
    if (change.getRoleValue() != 0) {
      spec.setRoleValue(change.getRoleValue());
    }
    for (var key : change.getRemoveLabelsList()) {
      if (!node.getSpec().containsLabels(key)) {
        throw badRequest("key " + key + " doesn't exist in node's labels");
      }
      spec.removeLabels(key);
    }
    spec.putAllLabels(change.getAddLabelsMap());
    var update =
        UpdateNodeRequest.newBuilder()
            .setRef(node.getId())
            .setVersion(version(request, "node", node.getVersion()))
            .setSpec(spec);
    var updated = control.call().updateNode(update.build());
    request.answerAt(updated.getVersion().getIndex());
    return ChangeResult.newBuilder().addAllWarnings(updated.getWarningsList()).build();
  }

  /// Returns the version that the caller has seen, or else the one that was just read.
  private static Version version(ApiRequest<?> request, String kind, Version read) {
    return request.query("version") == null ? read : request.objectVersion(kind);
  }

  /// Retries if somebody else has changed the object between reading and writing, unless the
  /// request is for a certain version.
  private static <Q extends Message> ChangeResult inSequence(
      ApiRequest<Q> request, Operation.Handler<Q, ChangeResult> change) throws Exception {
    for (var attempt = 1; ; attempt++) {
      try {
        return change.handle(request);
      } catch (StatusException e) {
        if (e.getStatus().getCode() != Status.Code.ABORTED || attempt == ATTEMPTS_MAX) {
          throw e;
        }
        if (request.query("version") != null) {
          throw outdated();
        }
      }
    }
  }
}
