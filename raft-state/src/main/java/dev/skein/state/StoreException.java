package dev.skein.state;

import org.jspecify.annotations.Nullable;

/// A failed store operation. Only a proposal that failed with [UnavailableException] may have been
/// committed.
public abstract sealed class StoreException extends RuntimeException {
  private StoreException(String message, @Nullable Throwable cause) {
    super(message, cause);
  }

  /// The change set did not fit the state: an object had another version, or a name was taken.
  public static final class ConflictException extends StoreException {
    public ConflictException(String message) {
      super(message, null);
    }
  }

  /// This manager does not lead.
  public static final class NotLeaderException extends StoreException {
    private final @Nullable String leader;

    /// @param leader the leader's Raft id, null if unknown
    public NotLeaderException(@Nullable String leader) {
      super(
          leader == null
              ? "this manager does not lead, and knows no leader"
              : "this manager does not lead; the leader is " + leader,
          null);
      this.leader = leader;
    }

    public @Nullable String leader() {
      return leader;
    }
  }

  /// No quorum answered in time, or the store is closing.
  public static final class UnavailableException extends StoreException {
    private final boolean begun;

    /// For an operation that may have taken effect.
    public UnavailableException(String message, @Nullable Throwable cause) {
      this(message, cause, true);
    }

    /// @param begun whether the operation may have taken effect, or still may
    public UnavailableException(String message, @Nullable Throwable cause, boolean begun) {
      super(message, cause);
      this.begun = begun;
    }

    /// Whether the operation may have taken effect, or still may; false: it never will.
    public boolean begun() {
      return begun;
    }
  }

  /// The change set exceeds a limit of [StateLimits].
  public static final class TooLargeException extends StoreException {
    public TooLargeException(String message) {
      super(message, null);
    }
  }
}
