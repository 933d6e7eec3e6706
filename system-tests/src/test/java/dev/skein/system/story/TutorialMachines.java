package dev.skein.system.story;

import dev.skein.cli.dev.DevCluster;
import dev.skein.cli.dev.DevNode;
import dev.skein.cli.dev.NodeIsolation;
import dev.skein.cli.dev.TaskProcesses;
import dev.skein.host.file.FileTree;
import dev.skein.host.process.Programs;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Command;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.Outcome;
import dev.skein.testing.DaemonLogs;
import dev.skein.testing.Part;
import dev.skein.worker.sandbox.Sandbox;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.function.Executable;

/// The tutorial's three machines, with the names and addresses that the page gives them. Each is a
/// network namespace with a containerd and a daemon in no swarm. A bridge in a fourth namespace
/// connects them to each other and to nothing else. Needs root.
final class TutorialMachines {

  private final Path root;
  private final String hub;
  private final List<DevNode> nodes;
  private final Thread hook = new Thread(this::removeAll, "remove-machines");

  TutorialMachines() throws IOException {
    root = Part.createTempDirectory("skein-tutorial");
    hub = root.getFileName().toString();
    nodes =
        IntStream.rangeClosed(1, 3)
            .mapToObj(i -> new DevNode("node" + i, "192.0.2." + i, root.resolve("node" + i)))
            .toList();
    Runtime.getRuntime().addShutdownHook(hook);
  }

  /// Starts the machines and waits for their daemons. Call [#remove] also if this fails.
  void start() throws Exception {
    var sandbox = Sandbox.create(root.resolve("sandbox"));
    Part.recordNamespace(hub);
    Programs.output("ip", "netns", "add", hub);
    ip(hub, "link add br0 up type bridge forward_delay 0");
    for (var node : nodes) {
      connect(node);
      node.create(sandbox.add(node.name(), NodeIsolation.inside(namespace(node))));
      node.start(install(node).toString());
    }
    TutorialImages.serve(sandbox);
    for (var node : nodes) {
      Await.soon(
          node.name() + " answers",
          () -> Assertions.assertTrue(DevCluster.answers(node), () -> log(node)));
    }
  }

  private String namespace(DevNode node) {
    return hub + "-" + node.name();
  }

  private void connect(DevNode node) throws IOException {
    var own = namespace(node);
    Part.recordNamespace(own);
    Programs.output("ip", "netns", "add", own);
    ip(hub, "link add %s up master br0 type veth peer eth0 netns %s".formatted(node.name(), own));
    ip(own, "link set lo up");
    ip(own, "address add %s/24 dev eth0".formatted(node.address()));
    ip(own, "link set eth0 up");
  }

  private static void ip(String namespace, String words) throws IOException {
    Programs.output(("ip -n " + namespace + " " + words).split(" "));
  }

  /// Writes the machine's command `skein`: this checkout's, in the machine's network.
  private Path install(DevNode node) throws IOException {
    var script = Files.createDirectory(node.directory().resolve("bin")).resolve("skein");
    Files.writeString(
        script,
        """
        #!/bin/sh
        SKEIN_NO_BUILD=1 exec %s '%s' "$@"
        """
            .formatted(String.join(" ", NodeIsolation.inside(namespace(node))), Launcher.script()));
    return Files.setPosixFilePermissions(script, PosixFilePermissions.fromString("rwx------"));
  }

  private DevNode node(String name) {
    return nodes.stream()
        .filter(node -> node.name().equals(name))
        .findFirst()
        .orElseThrow(() -> new IllegalArgumentException("there is no machine " + name));
  }

  /// Runs a line in a shell of a machine. As on a terminal, the output has the errors too.
  Outcome run(String machine, String line) throws IOException, InterruptedException {
    var node = node(machine);
    var command = new ArrayList<>(NodeIsolation.inside(namespace(node)));
    command.addAll(List.of("env", "-i", "-C", node.directory().toString()));
    command.add("HOME=" + node.directory());
    command.add("PATH=" + node.directory().resolve("bin") + ":" + System.getenv("PATH"));
    command.add("SKEIN_HOST=" + node.host());
    command.addAll(List.of("LANG=C.UTF-8", "bash", "-o", "pipefail", "-c", "exec 2>&1\n" + line));
    return Command.run(command, Map.of());
  }

  /// The ends of the daemons' logs.
  String logs() {
    return nodes.stream().map(TutorialMachines::log).collect(Collectors.joining("\n"));
  }

  private static String log(DevNode node) {
    try {
      var lines = Files.readAllLines(node.log());
      var last = lines.subList(Math.max(0, lines.size() - 40), lines.size());
      return "--- " + node.name() + "\n" + String.join("\n", last);
    } catch (IOException e) {
      return "--- " + node.name() + ": " + e;
    }
  }

  /// Removes the machines with everything that runs on them.
  void remove() {
    Runtime.getRuntime().removeShutdownHook(hook);
    removeAll();
  }

  /// A step that fails does not stop the others.
  private void removeAll() {
    DaemonLogs.save();
    var steps = new ArrayList<Executable>();
    nodes.forEach(node -> steps.add(() -> kill(node)));
    nodes.forEach(node -> steps.add(node::delete));
    steps.add(() -> Sandbox.remove(root.resolve("sandbox")));
    nodes.forEach(node -> steps.add(() -> deleteNamespace(namespace(node))));
    steps.add(() -> deleteNamespace(hub));
    steps.add(() -> FileTree.delete(root));
    Assertions.assertAll("the machines are removed", steps);
  }

  private static void kill(DevNode node) throws Exception {
    Await.soon(
        node.name() + " ends",
        () -> {
          // A task may have started while its daemon was being killed.
          node.signalAll("KILL");
          Assertions.assertTrue(
              node.process().isEmpty() && TaskProcesses.of(node.data()).isEmpty());
        });
  }

  private static void deleteNamespace(String name) throws IOException {
    if (Files.exists(Path.of("/run/netns", name))) {
      Programs.output("ip", "netns", "delete", name);
    }
  }
}
