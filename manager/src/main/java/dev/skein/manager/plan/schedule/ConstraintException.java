package dev.skein.manager.plan.schedule;

/// An invalid constraint. The message is for the user: it quotes the constraint, explains the
/// problem and points at the column.
///
/// A well-formed constraint on something unknown, for example `foo==bar`, may be in a stored spec:
/// no node satisfies it.
public final class ConstraintException extends Exception {
  private final int column;
  private final boolean malformed;

  /// @param malformed whether the text is no constraint at all, rather than one that never holds
  ConstraintException(String constraint, String problem, int column, boolean malformed) {
    super("constraint '" + constraint + "' " + problem + " (at column " + column + ")");
    this.column = column;
    this.malformed = malformed;
  }

  /// Whether the text is no constraint at all, rather than one that no node satisfies.
  public boolean isMalformed() {
    return malformed;
  }

  /// The column where the invalid part begins, from 1.
  public int column() {
    return column;
  }
}
