package dev.skein.chaos.experiment;

import java.util.Optional;
import java.util.regex.Pattern;

/// The target of a fault.
///
/// @param word as in experiment files
public record TargetSelector(String word) {

  /// The possible targets, for messages.
  public static final String POSSIBLE =
      "leader, follower, manager, worker, any, a node's name such as m1 or w2, service:NAME,"
          + " owner:VOLUME or standby:VOLUME";

  private static final Pattern NAME =
      Pattern.compile(
          "[A-Za-z0-9][A-Za-z0-9_.-]{0,62}|(service|owner|standby):[A-Za-z0-9][A-Za-z0-9_.-]{0,254}");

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
    /// A running task of a service or of one of its slots, and that task's node.
    SERVICE,
    /// The node that has a volume.
    OWNER,
    /// The node that has a volume's standby.
    STANDBY,
    /// The node with this name.
    NAMED
  }

  /// Reads a target; empty if the word is invalid.
  public static Optional<TargetSelector> of(String word) {
    return NAME.matcher(word).matches() ? Optional.of(new TargetSelector(word)) : Optional.empty();
  }

  /// The target's kind.
  public Kind kind() {
    return switch (word.substring(0, word.contains(":") ? word.indexOf(':') + 1 : word.length())) {
      case "leader" -> Kind.LEADER;
      case "follower" -> Kind.FOLLOWER;
      case "manager" -> Kind.MANAGER;
      case "worker" -> Kind.WORKER;
      case "any" -> Kind.ANY;
      case "service:" -> Kind.SERVICE;
      case "owner:" -> Kind.OWNER;
      case "standby:" -> Kind.STANDBY;
      default -> Kind.NAMED;
    };
  }

  /// Whether the target's node depends on where an application runs; see [Targets].
  public boolean followsApplication() {
    return word.contains(":");
  }

  /// The name of the service, slot or volume that the target follows.
  public String subject() {
    return word.substring(word.indexOf(':') + 1);
  }

  @Override
  public String toString() {
    return word;
  }
}
