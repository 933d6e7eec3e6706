package dev.skein.worker.volume.standby;

import dev.skein.proto.v1.RoundEntry;
import dev.skein.proto.v1.RoundRecord;
import dev.skein.proto.v1.RoundResult;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.foreign.MemorySegment;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.CRC32C;

/// Writes the records that [RecordReader] reads. Thread-safe.
final class RecordWriter implements Closeable {
  private final DataOutputStream out;
  private final CRC32C checksum = new CRC32C();
  private byte[] buffer = new byte[0];

  RecordWriter(OutputStream out) {
    this.out = new DataOutputStream(new BufferedOutputStream(out, RecordReader.BUFFER_BYTES));
  }

  RecordWriter(Path file) throws IOException {
    this(Files.newOutputStream(file));
  }

  void write(RoundEntry entry) throws IOException {
    write(RoundRecord.newBuilder().setEntry(entry).build());
  }

  void write(RoundRecord record) throws IOException {
    write(record, MemorySegment.NULL);
  }

  synchronized void write(RoundRecord record, MemorySegment payload) throws IOException {
    var head = record.toByteArray();
    var length = (int) payload.byteSize();
    if (head.length > RecordReader.BYTES_MAX) {
      throw new IOException("the attributes of a file are larger than 1 MiB");
    }
    if (buffer.length < length) {
      buffer = new byte[length];
    }
    MemorySegment.ofArray(buffer).copyFrom(payload);
    checksum.update(head);
    checksum.update(buffer, 0, length);
    out.writeInt(head.length);
    out.writeInt(length);
    out.write(head);
    out.write(buffer, 0, length);
    out.writeInt((int) checksum.getValue());
  }

  /// Writes a record after which the other side acts.
  void send(RoundRecord.Builder record) throws IOException {
    write(record.build());
    out.flush();
  }

  /// Ends a series of records.
  void end() throws IOException {
    send(RoundRecord.newBuilder().setEnd(RoundResult.getDefaultInstance()));
  }

  @Override
  public void close() throws IOException {
    out.close();
  }
}
