package dev.skein.chaos.exercise;

import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/// A lesson in which the participant repairs a cluster.
///
/// @param name as in commands: `leader-dies`
/// @param title one line for the list
/// @param isolated whether it needs a network and a disk for each node
/// @param goal what to achieve, in words for the participant
/// @param prediction what to predict beforehand
/// @param diagnosis what to find out
/// @param hints shown one at a time, on request
/// @param explanation what happened and why, shown at the end
/// @param raises the type of the problem that the trouble must raise, such as `node-down`, or
///   [#SILENCE]; empty if it raises none
/// @param par time that a practised person needs from the start of the trouble
/// @param plot prepares the cluster and makes the trouble
/// @param goals check the repair
/// @param source the YAML text
public record Exercise(
    String name,
    String title,
    boolean isolated,
    String goal,
    Prediction prediction,
    Diagnosis diagnosis,
    List<String> hints,
    String explanation,
    String raises,
    Duration par,
    ExerciseScenario plot,
    ExerciseGoals goals,
    String source) {

  /// No manager is left to tell of the trouble, so only the heartbeats end.
  public static final String SILENCE = "silence";

  /// How a team would have learned of the trouble; empty if it raises no problem.
  public Optional<String> notice() {
    var notice =
        raises.equals(SILENCE)
            ? "No manager was left to tell of this. Only the silence of a heartbeat channel shows"
                + " it"
            : "A channel is told of this as the problem " + raises;
    return Optional.of(notice + "; see: skein alert channel add --help")
        .filter(_ -> !raises.isEmpty());
  }

  /// Why it can't be done on this machine; empty if it can.
  ///
  /// @param isIsolated whether the cluster's nodes are isolated
  public Optional<String> obstacle(boolean isIsolated) {
    var install = ExerciseDatabase.missingPackages().filter(_ -> plot.database());
    if (!isolated || (isIsolated && install.isEmpty())) {
      return Optional.empty();
    }
    return Optional.of(
        "%s needs nodes with %s of their own; as root: %sskein dev down, then: skein dev up --isolated"
            .formatted(
                name,
                plot.database() ? "containerd, restic and a disk" : "a network and a disk",
                install.map(command -> command + ", then: ").orElse("")));
  }

  /// A number to predict before the trouble begins.
  public enum Prediction {
    WRITE_GAP_SECONDS("For how many seconds at most will no write be acknowledged?"),
    FAILED_CALLS("How many calls of customers will fail?"),
    LOST_RECORDS("How many acknowledged records will the database lose?"),
    REPLICAS("How many replicas will run on the affected node at the end?");

    private final String question;

    Prediction(String question) {
      this.question = question;
    }

    /// The question for the participant.
    public String question() {
      return question;
    }
  }

  /// A question about the cause.
  ///
  /// @param question in words for the participant
  /// @param choices possible answers, lettered in order; empty if the answer is a node
  /// @param right index of the right choice; -1 if the answer is the affected node
  public record Diagnosis(String question, List<String> choices, int right) {

    /// Whether an answer is right.
    ///
    /// @param victim the affected node
    public boolean isRight(String answer, String victim) {
      var given = answer.strip().toLowerCase(Locale.ROOT);
      return right < 0
          ? given.equals(victim)
          : given.equals(String.valueOf((char) ('a' + right)))
              || given.equals(choices.get(right).toLowerCase(Locale.ROOT));
    }
  }
}
