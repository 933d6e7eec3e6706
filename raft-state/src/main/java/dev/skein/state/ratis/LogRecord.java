package dev.skein.state.ratis;

import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.jspecify.annotations.Nullable;

/// The place of a record in a log segment: a length as a varint, an entry, and the CRC-32C of both.
///
/// @param body the position after the length
/// @param length the entry's length as the record states it; -1 if that is no possible length
record LogRecord(int start, int body, int length) {
  private static final int ENTRY_BYTES_MAX = 5 * 1024 * 1024;

  static LogRecord at(byte[] bytes, int start) {
    long length = 0;
    int next = start;
    for (int shift = 0; shift < 35 && next < bytes.length; shift += 7) {
      byte b = bytes[next++];
      length |= (b & 0x7fL) << shift;
      if (b >= 0) {
        return new LogRecord(start, next, length > ENTRY_BYTES_MAX ? -1 : (int) length);
      }
    }
    return new LogRecord(start, next, -1);
  }

  boolean hasPossibleLength() {
    return length >= 0;
  }

  /// The position after the record, which may lie beyond the file's end.
  int end() {
    return body + Math.max(0, length) + Integer.BYTES;
  }

  /// Returns null if the record is bad.
  @Nullable LogEntryProto entry(byte[] bytes) {
    if (length <= 0 || end() > bytes.length) {
      return null;
    }
    var crc = new CRC32C();
    crc.update(bytes, start, body + length - start);
    if ((int) crc.getValue() != ByteBuffer.wrap(bytes).getInt(body + length)) {
      return null;
    }
    try {
      return LogEntryProto.parser().parseFrom(bytes, body, length);
    } catch (InvalidProtocolBufferException e) {
      return null;
    }
  }
}
