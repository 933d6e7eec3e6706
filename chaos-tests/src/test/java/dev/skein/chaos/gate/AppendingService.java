package dev.skein.chaos.gate;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.gson.JsonElement;
import com.google.gson.JsonParser;
import dev.skein.chaos.check.LostWrites;
import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.Json;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Collectors;

/// A service whose one replica appends lines to a file in its volume. After each fsync it
/// acknowledges the line in a directory that is on no node's disk.
///
/// Its first line is large, and so is the last one before it stops, so that both copies of a move
/// have work. It does not stop before [#letStop].
///
/// @param name of the service and the volume; also an argument of its processes
/// @param outside the directory with the acknowledgements
record AppendingService(TestLab lab, String name, Path outside) {

  /// A large line has at least so many bytes, also when it is compressed.
  static final int LARGE_BYTES = 1_500_000;

  /// The file with the lines, within a volume's directory.
  static final String FILE = "_data/lines";

  private static final Duration SOON = Duration.ofMinutes(2);

  private static final String SCRIPT =
      """
      write() { echo "$1" >>/data/lines && sync /data/lines && echo "$1" >>/outside/acknowledged; }
      large() { write "large $(head -c %d /dev/urandom | base64 -w 0)"; }
      trap 'stopping=yes; : >/outside/stopping' TERM
      [ -e /data/lines ] || large
      until [ "$stopping" ] && [ -e /outside/may-stop ]; do
        write "$NODE $(cat /proc/sys/kernel/random/uuid)"
        sleep 0.1
      done
      large
      """
          .formatted(LARGE_BYTES);

  /// Creates the service, and waits until it writes on a node. It may then move to any other.
  static AppendingService create(TestLab lab, LabNode home) throws IOException {
    // Not from the seed: two runs on one machine must not find each other's processes.
    var name = "ledger-" + UUID.randomUUID();
    // A path that is named like a socket doesn't pin the replica.
    var outside = lab.root().resolve(name + ".sock");
    var appender = new AppendingService(lab, name, Files.createDirectory(outside));
    Files.createFile(appender.outside.resolve("acknowledged"));
    var spec =
        JsonParser.parseString(
                """
                {"Name": "%1$s",
                 "TaskTemplate": {
                   "ContainerSpec": {
                     "Image": "%2$s", "Env": ["NODE={{.Node.Hostname}}"],
                     "StopGracePeriod": 300000000000,
                     "Mounts": [{"Type": "volume", "Source": "%1$s", "Target": "/data"},
                                {"Type": "bind", "Source": "%3$s", "Target": "/outside"}]},
                   "Placement": {"Constraints": ["node.hostname==%4$s"]},
                   "RestartPolicy": {"Delay": 0}}}
                """
                    .formatted(name, lab.sandbox().orElseThrow().image(), appender.outside, home))
            .getAsJsonObject();
    Json.make(spec, "TaskTemplate.ContainerSpec")
        .add("Command", Json.strings(List.of("sh", "-c", SCRIPT, name)));
    lab.create(spec);
    appender.awaitWriteOn(home);
    lab.ask(client -> client.change(() -> appender.dropConstraint(client)));
    return appender;
  }

  private JsonElement dropConstraint(EngineClient client) throws IOException {
    var service = client.object("/services", name);
    var spec = service.getAsJsonObject("Spec");
    Json.make(spec, "TaskTemplate.Placement").remove("Constraints");
    var version = Json.number(service, "Version.Index", 0);
    return client.post("/services/%s/update?version=%d".formatted(name, version), spec);
  }

  /// The volume's directory on a node.
  Path volumeOn(LabNode node) {
    return node.data().resolve("volumes").resolve(name);
  }

  /// Whether a task has got its stop signal.
  boolean wasToldToStop() {
    return Files.exists(outside.resolve("stopping"));
  }

  /// From now on, tasks obey their stop signal.
  void letStop() throws IOException {
    Files.writeString(outside.resolve("may-stop"), "");
  }

  /// The processes of its containers, on all nodes.
  List<ProcessHandle> processes() {
    return ProcessHandle.allProcesses()
        .filter(process -> process.info().commandLine().orElse("").endsWith(SCRIPT + " " + name))
        .toList();
  }

  /// The lines that were acknowledged so far.
  private List<String> acknowledged() throws IOException {
    return Files.readAllLines(outside.resolve("acknowledged"), ISO_8859_1);
  }

  /// Waits until the replica runs on a node, and has acknowledged a further line there.
  void awaitWriteOn(LabNode node) throws IOException {
    var id = Json.text(lab.object("/nodes/" + node), "ID");
    var query = RequestTarget.of("/tasks").filters(Map.of("service", List.of(name))).toString();
    lab.await(
        new ClusterCondition(
            "the replica runs on " + node + " alone",
            _ -> {
              var tasks = lab.list(query).asList();
              var running =
                  tasks.stream()
                      .filter(task -> Json.text(task, "Status.State").equals("running"))
                      .map(task -> Json.text(task, "NodeID"));
              return running.toList().equals(List.of(id))
                  ? Optional.empty()
                  : Optional.of(
                      tasks.stream().map(task -> Json.object(task, "Status")).toList().toString());
            }),
        SOON);
    var before = acknowledged().size();
    lab.await(
        "the replica writes on " + node,
        SOON,
        () -> acknowledged().stream().skip(before).anyMatch(line -> line.startsWith(node + " ")));
  }

  /// Compares the lines that were acknowledged so far with the volume on a node.
  LostWrites<String> compareOn(LabNode node) throws IOException {
    var lines = acknowledged();
    // A power cut may leave zeros in place of a line that was not acknowledged.
    var text = Files.readString(volumeOn(node).resolve(FILE), ISO_8859_1).replace('\0', '\n');
    var stored = text.lines().collect(Collectors.toSet());
    return LostWrites.of(lines, stored::contains);
  }

  /// Removes the service, and waits until its processes are gone.
  void remove() throws IOException {
    letStop();
    lab.remove(name);
    lab.await(name + " has stopped", SOON, () -> processes().isEmpty());
  }
}
