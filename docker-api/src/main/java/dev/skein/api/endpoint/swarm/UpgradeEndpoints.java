package dev.skein.api.endpoint.swarm;

import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.AuditMode;
import dev.skein.api.operation.Operation;
import dev.skein.proto.v1.PackageChunk;
import dev.skein.proto.v1.Upgrade;
import dev.skein.proto.v1.UpgradeRequest;
import io.grpc.StatusException;
import java.util.List;

/// `/skein/v1/swarm/upgrade`: takes a package in parts, and starts or stops an upgrade. `GET
/// /swarm` shows its progress.
public record UpgradeEndpoints(ControlClient control) {
  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("POST /skein/v1/swarm/upgrade/package", "swarm.upgrade.package", ADMIN)
            .takes(PackageChunk.class)
            .audited(AuditMode.ONCE_A_MINUTE)
            .answersEmpty(204, request -> control.upgrades().upload(request.body())),
        operation("POST /skein/v1/swarm/upgrade", "swarm.upgrade", ADMIN)
            .takes(UpgradeRequest.class)
            .answers(Upgrade.class, this::change));
  }

  private Upgrade change(ApiRequest<UpgradeRequest> request) throws StatusException {
    var asked = request.body();
    var done = control.upgrades().change(asked);
    request.answerAt(done.getIndex());
    return done.getUpgrade();
  }
}
