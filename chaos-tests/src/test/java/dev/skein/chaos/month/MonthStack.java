package dev.skein.chaos.month;

import dev.skein.chaos.lab.TestLab;
import dev.skein.cli.format.Json;
import dev.skein.host.process.Programs;
import dev.skein.worker.sandbox.Postgres;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.OffsetDateTime;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;

/// The month's Compose project with its images, and the traces that its job and its backups leave
/// outside the cluster. Thread-safe.
final class MonthStack {
  static final String NAME = "month";
  static final String VOLUME = "month_data";

  /// The login to the guarded route, whose hash is in the resource `staff`.
  static final String LOGIN = "staff:month";

  private static final List<String> FILES =
      List.of("compose.yaml", "site.sh", "database.sh", "front.pl", "staff");

  private final Path directory;
  private final Map<String, String> variables = new ConcurrentHashMap<>();

  /// Writes the project, and stores its images in the lab's registry.
  MonthStack(TestLab lab) throws IOException {
    directory = Files.createDirectory(lab.root().resolve("project"));
    for (var file : FILES) {
      try (var in = MonthStack.class.getResourceAsStream(file)) {
        Files.copy(Objects.requireNonNull(in, file), directory.resolve(file));
      }
    }
    Files.writeString(password(), "month");
    Files.createFile(Files.createDirectory(runs()).resolve("times"));
    var sandbox = lab.sandbox().orElseThrow();
    set("BUSYBOX", sandbox.image());
    set("POSTGRES", Postgres.push(sandbox));
    set("RUNS", runs().toString());
    set("VERSION", "0");
    set("JOB_SCHEDULE", "*/15 * * * * *");
    set("BACKUP_SCHEDULE", "* * * * *");
  }

  /// The name of one of [Check#SERVICES] in the cluster.
  static String service(Check service) {
    return NAME + "_" + service.label();
  }

  /// The host of the route to one of [Check#SERVICES].
  static String host(Check service) {
    return service.label() + ".month.test";
  }

  Path composeFile() {
    return directory.resolve("compose.yaml");
  }

  /// The repository of the backups: a directory that all nodes share.
  Path repository() {
    return directory.resolve("backups");
  }

  /// The file with the repository's password.
  Path password() {
    return directory.resolve("password");
  }

  private Path runs() {
    return directory.resolve("runs");
  }

  /// Sets a variable of the Compose file for later deployments.
  void set(String variable, String value) {
    variables.put(variable, value);
  }

  Map<String, String> variables() {
    return Map.copyOf(variables);
  }

  /// The times that the job has written.
  List<Long> jobRunsMs() throws IOException {
    return Files.readAllLines(runs().resolve("times")).stream()
        .map(seconds -> Long.parseLong(seconds) * 1000)
        .sorted()
        .toList();
  }

  /// The times of the scheduled snapshots, as restic itself lists them.
  List<Long> backupsMs() throws IOException {
    var listing =
        Programs.output(
            "restic",
            "--repo=" + repository(),
            "--password-file=" + password(),
            "--no-lock",
            "--no-cache",
            "snapshots",
            "--json",
            "--tag=scheduled");
    try {
      return Json.parse(listing).getAsJsonArray().asList().stream()
          .map(snapshot -> OffsetDateTime.parse(Json.text(snapshot, "time")))
          .map(time -> time.toInstant().toEpochMilli())
          .sorted()
          .toList();
    } catch (Json.SyntaxException e) {
      throw new IOException("restic's list of snapshots is not JSON: " + listing, e);
    }
  }
}
