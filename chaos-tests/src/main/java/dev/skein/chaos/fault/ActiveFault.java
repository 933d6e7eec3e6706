package dev.skein.chaos.fault;

import com.google.gson.Gson;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.cli.dev.DevNode;
import dev.skein.cli.dev.ProcessStamp;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/// A fault in force in a cluster, whichever process injected it. Each has a file in the cluster's
/// directory. Its dead-man process removes the file after undoing the fault.
///
/// @param fault the fault's name
/// @param node the affected node
/// @param options as given
/// @param sinceMillis when it began, in Unix time
/// @param untilMillis when it undoes itself at the latest, in Unix time
public record ActiveFault(
    String fault, String node, String options, long sinceMillis, long untilMillis) {

  private static final String DIRECTORY = "in-force";
  private static final String ENDING = ".json";
  private static final Gson GSON = new Gson();

  /// A fault in force and the process that will undo it.
  public record Found(ActiveFault what, ProcessHandle deadman) {

    /// Undoes the fault, and returns when that is done.
    ///
    /// @return whether it was done in time
    public boolean end(Duration within) throws IOException {
      // End only the shell's wait: it then undoes the fault, which must not be disturbed.
      deadman
          .children()
          .filter(child -> child.info().command().filter(it -> it.endsWith("/timeout")).isPresent())
          .forEach(ProcessHandle::destroy);
      return DevNode.awaitEnd(deadman, within);
    }
  }

  /// The file for a fault in force. Creates its directory.
  static Path file(ChaosCluster cluster, String name) throws IOException {
    return Files.createDirectories(cluster.directory().resolve(DIRECTORY)).resolve(name + ENDING);
  }

  /// Writes this fault and its dead-man process to the file.
  void write(Path file, ProcessHandle deadman) throws IOException {
    var line = GSON.toJsonTree(this).getAsJsonObject();
    line.addProperty("deadman", ProcessStamp.of(deadman));
    Files.writeString(file, GSON.toJson(line));
  }

  /// All faults in force, oldest first. Removes the files of dead processes.
  public static List<Found> all(ChaosCluster cluster) throws IOException {
    var directory = cluster.directory().resolve(DIRECTORY);
    var found = new ArrayList<Found>();
    if (Files.isDirectory(directory)) {
      try (var files = Files.newDirectoryStream(directory, "*" + ENDING)) {
        for (var file : files) {
          read(file, found);
        }
      }
    }
    found.sort(Comparator.comparingLong(each -> each.what().sinceMillis()));
    return found;
  }

  private static void read(Path file, List<Found> into) throws IOException {
    try {
      var json = JsonParser.parseString(Files.readString(file)).getAsJsonObject();
      var deadman = ProcessStamp.find(json.get("deadman").getAsString());
      if (deadman.isPresent()) {
        into.add(new Found(GSON.fromJson(json, ActiveFault.class), deadman.get()));
      } else {
        Files.deleteIfExists(file);
      }
    } catch (NoSuchFileException e) {
      // The fault has just ended.
    } catch (JsonParseException | IllegalStateException | NullPointerException e) {
      // Half written, or cut off by a crash: ignore it.
    }
  }
}
