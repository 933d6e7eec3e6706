package dev.skein.state.ratis.server;

import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.TestCluster;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.grpc.GrpcConfigKeys;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.util.ExitUtils;

/// A group of Ratis servers without any of Skein's guards. The members are "m1", "m2" and so on.
/// None of them stands for election unless a test makes it.
final class PlainRatis implements AutoCloseable {
  /// Blocks one of Ratis' threads, which waits for a future, until it is opened.
  static final class Gate {
    private final CompletableFuture<Void> reached = new CompletableFuture<>();
    private final CompletableFuture<Void> opened = new CompletableFuture<>();

    private CompletableFuture<Void> reach() {
      reached.complete(null);
      return opened;
    }

    void awaitReached() {
      TestCluster.await("a thread at the gate", reached::isDone);
    }

    void open() {
      opened.complete(null);
    }

    void fail() {
      opened.completeExceptionally(new IllegalStateException("an injected failure"));
    }
  }

  private final Path root;
  private final List<RaftMember> members = new ArrayList<>();
  private final RaftGroup group;
  private final List<RaftServer> servers = new ArrayList<>();
  private final List<Gate> gates = new ArrayList<>();
  private volatile Gate flushes = new Gate();
  private volatile Gate applies = new Gate();

  PlainRatis(int size, Path root) throws IOException {
    ExitUtils.disableSystemExit();
    this.root = root;
    for (int i = 1; i <= size; i++) {
      members.add(TestCluster.reserve("m" + i));
    }
    group =
        RaftGroup.valueOf(
            RaftGroupId.randomId(), members.stream().map(RaftMembership::peer).toList());
    flushes.open();
    applies.open();
  }

  /// Starts only "m1". The test plays the other members.
  RaftServer.Division startFollower() throws IOException {
    return start(members.getFirst());
  }

  /// Starts all members, and returns "m1" once it leads.
  RaftServer.Division startLeader() throws Exception {
    for (RaftMember member : members.subList(1, members.size())) {
      var _ = start(member);
    }
    RaftServer.Division leader = startFollower();
    stand(leader);
    TestCluster.await("a leader", leader.getInfo()::isLeaderReady);
    return leader;
  }

  static void stand(RaftServer.Division member) throws ReflectiveOperationException {
    synchronized (member) {
      if (member.getInfo().isFollower()) {
        RatisInternals.stand(member);
      }
    }
  }

  /// Later flushes of the log wait at the returned gate.
  Gate holdFlushes() {
    flushes = new Gate();
    gates.add(flushes);
    return flushes;
  }

  /// Later entries wait at the returned gate before they are applied.
  Gate holdApplies() {
    applies = new Gate();
    gates.add(applies);
    return applies;
  }

  private RaftServer.Division start(RaftMember member) throws IOException {
    RaftProperties properties = new RaftProperties();
    RaftServerConfigKeys.setStorageDir(properties, List.of(root.resolve(member.id()).toFile()));
    GrpcConfigKeys.Server.setHost(properties, member.host());
    GrpcConfigKeys.Server.setPort(properties, member.port());
    properties.set(RaftServerConfigKeys.Rpc.TIMEOUT_MIN_KEY, "100s");
    properties.set(RaftServerConfigKeys.Rpc.TIMEOUT_MAX_KEY, "101s");
    properties.set(RaftServerConfigKeys.Log.LOG_METADATA_ENABLED_KEY, "false");
    properties.set(RaftServerConfigKeys.Log.PREALLOCATED_SIZE_KEY, "64KB");
    RaftServer server =
        RaftServer.newBuilder()
            .setServerId(RaftMembership.peer(member).getId())
            .setGroup(group)
            .setOption(RaftStorage.StartupOption.RECOVER)
            .setStateMachine(new GatedStateMachine())
            .setProperties(properties)
            .build();
    servers.add(server);
    server.start();
    return server.getDivision(group.getGroupId());
  }

  @Override
  public void close() throws IOException {
    gates.forEach(Gate::open);
    for (RaftServer server : servers.reversed()) {
      server.close();
    }
  }

  private final class GatedStateMachine extends BaseStateMachine {
    @Override
    public CompletableFuture<Void> flush(long index) {
      return flushes.reach();
    }

    @Override
    public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
      applies.reach().copy().orTimeout(60, TimeUnit.SECONDS).join();
      LogEntryProto entry = transaction.getLogEntry();
      updateLastAppliedTermIndex(entry.getTerm(), entry.getIndex());
      return CompletableFuture.completedFuture(Message.EMPTY);
    }
  }
}
