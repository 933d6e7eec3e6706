package dev.skein.system.client;

import dev.skein.chaos.lab.LabNode;
import dev.skein.testcluster.Command;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.Outcome;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/// A root file system that is as close to a Mac as Linux gets, with the client installed. It has
/// busybox's POSIX tools, ssh and a Java runtime that forbids native calls, and neither `/proc` nor
/// `/sys`. Its user has the id 501. Needs root.
public final class BareLaptop implements AutoCloseable {
  private final Path directory;
  private final LabNode node;
  private final Process sshd;

  /// @param node is behind the laptop's ssh host `server`. The laptop is in this node's network.
  public BareLaptop(Path directory, LabNode node) throws IOException, InterruptedException {
    this.node = node;
    this.directory = directory;
    var _ = new SshLogin(directory, "unix://" + node.socket());
    int port;
    try (var free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = free.getLocalPort();
    }
    try (var script = Objects.requireNonNull(BareLaptop.class.getResourceAsStream("/laptop.sh"))) {
      Files.copy(script, directory.resolve("laptop.sh"));
    }
    var checkout = Launcher.script().getParent().toString();
    script("install", checkout, System.getProperty("java.class.path"), "" + port).ok();
    sshd =
        new ProcessBuilder(
                node.inside(
                    "/usr/sbin/sshd",
                    "-D",
                    "-f" + directory.resolve("sshd_config"),
                    "-E" + directory.resolve("log"),
                    "-oPidFile=none",
                    "-oListenAddress=127.0.0.1:" + port))
            .start();
  }

  /// Runs lines of the user's shell in the home directory, up to the first that fails.
  public Outcome run(String lines) throws IOException, InterruptedException {
    return script("run", lines);
  }

  /// As [#run], on a terminal.
  public Outcome type(String lines) throws IOException, InterruptedException {
    return script("type", lines);
  }

  private Outcome script(String... words) throws IOException, InterruptedException {
    var line = new ArrayList<>(node.inside("sh", directory.resolve("laptop.sh").toString()));
    line.addAll(List.of(words));
    return Command.run(line, Map.of("JDK", System.getProperty("java.home")));
  }

  @Override
  public void close() {
    // This ends the logins that commands have kept.
    sshd.descendants().forEach(ProcessHandle::destroy);
    sshd.destroy();
    sshd.onExit().join();
  }
}
