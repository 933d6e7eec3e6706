package dev.skein.api.endpoint.volume;

import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.AccessLevel.DEPLOY;
import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.proto.v1.BindQuery;
import dev.skein.proto.v1.BindReport;
import dev.skein.proto.v1.CheckpointList;
import dev.skein.proto.v1.CheckpointVolumeRequest;
import dev.skein.proto.v1.ClusterVolumeList;
import dev.skein.proto.v1.ClusterVolumeQuery;
import dev.skein.proto.v1.ClusterVolumesGrpc;
import dev.skein.proto.v1.ClusterVolumesGrpc.ClusterVolumesBlockingV2Stub;
import dev.skein.proto.v1.DiscardVolumeRequest;
import dev.skein.proto.v1.FailoverVolumeRequest;
import dev.skein.proto.v1.MigrateTaskRequest;
import dev.skein.proto.v1.MoveVolumeRequest;
import dev.skein.proto.v1.NodeVolumeRef;
import dev.skein.proto.v1.RecoverVolumeRequest;
import dev.skein.proto.v1.RenameVolumeRequest;
import dev.skein.proto.v1.RenamedVolume;
import dev.skein.proto.v1.RevertVolumeRequest;
import dev.skein.proto.v1.Volume;
import dev.skein.proto.v1.VolumeJobList;
import dev.skein.proto.v1.VolumeJobQuery;
import io.grpc.StatusException;
import java.util.List;
import java.util.concurrent.TimeUnit;

/// `/skein/v1/volumes` and `/skein/v1/volume-jobs`: the volumes of all nodes, their moves, and the
/// migrations of tasks.
public record ClusterVolumeEndpoints(ControlClient control) {
  /// This timeout exceeds the leader's wait for a node that measures or deletes many files.
  private static final int PATIENCE_MINUTES = 12;

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /skein/v1/volumes?name&node", "volume.list-cluster", VIEW)
            .answers(ClusterVolumeList.class, request -> leader().list(query(request))),
        operation("GET /skein/v1/nodes/{node}/volumes/{name}", "volume.inspect-cluster", ADMIN)
            .answers(Volume.class, request -> leader().inspect(volume(request).build())),
        operation(
                "DELETE /skein/v1/nodes/{node}/volumes/{name}?force&ignoreServices",
                "volume.remove-cluster",
                ADMIN)
            .answersEmpty(204, this::remove),
        operation("POST /skein/v1/volumes/{name}/rename", "volume.rename", DEPLOY)
            .takes(RenameVolumeRequest.class)
            .answers(RenamedVolume.class, this::rename),
        operation("POST /skein/v1/volumes/{name}/move", "volume.move", ADMIN)
            .takes(MoveVolumeRequest.class)
            .answers(VolumeJobList.class, this::move),
        operation("POST /skein/v1/volumes/{name}/failover", "volume.failover", ADMIN)
            .takes(FailoverVolumeRequest.class)
            .answers(VolumeJobList.class, this::failover),
        operation("POST /skein/v1/volumes/{name}/checkpoint", "volume.checkpoint", ADMIN)
            .takes(CheckpointVolumeRequest.class)
            .answers(VolumeJobList.class, this::checkpoint),
        operation("GET /skein/v1/volume-checkpoints?name&node", "volume-checkpoint.list", VIEW)
            .answers(CheckpointList.class, request -> leader().listCheckpoints(query(request))),
        operation("POST /skein/v1/volumes/{name}/revert", "volume.revert", ADMIN)
            .takes(RevertVolumeRequest.class)
            .answers(VolumeJobList.class, this::revert),
        operation("POST /skein/v1/tasks/{id}/migrate", "task.migrate", ADMIN)
            .takes(MigrateTaskRequest.class)
            .answers(VolumeJobList.class, this::migrate),
        operation("GET /skein/v1/volume-jobs", "volume-job.list", VIEW)
            .answers(
                VolumeJobList.class, _ -> leader().listJobs(VolumeJobQuery.getDefaultInstance())),
        operation("GET /skein/v1/volume-jobs/{id}", "volume-job.inspect", VIEW)
            .answers(VolumeJobList.class, request -> leader().listJobs(job(request))),
        operation("POST /skein/v1/volume-jobs/{id}/cancel", "volume-job.cancel", DEPLOY)
            .answers(VolumeJobList.class, request -> leader().cancelJob(job(request))),
        operation("POST /skein/v1/stacks/{name}/binds", "stack.binds", DEPLOY)
            .takes(BindQuery.class)
            .answers(BindReport.class, this::binds),
        operation("DELETE /skein/v1/nodes/{node}/retired-volumes/{id}", "volume.discard", ADMIN)
            .answersEmpty(204, this::discard),
        operation(
                "POST /skein/v1/nodes/{node}/retired-volumes/{id}/recover?name&volume",
                "volume.recover",
                ADMIN)
            .answersEmpty(204, this::recover));
  }

  private static ClusterVolumeQuery query(ApiRequest<?> request) {
    return ClusterVolumeQuery.newBuilder()
        .setName(request.query("name", ""))
        .setNode(request.query("node", ""))
        .build();
  }

  private static NodeVolumeRef.Builder volume(ApiRequest<?> request) {
    return NodeVolumeRef.newBuilder()
        .setNode(request.parameter("node"))
        .setName(request.parameter("name"));
  }

  private void remove(ApiRequest<?> request) throws StatusException {
    var ref =
        volume(request)
            .setForce(request.flag("force"))
            .setIgnoreServices(request.flag("ignoreServices"));
    var _ = patientLeader().remove(ref.build());
  }

  private VolumeJobList checkpoint(ApiRequest<CheckpointVolumeRequest> request)
      throws StatusException {
    return leader()
        .checkpoint(request.body().toBuilder().setName(request.parameter("name")).build());
  }

  private VolumeJobList revert(ApiRequest<RevertVolumeRequest> request) throws StatusException {
    return leader().revert(request.body().toBuilder().setName(request.parameter("name")).build());
  }

  private RenamedVolume rename(ApiRequest<RenameVolumeRequest> request) throws StatusException {
    var asked = request.body().toBuilder().setName(request.parameter("name")).build();
    return patientLeader().rename(asked);
  }

  private VolumeJobList move(ApiRequest<MoveVolumeRequest> request) throws StatusException {
    var asked = request.body().toBuilder().setName(request.parameter("name")).build();
    return patientLeader().move(asked);
  }

  private VolumeJobList failover(ApiRequest<FailoverVolumeRequest> request) throws StatusException {
    return leader().failover(request.body().toBuilder().setName(request.parameter("name")).build());
  }

  private VolumeJobList migrate(ApiRequest<MigrateTaskRequest> request) throws StatusException {
    var asked = request.body().toBuilder().setTask(request.parameter("id")).build();
    return patientLeader().migrate(asked);
  }

  private BindReport binds(ApiRequest<BindQuery> request) throws StatusException {
    var asked = request.body().toBuilder().setName(request.parameter("name")).build();
    return patientLeader().queryBinds(asked);
  }

  private void discard(ApiRequest<?> request) throws StatusException {
    var asked =
        DiscardVolumeRequest.newBuilder()
            .setNode(request.parameter("node"))
            .setId(request.parameter("id"));
    var _ = patientLeader().discard(asked.build());
  }

  private void recover(ApiRequest<?> request) throws StatusException {
    var asked =
        RecoverVolumeRequest.newBuilder()
            .setNode(request.parameter("node"))
            .setId(request.parameter("id"))
            .setName(request.query("name", ""))
            .setVolume(request.query("volume", ""));
    var _ = patientLeader().recover(asked.build());
  }

  private static VolumeJobQuery job(ApiRequest<?> request) {
    return VolumeJobQuery.newBuilder().setId(request.parameter("id")).build();
  }

  private ClusterVolumesBlockingV2Stub leader() {
    return control.call(ClusterVolumesGrpc::newBlockingV2Stub);
  }

  private ClusterVolumesBlockingV2Stub patientLeader() {
    return leader().withDeadlineAfter(PATIENCE_MINUTES, TimeUnit.MINUTES);
  }
}
