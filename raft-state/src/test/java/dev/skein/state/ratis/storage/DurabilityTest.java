package dev.skein.state.ratis.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.state.ratis.TestCluster;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.ratis.grpc.server.GrpcServicesImpl;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftGroupMemberId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.util.CodeInjectionForTesting;
import org.apache.ratis.util.ProtoUtils;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Votes and snapshot receipts on a failing disk.
final class DurabilityTest {
  /// A directory that cannot be fsynced.
  private static final Path UNSYNCED = Path.of("/proc/self");

  private static RaftGroupMemberId member() {
    return RaftGroupMemberId.valueOf(RaftPeerId.valueOf("m1"), RaftGroupId.randomId());
  }

  @Test
  void aRequestForVotesSyncsOnlyTheMemberOfItsGroup(@TempDir Path directory) throws IOException {
    RaftGroupMemberId candidate = member();
    try (DurabilityMark mark = DurabilityMark.open(directory.resolve("mark"), _ -> {});
        VoteDurability own =
            new VoteDurability(candidate, directory, mark, _ -> {}, () -> {}, () -> {});
        VoteDurability other =
            new VoteDurability(member(), directory, mark, _ -> {}, () -> {}, () -> {})) {
      RequestVoteRequestProto.Builder request =
          RequestVoteRequestProto.newBuilder().setPreVote(true);
      request
          .getServerRequestBuilder()
          .setRaftGroupId(ProtoUtils.toRaftGroupIdProtoBuilder(candidate.getGroupId()));
      CodeInjectionForTesting.execute(
          GrpcServicesImpl.GRPC_SEND_SERVER_REQUEST, candidate.getPeerId(), null, request.build());
      assertThat(own.syncs()).isEqualTo(1);
      assertThat(other.syncs()).isZero();
    }
  }

  @ParameterizedTest
  @CsvSource({
    "'term=3;votedFor=m1', true",
    "'term=4;votedFor=', true",
    "'term=3;votedFor=m2', false",
    "'term=3;votedFor=', false",
    "'term=2;votedFor=m1', false",
    "'', false"
  })
  void aRequestForVotesIsWithheldUnlessTheFileHasTheVote(
      String stored, boolean isSent, @TempDir Path directory) throws IOException {
    List<IOException> failures = new ArrayList<>();
    RaftGroupMemberId candidate = member();
    Files.writeString(directory.resolve("raft-meta"), stored.replace(';', '\n'));
    RequestVoteRequestProto.Builder request =
        RequestVoteRequestProto.newBuilder().setCandidateTerm(3);
    request
        .getServerRequestBuilder()
        .setRequestorId(candidate.getPeerId().toByteString())
        .setRaftGroupId(ProtoUtils.toRaftGroupIdProtoBuilder(candidate.getGroupId()));
    ThrowingCallable send =
        () ->
            CodeInjectionForTesting.execute(
                GrpcServicesImpl.GRPC_SEND_SERVER_REQUEST,
                candidate.getPeerId(),
                null,
                request.build());
    try (DurabilityMark mark = DurabilityMark.open(directory.resolve("mark"), failures::add);
        VoteDurability _ =
            new VoteDurability(candidate, directory, mark, failures::add, () -> {}, () -> {})) {
      if (isSent) {
        assertThatCode(send).doesNotThrowAnyException();
      } else {
        assertThatThrownBy(send).hasMessageContaining("does not have the vote for m1 in term 3");
      }
      request.setPreVote(true);
      assertThatCode(send).doesNotThrowAnyException();
    }
    assertThat(failures).isEmpty();
  }

  @Test
  void aVoteThatCanNotBeStoredIsWithheldAndStopsTheNode(@TempDir Path elsewhere)
      throws IOException {
    List<IOException> failures = new ArrayList<>();
    try (DurabilityMark mark = DurabilityMark.open(elsewhere.resolve("mark"), failures::add);
        VoteDurability votes =
            new VoteDurability(member(), UNSYNCED, mark, failures::add, () -> {}, () -> {})) {
      assertThatThrownBy(votes::sync)
          .isInstanceOf(UncheckedIOException.class)
          .hasMessageContaining("the vote is withheld");
      assertThat(failures).hasSize(1);
      assertThat(votes.syncs()).isZero();
    }
  }

  @Test
  void aVoteWhoseSendingIsCancelledIsWithheldAndStopsNothing(@TempDir Path directory)
      throws IOException {
    List<IOException> failures = new ArrayList<>();
    Files.writeString(directory.resolve("raft-meta"), "term=3\nvotedFor=m1\n");
    Path noted = directory.resolve("mark");
    try (DurabilityMark mark = DurabilityMark.open(noted, failures::add);
        VoteDurability votes =
            new VoteDurability(member(), directory, mark, failures::add, () -> {}, () -> {})) {
      Thread.currentThread().interrupt();
      assertThatThrownBy(votes::sync).hasMessageContaining("the vote is withheld");
      assertThat(Thread.interrupted()).isTrue();
      assertThat(failures).isEmpty();
      assertThat(DurabilityMark.read(noted).ballot()).isEqualTo(StoredVote.NONE);
      votes.sync();
      assertThat(votes.syncs()).isEqualTo(1);
    }
    assertThat(DurabilityMark.read(noted).ballot()).isEqualTo(new StoredVote(3, true));
  }

  @Test
  void aMarkThatIsClosedBeforeItsLastWriteCouldBeginIsStillWritten(@TempDir Path directory)
      throws Exception {
    List<IOException> failures = new ArrayList<>();
    Path noted = directory.resolve("mark");
    DurabilityMark mark = DurabilityMark.open(noted, failures::add);
    AtomicBoolean busy = new AtomicBoolean(true);
    // The mark's thread is a virtual one, too, and finds no processor.
    for (int i = 0; i < Runtime.getRuntime().availableProcessors(); i++) {
      CountDownLatch begun = new CountDownLatch(1);
      Thread.startVirtualThread(() -> {
        begun.countDown();
        while (busy.get()) {
          Thread.onSpinWait();
        }
      });
      begun.await();
    }
    try {
      mark.entry(7);
      mark.close();
      assertThat(DurabilityMark.read(noted).entry()).isEqualTo(-1);
    } finally {
      busy.set(false);
    }
    TestCluster.await("the mark is written", () -> entry(noted) == 7);
    assertThat(failures).isEmpty();
  }

  private static long entry(Path mark) {
    try {
      return DurabilityMark.read(mark).entry();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void aReceiptOfASnapshotThatCanNotBeStoredIsWithheld() {
    SnapshotInstaller takeover = new SnapshotInstaller(UNSYNCED);
    assertThatThrownBy(takeover::syncReceipt).isInstanceOf(IOException.class);
    assertThat(takeover.receipts()).isZero();
  }
}
