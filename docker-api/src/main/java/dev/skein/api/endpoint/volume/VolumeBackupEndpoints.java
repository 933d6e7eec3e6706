package dev.skein.api.endpoint.volume;

import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.AccessLevel.DEPLOY;
import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.ObjectHandlers;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.proto.v1.BackupVolumeRequest;
import dev.skein.proto.v1.ForgetSnapshotRequest;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.RepositorySpec;
import dev.skein.proto.v1.RestoreVolumeRequest;
import dev.skein.proto.v1.SaveRepositoryRequest;
import dev.skein.proto.v1.SavedRepository;
import dev.skein.proto.v1.SnapshotList;
import dev.skein.proto.v1.SnapshotQuery;
import dev.skein.proto.v1.VolumeBackupsGrpc;
import dev.skein.proto.v1.VolumeBackupsGrpc.VolumeBackupsBlockingV2Stub;
import dev.skein.proto.v1.VolumeJobList;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.Kinds;
import io.grpc.StatusException;
import java.util.List;
import java.util.concurrent.TimeUnit;

/// `/skein/v1/repositories`, and the backups and restores of volumes.
public record VolumeBackupEndpoints(ControlClient control) {
  private static final ObjectKind KIND = ObjectKind.OBJECT_KIND_REPOSITORY;

  /// This timeout exceeds the leader's wait for nodes that open repositories.
  private static final int PATIENCE_MINUTES = 12;

  private static final int CHECK_MINUTES = 62;

  public List<Operation<?, ?>> operations() {
    var repositories = new ObjectHandlers<>(control, Kinds.REPOSITORY);
    return List.of(
        operation("GET /skein/v1/repositories?filters", "repository.list", VIEW)
            .answers(ReplyFormat.list(Repository.class), repositories::list),
        operation("POST /skein/v1/repositories?unchecked", "repository.create", ADMIN)
            .takes(RepositorySpec.class)
            .answers(ReplyFormat.created(SavedRepository.class), request -> save(request, "")),
        operation("GET /skein/v1/repositories/{id}", "repository.inspect", VIEW)
            .answers(Repository.class, repositories::inspect),
        operation(
                "POST /skein/v1/repositories/{id}/update?version&unchecked",
                "repository.update",
                ADMIN)
            .takes(RepositorySpec.class)
            .answers(SavedRepository.class, request -> save(request, request.parameter("id"))),
        operation("DELETE /skein/v1/repositories/{id}", "repository.remove", ADMIN)
            .answersEmpty(204, repositories::remove),
        operation("POST /skein/v1/volumes/{name}/backup", "volume.backup", DEPLOY)
            .takes(BackupVolumeRequest.class)
            .answers(VolumeJobList.class, this::backup),
        operation("GET /skein/v1/volume-snapshots?name&repository", "volume.snapshots", DEPLOY)
            .answers(SnapshotList.class, this::snapshots),
        operation("POST /skein/v1/repositories/{id}/check", "repository.check", ADMIN)
            .answers(Repository.class, this::check),
        operation("POST /skein/v1/volume-snapshots/forget", "volume.forget", ADMIN)
            .takes(ForgetSnapshotRequest.class)
            .answers(VolumeSnapshot.class, request -> leader().forgetSnapshot(request.body())),
        operation("POST /skein/v1/volumes/restore", "volume.restore", DEPLOY)
            .takes(RestoreVolumeRequest.class)
            .answers(VolumeJobList.class, request -> leader().restore(request.body())));
  }

  /// Saves a repository. A request without a version replaces any version.
  private SavedRepository save(ApiRequest<RepositorySpec> request, String ref)
      throws StatusException {
    var asked =
        SaveRepositoryRequest.newBuilder()
            .setRef(ref)
            .setSpec(request.body())
            .setUnchecked(request.flag("unchecked"));
    if (!ref.isEmpty() && request.query("version") != null) {
      asked.setVersion(request.objectVersion("repository"));
    }
    var saved = leader().saveRepository(asked.build());
    request.answerAt(saved.getIndex());
    return saved;
  }

  private Repository check(ApiRequest<?> request) throws StatusException {
    var name =
        control.get(KIND, request.parameter("id")).getObject().getRepository().getSpec().getName();
    return leader()
        .withDeadlineAfter(CHECK_MINUTES, TimeUnit.MINUTES)
        .checkRepository(SnapshotQuery.newBuilder().setRepository(name).build());
  }

  private VolumeJobList backup(ApiRequest<BackupVolumeRequest> request) throws StatusException {
    return leader().backup(request.body().toBuilder().setName(request.parameter("name")).build());
  }

  private SnapshotList snapshots(ApiRequest<?> request) throws StatusException {
    var query =
        SnapshotQuery.newBuilder()
            .setName(request.query("name", ""))
            .setRepository(request.query("repository", ""));
    return leader().listSnapshots(query.build());
  }

  private VolumeBackupsBlockingV2Stub leader() {
    return control
        .call(VolumeBackupsGrpc::newBlockingV2Stub)
        .withDeadlineAfter(PATIENCE_MINUTES, TimeUnit.MINUTES);
  }
}
