package dev.skein.manager.session.volume;

import static dev.skein.manager.rpc.Rejection.precondition;

import com.google.protobuf.Empty;
import com.google.protobuf.Timestamp;
import dev.skein.manager.fact.NodeNames;
import dev.skein.manager.rpc.Answer;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.auth.Caller;
import dev.skein.manager.session.exec.ExecBroker;
import dev.skein.manager.session.feed.Intake;
import dev.skein.model.Features;
import dev.skein.model.GoDuration;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Feature;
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
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/// Asks nodes about their volumes. Workers don't listen, so the leader asks in the node's session,
/// and only that node may answer, once. Thread-safe.
public final class VolumeQuestions extends VolumeAnswersGrpc.VolumeAnswersImplBase {
  private static final int ANSWER_BYTES_MAX = 4 << 20;
  private static final int ERROR_CHARS_MAX = 4_096;

  private record Question(String nodeId, String id) {}

  /// What the nodes have answered, by their ids.
  ///
  /// @param problems for each other node, a sentence that names it
  public record Inventories(Map<String, VolumeInventory> byNode, Map<String, String> problems) {}

  private final ExecBroker.Sessions sessions;
  private final IdSource ids;
  private final Map<Question, CompletableFuture<VolumeAnswer>> open = new ConcurrentHashMap<>();

  public VolumeQuestions(ExecBroker.Sessions sessions, IdSource ids) {
    this.sessions = sessions;
    this.ids = ids;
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
    var asked =
        nodes.stream().map(node -> Map.entry(node, send(node, question, patience))).toList();
    var answers = new TreeMap<String, VolumeAnswer>();
    asked.forEach(each -> answers.put(each.getKey().getId(), each.getValue().join()));
    return answers;
  }

  /// Asks nodes for their inventories, all at once.
  ///
  /// @param measure the volumes whose sizes must be current
  public Inventories inventories(Collection<Node> nodes, List<String> measure, Duration patience)
      throws InterruptedException {
    var question = VolumeQuestion.newBuilder();
    question.getInventoryBuilder().addAllMeasure(measure);
    var asked =
        nodes.stream().map(node -> Map.entry(node, send(node, question, patience))).toList();
    var found = new Inventories(new TreeMap<>(), new TreeMap<>());
    for (var each : asked) {
      var node = each.getKey();
      try {
        found.byNode.put(node.getId(), await(node, each.getValue()).getInventory());
      } catch (Rejection silent) {
        found.problems.put(node.getId(), silent.getMessage());
      }
    }
    return found;
  }

  private CompletableFuture<VolumeAnswer> send(
      Node node, VolumeQuestion.Builder asked, Duration patience) {
    if (Features.level(node) < Feature.FEATURE_MACHINES_VALUE) {
      return CompletableFuture.completedFuture(
          error("it runs an older version: update skein there"));
    }
    var question = new Question(node.getId(), ids.next());
    var answer = new CompletableFuture<VolumeAnswer>();
    open.put(question, answer);
    var message = DispatcherMessage.newBuilder().setVolumeQuestion(asked.setId(question.id));
    var _ =
        sessions
            .send(node.getId(), message.build())
            .thenAccept(
                sent -> {
                  if (!sent) {
                    answer.complete(error("it is down, or has no session with the leader"));
                  }
                });
    var late = error("it has not answered within " + GoDuration.format(patience.toNanos()));
    return answer
        .completeOnTimeout(late, patience.toNanos(), TimeUnit.NANOSECONDS)
        .whenComplete((_, _) -> open.remove(question));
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
          "node %s: %s", NodeNames.of(node), new Intake().line("error", error, ERROR_CHARS_MAX));
    }
    return answer;
  }

  private static VolumeAnswer error(String text) {
    return VolumeAnswer.newBuilder().setError(text).build();
  }

  @Override
  public void deliver(VolumeAnswer answer, StreamObserver<Empty> caller) {
    if (deliver(Caller.current().nodeId(), answer)) {
      Answer.to(caller, Empty::getDefaultInstance);
    } else {
      caller.onError(
          Status.NOT_FOUND.withDescription("nobody waits for this answer").asException());
    }
  }

  /// Passes an answer on; false if nobody waits for it from this node.
  public boolean deliver(String from, VolumeAnswer answer) {
    var waiting = open.get(new Question(from, answer.getId()));
    return waiting != null && waiting.complete(checked(answer));
  }

  /// A part of an inventory would hide volumes, so an answer counts in whole or not at all.
  private static VolumeAnswer checked(VolumeAnswer answer) {
    if (answer.getSerializedSize() > ANSWER_BYTES_MAX) {
      return error(
          "its answer is larger than the limit of %d MiB".formatted(ANSWER_BYTES_MAX >> 20));
    }
    Stream<Timestamp> times =
        Stream.concat(
            answer.getSnapshotsList().stream().map(VolumeSnapshot::getTime),
            answer.getInventory().getRetiredList().stream()
                .flatMap(copy -> Stream.of(copy.getRetiredAt(), copy.getExpiresAt())));
    return times.allMatch(Intake::isTime) ? answer : error("its answer has an impossible time");
  }
}
