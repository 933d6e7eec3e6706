package dev.skein.manager.session.dispatch;

import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;

/// Tells a host whose daemon restarts from a host that has died: a living kernel accepts or refuses
/// a connection.
final class HostProbe {
  /// The default port of transfers, which firewalls leave open between nodes.
  private static final int PORT = 7946;

  /// Far below the kernel's own limit, whose end looks like a refusal in Java.
  private static final int LIMIT_MILLIS = 2_000;

  private HostProbe() {}

  /// Whether the host answers. Blocks.
  static boolean answers(String addr) {
    try (var socket = new Socket(Proxy.NO_PROXY)) {
      socket.connect(new InetSocketAddress(addr, PORT), LIMIT_MILLIS);
      return true;
    } catch (ConnectException refused) {
      return true;
    } catch (IOException silent) {
      return false;
    }
  }
}
