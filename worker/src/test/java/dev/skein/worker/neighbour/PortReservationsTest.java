package dev.skein.worker.neighbour;

import static dev.skein.proto.v1.Protocol.PROTOCOL_TCP;
import static dev.skein.proto.v1.Protocol.PROTOCOL_UDP;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.NodePort;
import dev.skein.proto.v1.Protocol;
import dev.skein.worker.neighbour.PortReservations.Conflict;
import java.io.IOException;
import java.net.BindException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// With real sockets. This JVM stands for another program.
final class PortReservationsTest {
  private static final InetAddress ADDRESS = InetAddress.ofLiteral("127.83.7.1");
  private static final String LISTEN =
      "$| = 1; $s = IO::Socket::INET->new(LocalAddr => '127.83.7.1', Listen => 1); print"
          + " $s->sockport, qq(\\n); <STDIN>";

  @TempDir Path directory;

  private final Random random = new Random(1);
  private long nowNanos;

  private PortReservations open() {
    return new PortReservations(directory.resolve("ports"), null, random, () -> nowNanos);
  }

  /// Asks twice, as the mesh does when it retries.
  private @Nullable NodePort want(PortReservations reservations, Protocol protocol, int port) {
    var conflict = new Conflict(protocol, port, Set.of(ADDRESS));
    reservations.reserve(List.of(conflict));
    nowNanos += PortReservations.UNKNOWN_OWNER_DELAY.toNanos();
    return reservations.reserve(conflict);
  }

  @Test
  void aBusyPortStaysReservedWithoutItsProgramUntilItIsReleased() throws IOException {
    NodePort port;
    try (var server = new ServerSocket(0, 1, ADDRESS)) {
      port = open().reserve(new Conflict(PROTOCOL_TCP, server.getLocalPort(), Set.of(ADDRESS)));
      assertThat(requireNonNull(port).getAddress()).isEqualTo(ADDRESS.getHostAddress());
    }

    var restarted = open();
    restarted.release(Set.of("0123456789abcdef"));
    assertThat(restarted.ports()).containsExactly(port);

    restarted.release(Set.of(port.getId()));
    assertThat(restarted.ports()).isEmpty();
    assertThat(open().ports()).isEmpty();
  }

  @Test
  void aReleaseWhileTheProgramListensDoesNotTakeEffectWhenItRestarts() throws IOException {
    var reservations = open();
    Set<String> ids;
    try (var server = new ServerSocket(0, 1, ADDRESS)) {
      ids = Set.of(requireNonNull(want(reservations, PROTOCOL_TCP, server.getLocalPort())).getId());
      reservations.release(ids);
    }

    var restarted = open();
    restarted.release(ids);

    assertThat(restarted.ports()).hasSize(1);
  }

  @Test
  void anotherLocalNodesListenerDoesNotPreventARelease() throws IOException {
    var reservations = new PortReservations(directory.resolve("ports"), ADDRESS, random, () -> 0);
    NodePort port;
    try (var server = new ServerSocket(0, 1, ADDRESS)) {
      port = requireNonNull(want(reservations, PROTOCOL_TCP, server.getLocalPort()));
    }

    try (var _ = new ServerSocket(port.getPort(), 1, InetAddress.ofLiteral("127.83.7.2"))) {
      reservations.release(Set.of(port.getId()));
    }

    assertThat(reservations.ports()).isEmpty();
  }

  @Test
  void aUdpServerIsReservedButNotAtAnotherProtocolOrAddress() throws IOException {
    var reservations = open();
    try (var server = udpServer()) {
      var port = server.getLocalPort();
      assertThat(want(reservations, PROTOCOL_TCP, port)).isNull();
      var elsewhere = Set.of(InetAddress.ofLiteral("127.83.7.2"));
      assertThat(reservations.reserve(new Conflict(PROTOCOL_UDP, port, elsewhere))).isNull();
      assertThat(reservations.ports()).isEmpty();

      assertThat(want(reservations, PROTOCOL_UDP, port)).isNotNull();
      assertThat(reservations.ports()).hasSize(1);
    }
  }

  private static DatagramSocket udpServer() throws IOException {
    for (var port = 17_500; ; port++) {
      try {
        return new DatagramSocket(port, ADDRESS);
      } catch (BindException taken) {
        // Try the next one.
      }
    }
  }

  @Test
  void aClientsSocketReservesNothing() throws IOException {
    var reservations = open();
    try (var server = new ServerSocket(0, 1, ADDRESS);
        var tcp = new Socket(ADDRESS, server.getLocalPort(), ADDRESS, 0);
        var udp = new DatagramSocket(0, ADDRESS)) {
      assertThat(want(reservations, PROTOCOL_TCP, tcp.getLocalPort())).isNull();
      assertThat(want(reservations, PROTOCOL_UDP, udp.getLocalPort())).isNull();
    }
  }

  @ParameterizedTest
  @CsvSource({
    "OTHER=1, nginx, true",
    "SKEIN_TASK=1, nginx, false",
    "OTHER=1, dev.skein.cli.Main, false",
    "OTHER=1, dev.skein.ingress.process.ProxyMain, false"
  })
  void onlyAProcessOutsideSkeinCausesAReservation(
      String variable, String argument, boolean isReserved) throws Exception {
    var process =
        new ProcessBuilder("env", variable, "perl", "-MIO::Socket::INET", "-e", LISTEN, argument)
            .start();
    try {
      var port = Integer.parseInt(process.inputReader().readLine());

      assertThat(want(open(), PROTOCOL_TCP, port) != null).isEqualTo(isReserved);
    } finally {
      process.destroyForcibly().waitFor();
    }
  }

  /// Each child of the daemon has copies of its sockets until the child's program starts.
  @Test
  void aChildThatTheJvmIsStartingReservesNothing() throws Exception {
    var process = listen("$0 = '/jdk/lib/jspawnhelper'; " + LISTEN);
    try {
      var port = Integer.parseInt(process.inputReader().readLine());

      assertThat(open().reserve(new Conflict(PROTOCOL_TCP, port, Set.of(ADDRESS)))).isNull();
    } finally {
      process.destroyForcibly().waitFor();
    }
  }

  @Test
  void aSocketWithoutAnOwnerIsNotReservedOnceSkeinHoldsIt() throws Exception {
    var becomesProxy = "; $0 = 'dev.skein.ingress.process.ProxyMain'; print qq(\\n); <STDIN>";
    var process = listen("$0 = '/jdk/lib/jspawnhelper'; " + LISTEN + becomesProxy);
    try {
      var port = Integer.parseInt(process.inputReader().readLine());
      var conflict = new Conflict(PROTOCOL_TCP, port, Set.of(ADDRESS));
      var reservations = open();
      reservations.reserve(List.of(conflict));

      process.outputWriter().append('\n').flush();
      assertThat(process.inputReader().readLine()).isEmpty();
      nowNanos += PortReservations.UNKNOWN_OWNER_DELAY.toNanos();

      assertThat(reservations.reserve(conflict)).isNull();
    } finally {
      process.destroyForcibly().waitFor();
    }
  }

  private static Process listen(String script) throws IOException {
    return new ProcessBuilder("perl", "-MIO::Socket::INET", "-e", script).start();
  }

  @Test
  void aReservationThatCouldNotBeSavedHoldsAndIsSavedLater() throws IOException {
    var file = directory.resolve("missing/ports");
    var reservations = new PortReservations(file, null, random, () -> nowNanos);
    try (var server = new ServerSocket(0, 1, ADDRESS)) {
      assertThat(want(reservations, PROTOCOL_TCP, server.getLocalPort())).isNotNull();
    }

    Files.createDirectories(file.getParent());
    reservations.reserve(List.of());

    assertThat(new PortReservations(file, null, random, () -> 0).ports()).hasSize(1);
  }
}
