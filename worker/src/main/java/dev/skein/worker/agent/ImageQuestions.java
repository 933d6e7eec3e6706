package dev.skein.worker.agent;

import dev.skein.model.RegistryAuths;
import dev.skein.proto.v1.DispatcherGrpc;
import dev.skein.proto.v1.ImageNames;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.RegistryAuthRequest;
import dev.skein.worker.runtime.container.ImageDemand;
import io.grpc.Channel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Asks the leader about images. Its answers are not stored, so no login reaches the node's disk.
public final class ImageQuestions implements ImageDemand {
  private static final Logger LOG = LoggerFactory.getLogger(ImageQuestions.class);
  private static final Duration LIMIT = Duration.ofSeconds(15);

  /// Together enough for an election.
  private static final int ATTEMPTS = 10;
  private static final Duration RETRY = Duration.ofMillis(500);

  private final Supplier<Optional<Channel>> leader;

  /// @param leader the manager that has this node's session, if one has
  public ImageQuestions(Supplier<Optional<Channel>> leader) {
    this.leader = leader;
  }

  @Override
  public RegistryAuth login(String taskId) {
    try {
      return ask(
          stub -> stub.getRegistryAuth(RegistryAuthRequest.newBuilder().setTaskId(taskId).build()));
    } catch (IOException e) {
      LOG.warn("task {} pulls without its service's login: {}", taskId, e.getMessage());
      return RegistryAuths.NONE;
    }
  }

  @Override
  public List<String> named(List<String> images) throws IOException {
    try {
      return ask(stub -> stub.findNamedImages(ImageNames.newBuilder().addAllNames(images).build()))
          .getNamesList();
    } catch (IOException e) {
      throw new IOException("no image is removed, as services may need them: " + e.getMessage(), e);
    }
  }

  private <R> R ask(Function<DispatcherGrpc.DispatcherBlockingStub, R> question)
      throws IOException {
    for (var attempt = 0; attempt < ATTEMPTS; attempt++) {
      try {
        var channel = leader.get();
        if (channel.isPresent()) {
          return question.apply(
              DispatcherGrpc.newBlockingStub(channel.get()).withDeadlineAfter(LIMIT));
        }
      } catch (StatusRuntimeException e) {
        var code = e.getStatus().getCode();
        if (code != Status.Code.UNAVAILABLE && code != Status.Code.FAILED_PRECONDITION) {
          throw new IOException("the call to the leader ended with " + code, e);
        }
      }
      LockSupport.parkNanos(RETRY.toNanos());
    }
    throw new IOException("this node reaches no leader");
  }
}
