package dev.skein.api.endpoint.image;

import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import com.google.protobuf.Empty;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.operation.Operation;
import dev.skein.proto.v1.OutdatedImageList;
import dev.skein.proto.v1.OutdatedImagesGrpc;
import io.grpc.StatusException;
import java.util.List;
import java.util.concurrent.TimeUnit;

/// `/skein/v1/images/outdated`: the leader asks the registries for updates of the services' images.
public record OutdatedImageEndpoints(ControlClient control) {
  /// The leader waits up to 10 seconds for a quorum, and 30 for the registries.
  private static final int CHECK_SECONDS = 45;

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /skein/v1/images/outdated", "image.outdated", VIEW)
            .answers(OutdatedImageList.class, _ -> list()));
  }

  private OutdatedImageList list() throws StatusException {
    return control
        .call(OutdatedImagesGrpc::newBlockingV2Stub)
        .withDeadlineAfter(CHECK_SECONDS, TimeUnit.SECONDS)
        .list(Empty.getDefaultInstance());
  }
}
