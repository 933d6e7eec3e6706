package dev.skein.chaos.history;

/// The kind of an operation.
public enum OperationKind {
  /// Creates the object with this content; refused if it exists.
  CREATE,
  /// Replaces any content; refused if there is no object.
  WRITE,
  /// Replaces the content if it is still the expected one; otherwise refused.
  COMPARE_AND_SET,
  /// Like [#COMPARE_AND_SET], with another number of replicas.
  SCALE,
  /// Reads the object.
  READ,
  /// Removes the object; refused if there is none.
  REMOVE;

  /// Whether the operation changes the object.
  public boolean mutates() {
    return this != READ;
  }

  /// Whether the operation depends on content that the client read before.
  public boolean compares() {
    return this == COMPARE_AND_SET || this == SCALE;
  }
}
