package dev.skein.worker.volume.standby;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.skein.proto.v1.RoundRecord;
import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.CRC32C;

/// Reads records from a stream or a file. A record has the lengths of its message and its payload,
/// the two themselves, and a CRC32C of all messages and payloads so far. For one thread.
final class RecordReader implements Closeable {
  /// The version of the stream, and of the files on both nodes.
  static final int VERSION = 1;

  /// The limit for a message, and for a payload.
  static final int BYTES_MAX = 1 << 20;

  static final int BUFFER_BYTES = 64 << 10;

  /// The records are not what a [RecordWriter] has written, or make no sense.
  static final class DamagedException extends IOException {
    DamagedException(String fault) {
      super("the records of a standby's round are damaged: " + fault);
    }
  }

  private final DataInputStream in;
  private final boolean isFile;
  private final CRC32C checksum = new CRC32C();
  private byte[] buffer = new byte[0];
  private int payloadBytes;
  private long bytes;

  RecordReader(InputStream in) {
    this(in, false);
  }

  RecordReader(Path file) throws IOException {
    this(Files.newInputStream(file), true);
  }

  private RecordReader(InputStream in, boolean isFile) {
    this.in = new DataInputStream(new BufferedInputStream(in, BUFFER_BYTES));
    this.isFile = isFile;
  }

  static void require(boolean condition, String fault) throws DamagedException {
    if (!condition) {
      throw new DamagedException(fault);
    }
  }

  RoundRecord next() throws IOException {
    try {
      var head = new byte[length()];
      payloadBytes = length();
      if (buffer.length < payloadBytes) {
        buffer = new byte[payloadBytes];
      }
      in.readFully(head);
      in.readFully(buffer, 0, payloadBytes);
      checksum.update(head);
      checksum.update(buffer, 0, payloadBytes);
      require(in.readInt() == (int) checksum.getValue(), "a checksum is wrong");
      bytes += 3L * Integer.BYTES + head.length + payloadBytes;
      return RoundRecord.parseFrom(head);
    } catch (InvalidProtocolBufferException _) {
      throw new DamagedException("a message is malformed");
    } catch (EOFException _) {
      require(!isFile, "a file is too short");
      throw new EOFException("the other node has broken the round off");
    }
  }

  private int length() throws IOException {
    var length = in.readInt();
    require(length >= 0 && length <= BYTES_MAX, "a record is too long");
    return length;
  }

  /// The payload of the latest record, until the next record is read.
  MemorySegment payload() {
    return MemorySegment.ofArray(buffer).asSlice(0, payloadBytes);
  }

  /// The length of all records so far.
  long bytes() {
    return bytes;
  }

  @Override
  public void close() throws IOException {
    in.close();
  }
}
