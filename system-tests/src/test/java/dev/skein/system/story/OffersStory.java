package dev.skein.system.story;

import static dev.skein.system.story.SharedClusterStoryTest.CLUSTER;
import static dev.skein.testcluster.Cli.words;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import dev.skein.cli.command.cluster.ProductionOffers;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Interrupts;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import dev.skein.testcluster.Command;
import dev.skein.testing.ReleaseOnly;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/// The offers at the end of `skein cluster create`, without and with a terminal.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class OffersStory {
  @TempDir static Path scratch;

  private Process terminal;
  private Path screen;
  private int seen;

  /// Makes the offers for the daemon of `SKEIN_HOST`.
  static final class AtTerminal {
    private AtTerminal() {}

    public static void main(String[] none) {
      ProductionOffers.offer(
          CommandContext.real(System.out, System.err, System.getenv(), Interrupts.NONE, true));
    }
  }

  private static String withoutTerminal(String host) {
    var output = new ByteArrayOutputStream();
    var out = new PrintStream(output, true, UTF_8);
    var environment = Map.of("SKEIN_HOST", host, "HOME", Cli.NO_HOME);
    ProductionOffers.offer(CommandContext.real(out, out, environment, Interrupts.NONE, false));
    return output.toString(UTF_8);
  }

  private void answer(String question, String answer) throws Exception {
    Await.soon(
        "it asks " + question,
        () -> assertThat(Files.readString(screen).substring(seen)).contains(question));
    seen = Files.readString(screen).length();
    terminal.getOutputStream().write((answer + "\n").getBytes(UTF_8));
    terminal.getOutputStream().flush();
  }

  @Test
  @Order(1)
  void withoutATerminalTheCommandsArePrintedAndAFailureIsAWarning() throws Exception {
    assertThat(withoutTerminal(CLUSTER.leader().host()))
        .contains("https://letsencrypt.org/repository/", "  skein swarm update --acme-agree-terms")
        .contains("  skein volume repository add backups", "  skein alert channel add ops -")
        .contains("  skein swarm update --autopilot")
        .contains("  skein swarm update --image-retention 10");
    assertThat(withoutTerminal("unix://" + CLUSTER.directory().resolve("none")))
        .startsWith("Warning: ");
  }

  @Test
  @Order(2)
  @ReleaseOnly(
      cheaper = {
        "ChannelStory",
        "OffersStory#withoutATerminalTheCommandsArePrintedAndAFailureIsAWarning"
      })
  void atATerminalWrongAnswersAreAskedAgainAndSecretsAreNotShown() throws Exception {
    var messages = new AtomicInteger();
    var server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/good",
        exchange -> {
          try (exchange) {
            messages.incrementAndGet();
            exchange.sendResponseHeaders(204, -1);
          }
        });
    server.start();
    var origin = "://127.0.0.1:" + server.getAddress().getPort();
    var cli = CLUSTER.leader().cli();
    cli.ok(words("swarm update --acme-directory ?", "https" + origin + "/acme"));
    var repository = scratch.resolve("repository").toString();
    screen = scratch.resolve("screen");
    var line = "exec \"$JAVA\" '" + AtTerminal.class.getName() + "'";
    var script = new ProcessBuilder("script", "-qec", line, "/dev/null");
    script.environment().put("JAVA", System.getProperty("java.home") + "/bin/java");
    script.environment().put("CLASSPATH", System.getProperty("java.class.path"));
    script.environment().put("SKEIN_HOST", CLUSTER.leader().host());
    terminal = script.redirectErrorStream(true).redirectOutput(screen.toFile()).start();
    try {
      answer("Do you agree", "maybe");
      answer("Do you agree", "y");
      answer("E-mail address", "no address");
      answer("Do you agree", "y");
      answer("E-mail address", "ops@example.com");
      answer("Repository (", "relative/path");
      answer("Repository (", "/proc/nonexistent/repository");
      answer("Paste it", "hunter2");
      answer("again", "hunter2");
      answer("Repository (", repository);
      var shown = Pattern.compile("(?m)^  ([0-9a-f]{32})").matcher(Files.readString(screen));
      assertThat(shown.find()).isTrue();
      answer("Paste it", shown.group(1));
      answer("daily?", "y");
      answer("URL (", "http" + origin + "/bad/hunter2");
      answer("URL (", "http" + origin + "/good/hunter2");
      answer("Switch it on?", "y");
      answer("Enable image retention?", "y");
      assertThat(terminal.waitFor(Await.SOON.toSeconds(), TimeUnit.SECONDS)).isTrue();
      assertThat(Files.readString(screen))
          .contains("terms of the CA at https" + origin, "HTTP 404", "ops: sent to")
          .doesNotContain("hunter2", "Before production");
      assertThat(messages).hasPositiveValue();
      assertThat(cli.ok(words("secret ls --format {{.Name}}")).lines())
          .filteredOn(name -> name.startsWith("backups-"))
          .hasSize(1);
      assertThat(withoutTerminal(CLUSTER.leader().host())).isEmpty();
      var restic = List.of("restic", "--no-cache", "--no-lock", "-r", repository, "snapshots");
      Await.soon(
          "the shown password opens a backup",
          () ->
              assertThat(Command.run(restic, Map.of("RESTIC_PASSWORD", shown.group(1))).out())
                  .contains("skein-state"));
    } finally {
      terminal.destroyForcibly();
      var _ = cli.run(words("swarm update --backup-rm --acme-agree-terms=false --autopilot=false"));
      var _ = cli.run(words("swarm update --image-retention=0"));
      var _ = cli.run(words("alert channel rm ops"));
      server.stop(0);
    }
  }
}
