package dev.skein.worker.vm.migrate;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.worker.volume.job.MigrationState;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps a state file for each migrating VM. Like QEMU, the file outlives the daemon and need not
/// outlive the node. Thread-safe.
final class MigrationStateFiles {
  private static final Logger LOG = LoggerFactory.getLogger(MigrationStateFiles.class);

  /// @param stage never RELEASED: that is SENDING with the VM's hold, which is durable
  /// @param peer the other node's data path address
  record StateFile(MigrationState.Stage stage, String jobId, String peer) {
    MigrationState custody() {
      return new MigrationState(stage, jobId);
    }
  }

  private final Path directory;
  private final Map<String, StateFile> byTask = new ConcurrentHashMap<>();

  MigrationStateFiles(Path directory) {
    this.directory = directory;
  }

  void load() throws IOException {
    if (!Files.isDirectory(directory)) {
      return;
    }
    try (var files = Files.newDirectoryStream(directory)) {
      for (var file : files) {
        try {
          var note =
              new Gson().fromJson(new String(ChecksummedFile.read(file), UTF_8), StateFile.class);
          byTask.put(file.getFileName().toString(), note);
        } catch (IOException e) {
          LOG.warn("the note of a migration is lost: {}", e.getMessage());
          Files.delete(file);
        }
      }
    }
  }

  Map<String, StateFile> all() {
    return Map.copyOf(byTask);
  }

  @Nullable StateFile of(String taskId) {
    return byTask.get(taskId);
  }

  synchronized void put(String taskId, StateFile note) throws IOException {
    Files.createDirectories(directory);
    ChecksummedFile.write(
        directory.resolve(taskId), new Gson().toJson(note).getBytes(UTF_8), false);
    byTask.put(taskId, note);
  }

  /// Removes a VM's state file, unless the file belongs to another job.
  synchronized void remove(String taskId, String jobId) throws IOException {
    var note = of(taskId);
    if (note != null && note.jobId.equals(jobId)) {
      Files.deleteIfExists(directory.resolve(taskId));
      byTask.remove(taskId);
    }
  }
}
