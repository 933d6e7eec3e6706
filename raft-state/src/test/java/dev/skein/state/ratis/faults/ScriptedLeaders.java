package dev.skein.state.ratis.faults;

import dev.skein.state.ratis.RaftMember;
import dev.skein.state.ratis.commit.ProposalBatch;
import dev.skein.state.ratis.storage.SnapshotFiles;
import dev.skein.state.seal.SealedOutputStream;
import dev.skein.state.seal.Sealer;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.security.SecureRandom;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.FileChunkProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerProto;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteReplyProto;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionReplyProto;
import org.apache.ratis.proto.RaftProtos.StartLeaderElectionRequestProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.proto.grpc.RaftServerProtocolServiceGrpc;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.io.grpc.ManagedChannel;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyChannelBuilder;
import org.apache.ratis.thirdparty.io.grpc.stub.StreamObserver;
import org.apache.ratis.util.MD5FileUtil;
import org.apache.ratis.util.ProtoUtils;

/// Sends a real follower the requests of the two other members, in the order that a test chooses.
/// Member `p` has the odd terms, and `q` the even ones. Each request has a stream of its own.
final class ScriptedLeaders implements AutoCloseable {
  final List<RaftMember> members;
  RaftGroupId group;

  private final Member follower;
  private final Sealer sealer;
  private ManagedChannel channel;
  private RaftServerProtocolServiceGrpc.RaftServerProtocolServiceStub stub;

  /// Accepts connections and never answers, so that the follower takes its leader for busy.
  private final ServerSocket port = new ServerSocket(0, 1000, InetAddress.getLoopbackAddress());

  ScriptedLeaders(Member follower, Member.Group shared) throws IOException {
    this.follower = follower;
    sealer = new Sealer(shared.keys(), new SecureRandom());
    members = List.of(follower.self, member("p"), member("q"));
    reconnect();
  }

  void reconnect() {
    if (channel != null) {
      channel.shutdownNow();
    }
    var address = new InetSocketAddress(follower.self.host(), follower.self.port());
    channel = NettyChannelBuilder.forAddress(address).usePlaintext().build();
    stub = RaftServerProtocolServiceGrpc.newStub(channel).withWaitForReady();
  }

  RaftMember member(String id) {
    return new RaftMember(id, port.getInetAddress().getHostAddress(), port.getLocalPort());
  }

  /// An entry with the write `100 * term + index`.
  LogEntryProto write(int term, int index) {
    byte[] batch = ProposalBatch.encode(List.of(WriteList.record(100 * term + index, 0)));
    return LogEntryProto.newBuilder()
        .setTerm(term)
        .setIndex(index)
        .setStateMachineLogEntry(
            StateMachineLogEntryProto.newBuilder()
                .setCallId(index)
                .setClientId(ByteString.copyFrom(new byte[16]))
                .setLogData(ByteString.copyFrom(sealer.seal(Sealer.Kind.LOG_ENTRY, batch))))
        .build();
  }

  /// A configuration of the three members and these further ones.
  LogEntryProto configuration(int term, int index, String... added) {
    var peers = RaftConfigurationProto.newBuilder();
    members.forEach(each -> peers.addPeers(peer(each)));
    List.of(added).forEach(id -> peers.addPeers(peer(member(id))));
    return LogEntryProto.newBuilder()
        .setTerm(term)
        .setIndex(index)
        .setConfigurationEntry(peers)
        .build();
  }

  private static RaftPeerProto.Builder peer(RaftMember member) {
    return RaftPeerProto.newBuilder()
        .setId(ByteString.copyFromUtf8(member.id()))
        .setAddress(member.address())
        .setStartupRole(RaftPeerRole.FOLLOWER);
  }

  /// @param previous null for none
  CompletableFuture<AppendEntriesReplyProto> append(
      int term, int commit, TermIndex previous, LogEntryProto... entries) {
    var request =
        AppendEntriesRequestProto.newBuilder()
            .setServerRequest(header(term))
            .setLeaderTerm(term)
            .setLeaderCommit(commit)
            .addAllEntries(List.of(entries));
    if (previous != null) {
      request.setPreviousLog(previous.toProto());
    }
    var reply = new Reply<AppendEntriesReplyProto>(1);
    stub.appendEntries(reply).onNext(request.build());
    return reply.future;
  }

  CompletableFuture<RequestVoteReplyProto> requestVote(int term, TermIndex last) {
    var reply = new Reply<RequestVoteReplyProto>(1);
    stub.requestVote(
        RequestVoteRequestProto.newBuilder()
            .setServerRequest(header(term))
            .setCandidateTerm(term)
            .setCandidateLastEntry(last.toProto())
            .build(),
        reply);
    return reply.future;
  }

  CompletableFuture<StartLeaderElectionReplyProto> handOver(int term, TermIndex last) {
    var reply = new Reply<StartLeaderElectionReplyProto>(1);
    stub.startLeaderElection(
        StartLeaderElectionRequestProto.newBuilder()
            .setServerRequest(header(term))
            .setLeaderLastEntry(last.toProto())
            .build(),
        reply);
    return reply.future;
  }

  /// Sends the snapshot of an empty list in two chunks, and returns the second reply.
  CompletableFuture<InstallSnapshotReplyProto> sendSnapshot(
      int term, TermIndex last, LogEntryProto configuration) throws IOException {
    var file = new ByteArrayOutputStream();
    try (OutputStream sealed = new SealedOutputStream(file, sealer, Sealer.Kind.SNAPSHOT)) {
      new WriteList("", new History()).snapshot().writeTo(sealed);
    }
    ByteString bytes = ByteString.copyFrom(file.toByteArray());
    var reply = new Reply<InstallSnapshotReplyProto>(2);
    var stream = stub.installSnapshot(reply);
    for (int i = 0; i < 2; i++) {
      var chunk =
          FileChunkProto.newBuilder()
              .setFilename(
                  "sm/" + SnapshotFiles.getSnapshotFileName(last.getTerm(), last.getIndex()))
              .setChunkIndex(i)
              .setOffset(i)
              .setData(i == 0 ? bytes.substring(0, 1) : bytes.substring(1))
              .setFileDigest(ByteString.copyFrom(MD5FileUtil.newMD5().digest(file.toByteArray())))
              .setDone(i == 1);
      var request =
          InstallSnapshotRequestProto.newBuilder()
              .setServerRequest(header(term))
              .setLeaderTerm(term)
              .setLastRaftConfigurationLogEntryProto(configuration);
      request
          .getSnapshotChunkBuilder()
          .setRequestId("only")
          .setRequestIndex(i)
          .setTermIndex(last.toProto())
          .addFileChunks(chunk)
          .setDone(i == 1);
      stream.onNext(request.build());
    }
    return reply.future;
  }

  private RaftRpcRequestProto.Builder header(int term) {
    return RaftRpcRequestProto.newBuilder()
        .setRequestorId(ByteString.copyFromUtf8(term % 2 == 1 ? "p" : "q"))
        .setReplyId(ByteString.copyFromUtf8(follower.id()))
        .setRaftGroupId(ProtoUtils.toRaftGroupIdProtoBuilder(group));
  }

  @Override
  public void close() throws IOException {
    channel.shutdownNow();
    port.close();
  }

  private static final class Reply<T> implements StreamObserver<T> {
    final CompletableFuture<T> future = new CompletableFuture<>();

    private int left;

    /// Waits for the reply with this number, from 1.
    Reply(int number) {
      left = number;
    }

    @Override
    public void onNext(T reply) {
      if (--left == 0) {
        future.complete(reply);
      }
    }

    @Override
    public void onError(Throwable failure) {
      future.completeExceptionally(failure);
    }

    @Override
    public void onCompleted() {
      future.cancel(false);
    }
  }
}
