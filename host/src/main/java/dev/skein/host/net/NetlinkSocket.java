package dev.skein.host.net;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;

/// A netlink(7) socket, which keeps its namespace alive until [#close]. The kernel does a request
/// while it is sent, so nothing here waits for an answer. Not thread-safe.
final class NetlinkSocket implements AutoCloseable {

  static final int NETLINK_ROUTE = 0;
  static final int NETLINK_NETFILTER = 12;
  static final int HEADER_BYTES = 16;

  private static final int NLMSG_ERROR = 2;
  private static final int NLMSG_DONE = 3;

  /// Every socket's buffer takes this much.
  private static final int SMALL_REQUEST_BYTES = 4096;

  private int descriptor;

  /// @param errno the first error; 0 if there was none
  /// @param messages without their headers, in the machine's byte order
  record Answer(int errno, List<ByteBuffer> messages) {

    /// @param what the request, for the error's message
    List<ByteBuffer> orFail(String what) throws IOException {
      if (errno != 0) {
        throw SystemCalls.failure(what, errno);
      }
      return messages;
    }
  }

  NetlinkSocket(Namespace namespace, int protocol) throws IOException {
    descriptor = namespace.call(() -> SystemCalls.netlinkSocket(protocol));
  }

  Answer exchange(NetlinkBuffer requests) throws IOException {
    var bytes = requests.bytes();
    if (bytes.length > SMALL_REQUEST_BYTES) {
      SystemCalls.setSendBuffer(descriptor, bytes.length);
    }
    var errno = 0;
    var messages = new ArrayList<ByteBuffer>();
    for (var datagram : SystemCalls.exchange(descriptor, bytes)) {
      var all = ByteBuffer.wrap(datagram).order(ByteOrder.nativeOrder());
      for (var at = 0; at < datagram.length; at += NetlinkBuffer.aligned(all.getInt(at))) {
        var type = all.getShort(at + Integer.BYTES);
        if (type != NLMSG_ERROR && type != NLMSG_DONE) {
          messages.add(
              all.slice(at + HEADER_BYTES, all.getInt(at) - HEADER_BYTES).order(all.order()));
        } else if (errno == 0) {
          errno = -all.getInt(at + HEADER_BYTES);
        }
      }
    }
    return new Answer(errno, messages);
  }

  @Override
  public void close() throws IOException {
    var open = descriptor;
    descriptor = -1;
    if (open >= 0) {
      SystemCalls.close(open);
    }
  }
}
