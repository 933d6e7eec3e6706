package dev.skein.worker.volume.lease;

import dev.skein.proto.v1.LeaseVerdict;
import dev.skein.worker.transfer.TransferStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.function.Supplier;

/// The connection on which an owner asks the standby's node for its lease. A request is the time of
/// its sending, as 8 bytes. The answer repeats them, and adds the verdict's number as a byte.
final class LeaseLink implements AutoCloseable {
  /// A new connection is faster than TCP's growing pauses after a partition.
  private static final Duration SILENCE = Duration.ofSeconds(3);

  private final TransferStream stream;
  private final DataInputStream in;

  record Answer(long sentAt, LeaseVerdict verdict) {}

  LeaseLink(TransferStream stream) throws IOException {
    this.stream = stream;
    in = new DataInputStream(stream.input());
    stream.limitSilence(SILENCE);
  }

  /// Returns false if the connection is broken. The socket's buffer takes a request at once.
  boolean ask(long sentAt) {
    try {
      stream.sendAtOnce(ByteBuffer.allocate(Long.BYTES).putLong(sentAt).array());
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  Answer awaitAnswer() throws IOException {
    var sentAt = in.readLong();
    var verdict = LeaseVerdict.forNumber(in.readByte());
    return new Answer(sentAt, verdict == null ? LeaseVerdict.LEASE_VERDICT_WAIT : verdict);
  }

  /// Waits for a request, and only then asks for the verdict.
  void answerNext(Supplier<LeaseVerdict> verdict) throws IOException {
    var answer = ByteBuffer.allocate(Long.BYTES + 1).putLong(in.readLong());
    stream.sendAtOnce(answer.put((byte) verdict.get().getNumber()).array());
  }

  @Override
  public void close() {
    stream.close();
  }
}
