package dev.skein.host.net;

import dev.skein.common.net.NumericAddress;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/// Finds the addresses at which programs listen.
public final class ListeningSockets {
  private static final String LISTEN = "0A";

  /// The state of a UDP socket that has no peer.
  private static final String UNCONNECTED = "07";

  /// The search ends after this many descriptors of one process. Servers listen early.
  private static final int DESCRIPTORS_MAX = 1_024;

  /// A socket that listens.
  ///
  /// @param protocol `tcp` or `udp`
  /// @param target what a descriptor of the socket links to
  public record Listener(String protocol, InetSocketAddress address, String target) {}

  private ListeningSockets() {}

  /// The TCP and UDP listeners of all programs in this process's network namespace.
  public static List<Listener> all() {
    var self = ProcessHandle.current().pid();
    List<Listener> tcp;
    try {
      // For `/proc`, the kernel also walks its table of connections, which takes milliseconds.
      tcp = new TcpSockets(Namespace.HOST).listening();
    } catch (IOException noSockDiag) {
      tcp = listeners(self, "tcp");
    }
    return Stream.concat(tcp.stream(), listeners(self, "udp").stream()).toList();
  }

  /// Those of the listeners that this process holds itself.
  public static List<Listener> heldBy(long pid, List<Listener> listeners) {
    return heldBy(pid, listeners, DESCRIPTORS_MAX);
  }

  /// Works like [#heldBy(long, List)], and searches up to this many descriptors.
  public static List<Listener> heldBy(long pid, List<Listener> listeners, int descriptorsMax) {
    var held = new HashSet<String>();
    addDescriptors(pid, held, descriptorsMax);
    return listeners.stream().filter(each -> held.contains(each.target)).toList();
  }

  /// Those of the listeners that this user has opened.
  public static List<Listener> openedBy(long uid, List<Listener> listeners) {
    var targets = new HashSet<String>();
    for (var protocol : List.of("tcp", "udp")) {
      rows(ProcessHandle.current().pid(), protocol).stream()
          .filter(row -> row.get(7).equals(Long.toString(uid)))
          .forEach(row -> targets.add(target(row)));
    }
    return listeners.stream().filter(each -> targets.contains(each.target)).toList();
  }

  /// The TCP addresses of a process and its descendants. Leaves out what it can't read, such as the
  /// sockets of a process that has just ended.
  public static List<InetSocketAddress> of(long pid) {
    var held = new HashSet<String>();
    ProcessHandle.of(pid).stream()
        .flatMap(process -> Stream.concat(Stream.of(process), process.descendants()))
        .forEach(process -> addDescriptors(process.pid(), held, DESCRIPTORS_MAX));
    return listeners(pid, "tcp").stream()
        .filter(each -> held.contains(each.target))
        .map(Listener::address)
        .toList();
  }

  private static List<Listener> listeners(long pid, String protocol) {
    return rows(pid, protocol).stream()
        .map(row -> new Listener(protocol, address(row.get(1)), target(row)))
        .toList();
  }

  private static String target(List<String> row) {
    return "socket:[" + row.get(9) + "]";
  }

  /// The kernel's rows for the sockets that listen.
  private static List<List<String>> rows(long pid, String protocol) {
    var found = new ArrayList<List<String>>();
    for (var table : List.of(protocol, protocol + "6")) {
      try (var lines = Files.lines(Path.of("/proc/" + pid + "/net", table))) {
        var rows = lines.skip(1).map(line -> List.of(line.strip().split(" +")));
        // The kernel lists TCP's listening sockets before the connections.
        var listening =
            protocol.equals("tcp")
                ? rows.takeWhile(fields -> fields.get(3).equals(LISTEN))
                : rows.filter(fields -> fields.get(3).equals(UNCONNECTED));
        listening.forEach(found::add);
      } catch (IOException | UncheckedIOException e) {
        // The process has ended, or the kernel has no IPv6.
      }
    }
    return found;
  }

  private static void addDescriptors(long pid, Set<String> targets, int descriptorsMax) {
    try (var descriptors = Files.list(Path.of("/proc/" + pid + "/fd"))) {
      descriptors.limit(descriptorsMax).forEach(link -> targets.add(target(link)));
    } catch (IOException | UncheckedIOException e) {
      // The process has ended, or belongs to another user.
    }
  }

  private static String target(Path link) {
    try {
      return Files.readSymbolicLink(link).toString();
    } catch (IOException closed) {
      return "";
    }
  }

  /// The kernel prints an address as words of 32 bits in the machine's byte order.
  private static InetSocketAddress address(String text) {
    var colon = text.indexOf(':');
    var bytes = ByteBuffer.allocate(colon / 2).order(ByteOrder.nativeOrder());
    for (var at = 0; at < colon; at += 8) {
      bytes.putInt(HexFormat.fromHexDigits(text, at, at + 8));
    }
    var port = HexFormat.fromHexDigits(text, colon + 1, text.length());
    return new InetSocketAddress(NumericAddress.of(bytes.array()), port);
  }
}
