package dev.skein.manager.rpc;

import dev.skein.common.net.EagerParsing;
import io.grpc.ChannelCredentials;
import io.grpc.ConnectivityState;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;

/// Connections to managers, one per address, opened on first use. Thread-safe.
public final class ManagerChannels implements AutoCloseable {

  /// Maximum size of a message in bytes. Answers that could exceed it are streamed.
  public static final int MESSAGE_BYTES_MAX = 8 * 1024 * 1024;

  /// HTTP/2's flow-control window. It is fixed, because gRPC would tune it with frequent pings.
  public static final int WINDOW_BYTES = 1024 * 1024;

  private static final int KEEP_ALIVE_SECONDS = 10;
  private static final int KEEP_ALIVE_TIMEOUT_SECONDS = 3;
  private static final Set<ConnectivityState> USABLE =
      Set.of(ConnectivityState.READY, ConnectivityState.IDLE);

  private final ChannelCredentials credentials;
  private final UnaryOperator<NettyChannelBuilder> settings;
  private final Map<String, ManagedChannel> channels = new HashMap<>();
  private boolean closed;

  public ManagerChannels(ChannelCredentials credentials) {
    this(credentials, UnaryOperator.identity());
  }

  /// @param settings adds to each channel's settings
  public ManagerChannels(
      ChannelCredentials credentials, UnaryOperator<NettyChannelBuilder> settings) {
    this.credentials = credentials;
    this.settings = settings;
  }

  /// The channel to the manager at `address` (`host:port`).
  public synchronized ManagedChannel to(String address) {
    if (closed) {
      throw new IllegalStateException("the connections to managers are closed");
    }
    return channels.computeIfAbsent(
        address,
        target ->
            settings
                .apply(NettyChannelBuilder.forTarget(target, credentials))
                .intercept(new EagerParsing())
                .flowControlWindow(WINDOW_BYTES)
                .maxInboundMessageSize(MESSAGE_BYTES_MAX)
                .keepAliveTime(KEEP_ALIVE_SECONDS, TimeUnit.SECONDS)
                .keepAliveTimeout(KEEP_ALIVE_TIMEOUT_SECONDS, TimeUnit.SECONDS)
                .build());
  }

  /// As [#to], for a caller that makes pauses between its attempts: a broken connection is tried
  /// now. After a long outage gRPC alone would wait for up to two minutes.
  public ManagedChannel now(String address) {
    var channel = to(address);
    channel.resetConnectBackoff();
    return channel;
  }

  /// The channel to a random one of these managers. It avoids those that did not accept the last
  /// connection, and connects to them again for a later call.
  ///
  /// @param addresses must not be empty
  public synchronized ManagedChannel toAny(List<String> addresses, RandomGenerator random) {
    var usable =
        addresses.stream()
            .filter(it -> !channels.containsKey(it) || USABLE.contains(now(it).getState(false)))
            .toList();
    var choices = usable.isEmpty() ? addresses : usable;
    return to(choices.get(random.nextInt(choices.size())));
  }

  /// Uses new connections for new calls, because a connection keeps the certificate that it was
  /// opened with. Running calls continue.
  public synchronized void renew() {
    // Not shutdown: it would fail a call that has just taken its channel.
    channels.values().forEach(ManagedChannel::enterIdle);
  }

  /// Ends every connection and the calls on it.
  @Override
  public synchronized void close() {
    closed = true;
    channels.values().forEach(ManagedChannel::shutdownNow);
    channels.clear();
  }
}
