package dev.skein.worker.local;

import io.grpc.BindableService;
import io.grpc.Channel;
import io.grpc.ManagedChannel;
import io.grpc.Server;
import io.grpc.inprocess.InProcessChannelBuilder;
import io.grpc.inprocess.InProcessServerBuilder;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/// Serves the node's own services inside this process. No other node can reach them. Calls run on
/// virtual threads and may block. Thread-safe.
public final class InProcessGrpcServer implements AutoCloseable {
  private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
  private final Server server;
  private final ManagedChannel channel;

  /// Starts to serve.
  public InProcessGrpcServer(List<BindableService> services) throws IOException {
    var name = InProcessServerBuilder.generateName();
    var builder = InProcessServerBuilder.forName(name).executor(threads);
    services.forEach(builder::addService);
    server = builder.build().start();
    channel = InProcessChannelBuilder.forName(name).executor(threads).build();
  }

  /// The way to the services.
  public Channel channel() {
    return channel;
  }

  /// Cancels the calls in progress.
  @Override
  public void close() {
    channel.shutdownNow();
    server.shutdownNow();
  }
}
