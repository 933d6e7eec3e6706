package dev.skein.manager.rpc;

import io.netty.bootstrap.Bootstrap;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.nio.NioSocketChannel;
import io.netty.util.concurrent.Future;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;

/// Copies the bytes of one connection to another, between the RPC port and this manager's Raft
/// port; see [dev.skein.state.ratis.RaftDialer]. TLS ends at the Raft port, which checks the caller
/// as it checks any other.
final class RaftRelay extends ChannelInboundHandlerAdapter {
  private final Channel other;

  RaftRelay(Channel other) {
    this.other = other;
  }

  /// Connects to the Raft port, and relays what it sends to `caller`. Either connection ends with
  /// the other.
  ///
  /// @param raft where the Raft port listens
  static Future<Channel> open(Channel caller, InetSocketAddress raft) {
    var host =
        raft.getAddress().isAnyLocalAddress()
            ? InetAddress.ofLiteral("127.0.0.1")
            : raft.getAddress();
    var connecting =
        new Bootstrap()
            .group(caller.eventLoop())
            .channel(NioSocketChannel.class)
            .handler(new RaftRelay(caller))
            .connect(
                new InetSocketAddress(host, raft.getPort()),
                host instanceof Inet4Address ? source(caller) : null);
    var opened = caller.eventLoop().<Channel>newPromise();
    connecting.addListener(done -> {
      if (done.isSuccess() && caller.isActive()) {
        opened.setSuccess(connecting.channel());
      } else {
        var _ = connecting.channel().close();
        opened.cancel(false);
      }
    });
    return opened;
  }

  /// A loopback address that stands for the caller's address. The Raft port limits connections by
  /// address, and a stranger must not use up the places of the managers.
  private static InetSocketAddress source(Channel caller) {
    var hash = ((InetSocketAddress) caller.remoteAddress()).getAddress().hashCode();
    var host = 1 + Math.floorMod(hash, 0x7ffffd);
    return new InetSocketAddress(
        "127.%d.%d.%d".formatted(0x80 | host >> 16, host >> 8 & 0xff, host & 0xff), 0);
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object bytes) {
    var _ = other.write(bytes, other.voidPromise());
  }

  @Override
  public void channelReadComplete(ChannelHandlerContext context) {
    other.flush();
  }

  @Override
  public void channelWritabilityChanged(ChannelHandlerContext context) {
    other.config().setAutoRead(context.channel().isWritable());
  }

  @Override
  public void channelInactive(ChannelHandlerContext context) {
    other.flush();
    var _ = other.close();
  }

  @Override
  public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
    var _ = context.close();
  }
}
