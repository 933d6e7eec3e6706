package dev.skein.cli.command.system;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.ExitCode;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Optional;

/// `skein system dial-stdio`, the far end of `ssh://`.
public final class DialStdioCommand {
  private static final int BUFFER_BYTES = 64 * 1024;

  private DialStdioCommand() {}

  public static Group group() {
    return new Group(
        "Commands for other programs",
        new Entry(
            "dial-stdio", "Proxy standard input and output to the daemon", DialStdioCommand::leaf));
  }

  private static Leaf leaf() {
    return Leaf.of(
            "",
            "Proxy standard input and output to the local daemon API. Clients use this"
                + " command for ssh:// connections.")
        .examples("skein system dial-stdio")
        .does((context, arguments) -> {
          context.preferThisMachine();
          try (EngineClient client = context.client()) {
            EngineClient.Duplex daemon = client.raw();
            Thread.ofPlatform().daemon().start(() -> sendUntilCallerEnds(client, daemon.sent()));
            var _ = context.printAll(daemon.received());
          }
          return ExitCode.SUCCESS;
        });
  }

  /// The end of the input may be only half a close, and a silent stream would never notice that the
  /// client has gone.
  private static void sendUntilCallerEnds(EngineClient client, OutputStream daemon) {
    Optional<ProcessHandle> caller = ProcessHandle.current().parent();
    // A shell between sshd and this process would wait for it.
    if (caller.flatMap(it -> it.info().command()).orElse("").matches(".*/[a-z]{0,3}sh")) {
      caller = caller.flatMap(ProcessHandle::parent);
    }
    send(daemon);
    if (caller.isPresent()) {
      caller.get().onExit().join();
      try {
        client.close();
      } catch (IOException e) {
        // Nobody is left to tell.
      }
    }
  }

  private static void send(OutputStream daemon) {
    try (daemon) {
      byte[] buffer = new byte[BUFFER_BYTES];
      for (int count = System.in.read(buffer); count >= 0; count = System.in.read(buffer)) {
        daemon.write(buffer, 0, count);
      }
    } catch (IOException e) {
      // The daemon has stopped reading; its answer may still be on the way.
    }
  }
}
