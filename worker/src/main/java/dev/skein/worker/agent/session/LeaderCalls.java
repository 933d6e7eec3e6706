package dev.skein.worker.agent.session;

import dev.skein.common.time.Wait;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.AbstractStub;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;

/// Calls the manager that has this node's session, and waits for one during an election.
/// Thread-safe; calls block.
///
/// @param leader that manager, if there is one
public record LeaderCalls(Supplier<Optional<Channel>> leader) {
  private static final Duration LIMIT = Duration.ofSeconds(15);

  /// Together enough for an election. One call to a dead leader would use up a time limit.
  private static final int ATTEMPTS = 10;

  private static final Duration RETRY = Duration.ofMillis(500);

  /// Asks a question that may be repeated.
  ///
  /// @param service makes the stub of the question's service
  public <S extends AbstractStub<S>, R> R ask(Function<Channel, S> service, Function<S, R> question)
      throws IOException {
    for (var attempt = 0; attempt < ATTEMPTS; attempt++) {
      try {
        var channel = channel();
        if (channel.isPresent()) {
          return question.apply(service.apply(channel.get()).withDeadlineAfter(LIMIT));
        }
      } catch (StatusRuntimeException e) {
        var code = e.getStatus().getCode();
        if (code != Status.Code.UNAVAILABLE && code != Status.Code.FAILED_PRECONDITION) {
          throw new IOException("the call to the leader ended with " + code, e);
        }
      }
      Wait.pause(RETRY, "a leader");
    }
    throw new IOException("this node reaches no leader");
  }

  /// A backup may still run after the node has left the cluster.
  private Optional<Channel> channel() throws IOException {
    try {
      return leader.get();
    } catch (IllegalStateException closing) {
      throw new IOException(closing.getMessage(), closing);
    }
  }
}
