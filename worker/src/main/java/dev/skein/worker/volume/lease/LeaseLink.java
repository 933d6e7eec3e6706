package dev.skein.worker.volume.lease;

import dev.skein.proto.v1.LeaseTerm;
import dev.skein.proto.v1.LeaseVerdict;
import dev.skein.worker.transfer.TransferStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.function.Function;

/// The connection on which an owner asks the standby's node for its lease. A request is the time of
/// its sending as 8 bytes, whose first is the term's number. The answer repeats them, and adds the
/// verdict's number as a byte.
final class LeaseLink implements AutoCloseable {
  /// A new connection is faster than TCP's growing pauses after a partition.
  private static final Duration SILENCE = Duration.ofSeconds(3);

  private static final int TIME_BITS = 56;

  private final TransferStream stream;
  private final DataInputStream in;

  record Answer(long sentAt, LeaseVerdict verdict) {}

  LeaseLink(TransferStream stream) throws IOException {
    this.stream = stream;
    in = new DataInputStream(stream.input());
    stream.limitSilence(SILENCE);
  }

  /// Returns false if the connection is broken. The socket's buffer takes a request at once.
  boolean ask(long sentAt, LeaseTerm term) {
    try {
      var request = ((long) term.getNumber() << TIME_BITS) | sentAt;
      stream.sendAtOnce(ByteBuffer.allocate(Long.BYTES).putLong(request).array());
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  Answer awaitAnswer() throws IOException {
    var sentAt = in.readLong() & ((1L << TIME_BITS) - 1);
    var verdict = LeaseVerdict.forNumber(in.readByte());
    return new Answer(sentAt, verdict == null ? LeaseVerdict.LEASE_VERDICT_WAIT : verdict);
  }

  /// Waits for a request, and only then asks for the verdict.
  LeaseVerdict answerNext(Function<LeaseTerm, LeaseVerdict> judge) throws IOException {
    var request = in.readLong();
    var term = LeaseTerm.forNumber((int) (request >>> TIME_BITS));
    var verdict = judge.apply(term == null ? LeaseTerm.LEASE_TERM_UNSPECIFIED : term);
    var answer = ByteBuffer.allocate(Long.BYTES + 1).putLong(request);
    stream.sendAtOnce(answer.put((byte) verdict.getNumber()).array());
    return verdict;
  }

  @Override
  public void close() {
    stream.close();
  }
}
