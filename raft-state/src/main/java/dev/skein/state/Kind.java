package dev.skein.state;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import com.google.protobuf.Timestamp;
import dev.skein.proto.v1.Object;
import dev.skein.proto.v1.Version;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Describes a kind of object. Finds the fields common to all kinds (`id`, `version`, `created_at`,
/// `updated_at`) by name in its message; subclasses add their own rules. All kinds are in [Kinds].
/// Immutable.
public class Kind<M extends Message> {
  private final M none;
  private final int limit;
  private final FieldDescriptor member;
  private final int number;
  private final FieldDescriptor id;
  private final FieldDescriptor version;
  private final FieldDescriptor createdAt;
  private final FieldDescriptor updatedAt;
  private final @Nullable FieldDescriptor specIndex;

  /// @param none the message's default instance
  /// @param limit most objects of the kind in a cluster
  Kind(M none, int limit) {
    this(none, limit, Kinds.member(none));
  }

  /// For kinds that share their message.
  ///
  /// @param member the kind's field of [Object]
  Kind(M none, int limit, FieldDescriptor member) {
    this.none = none;
    this.limit = limit;
    this.member = member;
    this.number = member.getNumber();
    this.id = field("id");
    this.version = field("version");
    this.createdAt = field("created_at");
    this.updatedAt = field("updated_at");
    this.specIndex = none.getDescriptorForType().findFieldByName("spec_index");
  }

  private FieldDescriptor field(String name) {
    return field(none.getDescriptorForType(), name);
  }

  static FieldDescriptor field(Descriptor message, String name) {
    return Objects.requireNonNull(
        message.findFieldByName(name), () -> message.getName() + " without " + name);
  }

  // ---- Fields of an object

  public String id(M object) {
    return (String) object.getField(id);
  }

  public Version version(M object) {
    return (Version) object.getField(version);
  }

  @SuppressWarnings("unchecked") // A builder builds what it came from.
  M withVersion(M object, Version other) {
    return (M) object.toBuilder().setField(version, other).build();
  }

  public Timestamp updatedAt(M object) {
    return (Timestamp) object.getField(updatedAt);
  }

  /// The object's name, unique within the kind ignoring case; null if it has none.
  public @Nullable String name(M object) {
    return null;
  }

  public Map<String, String> labels(M object) {
    return Map.of();
  }

  // ---- Identification and wrapping

  /// The kind's number in [dev.skein.proto.v1.ObjectKind], also its field number in [Object].
  public final int number() {
    return number;
  }

  /// The default instance of the kind's message.
  public final M none() {
    return none;
  }

  /// Unwraps an [Object] of this kind.
  @SuppressWarnings("unchecked") // The member is of this kind's message.
  public M in(Object object) {
    return (M) object.getField(member);
  }

  public Object wrap(M object) {
    return Object.newBuilder().setField(member, object).build();
  }

  /// The name in messages to users, for example `service`.
  @Override
  public String toString() {
    return member.getName();
  }

  // ---- Applying changes

  /// Most objects of the kind in a cluster.
  public final int limit() {
    return limit;
  }

  /// Largest serialized size of an object, in bytes.
  int bytes() {
    return StateLimits.BYTES_PER_OBJECT;
  }

  /// The object as stored, with this entry's version and time. A replacement keeps the id (the same
  /// String, which indexes share) and the creation time.
  @SuppressWarnings("unchecked") // A builder builds what it came from.
  M stamped(@Nullable M before, M after, StateEditor editor) {
    var stamped = after.toBuilder();
    if (before != null) {
      stamped.setField(id, before.getField(id));
    }
    stamped
        .setField(version, editor.version())
        .setField(createdAt, before == null ? editor.now() : before.getField(createdAt))
        .setField(updatedAt, editor.now());
    if (specIndex != null) {
      var spec = field("spec");
      stamped.setField(
          specIndex,
          before != null && after.getField(spec).equals(before.getField(spec))
              ? before.getField(specIndex)
              : editor.version().getIndex());
    }
    return (M) stamped.build();
  }

  /// Why an update, a creation (`before` is null) or a removal (`after` is null) is refused; null
  /// if it is allowed.
  @Nullable String refusal(@Nullable M before, @Nullable M after, StateEditor editor) {
    return null;
  }

  /// An object loaded from a snapshot, sharing equal values with others.
  ///
  /// @throws SnapshotException when it cannot be part of the state
  M loaded(M object, StateEditor editor, Interner canonical) throws SnapshotException {
    return object;
  }
}
