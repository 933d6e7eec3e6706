package dev.skein.testing;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The real rsyslog on a port of 127.0.0.1, with its default limits. It writes each record as
/// `SEVERITY|HOST|APP-NAME|PROCID|MSGID|MSG`.
public final class Rsyslog implements AutoCloseable {

  /// Where `tools/install-packages` has unpacked it.
  private static final Path ROOT = Path.of("/var/cache/skein-tests/rsyslog");

  private final Path directory;
  private final int port;
  private @Nullable Process process;

  /// Prepares the server, and skips the test if it is not installed. With TLS, the server has a
  /// certificate for 127.0.0.1 from the CA [#root].
  public Rsyslog(Path directory, boolean tls) throws IOException, InterruptedException {
    assumeTrue(Files.isDirectory(ROOT), "needs rsyslog: run tools/install-packages full as root");
    this.directory = Files.createDirectories(directory);
    try (var free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = free.getLocalPort();
    }
    var driver = "";
    if (tls) {
      var key = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2";
      openssl(key + " -subj /CN=root -keyout root.key -out root.pem");
      openssl(
          key
              + " -subj /CN=server -keyout server.key -out server.pem -CA root.pem -CAkey root.key"
              + " -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE");
      driver = "streamDriver.name=\"gtls\" streamDriver.mode=\"1\" streamDriver.authMode=\"anon\"";
    }
    var certificates =
        """
        global(defaultNetstreamDriverCAFile="%1$s/root.pem"
          defaultNetstreamDriverCertFile="%1$s/server.pem"
          defaultNetstreamDriverKeyFile="%1$s/server.key")
        """
            .formatted(directory);
    var rest =
        """
        global(net.enableDNS="off" parser.escapeControlCharactersOnReceive="off")
        module(load="imtcp" DRIVER)
        template(name="fields" type="string"
          string="%syslogseverity-text%|%hostname%|%app-name%|%procid%|%msgid%|%msg%\\n")
        ruleset(name="tasks") { action(type="omfile" file="DIRECTORY/records" template="fields") }
        input(type="imtcp" address="127.0.0.1" port="PORT" ruleset="tasks")
        action(type="omfile" file="DIRECTORY/own")
        """
            .replace("DRIVER", driver)
            .replace("PORT", Integer.toString(port))
            .replace("DIRECTORY", directory.toString());
    Files.writeString(directory.resolve("conf"), (tls ? certificates : "") + rest);
    Files.writeString(directory.resolve("records"), "");
  }

  private void openssl(String words) throws IOException, InterruptedException {
    var openssl = command(("openssl " + words).split(" ", -1)).start();
    assertThat(openssl.waitFor()).as(Files.readString(directory.resolve("output"))).isZero();
  }

  private ProcessBuilder command(String... words) {
    return new ProcessBuilder(words)
        .directory(directory.toFile())
        .redirectErrorStream(true)
        .redirectOutput(directory.resolve("output").toFile());
  }

  /// Starts the server without waiting for it.
  public void start() throws IOException {
    Path libraries;
    try (var found = Files.newDirectoryStream(ROOT.resolve("usr/lib"), "*-linux-*")) {
      libraries = found.iterator().next();
    }
    var program = ROOT.resolve("usr/sbin/rsyslogd").toString();
    var server =
        command(
            program,
            "-n",
            "-iNONE",
            "-f" + directory.resolve("conf"),
            "-M" + libraries + "/rsyslog");
    server.environment().put("LD_LIBRARY_PATH", libraries.toString());
    process = server.start();
  }

  /// Stops the server with SIGSTOP: its connections stay, and it reads nothing.
  public void freeze() throws IOException, InterruptedException {
    assertThat(command("sh", "-c", "kill -STOP " + process.pid()).start().waitFor()).isZero();
  }

  public int port() {
    return port;
  }

  /// The CA's certificate, PEM.
  public Path root() {
    return directory.resolve("root.pem");
  }

  public List<String> records() throws IOException {
    return new String(Files.readAllBytes(directory.resolve("records")), UTF_8).lines().toList();
  }

  /// Kills the server; [#start] starts it again.
  public void kill() {
    if (process != null) {
      process.destroyForcibly().onExit().join();
    }
  }

  @Override
  public void close() {
    kill();
  }
}
