package dev.skein.cli.command.task;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.framework.UsageException;
import dev.skein.proto.v1.CreatedExec;
import dev.skein.proto.v1.ExecConfig;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;

/// `skein forward`: each local connection is an exec that runs no command.
public final class ForwardCommand {
  private static final int PORT_MAX = 65_535;

  private final CommandContext context;
  private final String target;
  private final int port;

  private ForwardCommand(CommandContext context, String target, int port) {
    this.context = context;
    this.target = target;
    this.port = port;
  }

  public static Leaf leaf() {
    return Leaf.of(
            "SERVICE[.SLOT|.NODE]|TASK [LOCAL:]PORT",
            "Forward a port on localhost to a TCP port of a running task until you press"
                + " Ctrl-C. The port does not need to be published. LOCAL defaults to PORT;"
                + " use 0 to pick a free port.")
        .naming(Naming.SERVICES)
        .examples("skein forward db 5432", "skein forward shop_db.1 15432:5432")
        .does(ForwardCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments) throws IOException {
    var ports = arguments.argument(1).split(":", 2);
    var port = port(ports[ports.length - 1], 1);
    var local = port(ports[0], 0);
    var forward =
        new ForwardCommand(context, ForEachArgument.requireName(arguments.argument(0)), port);
    try (var server = new ServerSocket()) {
      try {
        server.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), local));
      } catch (IOException e) {
        throw new FailureException(
            "cannot listen on port %d (%s): give another one, as in 0:%d"
                .formatted(local, e.getMessage(), port));
      }
      // A wrong name, a wrong port or a lack of rights shows at once.
      try (var client = context.client()) {
        forward.connect(client).sent().close();
      }
      context.println(
          "Forwarding 127.0.0.1:%d to port %d of %s."
              .formatted(server.getLocalPort(), port, forward.target));
      context.out().flush();
      while (true) {
        var socket = server.accept();
        Thread.ofPlatform().daemon().start(() -> forward.serve(socket));
      }
    }
  }

  private static int port(String text, int least) {
    var number = text.matches("[0-9]{1,5}") ? Integer.parseInt(text) : -1;
    if (number < least || number > PORT_MAX) {
      throw new UsageException("invalid port: write PORT or LOCAL:PORT, as in 15432:5432");
    }
    return number;
  }

  private EngineClient.Duplex connect(EngineClient client) throws IOException {
    var config = ExecConfig.newBuilder().setPort(port).setAttachStdin(true).setAttachStdout(true);
    var create = RequestTarget.of("/skein/v1/services", target).path("/exec").toString();
    var exec = client.post(create, config.build(), CreatedExec.getDefaultInstance());
    return client.duplex("/exec/" + exec.getId() + "/start");
  }

  private void serve(Socket socket) {
    try (socket;
        var client = context.client()) {
      socket.setTcpNoDelay(true);
      new LocalConnection(socket, connect(client), client).relay(context.err());
    } catch (IOException e) {
      context.warn("a connection has ended: " + e.getMessage());
      context.err().flush();
    }
  }
}
