package dev.skein.chaos.story;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.host.process.ProcFs;
import dev.skein.worker.sandbox.Guest;
import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// A service whose one machine appends numbered lines to its kept disk. After each fsync it
/// acknowledges the number over an open connection, and prints it on its serial port.
///
/// Each QEMU has its own log of that port. If two continue the same state, at once or one after the
/// other, both logs get the same number.
final class WritingGuest implements AutoCloseable {
  /// That of the service and its volume.
  static final String NAME = "ledger";

  /// The disk has so much data, so that its copy takes a while.
  static final int BALLAST_BYTES = 8 << 20;

  /// An emulated guest writes slowly while other stories use the processors.
  private static final Duration BALLAST_TIME = Duration.ofMinutes(5);

  private static final Duration SOON = Duration.ofMinutes(2);
  private static final int PORT = 8080;
  private static final Pattern PRINTED = Pattern.compile("line ([0-9]+)\\.");
  private static final String WRITE =
      """
      trap '' PIPE
      append /data/lines | while read -r n; do echo "line $n." >/dev/ttyS0; echo "$n"; done
      """;

  /// Prints the number of lines that the disk has without a gap.
  private static final String COUNT =
      """
      touch /data/lines; sync; echo 1 >/proc/sys/vm/drop_caches
      awk '$0 != NR {exit} {n = NR} END {print n + 0}' /data/lines
      """;

  private final TestLab lab;
  private final AtomicLong acknowledged = new AtomicLong();
  private final Map<Long, Path> printers = new ConcurrentHashMap<>();
  private final Set<String> repeated = ConcurrentHashMap.newKeySet();
  private final ScheduledExecutorService watch = Executors.newSingleThreadScheduledExecutor();
  private Socket connection = new Socket();
  private String bootId = "";

  /// Creates the service, and waits until it writes on a worker.
  WritingGuest(TestLab lab) throws IOException {
    this.lab = lab;
    lab.skein(
        ("service create -d --name %1$s --vm --memory 128m --keep-disk %1$s -p %2$d:80 --env"
                + " GUEST_AGENT=no --constraint node.role==worker --restart-delay 0s"
                + " --stop-grace-period 20s")
            .formatted(NAME, PORT),
        Guest.SMALL.push(lab.sandbox().orElseThrow()));
    awaitSuccessor();
    run("yes | head -c %d >/data/ballast; sync".formatted(BALLAST_BYTES), BALLAST_TIME);
    var _ = watch.scheduleWithFixedDelay(this::readLogs, 0, 200, TimeUnit.MILLISECONDS);
  }

  /// A node's QEMUs.
  static List<Long> qemus(LabNode node) throws IOException {
    return node.taskProcesses().stream()
        .filter(pid ->
            ProcFs.arguments(pid).stream().limit(1).anyMatch(word -> word.contains("qemu-system")))
        .toList();
  }

  /// A node's directories of one kind below the worker's, one for each task.
  static List<Path> directories(LabNode node, String kind) {
    var all = node.data().resolve("worker").resolve(kind).toFile().listFiles();
    return all == null ? List.of() : Stream.of(all).map(File::toPath).toList();
  }

  private void readLogs() {
    for (var node : lab.workers()) {
      for (var task : directories(node, "vm/tasks")) {
        try {
          var lines = PRINTED.matcher(Files.readString(task.resolve("log/stdout"), ISO_8859_1));
          while (lines.find()) {
            var first = printers.computeIfAbsent(Long.valueOf(lines.group(1)), _ -> task);
            if (!first.equals(task)) {
              repeated.add("%s in %s and %s".formatted(lines.group(), first, task));
            }
          }
        } catch (IOException e) {
          // The task or the node's disk has gone.
        }
      }
    }
  }

  /// Starts a script in the guest, through the routing mesh of a node that never has the machine.
  private Socket post(String script) throws IOException {
    var socket = lab.outside().call(SocketChannel::open).socket();
    try {
      socket.connect(new InetSocketAddress(lab.managers().getFirst().address(), PORT), 2_000);
      var request =
          "POST /cgi-bin/sh HTTP/1.0\r\nContent-Length: %d\r\n\r\n%s"
              .formatted(script.length(), script);
      socket.getOutputStream().write(request.getBytes(ISO_8859_1));
      return socket;
    } catch (IOException e) {
      socket.close();
      throw e;
    }
  }

  private String run(String script) throws IOException {
    return run(script, Duration.ofSeconds(30));
  }

  private String run(String script, Duration within) throws IOException {
    try (var socket = post(script)) {
      socket.setSoTimeout(Math.toIntExact(within.toMillis()));
      var answer =
          new String(socket.getInputStream().readAllBytes(), ISO_8859_1).split("\r\n\r\n", 2);
      if (answer.length < 2) {
        throw new IOException("the guest does not answer");
      }
      return answer[1].strip();
    }
  }

  private String awaitBootId() throws IOException {
    var found = new StringBuilder();
    lab.await("the guest answers", SOON, () -> !found.append(run("cat /www/boot-id")).isEmpty());
    return found.toString();
  }

  private void beginWriting() throws IOException {
    connection.close();
    var socket = post(WRITE);
    connection = socket;
    Thread.ofPlatform().daemon().start(() -> readAcknowledgements(socket));
    awaitWrites();
  }

  private void readAcknowledgements(Socket socket) {
    try (var in = new BufferedReader(new InputStreamReader(socket.getInputStream(), ISO_8859_1))) {
      for (String line; (line = in.readLine()) != null; ) {
        if (line.matches("[0-9]+")) {
          acknowledged.accumulateAndGet(Long.parseLong(line), Math::max);
        }
      }
    } catch (IOException e) {
      // Closing the stream has closed the socket, which tells the test.
    }
  }

  private long flushed() {
    return printers.keySet().stream().reduce(acknowledged.get(), Math::max);
  }

  /// Waits until the open connection acknowledges further lines.
  void awaitWrites() throws IOException {
    var before = flushed();
    lab.await(
        "the guest writes", SOON, () -> connection.isClosed() || acknowledged.get() > before + 2);
    assertThat(connection.isClosed()).as("the connection has broken").isFalse();
  }

  /// Waits until a node's QEMU has printed the latest line.
  void awaitLineOn(LabNode node) throws IOException {
    lab.await(
        "the guest writes on " + node,
        SOON,
        () -> printers.getOrDefault(flushed(), lab.root()).startsWith(node.data()));
  }

  /// Replaces the connection, which ends with the daemon of the node that it goes through.
  void reconnect() throws IOException {
    stopWriting();
    beginWriting();
  }

  void stopWriting() throws IOException {
    awaitBootId();
    run("killall append; while pidof append; do sleep 0.1; done");
  }

  /// Requires that the guest goes on without a new boot, and with all its lines.
  void requireSurvival() throws IOException {
    assertThat(awaitBootId()).as("the boot id").isEqualTo(bootId);
    awaitWrites();
    requireLines();
  }

  /// Waits for a new boot, requires all lines of the earlier ones, and lets it write.
  void awaitSuccessor() throws IOException {
    var next = awaitBootId();
    assertThat(next).as("the boot id").isNotEqualTo(bootId);
    bootId = next;
    requireLines();
    beginWriting();
  }

  private void requireLines() throws IOException {
    readLogs();
    assertThat(repeated.stream().limit(5)).as("what two QEMUs have printed").isEmpty();
    var flushed = flushed();
    assertThat(Long.parseLong(run(COUNT)))
        .as("the lines on the disk")
        .isGreaterThanOrEqualTo(flushed);
    if (flushed > 0) {
      assertThat(printers).as("the serial ports' logs").isNotEmpty();
      lab.note("all %d acknowledged lines are there".formatted(flushed));
    }
  }

  @Override
  public void close() throws IOException {
    watch.close();
    connection.close();
  }
}
