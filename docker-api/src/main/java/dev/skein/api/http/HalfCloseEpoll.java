package dev.skein.api.http;

import io.netty.channel.IoHandle;
import io.netty.channel.IoHandler;
import io.netty.channel.IoHandlerContext;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.IoOps;
import io.netty.channel.IoRegistration;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.epoll.EpollIoOps;

/// Netty's epoll transport, with a workaround for half-closed connections.
///
/// Netty 4.2.17 to at least 4.2.21 takes a socket out of epoll when it waits for no event, and
/// never puts it back (see netty/netty#16689). The next write that has to wait then breaks the
/// connection. Here such a socket stays, edge-triggered so that a hang-up wakes the loop only once.
record HalfCloseEpoll(IoHandler epoll) implements IoHandler {
  static IoHandlerFactory factory() {
    return executor -> new HalfCloseEpoll(EpollIoHandler.newFactory().newHandler(executor));
  }

  @Override
  public IoRegistration register(IoHandle handle) throws Exception {
    return new Registration(epoll.register(handle));
  }

  @Override
  public void initialize() {
    epoll.initialize();
  }

  @Override
  public int run(IoHandlerContext context) {
    return epoll.run(context);
  }

  @Override
  public void wakeup() {
    epoll.wakeup();
  }

  @Override
  public boolean isCompatible(Class<? extends IoHandle> type) {
    return epoll.isCompatible(type);
  }

  @Override
  public void prepareToDestroy() {
    epoll.prepareToDestroy();
  }

  @Override
  public void destroy() {
    epoll.destroy();
  }

  private record Registration(IoRegistration socket) implements IoRegistration {
    @Override
    public long submit(IoOps events) {
      return socket.submit(events.equals(EpollIoOps.NONE) ? EpollIoOps.EPOLLET : events);
    }

    @Override
    @SuppressWarnings("TypeParameterUnusedInFormals") // The signature is Netty's.
    public <T> T attachment() {
      return socket.attachment();
    }

    @Override
    public boolean isValid() {
      return socket.isValid();
    }

    @Override
    public boolean cancel() {
      return socket.cancel();
    }
  }
}
