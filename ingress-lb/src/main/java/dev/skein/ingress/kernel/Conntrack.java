package dev.skein.ingress.kernel;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.protobuf.ByteString;
import dev.skein.host.net.Namespace;
import dev.skein.host.net.TickleSocket;
import dev.skein.host.process.IoRunnable;
import dev.skein.host.process.Subprocess;
import dev.skein.ingress.PortKey;
import dev.skein.model.network.Ports;
import dev.skein.proto.v1.Protocol;
import dev.skein.proto.v1.TrackedFlow.Tuple;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// The connections that entered the mesh on this node, as the kernel tracks them.
record Conntrack(Namespace host) {
  /// Protocol, seconds left, published port, and the source of answers.
  private static final Pattern OPEN =
      Pattern.compile(
          "(tcp|udp|sctp) +\\d+ (\\d+) (?!TIME_WAIT|CLOSED? |NONE).*? dport=(\\d+) .*?src=(\\S+)"
              + " \\S+ sport=(\\d+)");

  /// The client's address, the published address, and their ports.
  private static final Pattern ESTABLISHED =
      Pattern.compile("tcp .* ESTABLISHED src=(\\S+) dst=(\\S+) sport=(\\d+) dport=(\\d+) ");

  private static final String NOT_CLOSING = "--mark=" + MeshRuleset.ENTERED;
  private static final String MARK =
      NOT_CLOSING + "/0x" + Integer.toHexString(~(MeshRuleset.ENTERED ^ MeshRuleset.CLOSING));

  private static final int DELETE_ATTEMPTS_MAX = 10;
  private static final long RUN_SECONDS_MAX = 60;

  /// From a published port to one replica.
  record PortMapping(PortKey port, InetSocketAddress target) {}

  /// The open connections of a route.
  ///
  /// @param idleSeconds at least this long none had a datagram, or all SYNs have been unanswered
  record Flows(int count, int idleSeconds) {
    Flows plus(Flows other) {
      return new Flows(count + other.count, Math.min(idleSeconds, other.idleSeconds));
    }
  }

  /// Sums up the kernel's table while it is read, because it may have millions of entries.
  ///
  /// @param closing whether to include half-closed connections. Without them the kernel also skips
  ///   the ended ones, which are most of a busy table.
  Map<PortMapping, Flows> open(boolean closing) throws IOException {
    int single = Integer.parseInt(host.setting("net.netfilter.nf_conntrack_udp_timeout"));
    int stream = Integer.parseInt(host.setting("net.netfilter.nf_conntrack_udp_timeout_stream"));
    int syn = Integer.parseInt(host.setting("net.netfilter.nf_conntrack_tcp_timeout_syn_sent"));
    var flows = new HashMap<PortMapping, Flows>();
    run(
        line -> {
          var entry = OPEN.matcher(line);
          if (entry.lookingAt()) {
            var port = port(entry.group(1), entry.group(3));
            var target =
                new InetSocketAddress(
                    InetAddress.ofLiteral(entry.group(4)), Integer.parseInt(entry.group(5)));
            // Every datagram starts the timeout anew; the kernel rounds the rest down.
            int left = Integer.parseInt(entry.group(2));
            int idle =
                port.protocol() == Protocol.PROTOCOL_UDP
                    ? (left > single ? stream : single) - left - 1
                    : line.contains(" SYN_SENT ") ? syn - left - 1 : 0;
            flows.merge(new PortMapping(port, target), new Flows(1, idle), Flows::plus);
          }
        },
        "conntrack",
        "--dump",
        closing ? MARK : NOT_CLOSING);
    return flows;
  }

  /// Forgets a route's connections. The next datagram or SYN chooses another replica; a TCP client
  /// gets a reset, even if it is idle.
  ///
  /// @param answered whether to include the TCP connections that the replica has answered
  void delete(PortMapping route, boolean answered) throws IOException {
    var filter =
        new ArrayList<>(
            List.of(
                "-p",
                route.port().protocolName(),
                "--orig-port-dst=" + route.port().port(),
                "--reply-src=" + route.target().getAddress().getHostAddress(),
                "--reply-port-src=" + route.target().getPort()));
    if (!answered && route.port().protocol() == Protocol.PROTOCOL_TCP) {
      filter.add("--state=SYN_SENT");
    }
    deleteMatching(filter.toArray(String[]::new));
  }

  /// Forgets a node's UDP flows and unanswered SYNs and INITs, so that the next finds another way.
  void deleteUnanswered(InetAddress node) throws IOException {
    var source = "--reply-src=" + node.getHostAddress();
    deleteMatching(source, "-p", "tcp", "--state=SYN_SENT");
    deleteMatching(source, "-p", "udp");
    deleteMatching(source, "-p", "sctp", "--state=CLOSED");
  }

  void deleteAll() throws IOException {
    deleteMatching();
  }

  private void deleteMatching(String... filter) throws IOException {
    var command =
        Stream.concat(Stream.of("conntrack", "--delete", MARK), Stream.of(filter))
            .toArray(String[]::new);
    try (var tickles = new TickleSocket(host)) {
      pastEndedFlows(() -> run(deleted -> tickle(tickles, deleted), command));
    }
  }

  /// Makes the client of a deleted entry send a segment, which this node then resets.
  private static void tickle(TickleSocket tickles, String deleted) throws IOException {
    var entry = ESTABLISHED.matcher(deleted);
    if (entry.lookingAt()) {
      var toClient =
          Tuple.newBuilder()
              .setDestination(bytes(entry.group(1)))
              .setSource(bytes(entry.group(2)))
              .setDestinationPort(Integer.parseInt(entry.group(3)))
              .setSourcePort(Integer.parseInt(entry.group(4)));
      tickles.send(toClient.build(), false);
    }
  }

  private static ByteString bytes(String address) {
    return ByteString.copyFrom(InetAddress.ofLiteral(address).getAddress());
  }

  /// `conntrack` stops at a flow that ends while it deletes. The next attempt takes the rest.
  static void pastEndedFlows(IoRunnable deletion) throws IOException {
    for (int attempt = 1; ; attempt++) {
      try {
        deletion.run();
        return;
      } catch (IOException e) {
        if (attempt == DELETE_ATTEMPTS_MAX
            || !String.valueOf(e.getMessage()).contains("such conntrack doesn't exist")) {
          throw e;
        }
      }
    }
  }

  static PortKey port(String protocol, String number) {
    return new PortKey(Integer.parseInt(number), Ports.protocol(protocol));
  }

  private interface LineReader {
    void accept(String line) throws IOException;
  }

  private void run(LineReader lines, String... command) throws IOException {
    var process = Subprocess.of(host.command(command)).start();
    // Kills a program that hangs, so that reading its output always ends.
    var _ =
        process
            .onExit()
            .orTimeout(RUN_SECONDS_MAX, TimeUnit.SECONDS)
            .exceptionally(_ -> process.destroyForcibly());
    try (var output = process.inputReader(US_ASCII)) {
      for (var line = output.readLine(); line != null; line = output.readLine()) {
        lines.accept(line);
      }
      // The exit code is 1 also when there was nothing to delete.
      var summary = new String(process.getErrorStream().readAllBytes(), US_ASCII);
      if (!summary.contains("flow entries have been")) {
        throw new IOException("conntrack failed: " + summary.strip());
      }
    } finally {
      process.destroyForcibly();
    }
  }
}
