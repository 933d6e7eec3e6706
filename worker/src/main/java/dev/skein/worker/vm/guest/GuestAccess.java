package dev.skein.worker.vm.guest;

import dev.skein.proto.v1.Console;
import dev.skein.proto.v1.ExecConfig;
import dev.skein.worker.runtime.CommandResult;
import dev.skein.worker.runtime.ExecProcess;
import dev.skein.worker.runtime.RuntimeRejection;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// Commands and consoles of one running VM. It connects to nothing until it is used. Thread-safe.
public final class GuestAccess implements AutoCloseable {
  private static final Duration PATIENCE = Duration.ofSeconds(30);
  private static final int REPLAY_BYTES = 16 << 10;
  private static final String PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

  /// Asks QEMU whether a program in the guest has opened the agent's port.
  @FunctionalInterface
  public interface Presence {
    boolean hasAgent() throws IOException;
  }

  /// QEMU's sockets, and the file to which it writes the serial port's output.
  public record Ports(Path agent, Path serial, Path screen, Path log) {}

  private final Ports ports;
  private final Presence presence;
  private final Map<String, String> env;
  private final GuestAgent agent;
  private final SerialPort serial;

  /// @param env the task's variables
  /// @param nowMillis the time of day
  public GuestAccess(Ports ports, Presence presence, Map<String, String> env, long nowMillis) {
    this.ports = ports;
    this.presence = presence;
    this.env = env;
    agent = new GuestAgent(ports.agent, PATIENCE, nowMillis * 1000);
    serial = new SerialPort(ports.serial);
  }

  /// Runs a health check's command.
  public CommandResult exec(List<String> command, Duration timeout)
      throws RuntimeRejection, IOException, InterruptedException {
    try (var running = start(command, List.of())) {
      running.endInput();
      var outcome = running.outcome(timeout);
      if (outcome == null) {
        return new CommandResult(GuestExec.KILLED, true, "");
      }
      var output = outcome.out().concat(outcome.err());
      var kept = output.substring(0, Math.min(output.size(), CommandResult.OUTPUT_BYTES_MAX));
      return new CommandResult(outcome.code(), false, kept.toStringUtf8().strip());
    }
  }

  /// Starts a user's command.
  public ExecProcess exec(ExecConfig config) throws RuntimeRejection, IOException {
    if (config.getTty()) {
      throw new RuntimeRejection(
          "a command in a virtual machine can't have a terminal: leave out -t, or use skein"
              + " console");
    } else if (!config.getUser().isEmpty() || !config.getWorkingDir().isEmpty()) {
      throw new RuntimeRejection(
          "the guest agent can't set a command's user or directory: use su or cd in the command");
    }
    var running = start(config.getCmdList(), config.getEnvList());
    if (!config.getAttachStdin() || config.getDetach()) {
      running.endInput();
    }
    return running;
  }

  private GuestExec start(List<String> command, List<String> assignments)
      throws RuntimeRejection, IOException {
    if (!presence.hasAgent()) {
      throw new RuntimeRejection(
          "no guest agent runs in this virtual machine: wait until it has booted, install"
              + " qemu-guest-agent in it, or use skein console");
    }
    var all = new LinkedHashMap<>(env);
    all.putAll(ExecProcess.environment(false, assignments));
    if (!all.isEmpty()) {
      // These variables replace the agent's own.
      all.putIfAbsent("PATH", PATH);
    }
    return new GuestExec(
        agent, command, all.entrySet().stream().map(e -> e.getKey() + "=" + e.getValue()).toList());
  }

  GuestAgent agent() throws IOException {
    if (!presence.hasAgent()) {
      throw new IOException("no guest agent runs in it");
    }
    return agent;
  }

  public ExecProcess console(Console console) throws RuntimeRejection, IOException {
    return switch (console) {
      case CONSOLE_SERIAL -> serial.attach(recent());
      case CONSOLE_SCREEN -> ConsoleSession.of(ports.screen);
      case CONSOLE_UNSPECIFIED, UNRECOGNIZED ->
          throw new RuntimeRejection("this node knows only the consoles serial and screen");
    };
  }

  /// Returns the addresses that the guest's agent lists for a card. Throws without an agent.
  public List<String> addresses(String mac) throws IOException, InterruptedException {
    return agent().addresses(mac);
  }

  /// Returns the end of the serial port's output on this node.
  public byte[] recent() throws IOException {
    try (var log = Files.newByteChannel(ports.log)) {
      log.position(Math.max(0, log.size() - REPLAY_BYTES));
      return Channels.newInputStream(log).readNBytes(REPLAY_BYTES);
    }
  }

  /// Closes the connections. Console sessions end with QEMU.
  @Override
  public void close() {
    agent.close();
  }
}
