package dev.skein.ingress.process;

import dev.skein.proto.v1.ProxyHello;
import dev.skein.proto.v1.ProxyReport;
import io.netty.channel.epoll.Epoll;
import io.netty.channel.unix.Socket;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/// Stands for the proxy of a release that knows no access control. It holds a port, greets a
/// daemon, and never exits on its own.
public final class OutdatedProxy {
  private OutdatedProxy() {}

  /// Starts a process that `directory` lists as a proxy once it listens on the loopback `port`.
  public static Process start(ProxyDirectory directory, int port) throws IOException {
    Files.createDirectories(directory.path());
    return new ProcessBuilder(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "--enable-native-access=ALL-UNNAMED",
            "-cp",
            System.getProperty("java.class.path"),
            OutdatedProxy.class.getName(),
            ProxyCommand.MAIN,
            directory.realPath(),
            Integer.toString(port))
        .redirectErrorStream(true)
        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
        .start();
  }

  /// Takes the arguments of [#start].
  public static void main(String[] words) throws IOException {
    Epoll.ensureAvailability();
    var address =
        new InetSocketAddress(InetAddress.getLoopbackAddress(), Integer.parseInt(words[2]));
    var port = Socket.newSocketStream();
    port.bind(address);
    port.listen(1);
    var name = ProxyDirectory.socketName(ProcessHandle.current().pid());
    int server = ProxyControlSocket.listen(Path.of(words[1]), name);
    var hello =
        ProxyHello.newBuilder().setFeatureLevel(ProxyMain.ACCESS_CONTROL_LEVEL - 1).setSockets(1);
    while (true) {
      ProxyControlSocket.accept(server)
          .post(
              ProxyReport.newBuilder().setHello(hello).build(),
              List.of(new ListeningSocket(port.intValue(), address)));
    }
  }
}
