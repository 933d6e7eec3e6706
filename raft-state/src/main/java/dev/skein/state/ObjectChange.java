package dev.skein.state;

import com.google.protobuf.Message;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.VolumeJob;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// One object's change.
///
/// @param before null when the object was created
/// @param after null when it was removed
public record ObjectChange<M extends Message>(Kind<M> kind, @Nullable M before, @Nullable M after) {
  public boolean is(Kind<?> kind) {
    return this.kind.equals(kind);
  }

  /// This change if it is of that kind, else null.
  @SuppressWarnings("unchecked") // There is one instance of each kind.
  public <N extends Message> @Nullable ObjectChange<N> of(Kind<N> kind) {
    return is(kind) ? (ObjectChange<N>) this : null;
  }

  /// The object after the change, or before its removal.
  public M object() {
    return Objects.requireNonNull(after != null ? after : before);
  }

  /// The object's id.
  public String id() {
    return kind.id(object());
  }

  public boolean isCreate() {
    return before == null;
  }

  public boolean isRemove() {
    return after == null;
  }

  /// Whether the change only records how a standby's rounds go, other than that its first is
  /// complete. Neither the planners nor the nodes act on that.
  public boolean isFurtherRound() {
    return before instanceof VolumeJob was
        && after instanceof VolumeJob job
        && StandbySettings.isStandby(job)
        && was.hasRound() == job.hasRound()
        && StandbySettings.withoutRounds(was).equals(StandbySettings.withoutRounds(job));
  }

  /// Merges this change with the object's next one; null if they cancel out.
  public @Nullable ObjectChange<M> then(ObjectChange<?> next) {
    var after = Objects.requireNonNull(next.of(kind)).after;
    return before == null && after == null ? null : new ObjectChange<>(kind, before, after);
  }

  /// The inverse change.
  ObjectChange<M> reversed() {
    return new ObjectChange<>(kind, after, before);
  }
}
