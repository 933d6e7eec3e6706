package dev.skein.chaos.experiment;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonParseException;
import dev.skein.cli.framework.FailureException;
import dev.skein.host.file.FileTree;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Locale;

/// Stores the records of runs, each in a directory. New runs replace the oldest.
public final class ExperimentStore {

  /// Maximum number of stored runs.
  public static final int RUNS_MAX = 50;

  private static final String FILE = "run.json";
  private static final int WORDS_CHARS_MAX = 40;
  private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("uuuuMMdd-HHmmss");
  private static final Gson GSON = new GsonBuilder().disableHtmlEscaping().create();

  private final Path runs;

  /// @param directory the directory for experiments
  public ExperimentStore(Path directory) {
    this.runs = directory.resolve("runs");
  }

  /// Creates a directory for a run.
  ///
  /// @return the run's id
  public String create(String title, ZonedDateTime now) throws IOException {
    Files.createDirectories(runs);
    var old = all();
    for (var id : old.subList(0, Math.max(0, old.size() - RUNS_MAX + 1))) {
      FileTree.delete(directory(id));
    }
    var words = title.toLowerCase(Locale.ROOT).replaceAll("[^a-z0-9]+", "-");
    var cut = words.substring(0, Math.min(words.length(), WORDS_CHARS_MAX));
    var id = TIME.format(now) + "-" + cut.replaceAll("^-|-$", "");
    Files.createDirectory(directory(id));
    return id;
  }

  /// The directory of a run's files.
  public Path directory(String id) {
    return runs.resolve(id);
  }

  /// Stores a run's record.
  public void write(ExperimentRecord run) throws IOException {
    Files.writeString(directory(run.id()).resolve(FILE), GSON.toJson(run));
  }

  private List<String> all() throws IOException {
    if (!Files.isDirectory(runs)) {
      return List.of();
    }
    try (var directories = Files.list(runs)) {
      return directories.map(each -> String.valueOf(each.getFileName())).sorted().toList();
    }
  }

  /// The ids of the finished runs, oldest first.
  public List<String> ids() throws IOException {
    return all().stream().filter(id -> Files.exists(directory(id).resolve(FILE))).toList();
  }

  /// Reads the record of a run.
  ///
  /// @throws FailureException if it is missing or unreadable
  public ExperimentRecord read(String id) throws IOException {
    if (!ids().contains(id)) {
      throw new FailureException("no run \"%s\"; see: skein chaos report".formatted(id));
    }
    try {
      return GSON.fromJson(Files.readString(directory(id).resolve(FILE)), ExperimentRecord.class);
    } catch (JsonParseException e) {
      throw new FailureException("the record of %s can't be read: %s".formatted(id, e));
    }
  }
}
