package dev.skein.worker.neighbour;

import dev.skein.host.net.ListeningSockets;
import dev.skein.host.process.KernelText;
import dev.skein.model.node.NodePorts;
import dev.skein.proto.v1.NodePort;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Follows the ports of the host's sshd, also while it restarts. Not thread-safe.
final class SshdPorts {
  /// How long a port stays reserved after sshd has last listened there.
  static final Duration MEMORY = Duration.ofMinutes(2);

  private final @Nullable SshdConfig config;
  private final Map<NodePort, Long> seenNanos = new HashMap<>();
  private List<ListeningSockets.Listener> searched = List.of();
  private List<ListeningSockets.Listener> found = List.of();

  /// @param config null if systemd starts no sshd in this network namespace
  SshdPorts(@Nullable SshdConfig config) {
    this.config = config;
  }

  /// The nodes of a local cluster see the machine's files, but not its ports.
  static SshdPorts ofThisHost() {
    var hasSystemd = Files.isDirectory(Path.of("/run/systemd/system"));
    return new SshdPorts(hasSystemd && shares(1, "net") ? new SshdConfig(Path.of("/")) : null);
  }

  /// Those of the listeners that are sshd's. Searches the processes only if the listeners differ.
  List<ListeningSockets.Listener> among(List<ListeningSockets.Listener> listeners) {
    if (!listeners.equals(searched)) {
      searched = listeners;
      try (var processes = Files.list(Path.of("/proc"))) {
        found =
            processes
                .map(directory -> String.valueOf(directory.getFileName()))
                .filter(name -> name.matches("[0-9]+"))
                .map(Long::valueOf)
                .filter(SshdPorts::isListener)
                .flatMap(pid -> ListeningSockets.heldBy(pid, listeners).stream())
                .toList();
      } catch (IOException | UncheckedIOException e) {
        searched = List.of();
      }
    }
    return found;
  }

  /// What sshd was seen to do outranks `sshd_config`, because its arguments may name other ports.
  ///
  /// @param listening the ports at which sshd listens now
  List<NodePort> reserved(List<NodePort> listening, long nowNanos) {
    listening.forEach(port -> seenNanos.put(port, nowNanos));
    seenNanos.values().removeIf(seen -> nowNanos - seen > MEMORY.toNanos());
    var ports = seenNanos.keySet().stream();
    if (config != null) {
      ports = seenNanos.isEmpty() ? config.ofService().stream() : ports;
      ports = Stream.concat(ports, config.ofSocket().stream());
    }
    return NodePorts.listed(ports.map(port -> port.toBuilder().setSshd(true).build()));
  }

  /// Sessions listen too, for forwarded ports, and a container's sshd is not the host's.
  private static boolean isListener(long pid) {
    try {
      return KernelText.contents("/proc/" + pid + "/comm").equals("sshd\n")
          && KernelText.contents("/proc/" + pid + "/cmdline").contains("[listener]")
          && shares(pid, "pid");
    } catch (IOException ended) {
      return false;
    }
  }

  /// Only root may look, and only root makes the namespaces of a local cluster.
  private static boolean shares(long pid, String namespace) {
    try {
      return Files.readSymbolicLink(Path.of("/proc/" + pid + "/ns", namespace))
          .equals(Files.readSymbolicLink(Path.of("/proc/self/ns", namespace)));
    } catch (IOException e) {
      return true;
    }
  }
}
