package dev.skein.ingress.http;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.skein.ingress.route.TlsDecision;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.codec.TooLongFrameException;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.ssl.AbstractSniHandler;
import io.netty.util.concurrent.Future;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Chooses the protocol by a client's first bytes. An HTTP/2 client begins with its preface, both
/// after ALPN and without TLS.
final class ProtocolDetector extends ByteToMessageDecoder {
  private static final ByteBuf PREFACE = Http2CodecUtil.connectionPrefaceBuf();

  private final ClientConnection connection;

  ProtocolDetector(ClientConnection connection) {
    this.connection = connection;
  }

  @Override
  protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) {
    int length = Math.min(in.readableBytes(), PREFACE.readableBytes());
    if (connection.isFinished()) {
      in.skipBytes(in.readableBytes());
    } else if (!ByteBufUtil.equals(PREFACE, 0, in, in.readerIndex(), length)) {
      new Http1Client(connection).start(this);
    } else if (length == PREFACE.readableBytes()) {
      new Http2Client(connection).start(this);
    }
  }

  /// Reads the name in a TLS ClientHello, and then terminates TLS or passes it through.
  static final class Tls extends AbstractSniHandler<String> {
    private static final int HELLO_BYTES_MAX = 16 * 1024;
    private static final byte HANDSHAKE_RECORD = 22;

    /// A record with the fatal alert `unrecognized_name` (RFC 6066, 3).
    private static final byte[] UNRECOGNIZED_NAME = {21, 3, 3, 0, 2, 2, 112};

    private static final byte[] NOT_TLS =
        "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\nThis port needs https://.\n"
            .getBytes(US_ASCII);

    private final ClientConnection connection;

    Tls(ClientConnection connection) {
      super(HELLO_BYTES_MAX, 0);
      this.connection = connection;
    }

    @Override
    protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out)
        throws Exception {
      if (connection.isFinished()) {
        in.skipBytes(in.readableBytes());
      } else if (in.getByte(in.readerIndex()) != HANDSHAKE_RECORD) {
        refuse("handshake", NOT_TLS);
      } else if (in.readableBytes() > 8 * HELLO_BYTES_MAX) {
        throw new TooLongFrameException("the records of a hello don't end");
      } else {
        super.decode(context, in, out);
      }
    }

    @Override
    protected Future<String> lookup(ChannelHandlerContext context, @Nullable String name) {
      return context.executor().newSucceededFuture(name);
    }

    @Override
    protected void onLookupComplete(
        ChannelHandlerContext context, @Nullable String name, Future<String> same) {
      var loop = connection.loop;
      switch (loop.table.router.hello(name, connection.client, loop.allocator, loop.now())) {
        case null -> refuse("name", UNRECOGNIZED_NAME);
        case TlsDecision.PassThrough<BackendService>(var target) ->
            new Http1Client(connection).tunnel(this, target);
        case TlsDecision.Terminate<BackendService>(var handler) -> {
          handler.setHandshakeTimeoutMillis(0);
          context.pipeline().addAfter(context.name(), null, new ProtocolDetector(connection));
          context.pipeline().replace(this, null, handler);
        }
      }
    }

    private void refuse(String reason, byte[] answer) {
      connection.loop.quota.refused(reason);
      connection.socket.send(Unpooled.wrappedBuffer(answer));
      connection.finish();
    }
  }
}
