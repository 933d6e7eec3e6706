package dev.skein.chaos.exercise;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonParseException;
import dev.skein.chaos.workload.CounterService;
import dev.skein.cli.framework.FailureException;
import dev.skein.common.file.AtomicFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Optional;

/// The current exercise, stored as files in the lab's directory because each command is a process
/// of its own. Each file has one writer: a command, or the [ExerciseMonitor].
public final class ExerciseAttempt {

  private static final String BEGUN = "begun.json";
  private static final String PREDICTION = "prediction";
  private static final String HINTS = "hints";
  private static final String SEEN = "seen.json";
  private static final String TOLD = "told.json";
  private static final String MISTAKE = "mistake.json";
  private static final String OVER = "over";
  private static final String SCORES = "scores.jsonl";
  private static final int SCORES_MAX = 1_000;
  private static final Gson GSON = new GsonBuilder().disableHtmlEscaping().create();

  private final Path directory;

  /// @param directory the lab's directory for experiments
  public ExerciseAttempt(Path directory) {
    this.directory = directory.resolve("exercise");
  }

  /// A started exercise.
  ///
  /// @param victim the node that will be affected; empty if not known yet
  /// @param source the exercise in YAML
  public record Begun(
      String exercise, String source, long seed, long startedMillis, String victim) {}

  /// The proctor's observations so far.
  ///
  /// @param struckMillis Unix time at which the trouble began; 0 before
  /// @param victim the affected node; empty if there is none
  /// @param troubled whether the goal was ever unmet since then
  /// @param solvedMillis Unix time since which the goal is reached; 0 while it is not
  /// @param acknowledged highest acknowledged number not known to be lost
  /// @param lost number of acknowledged writes found lost so far
  /// @param calls customers' writes and requests since the trouble began
  /// @param failed number of failed calls
  /// @param failedRequests number of failed calls that were not writes
  /// @param gapMillis longest time without an acknowledged write
  /// @param replicas number to compare a prediction about replicas with; -1 if there is none
  /// @param failure why the trouble could not be made; empty if it could
  public record Seen(
      long struckMillis,
      String victim,
      boolean troubled,
      long solvedMillis,
      long acknowledged,
      long lost,
      long calls,
      long failed,
      long failedRequests,
      long gapMillis,
      int replicas,
      String failure) {

    /// A copy with the counter's current numbers.
    Seen of(CounterService counter) {
      return new Seen(
          struckMillis,
          victim,
          troubled,
          solvedMillis,
          counter.highest(),
          counter.ledger().lost(),
          calls,
          failed,
          failedRequests,
          gapMillis,
          replicas,
          failure);
    }

    static final Seen NOTHING = new Seen(0, "", false, 0, 0, 0, 0, 0, 0, 0, -1, "");
  }

  /// What the participant was told last: the task with its questions, or the result without.
  public record Told(String exercise, String text, String prediction, String diagnosis) {}

  /// An entry in the list of scores.
  public record Scored(String exercise, long seed, long atMillis, int total, ExerciseScore score) {}

  /// The directory of the exercise's files.
  public Path directory() {
    return directory;
  }

  /// Starts an exercise, in place of any other.
  public void begin(Begun begun) throws IOException {
    Files.createDirectories(directory);
    for (var file : List.of(TOLD, PREDICTION, HINTS, SEEN, MISTAKE, OVER)) {
      Files.deleteIfExists(directory.resolve(file));
    }
    write(BEGUN, GSON.toJson(begun));
  }

  /// The current exercise.
  ///
  /// @throws FailureException if there is none
  public Begun require() throws IOException {
    return read(BEGUN, Begun.class)
        .orElseThrow(() ->
            new FailureException(
                "no exercise is under way; see: skein chaos exercise list, then: skein chaos"
                    + " exercise start NAME"));
  }

  /// Whether an exercise has begun and was not submitted.
  public boolean isUnderWay() {
    return Files.exists(directory.resolve(BEGUN));
  }

  /// Keeps a command's words for the page.
  public void tell(Told told) throws IOException {
    write(TOLD, GSON.toJson(told));
  }

  /// Empty unless it was told after this time: the files outlive a cluster.
  public Optional<Told> told(long sinceMillis) throws IOException {
    var isRecent = directory.resolve(TOLD).toFile().lastModified() >= sinceMillis;
    return isRecent ? read(TOLD, Told.class) : Optional.empty();
  }

  /// Ends the exercise after its submission.
  public void end() throws IOException {
    Files.deleteIfExists(directory.resolve(BEGUN));
  }

  void seen(Seen seen) throws IOException {
    write(SEEN, GSON.toJson(seen));
  }

  /// The proctor's observations so far.
  public Seen seen() throws IOException {
    return read(SEEN, Seen.class).orElse(Seen.NOTHING);
  }

  /// Records a mistake that can't be repaired. The first one counts.
  void mistake(String what) throws IOException {
    if (mistake().isEmpty()) {
      write(MISTAKE, GSON.toJson(what));
    }
  }

  /// Why the goal can't be reached any more; empty while it can.
  public Optional<String> mistake() throws IOException {
    return read(MISTAKE, String.class);
  }

  /// Stores a prediction.
  public void predict(double value) throws IOException {
    write(PREDICTION, Double.toString(value));
  }

  /// The stored prediction; NaN if there is none.
  public double prediction() throws IOException {
    return read(PREDICTION, Double.class).orElse(Double.NaN);
  }

  /// Counts a hint.
  ///
  /// @return number of hints given before
  public int nextHint() throws IOException {
    int before = read(HINTS, Integer.class).orElse(0);
    write(HINTS, Integer.toString(before + 1));
    return before;
  }

  /// Tells the proctor that the exercise is over.
  public void tellOver() throws IOException {
    write(OVER, "");
  }

  boolean isOver() {
    return Files.exists(directory.resolve(OVER));
  }

  /// Adds a score, unless the list is full.
  public void score(Scored scored) throws IOException {
    if (scores().size() < SCORES_MAX) {
      Files.writeString(
          directory.resolve(SCORES),
          GSON.toJson(scored) + "\n",
          StandardOpenOption.CREATE,
          StandardOpenOption.APPEND);
    }
  }

  /// All scores, the oldest first.
  public List<Scored> scores() throws IOException {
    var file = directory.resolve(SCORES);
    if (!Files.exists(file)) {
      return List.of();
    }
    return Files.readAllLines(file).stream()
        .map(line -> GSON.fromJson(line, Scored.class))
        .toList();
  }

  private <T> Optional<T> read(String name, Class<T> type) throws IOException {
    var file = directory.resolve(name);
    try {
      return Files.exists(file)
          ? Optional.of(GSON.fromJson(Files.readString(file), type))
          : Optional.empty();
    } catch (JsonParseException e) {
      throw new IOException(file + " can't be read: " + e.getMessage(), e);
    }
  }

  /// Replaces a file atomically: readers see either the old or the new one.
  private void write(String name, String text) throws IOException {
    AtomicFile.write(directory.resolve(name), ".new", text.getBytes(UTF_8));
  }
}
