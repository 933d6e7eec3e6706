package dev.skein.ingress.proxy;

import java.io.IOException;
import java.net.DatagramSocket;
import java.net.ServerSocket;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;

/// Ports that nothing listens on, at no address. They are below those that the system gives away by
/// itself, so that no other socket has one by the time that a test uses it. None is given twice.
final class FreePort {
  private static final int FIRST = 10_000;
  private static final int END = 20_000;
  private static final Set<Integer> GIVEN = ConcurrentHashMap.newKeySet();

  private FreePort() {}

  static int find() {
    while (true) {
      int port = ThreadLocalRandom.current().nextInt(FIRST, END);
      if (!GIVEN.add(port)) {
        continue;
      }
      try (var tcp = new ServerSocket(port);
          var udp = new DatagramSocket(port)) {
        return tcp.getLocalPort() == udp.getLocalPort() ? port : 0;
      } catch (IOException e) {
        // Another has it.
      }
    }
  }
}
