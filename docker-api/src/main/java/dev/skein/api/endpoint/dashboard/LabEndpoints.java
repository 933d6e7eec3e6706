package dev.skein.api.endpoint.dashboard;

import static dev.skein.api.operation.AccessLevel.ADMIN;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.DaemonMonitor;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.http.ApiException;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.proto.v1.LabAnswer;
import dev.skein.proto.v1.LabCall;
import dev.skein.proto.v1.LabOutput;
import dev.skein.proto.v1.LabPulse;
import dev.skein.proto.v1.LabReply;
import dev.skein.proto.v1.LabView;
import java.io.EOFException;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/// `/skein/v1/lab`: a local cluster as a laboratory. The cluster's gateway does the work, because
/// it outlives every node. No leader is needed.
///
/// @param socket the gateway's; null unless this daemon is a node of a local cluster
public record LabEndpoints(@Nullable String socket, LocalNode node, DaemonMonitor monitor) {
  /// The variable with which `skein dev up` names the socket.
  public static final String SOCKET_VARIABLE = "SKEIN_LAB_SOCKET";

  private static final Duration VIEW_WITHIN = Duration.ofSeconds(30);
  private static final Duration COMMAND_WITHIN = Duration.ofMinutes(6);
  private static final Duration LAST_ANSWER_WITHIN = Duration.ofSeconds(2);

  public List<Operation<?, ?>> operations() {
    return List.of(
        operation("GET /skein/v1/lab", "lab.inspect", ADMIN).answers(LabView.class, _ -> view()),
        operation("GET /skein/v1/lab/pulse", "lab.pulse", ADMIN)
            .answers(LabPulse.class, _ -> monitor.pulse()),
        operation("POST /skein/v1/lab/nodes/{name}/kill", "lab.node.kill", ADMIN)
            .answers(LabOutput.class, this::kill),
        operation("POST /skein/v1/lab/nodes/{name}/start", "lab.node.start", ADMIN)
            .answers(
                LabOutput.class,
                request -> run(LabCall.newBuilder().setStartNode(request.parameter("name")))),
        operation("POST /skein/v1/lab/exercises/{name}/start", "lab.exercise.start", ADMIN)
            .answers(
                LabOutput.class,
                request -> run(LabCall.newBuilder().setStartExercise(request.parameter("name")))),
        operation("POST /skein/v1/lab/hint", "lab.exercise.hint", ADMIN)
            .answers(LabOutput.class, _ -> run(LabCall.newBuilder().setHint(true))),
        operation("POST /skein/v1/lab/submit", "lab.exercise.submit", ADMIN)
            .takes(LabAnswer.class)
            .answers(
                LabOutput.class, request -> run(LabCall.newBuilder().setSubmit(request.body()))));
  }

  private LabView view() throws InterruptedException {
    return ask(LabCall.newBuilder().setView(true).build(), VIEW_WITHIN).getView();
  }

  private LabOutput kill(ApiRequest<?> request) throws InterruptedException {
    var name = request.parameter("name");
    var isSelf = name.equals(node.description().getHostname());
    return run(LabCall.newBuilder().setKillNode(name).setAfterHangUp(isSelf));
  }

  private LabOutput run(LabCall.Builder call) throws InterruptedException {
    return LabOutput.newBuilder().setText(ask(call.build(), COMMAND_WITHIN).getText()).build();
  }

  private LabReply ask(LabCall call, Duration within) throws InterruptedException {
    if (socket == null) {
      throw ApiException.notFound("only a local cluster has a lab; start one: skein dev up");
    }
    var gateway = UnixDomainSocketAddress.of(socket);
    var request = Thread.currentThread();
    var replied = new CompletableFuture<LabReply>();
    var talk = Thread.startVirtualThread(() -> talk(gateway, call, replied, request));
    try {
      var reply = replied.get(within.toSeconds(), TimeUnit.SECONDS);
      if (reply.getStatus() >= 400) {
        throw new ApiException(reply.getStatus(), reply.getText());
      }
      return reply;
    } catch (ExecutionException e) {
      throw ApiException.unavailable(
          "the local cluster's gateway has ended; this starts it again: skein dev start m1");
    } catch (TimeoutException e) {
      talk.interrupt();
      throw new ApiException(504, "the local cluster's gateway did not answer in time");
    }
  }

  /// @param request its thread writes the audit record and the answer, and then ends
  private static void talk(
      UnixDomainSocketAddress gateway,
      LabCall call,
      CompletableFuture<LabReply> replied,
      Thread request) {
    try (var channel = SocketChannel.open(gateway)) {
      call.writeDelimitedTo(Channels.newOutputStream(channel));
      var reply = LabReply.parseDelimitedFrom(Channels.newInputStream(channel));
      if (reply == null) {
        throw new EOFException();
      }
      replied.complete(reply);
      if (call.getAfterHangUp()) {
        request.join(LAST_ANSWER_WITHIN);
      }
    } catch (IOException | InterruptedException e) {
      replied.completeExceptionally(e);
    }
  }
}
