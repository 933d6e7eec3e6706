package dev.skein.manager.session.log;

import dev.skein.proto.v1.PublishLogsMessage;
import dev.skein.proto.v1.PublishLogsResponse;
import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/// One agent's stream of requested logs. Its first message names the subscription.
final class LogPublication implements StreamObserver<PublishLogsMessage> {

  private final LogBroker broker;
  private final Executor loop;
  private final String nodeId;
  private final ServerCallStreamObserver<PublishLogsResponse> out;
  // Written on the dispatcher's thread before any message is passed on, read on the stream's.
  private volatile @Nullable NodeLogs asked;
  // A refused agent may still send, or end its stream in order.
  private volatile boolean refused;
  private boolean answered;

  /// @param loop the dispatcher's thread
  /// @param nodeId the node of the caller's certificate
  LogPublication(
      LogBroker broker,
      Executor loop,
      String nodeId,
      ServerCallStreamObserver<PublishLogsResponse> out) {
    this.broker = broker;
    this.loop = loop;
    this.nodeId = nodeId;
    this.out = out;
  }

  @Override
  public void onNext(PublishLogsMessage message) {
    var known = asked;
    if (known != null) {
      pass(known, message);
    } else {
      loop.execute(() -> claim(message));
    }
  }

  private void claim(PublishLogsMessage message) {
    var claimed = broker.asked(message.getSubscriptionId());
    if (claimed == null) {
      refuse(Status.NOT_FOUND.withDescription("nobody asks for these logs any more"));
    } else if (!claimed.nodeId.equals(nodeId)) {
      refuse(Status.PERMISSION_DENIED.withDescription("another node was asked for these logs"));
    } else {
      claimed.publishing = true;
      asked = claimed;
      pass(claimed, message);
    }
  }

  private void pass(NodeLogs claimed, PublishLogsMessage message) {
    var refusal = refused ? null : claimed.take(message, () -> out.request(1));
    if (refusal != null) {
      refuse(refusal);
    }
  }

  private void refuse(Status status) {
    refused = true;
    synchronized (this) {
      if (answered) {
        return;
      }
      answered = true;
      out.onError(status.asRuntimeException());
    }
    // The client must not wait for this node.
    finish(true);
  }

  @Override
  public void onError(Throwable broken) {
    finish(true);
  }

  @Override
  public void onCompleted() {
    if (refused) {
      return;
    }
    accept();
    finish(false);
  }

  private synchronized void accept() {
    if (!answered) {
      answered = true;
      out.onNext(PublishLogsResponse.getDefaultInstance());
      out.onCompleted();
    }
  }

  private void finish(boolean broken) {
    loop.execute(() -> {
      var ended = asked;
      if (ended != null) {
        broker.ended(ended, broken);
      }
    });
  }
}
