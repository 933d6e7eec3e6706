package dev.skein.worker.agent.log.forward;

import static dev.skein.worker.runtime.log.LogStream.STDERR;
import static dev.skein.worker.runtime.log.LogStream.STDOUT;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Wait;
import dev.skein.ingress.process.ProxyDirectory;
import dev.skein.ingress.requestlog.LogDestination;
import dev.skein.ingress.requestlog.RequestLine;
import dev.skein.ingress.requestlog.RequestLog;
import dev.skein.proto.v1.LogSettings;
import dev.skein.testing.Rsyslog;
import dev.skein.worker.agent.log.LogNode;
import dev.skein.worker.agent.log.StoredLog;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// The forwarder with the real rsyslog.
@Timeout(180)
@Tag("programs")
final class LogForwarderTest {
  /// The forwarder's clock runs this much faster, which shortens its batches.
  private static final int SPEED = 6;

  @TempDir Path directory;
  private LogNode node;
  private LogForwarder forwarder;
  private Rsyslog rsyslog;

  @BeforeEach
  void open() throws IOException {
    node = new LogNode(directory);
    forwarder = forwarder();
  }

  private LogForwarder forwarder() {
    return new LogForwarder(
        node.store(),
        proxy(),
        "w 1",
        "n1",
        directory.resolve("bundle.pem"),
        InstantSource.system(),
        () -> System.nanoTime() * SPEED);
  }

  private ProxyDirectory proxy() {
    return new ProxyDirectory(directory.resolve("proxy"), directory);
  }

  @AfterEach
  void close() {
    forwarder.close();
    node.close();
    if (rsyslog != null) {
      rsyslog.close();
    }
  }

  private LogSettings serve(boolean tls) throws Exception {
    rsyslog = new Rsyslog(directory.resolve("rsyslog"), tls);
    rsyslog.start();
    return LogSettings.newBuilder()
        .setForward((tls ? "tls" : "tcp") + "://127.0.0.1:" + rsyslog.port())
        .setForwardCa(tls ? Files.readString(rsyslog.root()) : "")
        .build();
  }

  private void await(String what, Callable<Boolean> condition) throws Exception {
    Wait.upTo(Duration.ofMinutes(1))
        .every(Duration.ofMillis(20))
        .require(what, why -> new AssertionError(why + ": " + forwarder.error()), condition::call);
  }

  private List<String> texts() throws IOException {
    return rsyslog.records().stream()
        .map(record -> record.substring(record.lastIndexOf('|') + 1))
        .toList();
  }

  private void awaitConfirmed(StoredLog log) throws Exception {
    await(
        "the position is stored",
        () -> log.open().forwarded().getOrDefault(STDOUT, 0L) == log.open().length());
  }

  private static List<String> numbers(int from, int to) {
    return IntStream.range(from, to).mapToObj(Integer::toString).toList();
  }

  private static String lines(int from, int to) {
    return String.join("\n", numbers(from, to)) + "\n";
  }

  @Test
  void withoutACaTheNodesAuthoritiesAreTrusted() throws Exception {
    var settings = serve(true).toBuilder().clearForwardCa().build();
    Files.copy(rsyslog.root(), directory.resolve("bundle.pem"));
    node.run("t1", "line\n");
    forwarder.configure(settings);

    await("the line has come", () -> texts().contains("line"));
  }

  @Test
  void onlyTheRequestsOfRoutesWithAccessLogAreForwardedAndOnlyOnce() throws Exception {
    var settings = serve(false);
    var log =
        RequestLog.start(proxy().requestLog().directory().getParent(), InstantSource.system());
    request(log, false, "/private");
    request(log, true, "/first");
    forwarder.configure(settings);
    await("the position is stored", () -> Files.exists(proxy().forwardedRequests()));
    forwarder.close();

    request(log, true, "/second");
    forwarder = forwarder();
    forwarder.configure(settings);

    await("the second has come", () -> texts().toString().contains("/second"));
    assertThat(rsyslog.records())
        .satisfiesExactly(
            first -> assertThat(first).contains("|shop_web|proxy|request|", "\"path\":\"/first\""),
            second -> assertThat(second).contains("/second"));
  }

  private static void request(RequestLog log, boolean exported, String path) {
    var line = new RequestLine();
    line.begin(new LogDestination("id", exported), Instant.now());
    line.text(RequestLine.Field.PATH, path);
    line.text(RequestLine.Field.SERVICE, "shop_web");
    line.end();
    log.add(line);
    log.flush();
  }

  @Test
  void anUnexpectedFailureIsReported() throws Exception {
    forwarder.configure(LogSettings.newBuilder().setForward("no address").build());

    await("it is told", () -> forwarder.error().contains("tcp://HOST:PORT"));
  }

  @Test
  void aKeptLogWithoutFilesDoesNotWaitForEver() throws Exception {
    Files.createDirectories(directory.resolve("kept/t1.0"));
    var unsent = new UnsentLines(node.store());

    assertThat(unsent.take(unsent.waiting().getFirst(), 1_000)).isEmpty();
    unsent.confirm();
    assertThat(unsent.waiting()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void noLineIsLostWhenTheReceiverTheTaskAndTheDaemonEnd(boolean tls) throws Exception {
    var settings = serve(tls);
    node.start("t1", "");
    node.write("t1", STDOUT, lines(0, 1000));
    forwarder.configure(settings);
    var log = node.store().all().getFirst();
    awaitConfirmed(log);
    await("the first lines have come", () -> texts().size() >= 1000);

    // The kernel takes these lines, and the receiver dies without reading them.
    rsyslog.freeze();
    node.write("t1", STDOUT, lines(1000, 1100));
    await("the forwarder is connected", this::isConnected);
    rsyslog.kill();
    await("the failure is reported", () -> !forwarder.error().isEmpty());
    node.write("t1", STDOUT, lines(1100, 1200) + "1200");
    node.remove("t1");
    forwarder.close();
    node.restart();
    forwarder = forwarder();
    forwarder.configure(settings);
    await("the next daemon fails too", () -> forwarder.error().contains("refused"));
    rsyslog.start();

    await("the last line has come", () -> texts().contains("1200"));
    await("the failure is over", () -> forwarder.error().isEmpty());
    assertThat(texts()).isEqualTo(numbers(0, 1201));
  }

  /// Whether a connection to the receiver holds bytes that it has not read.
  private boolean isConnected() throws IOException {
    var local = "0100007F:%04X".formatted(rsyslog.port());
    return Files.readAllLines(Path.of("/proc/net/tcp")).stream()
        .map(line -> line.strip().split(" +", -1))
        .anyMatch(
            row -> row[1].equals(local) && !row[3].equals("0A") && !row[4].endsWith(":00000000"));
  }

  @Test
  void aTasksTextForgesNoRecord() throws Exception {
    var settings = serve(false);
    var forged = "40 <9>1 - other sshd - - - root logged in";
    var longLine = (forged + "é").repeat(1000);
    node.start("silent", "none");
    node.write("silent", STDOUT, "not for the receiver\n");
    node.start("t1", "");
    node.write("t1", STDOUT, "a\r" + forged + "\0\u001b\tb\n" + longLine + "\nunfinished");
    node.write("t1", STDERR, "end\n");
    forwarder.configure(settings);
    await("the last line has come", () -> texts().contains("end"));

    var records = rsyslog.records();
    assertThat(records.getFirst())
        .isEqualTo("info|w_1|web|web.1.t1|stdout|a#015" + forged + "#000#033\tb");
    assertThat(records.getLast()).isEqualTo("err|w_1|web|web.1.t1|stderr|end");
    assertThat(records.subList(1, records.size() - 2))
        .isNotEmpty()
        .allMatch(record -> record.startsWith("info|w_1|web|web.1.t1|stdout+|"));
    assertThat(String.join("", texts().subList(1, records.size() - 1))).isEqualTo(longLine);
  }

  @Test
  void onlyTheNamedHostOfATrustedCaGetsLines() throws Exception {
    var settings = serve(true);
    node.run("t1", "line\n");

    forwarder.configure(settings.toBuilder().clearForwardCa().build());
    await("the CA is unknown", () -> forwarder.error().contains("certification path"));
    forwarder.configure(
        settings.toBuilder().setForward("tls://localhost:" + rsyslog.port()).build());
    await("the name is wrong", () -> forwarder.error().contains("matching localhost"));
    forwarder.configure(LogSettings.getDefaultInstance());
    await("nothing fails without a receiver", () -> forwarder.error().isEmpty());
    forwarder.configure(
        LogSettings.newBuilder().setForward("tcp://127.0.0.1:" + rsyslog.port()).build());
    await("plain text is refused", () -> !forwarder.error().isEmpty());
    assertThat(texts()).isEmpty();

    forwarder.configure(settings);
    await("the line has come", () -> texts().equals(List.of("line")));
  }
}
