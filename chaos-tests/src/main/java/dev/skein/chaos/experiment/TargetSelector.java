package dev.skein.chaos.experiment;

import java.util.Optional;
import java.util.regex.Pattern;

/// The target of a fault.
///
/// @param word as in experiment files
public record TargetSelector(String word) {

  /// The possible targets, for messages.
  public static final String POSSIBLE =
      "leader, follower, manager, worker, any, or a node's name such as m1 or w2";

  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9_.-]{0,62}");

  /// The kind of a target.
  public enum Kind {
    /// The manager that leads when the fault begins.
    LEADER,
    /// A manager that does not lead.
    FOLLOWER,
    /// Any manager.
    MANAGER,
    /// A node that is not a manager.
    WORKER,
    /// Any node.
    ANY,
    /// The node with this name.
    NAMED
  }

  /// Reads a target; empty if the word is invalid.
  public static Optional<TargetSelector> of(String word) {
    return NAME.matcher(word).matches() ? Optional.of(new TargetSelector(word)) : Optional.empty();
  }

  /// The target's kind.
  public Kind kind() {
    return switch (word) {
      case "leader" -> Kind.LEADER;
      case "follower" -> Kind.FOLLOWER;
      case "manager" -> Kind.MANAGER;
      case "worker" -> Kind.WORKER;
      case "any" -> Kind.ANY;
      default -> Kind.NAMED;
    };
  }

  @Override
  public String toString() {
    return word;
  }
}
