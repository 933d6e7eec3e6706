package dev.skein.manager.session.exec;

import com.google.protobuf.Empty;
import dev.skein.common.text.UserText;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.access.write.DeployerRights;
import dev.skein.manager.leader.LeaderRoutine;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.query.ExecTarget;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.LeaderChannel;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.rpc.auth.Caller;
import dev.skein.manager.session.feed.NodeSender;
import dev.skein.model.access.Principals;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.CopyRequest;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.ExecGrpc;
import dev.skein.proto.v1.ExecInput;
import dev.skein.proto.v1.ExecOutput;
import dev.skein.proto.v1.ExecRelayGrpc;
import dev.skein.proto.v1.ExecRun;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ClusterState;
import io.grpc.BindableService;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Connects a manager's call of `Exec.Run` with the node of its task. The leader invites the node
/// in its session, and only that node may answer, once. Thread-safe.
public final class ExecBroker extends ExecGrpc.ExecImplBase implements LeaderRoutine {
  /// Commands at once on one node. With its log streams they stay below its limit of calls.
  static final int NODE_RUNS_MAX = 128;

  private static final Logger LOG = LoggerFactory.getLogger(ExecBroker.class);
  private static final int INVITATION_SECONDS = 20;

  /// Checks the rights to a copy's volume, and fills in the id of its node. Blocks.
  @FunctionalInterface
  public interface Volumes {
    CopyRequest locate(ClusterState state, Principal principal, CopyRequest request)
        throws Rejection, InterruptedException;
  }

  private final Supplier<ClusterState> state;
  private final Volumes volumes;
  private final NodeSender sessions;
  private final Map<String, ExecRelay> runs = new ConcurrentHashMap<>();
  private boolean leading;

  /// Refuses all calls until [#begin].
  public ExecBroker(Supplier<ClusterState> state, NodeSender sessions, Volumes volumes) {
    this.volumes = volumes;
    this.state = state;
    this.sessions = sessions;
  }

  @Override
  public synchronized void begin() {
    leading = true;
  }

  @Override
  public synchronized void end() {
    leading = false;
    runs.values().forEach(run -> run.fail("the swarm's leader changed"));
  }

  @Override
  public void run(ExecRun request, StreamObserver<ExecOutput> client) {
    try {
      var run =
          request.hasCopy()
              ? request.toBuilder().setCopy(locate(request.getCopy())).build()
              : request;
      invite(run.getId(), open(run, (ServerCallStreamObserver<ExecOutput>) client));
    } catch (StatusException e) {
      client.onError(e);
    } catch (InterruptedException e) {
      client.onError(Status.CANCELLED.asException());
    }
  }

  @Override
  public void locate(CopyRequest request, StreamObserver<CopyRequest> client) {
    UnaryResponse.to(client, () -> locate(request));
  }

  private CopyRequest locate(CopyRequest request) throws StatusException, InterruptedException {
    requireLeading();
    Rejection.requireRole(UserRole.USER_ROLE_DEPLOYER);
    var now = state.get();
    var found = request.toBuilder();
    if (request.getTask().isEmpty() || request.hasExport()) {
      found = volumes.locate(now, Principals.CURRENT.get(), request).toBuilder();
    } else {
      var task = target(ExecRun.newBuilder().setTarget(request.getTask()).build());
      var spec =
          ObjectLookup.service(ReadScope.all(now), task.getServiceId()).getSpec().getTaskTemplate();
      if (RuntimeKind.of(spec) != RuntimeKind.CONTAINER) {
        throw Rejection.precondition(
            "%s is no container: use \"skein exec\" with tar", request.getTask());
      }
      found.setTask(task.getId()).setNode(task.getNodeId()).clearVolume();
    }
    var node = ObjectLookup.node(now, found.getNode());
    return found.setNodeName(NodeNames.of(node)).build();
  }

  private synchronized void requireLeading() throws StatusException {
    if (!leading) {
      var trailers = new Metadata();
      trailers.put(LeaderChannel.NOT_BEGUN, "true");
      throw Status.UNAVAILABLE.withDescription("this manager does not lead").asException(trailers);
    }
  }

  private synchronized ExecRelay open(ExecRun request, ServerCallStreamObserver<ExecOutput> client)
      throws StatusException {
    requireLeading();
    var id = request.getId();
    if (id.isEmpty() || runs.containsKey(id)) {
      throw Status.INVALID_ARGUMENT.withDescription("a command needs a new id").asException();
    }
    var copy = request.getCopy();
    var task =
        request.hasCopy()
            ? Task.newBuilder().setId(copy.getTask()).setNodeId(copy.getNode()).build()
            : target(request);
    if (runs.values().stream().filter(run -> run.isOn(task.getNodeId())).count() >= NODE_RUNS_MAX) {
      throw Rejection.exhausted(
          "the task's node runs %s commands already, its limit", NODE_RUNS_MAX);
    }
    if (!request.getConfig().getImage().isEmpty()) {
      DebugAdmission.check(
          state.get(), Principals.CURRENT.get(), task, request.getConfig().getImage());
    }
    // Without the command, which may hold a password.
    var user = UserText.oneLine(Principals.CURRENT.get().getUser());
    LOG.info(
        "manager {} {} for {}",
        Caller.current().nodeId(),
        request.hasCopy()
            ? "copies files of " + task.getId() + copy.getVolume()
            : "runs a command in task " + task.getId(),
        user);
    var run =
        new ExecRelay(
            request.toBuilder().setTarget(task.getId()).build(),
            task.getNodeId(),
            client,
            () -> runs.remove(id));
    runs.put(id, run);
    return run;
  }

  private Task target(ExecRun request) throws Rejection {
    Rejection.requireRole(UserRole.USER_ROLE_DEPLOYER);
    var principal = Principals.CURRENT.get();
    var now = state.get();
    var scope = ReadScope.of(principal, now);
    var task =
        request.getAttach().getBeforeStart()
            ? ExecTarget.ofRun(scope, request.getTarget())
            : ExecTarget.find(scope, request.getTarget());
    if (DeployerRights.limits(principal)) {
      var service = Objects.requireNonNull(now.service(task.getServiceId()));
      new DeployerRights(principal, now, now)
          .requireUnprivileged(service, "you can't run commands in it");
    }
    return task;
  }

  private void invite(String id, ExecRelay run) {
    var _ =
        sessions
            .send(run.nodeId(), DispatcherMessage.newBuilder().setExecInvitation(id).build())
            .thenAccept(sent -> {
              if (!sent) {
                run.fail("the task's node is not connected");
              }
            });
    CompletableFuture.delayedExecutor(INVITATION_SECONDS, TimeUnit.SECONDS).execute(run::expire);
  }

  @Override
  public void send(ExecInput input, StreamObserver<Empty> sender) {
    var run = runs.get(input.getId());
    if (run == null) {
      sender.onError(ExecRelay.NOT_RUNNING.asException());
    } else {
      run.send(input, sender);
    }
  }

  /// The images of the node's debug containers, which it may fetch while their sessions last.
  public List<String> debugImages(String nodeId) {
    return runs.values().stream()
        .filter(run -> run.isOn(nodeId))
        .map(ExecRelay::image)
        .filter(image -> !image.isEmpty())
        .toList();
  }

  /// The service that invited nodes call.
  public BindableService relay() {
    return new ExecRelayGrpc.ExecRelayImplBase() {
      @Override
      public StreamObserver<ExecOutput> serve(StreamObserver<ExecInput> node) {
        return new NodeCall(Caller.current().nodeId(), (ServerCallStreamObserver<ExecInput>) node);
      }
    };
  }

  private final class NodeCall implements StreamObserver<ExecOutput> {
    private final String nodeId;
    private final ServerCallStreamObserver<ExecInput> call;
    private @Nullable ExecRelay run;
    private boolean refused;

    NodeCall(String nodeId, ServerCallStreamObserver<ExecInput> call) {
      this.nodeId = nodeId;
      this.call = call;
      call.disableAutoRequest();
      call.setOnCancelHandler(this::onCompleted);
      call.setOnReadyHandler(this::onReady);
      call.request(1);
    }

    private void onReady() {
      if (run != null) {
        run.answerInput();
      }
    }

    @Override
    public void onNext(ExecOutput output) {
      if (run != null) {
        run.received(output);
        return;
      }
      var invited = runs.get(output.getInvitation());
      if (invited != null && invited.isOn(nodeId) && invited.accept(call)) {
        run = invited;
      } else {
        onCompleted();
      }
    }

    @Override
    public void onError(Throwable broken) {
      onCompleted();
    }

    @Override
    public void onCompleted() {
      if (run != null) {
        run.fail("the connection to the task's node broke");
      } else if (!refused) {
        refused = true;
        call.onError(
            Status.NOT_FOUND.withDescription("this node has no such invitation").asException());
      }
    }
  }
}
