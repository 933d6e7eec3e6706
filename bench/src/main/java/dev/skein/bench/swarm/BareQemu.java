package dev.skein.bench.swarm;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.skein.cli.dev.DevNode;
import dev.skein.cli.format.Json;
import dev.skein.common.time.RealTime;
import dev.skein.common.time.Wait;
import dev.skein.host.net.Namespace;
import dev.skein.host.process.Programs;
import dev.skein.worker.vm.Qmp;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/// QEMU started by hand in a node's network namespace, with the arguments of one of Skein's VMs.
/// Its tap device is in the client's namespace.
@RealTime
final class BareQemu implements AutoCloseable {
  private static final String CLIENT = "10.78.0.1/24";
  private static final String GUEST = "10.78.0.2";
  private static final String MAC = "52:54:00:53:4b:00";
  private static final Duration LIMIT = Duration.ofMinutes(2);
  private static final Duration POLL = Duration.ofMillis(5);

  /// The command and the files of a VM.
  record Template(List<String> command, Path base, Path seed, Path directory) {
    /// Copies the command and cloud-init's disk from Skein's QEMU, without its confinement.
    static Template of(ProcessHandle qemu, Path base, Path directory) throws IOException {
      var proc = Path.of("/proc/" + qemu.pid());
      var command = new ArrayList<>(List.of(Files.readString(proc.resolve("cmdline")).split("\0")));
      for (var option : Set.of("-add-fd", "-sandbox", "-name")) {
        for (int at; (at = command.indexOf(option)) >= 0; ) {
          command.subList(at, at + 2).clear();
        }
      }
      command.remove("-S");
      Files.createDirectories(directory);
      Files.writeString(directory.resolve("keys.psk"), "qemu:" + "5b".repeat(32) + "\n");
      for (var end : List.of("client", "server")) {
        command.add("-object");
        command.add("tls-creds-psk,id=%1$s,endpoint=%1$s,dir=%2$s".formatted(end, directory));
      }
      var seed = Files.write(directory.resolve("seed"), Files.readAllBytes(proc.resolve("fd/4")));
      // The tests share the original.
      var copy = Files.copy(base, directory.resolve("base"), StandardCopyOption.REPLACE_EXISTING);
      return new Template(command, copy, seed, directory);
    }
  }

  private record Qemu(DevNode node, Process process, Qmp qmp, BlockingQueue<JsonObject> events) {
    @SuppressWarnings("AnnotateFormatMethod") // Some formats leave a value unused.
    JsonElement execute(String command, String arguments, Object... values) throws IOException {
      var json = JsonParser.parseString("{" + arguments.formatted(values) + "}");
      return qmp.execute(command, json.getAsJsonObject().asMap());
    }

    /// Waits for an event with this name, or for this status of the migration.
    void await(String name) throws IOException, InterruptedException {
      for (JsonObject event; (event = events.poll(LIMIT.toSeconds(), TimeUnit.SECONDS)) != null; ) {
        var status = Json.text(event, "data.status");
        var kind = Json.text(event, "event");
        if (name.equals(kind.equals("MIGRATION") ? status : kind)) {
          return;
        } else if (status.equals("failed")) {
          break;
        }
      }
      throw new IOException("no %s: %s".formatted(name, qmp.execute("query-migrate")));
    }
  }

  private final Template template;
  private final Namespace outside;
  private final List<Process> processes = new ArrayList<>();
  private int launched;
  private Qemu qemu;

  /// Starts the guest with a bare tap device, and a DHCP server for it.
  BareQemu(Template template, Namespace outside, DevNode node) throws IOException {
    this.template = template;
    this.outside = outside;
    qemu = launch(node, List.of());
    address("bare1");
    var config =
        Files.writeString(
            template.directory().resolve("udhcpd.conf"),
            """
            interface bare1
            start %1$s
            end %1$s
            max_leases 1
            static_lease %2$s %1$s
            option subnet 255.255.255.0
            lease_file /dev/null
            pidfile %3$s/udhcpd.pid
            """
                .formatted(GUEST, MAC, template.directory()));
    processes.add(
        GuestClient.spawn(
            outside.command("env"), List.of("busybox", "udhcpd", "-f", config.toString())));
  }

  GuestClient client() {
    return new GuestClient(outside, GUEST);
  }

  /// The guest's entry is static as in Skein, or else the client would ask only once a second.
  private void address(String link) throws IOException {
    outside.ip(
        List.of(
            "address add %s dev %s".formatted(CLIENT, link),
            "link set %s up".formatted(link),
            "neigh add %s lladdr %s dev %s".formatted(GUEST, MAC, link)));
  }

  /// Puts a bridge between the client and the tap device, which migrations need.
  void bridge() throws IOException {
    var mac = outside.run("ip", "-br", "link", "show", "bare1").split("\\s+", -1)[2];
    outside.ip(
        List.of(
            "link add bare address %s type bridge forward_delay 0".formatted(mac),
            "address flush dev bare1",
            "link set bare1 address 02:00:00:00:00:01 master bare"));
    address("bare");
  }

  private Qemu launch(DevNode node, List<String> more) throws IOException {
    var tap = "bare" + ++launched;
    var directory = Files.createTempDirectory(template.directory(), "q");
    var layer = directory.resolve("layer").toString();
    var base = template.base().toString();
    Programs.output("qemu-img", "create", "-f", "qcow2", "-F", "qcow2", "-b", base, layer);
    var command =
        template.command().stream()
            .map(word ->
                word.replace("/run/", directory + "/")
                    .replace("/dev/fdset/10", layer)
                    .replace("/dev/fdset/11", base)
                    .replace("/dev/fdset/12", template.seed().toString())
                    .replace("/dev/fdset/3", directory + "/log")
                    .replace("skguest0", tap));
    var process = GuestClient.spawn(node.inside(), Stream.concat(command, more.stream()).toList());
    processes.add(process);
    var started = new Qemu(node, process, connect(process, directory), new LinkedBlockingQueue<>());
    var _ = started.qmp().listen(started.events()::add);
    MoveMethods.run(
        node.inside(), "ip link set %s netns %s".formatted(tap, outside.file().getFileName()));
    return started;
  }

  private static Qmp connect(Process process, Path directory) throws IOException {
    for (; ; Wait.pause(POLL, "QEMU's monitor")) {
      try {
        return Qmp.connect(directory.resolve("monitor"));
      } catch (IOException e) {
        if (!process.isAlive()) {
          throw new IOException(
              new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8), e);
        }
      }
    }
  }

  DevNode node() {
    return qemu.node();
  }

  /// Migrates in libvirt's order of steps with QEMU's default parameters.
  GuestClient.Pause migrate(DevNode to, boolean encrypted)
      throws IOException, InterruptedException {
    var source = qemu;
    var target = launch(to, List.of("-incoming", "defer"));
    outside.ip(List.of("link set bare%d master bare up".formatted(launched)));
    var nbd = "host: '%s', port: '%d'".formatted(to.address(), 20_000 + launched);
    var memory = "uri: 'tcp:%s:%d'".formatted(to.address(), 21_000 + launched);
    var events = "{capability: events, state: true}";
    var tls = encrypted ? ", tls-creds: %s" : "";
    target.execute("nbd-server-start", "addr: {type: inet, data: {%2$s}}" + tls, "server", nbd);
    target.execute("block-export-add", "type: nbd, id: out, node-name: disk0, writable: true");
    target.execute("migrate-set-capabilities", "capabilities: [%s]", events);
    target.execute("migrate-set-parameters", "tls-creds: '%s'", encrypted ? "server" : "");
    target.execute("migrate-incoming", memory);

    var mirror = "driver: nbd, node-name: mirror, export: disk0, server: {type: inet, %2$s}";
    source.execute("blockdev-add", mirror + tls, "client", nbd);
    source.execute("blockdev-mirror", "job-id: mirror, device: disk0, target: mirror, sync: top");
    source.await("BLOCK_JOB_READY");
    var pause = "{capability: pause-before-switchover, state: true}";
    source.execute("migrate-set-capabilities", "capabilities: [%s, %s]", events, pause);
    source.execute("migrate-set-parameters", "tls-creds: '%s'", encrypted ? "client" : "");
    source.execute("migrate", memory);
    source.await("pre-switchover");
    var paused = System.nanoTime();
    source.execute("block-job-cancel", "device: mirror");
    source.await("BLOCK_JOB_COMPLETED");
    source.execute("migrate-continue", "state: pre-switchover");
    source.await("completed");
    target.await("RESUME");
    target.execute("nbd-server-stop", "");
    var downtime = Json.number(source.execute("query-migrate", ""), "downtime", 0);
    source.process().destroyForcibly().waitFor();
    qemu = target;
    return new GuestClient.Pause((double) downtime, paused);
  }

  @Override
  public void close() throws IOException {
    processes.forEach(process -> process.destroyForcibly().onExit().join());
    if (outside.links().contains("bare")) {
      outside.ip(List.of("link delete bare"));
    }
  }
}
