package dev.skein.node.support;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonObject;
import com.sun.management.HotSpotDiagnosticMXBean;
import dev.skein.api.backend.DaemonMonitor;
import dev.skein.api.backend.LocalNode;
import dev.skein.api.json.ProtoJson;
import dev.skein.host.file.FileTree;
import dev.skein.host.log.DaemonLogReader;
import dev.skein.manager.access.read.Redaction;
import dev.skein.proto.v1.BundleFile;
import dev.skein.worker.WorkerNode;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;

/// Collects this node's files for a support bundle. Thread-safe.
final class SupportBundleFiles {
  static final String LOG = "daemon.log";

  /// A bundle takes no other file from a node.
  static final List<String> NAMES =
      List.of(LOG, "metrics.txt", "threads.txt", "node.json", "tasks.txt");

  /// Together, a node's files fit into one message.
  static final int BYTES_MAX = 1 << 20;

  private final LocalNode node;
  private final DaemonMonitor monitor;
  private final TimeLimiter<BundleFile> timed =
      new TimeLimiter<>(NodeChecks.LIMIT, SupportBundleFiles::missing);

  SupportBundleFiles(LocalNode node, DaemonMonitor monitor) {
    this.node = node;
    this.monitor = monitor;
  }

  static BundleFile missing(String name, String reason) {
    return BundleFile.newBuilder().setName(name).setMissing(reason).build();
  }

  /// A file of about [#BYTES_MAX] at most.
  static BundleFile bounded(String name, String text) {
    var file = BundleFile.newBuilder().setName(name).setText(text);
    var bytes = text.getBytes(UTF_8);
    if (bytes.length > BYTES_MAX) {
      file.setText(new String(bytes, 0, BYTES_MAX, UTF_8)).setMissing("cut at 1 MiB");
    }
    return file.build();
  }

  List<BundleFile> collect(@Nullable WorkerNode worker) {
    Map<String, Callable<String>> sources =
        Map.of(
            LOG,
            SupportBundleFiles::log,
            "metrics.txt",
            monitor::metrics,
            "threads.txt",
            SupportBundleFiles::threads,
            "node.json",
            this::description,
            "tasks.txt",
            () -> tasks(worker));
    var work = new TreeMap<String, Callable<BundleFile>>();
    sources.forEach((name, source) -> work.put(name, () -> bounded(name, source.call())));
    return timed.run(work);
  }

  private static String log() throws IOException {
    var standardError = Path.of("/proc/self/fd/2");
    if (Files.isRegularFile(standardError)) {
      return DaemonLogReader.ofFile(standardError);
    }
    if (System.getenv("JOURNAL_STREAM") == null) {
      throw new IOException("the daemon logs neither to a file nor to the journal");
    }
    return DaemonLogReader.ofJournal();
  }

  /// Only a dump to a file has the virtual threads. The file is in memory, as the disk may be full.
  private static String threads() throws IOException {
    var memory = Path.of("/dev/shm");
    var directory =
        Files.isWritable(memory)
            ? Files.createTempDirectory(memory, "skein-threads")
            : Files.createTempDirectory("skein-threads");
    try {
      var file = directory.resolve("threads.txt");
      ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class)
          .dumpThreads(file.toString(), HotSpotDiagnosticMXBean.ThreadDumpFormat.TEXT_PLAIN);
      try (var in = Files.newInputStream(file)) {
        return new String(in.readNBytes(BYTES_MAX + 1), UTF_8);
      }
    } finally {
      FileTree.delete(directory);
    }
  }

  private String description() {
    var redaction = new Redaction(List.of());
    var json = new JsonObject();
    json.addProperty("KernelVersion", System.getProperty("os.version"));
    json.addProperty("JavaVersion", Runtime.version().toString());
    json.add("Swarm", ProtoJson.toJson(redaction.apply(node.info())));
    json.add("Description", ProtoJson.toJson(redaction.apply(node.description())));
    return json + "\n";
  }

  /// The agent's own view, which may differ from the managers'.
  private static String tasks(@Nullable WorkerNode worker) {
    var text = new StringBuilder("ID\tSERVICE\tDESIRED\tSTATE\tOPERATION\n");
    if (worker != null) {
      worker
          .tasks()
          .forEach((id, task) ->
              text.append(
                  "%s\t%s\t%s\t%s\t%s\n"
                      .formatted(
                          id,
                          task.assignment().getServiceName(),
                          task.desired(),
                          task.status().getState(),
                          task.operation())));
    }
    return text.toString();
  }
}
