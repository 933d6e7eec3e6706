package dev.skein.manager.alert.send;

import dev.skein.proto.v1.AlertChannelSpec;
import dev.skein.proto.v1.AlertMessage;
import java.io.IOException;

/// Sends one message to one channel. Thread-safe.
public interface AlertSender {
  /// Returns when the receiver has taken the message, and blocks for a bounded time. A heartbeat
  /// channel is only called.
  ///
  /// @throws IOException with a reason for users, which never holds the address's secret parts
  void send(AlertChannelSpec channel, AlertMessage message)
      throws IOException, InterruptedException;
}
