package dev.skein.api.endpoint.log;

import dev.skein.api.backend.ControlClient;
import dev.skein.model.log.LogPositions;
import dev.skein.proto.v1.LogLine;
import dev.skein.proto.v1.LogsRequest;
import dev.skein.proto.v1.LogsResponse;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import java.util.ArrayDeque;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;

/// Reads the logs of a service, a task or a route. A follower continues with the next leader, each
/// line once. Owned by one thread.
final class ServiceLogReader {
  private final ControlClient control;
  private final LogPositions positions = new LogPositions();

  /// The warnings and notices that came before a search found something.
  private final ArrayDeque<LogsResponse> early = new ArrayDeque<>();

  private LogsRequest request;
  private @Nullable BlockingClientCall<?, LogsResponse> call;
  private LogLine last = LogLine.getDefaultInstance();
  private boolean interrupted;

  ServiceLogReader(ControlClient control, LogsRequest request) {
    this.control = control;
    this.request = request;
    request.getOptions().getPositionsList().forEach(positions::add);
  }

  /// Begins a search, and fails if it is refused or finds no service, task or route.
  void awaitFound() throws StatusException, InterruptedException {
    var begun = begin();
    call = begun;
    try {
      for (var part = begun.read(); part != null && !part.getFound(); part = begun.read()) {
        early.add(part);
      }
    } catch (StatusException e) {
      // A node that was not asked may have the logs.
      var text = new StringJoiner("; ").add(String.valueOf(e.getStatus().getDescription()));
      early.forEach(part -> text.add(part.getWarning() + part.getNotice()));
      throw e.getStatus().withDescription(text.toString()).asException();
    }
  }

  private BlockingClientCall<?, LogsResponse> begin() {
    var leader = control.stream();
    if (request.hasRequests()) {
      return leader.routeLogs(request);
    }
    return request.hasSearch() ? leader.searchLogs(request) : leader.logs(request);
  }

  /// Waits for the next part, or returns null at the end. A follower also waits while there is no
  /// leader.
  @Nullable LogsResponse read() throws StatusException, InterruptedException {
    while (true) {
      try {
        if (call == null) {
          call = begin();
        }
        var part = early.isEmpty() ? call.read() : early.remove();
        if (part != null) {
          note(part);
        }
        return part;
      } catch (StatusException e) {
        call = null;
        if (!request.getOptions().getFollow()
            || !positions.isComplete()
            || !control.awaitRetry(e.getStatus())) {
          throw e;
        }
        if (!interrupted) {
          return interruption();
        }
      }
    }
  }

  /// Whether the last part told of an interruption.
  boolean isInterrupted() {
    return interrupted;
  }

  private void note(LogsResponse part) {
    interrupted = false;
    part.getStartsList().forEach(positions::add);
    for (var line : part.getLinesList()) {
      positions.add(line);
      last = line;
    }
  }

  private LogsResponse interruption() {
    interrupted = true;
    var resumed = request.toBuilder().setResumed(request.hasSearch() || request.hasRequests());
    // A task without a position has begun meanwhile, so all its lines are new.
    resumed
        .getOptionsBuilder()
        .setTail(-1)
        .clearPositions()
        .addAllPositions(positions.of(_ -> true));
    request = resumed.build();
    var told =
        LogsResponse.newBuilder().setNotice("the leader has gone; the logs continue with the next");
    if (last.getPartial()) {
      // Another task's line may come before the rest of this line.
      last = last.toBuilder().clearLine().setPartial(false).build();
      told.addLines(last);
    }
    return told.build();
  }
}
