package dev.skein.manager.volume.session;

import static dev.skein.manager.rpc.Rejection.precondition;

import com.google.protobuf.Empty;
import dev.skein.common.time.GoDuration;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.rpc.auth.Caller;
import dev.skein.manager.session.feed.NodeSender;
import dev.skein.manager.session.feed.ReportSanitizer;
import dev.skein.manager.session.feed.RequestBroker;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.VolumeAnswer;
import dev.skein.proto.v1.VolumeAnswersGrpc;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.proto.v1.VolumeQuestion;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.IdSource;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/// Asks nodes about their volumes. Thread-safe.
public final class VolumeQueries extends VolumeAnswersGrpc.VolumeAnswersImplBase {
  private static final int ANSWER_BYTES_MAX = 4 << 20;
  private static final int ERROR_CHARS_MAX = 4_096;

  /// The nodes' answers, by node id.
  ///
  /// @param problems for each other node, a sentence that names it
  public record Inventories(Map<String, VolumeInventory> byNode, Map<String, String> problems) {}

  private final RequestBroker<VolumeAnswer> requests;

  public VolumeQueries(NodeSender sessions, IdSource ids) {
    this.requests = new RequestBroker<>(sessions, ids);
  }

  /// Asks one node, and waits.
  ///
  /// @throws Rejection which names the node, if it does not answer or answers with an error
  public VolumeAnswer ask(Node node, VolumeQuestion.Builder question, Duration patience)
      throws Rejection, InterruptedException {
    return await(node, send(node, question, patience));
  }

  /// Asks nodes at once, and waits.
  ///
  /// @return the answers by the nodes' ids; that of a silent node has an error
  public Map<String, VolumeAnswer> askAll(
      Collection<Node> nodes, VolumeQuestion.Builder question, Duration patience) {
    return startAsking(nodes, question, patience).join();
  }

  /// As [#askAll], without waiting.
  public CompletableFuture<Map<String, VolumeAnswer>> startAsking(
      Collection<Node> nodes, VolumeQuestion.Builder question, Duration patience) {
    var pending = sendAll(nodes, question, patience);
    var all = pending.stream().map(Map.Entry::getValue).toArray(CompletableFuture<?>[]::new);
    return CompletableFuture.allOf(all)
        .thenApply(_ -> {
          var answers = new TreeMap<String, VolumeAnswer>();
          pending.forEach(each -> answers.put(each.getKey().getId(), each.getValue().join()));
          return answers;
        });
  }

  /// Asks nodes for their inventories, all at once.
  ///
  /// @param measure the volumes whose sizes must be current
  public Inventories inventories(Collection<Node> nodes, List<String> measure, Duration patience)
      throws InterruptedException {
    var question = VolumeQuestion.newBuilder();
    question.getInventoryBuilder().addAllMeasure(measure);
    var found = new Inventories(new TreeMap<>(), new TreeMap<>());
    for (var each : sendAll(nodes, question, patience)) {
      var node = each.getKey();
      try {
        found.byNode.put(node.getId(), await(node, each.getValue()).getInventory());
      } catch (Rejection silent) {
        found.problems.put(node.getId(), silent.getMessage());
      }
    }
    return found;
  }

  private List<Map.Entry<Node, CompletableFuture<VolumeAnswer>>> sendAll(
      Collection<Node> nodes, VolumeQuestion.Builder question, Duration patience) {
    return nodes.stream().map(node -> Map.entry(node, send(node, question, patience))).toList();
  }

  private CompletableFuture<VolumeAnswer> send(
      Node node, VolumeQuestion.Builder asked, Duration patience) {
    var request =
        requests.send(
            node.getId(), id -> DispatcherMessage.newBuilder().setVolumeQuestion(asked.setId(id)));
    var answer = request.reply();
    var _ =
        request
            .sent()
            .thenAccept(sent -> {
              if (!sent) {
                answer.complete(error("it is down, or has no session with the leader"));
              }
            });
    var late = error("it has not answered within " + GoDuration.format(patience.toNanos()));
    return answer.completeOnTimeout(late, patience.toNanos(), TimeUnit.NANOSECONDS);
  }

  private static VolumeAnswer await(Node node, CompletableFuture<VolumeAnswer> pending)
      throws Rejection, InterruptedException {
    VolumeAnswer answer;
    try {
      answer = pending.get();
    } catch (ExecutionException e) {
      throw new IllegalStateException(e.getCause());
    }
    if (!answer.getError().isEmpty()) {
      var error = answer.getError().replace('\n', ' ');
      throw precondition(
          "node %s: %s",
          NodeNames.of(node), new ReportSanitizer().line("error", error, ERROR_CHARS_MAX));
    }
    return answer;
  }

  private static VolumeAnswer error(String text) {
    return VolumeAnswer.newBuilder().setError(text).build();
  }

  @Override
  public void deliver(VolumeAnswer answer, StreamObserver<Empty> caller) {
    if (deliver(Caller.current().nodeId(), answer)) {
      UnaryResponse.to(caller, Empty::getDefaultInstance);
    } else {
      caller.onError(
          Status.NOT_FOUND.withDescription("nobody waits for this answer").asException());
    }
  }

  /// Passes an answer on. Returns false if nobody waits for it from this node.
  public boolean deliver(String from, VolumeAnswer answer) {
    return requests.deliver(from, answer.getId(), checked(answer));
  }

  /// A partial inventory would hide volumes, so an answer counts in whole or not at all.
  private static VolumeAnswer checked(VolumeAnswer answer) {
    if (answer.getSerializedSize() > ANSWER_BYTES_MAX) {
      return error(
          "its answer is larger than the limit of %d MiB".formatted(ANSWER_BYTES_MAX >> 20));
    }
    var times =
        Stream.of(
            answer.getSnapshotsList().stream().map(VolumeSnapshot::getTime),
            answer.getInventory().getRetiredList().stream()
                .flatMap(copy -> Stream.of(copy.getRetiredAt(), copy.getExpiresAt())),
            answer.getInventory().getCheckpointsList().stream()
                .flatMap(kept -> Stream.of(kept.getInstant(), kept.getExpiresAt())));
    return times.flatMap(each -> each).allMatch(ReportSanitizer::isTime)
        ? answer
        : error("its answer has an impossible time");
  }
}
