package dev.skein.api.endpoint.swarm;

import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.operation.Operation;
import dev.skein.proto.v1.ExceptionList;
import dev.skein.proto.v1.ListExceptionsRequest;
import dev.skein.proto.v1.SettleExceptionsRequest;
import dev.skein.proto.v1.SettleExceptionsResponse;
import io.grpc.StatusException;
import java.util.List;

/// `/skein/v1/exceptions`: the services' exceptions from the cluster's safe defaults.
public record ExceptionEndpoints(ControlClient control) {
  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /skein/v1/exceptions", "exception.list", ADMIN)
            .answers(ExceptionList.class, _ -> list()),
        operation("POST /skein/v1/exceptions/settle", "exception.settle", ADMIN)
            .takes(SettleExceptionsRequest.class)
            .answers(
                SettleExceptionsResponse.class,
                request -> control.call().settleExceptions(request.body())));
  }

  private ExceptionList list() throws StatusException, InterruptedException {
    var pages = control.call().listExceptions(ListExceptionsRequest.getDefaultInstance());
    var all = ExceptionList.newBuilder();
    for (var page = pages.read(); page != null; page = pages.read()) {
      all.mergeFrom(page);
    }
    return all.build();
  }
}
