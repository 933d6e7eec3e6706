package dev.skein.chaos.fault;

import com.google.gson.JsonElement;
import dev.skein.chaos.fault.Fault.Option;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.Json;
import dev.skein.common.time.Wait;
import dev.skein.host.net.Namespace;
import dev.skein.host.process.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/// Cuts two services off from each other, by a packet filter in the network namespace of each of
/// their tasks. Receivers drop the packets, because a sender's filter would report each loss. A
/// task has its address before it starts, so the other side usually knows a new task in time.
final class ServicePartition {

  private static final String NAME = "[A-Za-z0-9][A-Za-z0-9_.-]*";
  private static final Duration LOOK_AGAIN = Duration.ofMillis(300);
  private static final Set<String> OVER = Set.of("complete", "shutdown", "failed", "rejected");

  /// Removes the file `$0`, and the table `$1` from the namespaces in the further directories.
  private static final String UNDO =
      """
      rm -f "$0"
      table=$1
      shift
      for node; do
        for task in "$node"/*.net; do
          nsenter --net="$task" nft delete table inet "$table" 2>/dev/null
        done
      done
      """;

  private final FaultTarget target;
  private final String table;
  private final List<Path> directories = new ArrayList<>();

  /// The script that each task's namespace got last.
  private final Map<Path, String> applied = new HashMap<>();

  static Fault fault() {
    return new Fault(
        "partition.service",
        "Two services are partitioned from each other",
        "Drops all packets between two services on their networks, for both task"
            + " addresses and virtual IPs. New tasks are partitioned within a second. DNS,"
            + " published ports, routes and other services keep working. The fault applies"
            + " to all nodes, regardless of the target.",
        List.of(FaultRequirement.LAB, FaultRequirement.FILTER),
        true,
        List.of(
            new Option(
                "service", "", "(" + NAME + ")?", "a service's name; without it, the target's"),
            new Option("peer", "", NAME, "the other service's name")),
        target -> new ServicePartition(target).inject());
  }

  private ServicePartition(FaultTarget target) throws IOException {
    this.target = target;
    table = "skein_fault_%08x".formatted(target.random().nextInt());
    for (var node : target.lab().nodes()) {
      node.namespaces().ifPresent(directories::add);
    }
  }

  private Injection inject() throws IOException {
    if (!target.options().containsKey("service")) {
      throw new IOException("partition.service needs the option service, or a service as target");
    }
    if (target.text("service").equals(target.text("peer"))) {
      throw new IOException("partition.service needs two different services");
    }
    for (var service : List.of(target.text("service"), target.text("peer"))) {
      if (ApiException.unlessMissing(() -> target.cluster().object("/services/" + service))
          .isEmpty()) {
        throw new NoTargetException("there is no service " + service);
      }
      if (addresses(tasks(service)).isEmpty()) {
        throw new NoTargetException("no task of %s has an address in a network".formatted(service));
      }
    }
    var going = target.node().beside(table);
    var undo = new ArrayList<>(List.of("sh", "-c", UNDO, going.toString(), table));
    directories.forEach(directory -> undo.add(directory.toString()));
    var deadman = target.arm(List.of(undo));
    Files.writeString(going, "");
    refresh();
    var following =
        CompletableFuture.runAsync(
            () -> follow(going, undo), work -> Thread.ofPlatform().daemon().start(work));
    return () -> {
      deadman.fire();
      following.join();
    };
  }

  /// Follows the tasks while the file exists.
  private void follow(Path going, List<String> undo) {
    while (Files.exists(going)) {
      try {
        refresh();
      } catch (IOException e) {
        // No manager answers, or a task has just ended: the filters stay as they are for now.
      }
      Wait.pauseUninterruptibly(LOOK_AGAIN);
    }
    // The last round may have come after the dead-man process.
    Programs.succeeds(undo.toArray(String[]::new));
  }

  private void refresh() throws IOException {
    var ones = tasks(target.text("service"));
    var others = tasks(target.text("peer"));
    filter(ones, addresses(others));
    filter(others, addresses(ones));
  }

  private List<JsonElement> tasks(String service) throws IOException {
    var query = RequestTarget.of("/tasks").filter("service", service);
    return target.cluster().list(query).asList().stream()
        .filter(task -> !OVER.contains(Json.text(task, "Status.State")))
        .toList();
  }

  private static Set<String> addresses(List<JsonElement> tasks) {
    var addresses = new TreeSet<String>();
    for (var task : tasks) {
      for (var attachment : Json.array(task, "NetworksAttachments")) {
        for (var address : Json.array(attachment, "Addresses")) {
          addresses.add(address.getAsString().replaceFirst("/.*", ""));
        }
      }
    }
    return addresses;
  }

  private void filter(List<JsonElement> tasks, Set<String> peers) throws IOException {
    var script =
        new PacketFilter(peers, PacketFilter.Direction.IN, List.of(), "drop").script(table);
    for (var task : tasks) {
      for (var directory : directories) {
        var file = directory.resolve(Json.text(task, "ID") + ".net");
        var namespace = new Namespace(file);
        if (!script.equals(applied.get(file)) && namespace.exists()) {
          namespace.nft(script);
          applied.put(file, script);
        }
      }
    }
  }
}
