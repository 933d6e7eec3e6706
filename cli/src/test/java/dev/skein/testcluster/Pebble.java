package dev.skein.testcluster;

import dev.skein.worker.sandbox.Server;
import java.io.IOException;
import java.net.DatagramPacket;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.DClass;
import org.xbill.DNS.Flags;
import org.xbill.DNS.Message;
import org.xbill.DNS.Section;
import org.xbill.DNS.Type;

/// Debian's `pebble`, a certificate authority for tests of ACME, with a name server of its own that
/// knows only the names that [#point] gave it. It refuses some good nonces and reuses some valid
/// authorizations, as real CAs may.
public final class Pebble implements AutoCloseable {
  /// The CA refuses to issue for this name.
  public static final String FORBIDDEN = "forbidden.example.com";

  private final Path directory;
  private final String base;
  private final String management;
  private final DatagramSocket resolver;
  private final Map<String, List<InetAddress>> names = new ConcurrentHashMap<>();
  private final Server server;

  /// Starts a CA on 127.0.0.1.
  ///
  /// @param directory for its files; is created
  /// @param validationPort where it asks for challenges: the cluster's `--http-port`
  /// @param lifetime of the certificates, in whole seconds
  public Pebble(Path directory, int validationPort, Duration lifetime) throws IOException {
    this(directory, validationPort, lifetime, InetAddress.ofLiteral("127.0.0.1"));
  }

  /// Starts a CA on another IPv4 address of this machine, such as that of a lab's bridge.
  public Pebble(Path directory, int validationPort, Duration lifetime, InetAddress address)
      throws IOException {
    this(directory, validationPort, lifetime, address, "");
  }

  /// Starts a CA for DNS-01 challenges, which asks this name server instead of its own.
  public Pebble(Path directory, Knot dns) throws IOException {
    this(directory, 0, Duration.ofDays(90), InetAddress.ofLiteral("127.0.0.1"), dns.address());
  }

  private Pebble(
      Path directory, int validationPort, Duration lifetime, InetAddress address, String dns)
      throws IOException {
    this.directory = Files.createDirectories(directory);
    var host = address.getHostAddress();
    var key = directory.resolve("key.pem");
    run(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pebble",
        "-addext",
        "subjectAltName=IP:" + host,
        "-keyout",
        key.toString(),
        "-out",
        connectionRoot().toString());
    try (var first = new ServerSocket(0, 1, address);
        var second = new ServerSocket(0, 1, address)) {
      base = host + ":" + first.getLocalPort();
      management = host + ":" + second.getLocalPort();
    }
    var config =
        """
        {"pebble": {"listenAddress": "%s", "managementListenAddress": "%s",
          "certificate": "%s", "privateKey": "%s", "httpPort": %d,
          "certificateValidityPeriod": %d, "domainBlocklist": ["%s"]}}
        """
            .formatted(
                base,
                management,
                connectionRoot(),
                key,
                validationPort,
                lifetime.toSeconds(),
                FORBIDDEN);
    resolver = new DatagramSocket(0, InetAddress.ofLiteral("127.0.0.1"));
    Thread.ofPlatform().daemon().name("pebble-resolver").start(this::resolve);
    server =
        Server.create(
            directory,
            config,
            "ACME directory available",
            List.of("env", "PEBBLE_VA_NOSLEEP=1"),
            "pebble",
            "-dnsserver",
            dns.isEmpty() ? "127.0.0.1:" + resolver.getLocalPort() : dns,
            "-config");
    awaitServing();
  }

  /// For `--acme-directory`.
  public URI url() {
    return URI.create("https://" + base + "/dir");
  }

  /// For `--acme-ca-root`: the file of the certificate with which the CA serves its API.
  public Path connectionRoot() {
    return directory.resolve("connection.pem");
  }

  /// For `curl --cacert`: the file of the root of the issued certificates.
  public Path issuingRoot() {
    return directory.resolve("root.pem");
  }

  /// The flags of `swarm init` and `swarm update` that make a cluster use this CA.
  public List<String> flags() {
    return List.of(
        "--acme-directory=" + url(), "--acme-ca-root=" + connectionRoot(), "--acme-agree-terms");
  }

  /// Gives a name these IPv4 addresses, or none. The CA checks the first.
  public void point(String name, String... addresses) {
    names.put(name, Arrays.stream(addresses).map(InetAddress::ofLiteral).toList());
  }

  /// How many certificates it has issued, also before a restart.
  public int issued() throws IOException {
    return count("Issued certificate serial");
  }

  /// How many checks of a challenge have failed.
  public int failedChecks() throws IOException {
    return count("set INVALID by completed challenge");
  }

  /// Whether it suggests a renewal window (ARI), as newer versions do.
  public boolean givesHints() throws IOException {
    return run("curl -sSf --noproxy * --cacert", connectionRoot().toString(), url().toString())
        .contains("renewalInfo");
  }

  public String log() throws IOException {
    return server.log();
  }

  /// Freezes the CA: calls get no answer until [#resume].
  public void pause() throws IOException {
    signal("-STOP");
  }

  public void resume() throws IOException {
    signal("-CONT");
  }

  /// Ends the CA: connections are refused until [#start].
  public void stop() throws IOException {
    server.kill();
  }

  /// Starts the CA again. It has forgotten all accounts and orders, and has a new [#issuingRoot].
  public void start() throws IOException {
    server.start();
    awaitServing();
  }

  @Override
  public void close() throws IOException {
    resolver.close();
    stop();
  }

  /// Pebble says that it is available before it listens.
  private void awaitServing() throws IOException {
    var curl = "curl -sSf --noproxy * --retry 60 --retry-delay 1 --retry-connrefused --cacert";
    var trusted = connectionRoot().toString();
    run(curl, trusted, url().toString());
    run(curl, trusted, "-o", issuingRoot().toString(), "https://" + management + "/roots/0");
  }

  private int count(String text) throws IOException {
    return (int) log().lines().filter(line -> line.contains(text)).count();
  }

  private void signal(String signal) throws IOException {
    run("kill", signal, Long.toString(server.process().orElseThrow().pid()));
  }

  private static String run(String words, String... arguments) throws IOException {
    var command = new ArrayList<>(List.of(words.split(" ", -1)));
    command.addAll(List.of(arguments));
    var process = new ProcessBuilder(command).redirectErrorStream(true).start();
    var output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    if (process.onExit().join().exitValue() != 0) {
      throw new IOException(command + ": " + output);
    }
    return output;
  }

  private void resolve() {
    while (!resolver.isClosed()) {
      var packet = new DatagramPacket(new byte[512], 512);
      try {
        resolver.receive(packet);
        packet.setData(answer(new Message(Arrays.copyOf(packet.getData(), packet.getLength()))));
        resolver.send(packet);
      } catch (IOException closedOrNoQuery) {
        // The loop's condition tells which.
      }
    }
  }

  private byte[] answer(Message query) {
    var question = query.getQuestion();
    var answer = new Message(query.getHeader().getID());
    answer.getHeader().setFlag(Flags.QR);
    answer.addRecord(question, Section.QUESTION);
    if (question.getType() == Type.A) {
      for (var address : names.getOrDefault(question.getName().toString(true), List.of())) {
        answer.addRecord(new ARecord(question.getName(), DClass.IN, 0, address), Section.ANSWER);
      }
    }
    return answer.toWire();
  }
}
