package dev.skein.manager.session.exec;

import com.google.protobuf.Empty;
import dev.skein.proto.v1.ExecInput;
import dev.skein.proto.v1.ExecOutput;
import dev.skein.proto.v1.ExecRun;
import io.grpc.Status;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import org.jspecify.annotations.Nullable;

/// One command between a client and a node. It holds at most one message in each direction: the
/// node's next one is read when the client is ready, and input is answered when the node has room
/// for more. Thread-safe; never blocks.
final class ExecRelay {
  static final Status NOT_RUNNING = Status.NOT_FOUND.withDescription("the command does not run");

  private static final int FAILURE_CHARS_MAX = 1024;

  /// How many parts of a copy may be on their way, so that no part waits for a round trip.
  static final int COPY_PARTS_MAX = 4;

  private final ExecRun request;
  private final String nodeId;
  private final ServerCallStreamObserver<ExecOutput> client;
  private final Runnable ended;
  private @Nullable ServerCallStreamObserver<ExecInput> node;
  private @Nullable StreamObserver<Empty> waitingInput;
  private int untaken;
  private int untakenMax = 1;
  private boolean reading;
  private boolean over;

  ExecRelay(
      ExecRun request, String nodeId, ServerCallStreamObserver<ExecOutput> client, Runnable ended) {
    this.request = request;
    this.nodeId = nodeId;
    this.client = client;
    this.ended = ended;
    client.setOnReadyHandler(this::readNext);
    client.setOnCancelHandler(() -> end(Status.CANCELLED));
  }

  String nodeId() {
    return nodeId;
  }

  /// The image of a debug container, or "".
  String image() {
    return request.getConfig().getImage();
  }

  boolean isOn(String someNodeId) {
    return nodeId.equals(someNodeId);
  }

  /// Tells the node what to run; false if it is too late, or has called already.
  synchronized boolean accept(ServerCallStreamObserver<ExecInput> call) {
    if (over || node != null) {
      return false;
    }
    node = call;
    untakenMax = request.hasCopy() ? COPY_PARTS_MAX : 1;
    call.onNext(ExecInput.newBuilder().setRun(request).build());
    readNext();
    return true;
  }

  /// Gives up unless the node has called.
  synchronized void expire() {
    if (node == null) {
      fail("the task's node does not answer");
    }
  }

  private synchronized void readNext() {
    if (!over && !reading && node != null && client.isReady()) {
      reading = true;
      node.request(1);
    }
  }

  synchronized void received(ExecOutput output) {
    if (over) {
      return;
    }
    reading = false;
    switch (output.getOutputCase()) {
      case STARTED, STDOUT, STDERR -> client.onNext(output);
      case TAKEN -> {
        untaken = Math.max(0, untaken - 1);
        answerInput();
      }
      case EXIT_CODE -> {
        client.onNext(output);
        end(Status.OK);
      }
      case FAILURE -> {
        var text = output.getFailure();
        fail(text.substring(0, Math.min(text.length(), FAILURE_CHARS_MAX)));
      }
      case INVITATION, OUTPUT_NOT_SET -> fail("the task's node sent an unknown message");
    }
    readNext();
  }

  synchronized void send(ExecInput input, StreamObserver<Empty> sender) {
    if (over || node == null) {
      sender.onError(NOT_RUNNING.asException());
    } else if (input.hasStdin() && waitingInput == null) {
      waitingInput = sender;
      untaken++;
      node.onNext(input);
      answerInput();
    } else if (input.hasSize() && node.isReady()) {
      node.onNext(input);
      answer(sender);
    } else {
      sender.onError(
          Status.RESOURCE_EXHAUSTED
              .withDescription("earlier input is still on its way")
              .asException());
    }
  }

  /// Lets the client send more, unless earlier input waits at the node or still waits here.
  synchronized void answerInput() {
    var sender = waitingInput;
    if (!over && sender != null && untaken < untakenMax && node != null && node.isReady()) {
      waitingInput = null;
      answer(sender);
    }
  }

  private static void answer(StreamObserver<Empty> sender) {
    sender.onNext(Empty.getDefaultInstance());
    sender.onCompleted();
  }

  void fail(String reason) {
    end(Status.FAILED_PRECONDITION.withDescription(reason));
  }

  private synchronized void end(Status status) {
    if (over) {
      return;
    }
    over = true;
    ended.run();
    if (status.isOk()) {
      client.onCompleted();
    } else {
      client.onError(status.asException());
    }
    if (waitingInput != null) {
      waitingInput.onError(NOT_RUNNING.asException());
    }
    if (node != null) {
      node.onCompleted();
    }
  }
}
