package dev.skein.overlay;

import static dev.skein.overlay.Hosts.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.overlay.dns.ResolverOptions;
import dev.skein.overlay.kernel.Namespace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/// The resolvers that images have, each in a task of its own.
@Tag("root")
final class ResolversAsRootTest {

  private static final String LOOKUP =
      """
      #include <arpa/inet.h>
      #include <netdb.h>
      #include <stdio.h>
      int main() {
        struct hostent *host = gethostbyname("db");
        puts(host ? inet_ntoa(*(struct in_addr *) host->h_addr) : "failed");
      }
      """;

  @RegisterExtension final Hosts hosts = new Hosts();

  /// @param datagrams how many it sends in three attempts, one more than resolvers make by default
  private record Client(String name, String command, int datagrams) {}

  @Test
  void aLookupOutlastsTheDaemonsRestartWithoutManagers(@TempDir Path files) throws IOException {
    var musl = files.resolve("lookup").toString();
    Namespace.HOST.feed(LOOKUP, "musl-gcc", "-static", "-xc", "-o", musl, "-");
    var settings =
        Files.write(
            files.resolve("resolv.conf"),
            List.of("nameserver 127.0.0.11", ResolverOptions.line(List.of())));
    var clients =
        List.of(
            new Client("tcp", "dig +tcp +tries=1 +time=60 db", 0),
            new Client("go", "env -i GODEBUG=netdns=go promtool query instant http://db up", 6),
            new Client("glibc", "getent -s dns ahostsv4 db", 3),
            new Client("musl", musl, 3));
    hosts.network("net", "10.0.1.0/24");
    hosts.service("net", "db", "10.0.1.99");
    var host = hosts.host();
    var tasks = new LinkedHashMap<Client, Namespace>();
    for (var client : clients) {
      tasks.put(client, host.task(client.name, "net", "10.0.1.%d/24".formatted(2 + tasks.size())));
    }

    host.networks.close();
    // The next daemon is ready but silent, so that its start takes none of the clients' time.
    host.open(clients.stream().map(Client::name).toArray(String[]::new));
    var lookups = new LinkedHashMap<Client, Process>();
    for (var task : tasks.entrySet()) {
      var script = "mount -n --bind \"$0\" /etc/resolv.conf && exec " + task.getKey().command;
      var command =
          task.getValue().command("unshare", "-m", "sh", "-c", script, settings.toString());
      var lookup = new ProcessBuilder(command).redirectErrorStream(true).start();
      hosts.closeLater(() -> lookup.destroyForcibly().waitFor());
      lookups.put(task.getKey(), lookup);
      await("a first attempt", () -> lost(task.getValue()) >= task.getKey().datagrams / 3);
    }
    for (var task : tasks.entrySet()) {
      await(
          "three attempts of " + task.getKey(),
          () -> lost(task.getValue()) >= task.getKey().datagrams);
    }
    host.networks.serveNames();

    for (var lookup : lookups.entrySet()) {
      var output = new String(lookup.getValue().getInputStream().readAllBytes(), UTF_8);
      assertThat(output).as(lookup.getKey().name).contains("10.0.1.99");
    }
  }

  /// The datagrams that found no socket.
  private static int lost(Namespace task) throws IOException {
    var counters = task.call(() -> Files.readString(Path.of("/proc/thread-self/net/snmp")));
    return Integer.parseInt(counters.replaceFirst("(?s).*\nUdp: \\d+ (\\d+).*", "$1"));
  }

  @Test
  void theUsersOptionsReplaceOurs() {
    assertThat(ResolverOptions.line(List.of("timeout:1", "rotate")))
        .isEqualTo("options timeout:1 rotate ndots:0 attempts:5");
  }
}
