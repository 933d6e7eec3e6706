package dev.skein.overlay;

import static dev.skein.overlay.Hosts.await;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.net.Namespace;
import dev.skein.overlay.dns.ResolverOptions;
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
      int main(int count, char **words) {
        struct hostent *host = gethostbyname(words[1]);
        puts(host ? inet_ntoa(*(struct in_addr *) host->h_addr) : hstrerror(h_errno));
      }
      """;

  @RegisterExtension final Hosts hosts = new Hosts();

  /// @param datagrams how many it sends in three attempts, one more than resolvers make by default
  private record Client(String name, String command, int datagrams) {}

  @Test
  void aLookupOutlastsTheDaemonsRestartWithoutManagers(@TempDir Path files) throws IOException {
    var musl = musl(files);
    var settings =
        Files.write(
            files.resolve("resolv.conf"),
            ResolverOptions.complete(List.of("nameserver 127.0.0.11"), List.of("10.0.1.2")));
    var clients =
        List.of(
            new Client("tcp", "dig +tcp +tries=1 +time=60 db", 0),
            new Client("go", "env -i GODEBUG=netdns=go promtool query instant http://db up", 6),
            new Client("glibc", "getent -s dns ahostsv4 db", 3),
            new Client("musl", musl + " db", 3));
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
      var command = task.getValue().command(with(settings, task.getKey().command));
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
  void muslUsesTheNodesSearchDomainsAndHearsThatANameIsUnknown(@TempDir Path files)
      throws IOException {
    var musl = musl(files);
    hosts.network("net", "10.0.1.0/24");
    hosts.network("closed", "10.0.2.0/24").setInternal(true);
    hosts.service("net", "db", "10.0.1.99");
    hosts.service("closed", "db", "10.0.2.99");
    var host = hosts.host();
    var task = host.task("a", "net", "10.0.1.2/24");
    var closed = host.task("b", "closed", "10.0.2.2/24");
    // Like systemd-resolved, it declines single labels.
    var upstream = "dnsmasq -d -R -C /dev/null --local=/test/ --host-record=wiki.test,203.0.113.7";
    var server = new ProcessBuilder(hosts.wire.command(upstream.split(" "))).start();
    hosts.closeLater(() -> server.destroyForcibly().waitFor());
    await("the upstream", () -> Hosts.dig(task, "wiki.test").equals(List.of("203.0.113.7")));
    var ofNode = List.of("nameserver 127.0.0.11", "search test", "options ndots:1");
    var settings =
        Files.write(
            files.resolve("resolv.conf"), ResolverOptions.complete(ofNode, List.of("10.0.1.2")));

    assertThat(task.run(with(settings, musl + " wiki"))).contains("203.0.113.7");
    assertThat(task.run(with(settings, musl + " db"))).contains("10.0.1.99");
    assertThat(closed.run(with(settings, musl + " db"))).contains("10.0.2.99");
    // After its timeout musl says "Try again".
    assertThat(task.run(with(settings, musl + " unknown"))).contains("Host not found");
  }

  /// Builds a program that looks up its argument.
  private static String musl(Path files) throws IOException {
    var program = files.resolve("lookup").toString();
    Namespace.HOST.feed(LOOKUP, "musl-gcc", "-static", "-xc", "-o", program, "-");
    return program;
  }

  /// Runs a command with another `resolv.conf`.
  private static String[] with(Path settings, String command) {
    var script = "mount -n --bind \"$0\" /etc/resolv.conf && exec " + command;
    return new String[] {"unshare", "-m", "sh", "-c", script, settings.toString()};
  }
}
