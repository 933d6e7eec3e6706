package dev.skein.state;

import com.google.protobuf.Message;
import dev.skein.common.text.LetterCase;
import dev.skein.proto.v1.Object;
import org.jspecify.annotations.Nullable;

/// All objects of one kind, by id and by name. Immutable.
///
/// @param ids ids by lower-case name, for objects with a name
record ObjectTable<M extends Message>(
    Kind<M> kind, PersistentMap<M> objects, PersistentMap<String> ids) {

  static <M extends Message> ObjectTable<M> empty(Kind<M> kind) {
    return new ObjectTable<>(kind, PersistentMap.empty(), PersistentMap.empty());
  }

  @Nullable M named(String name) {
    var id = ids.get(key(name));
    return id == null ? null : objects.get(id);
  }

  /// The objects as the log and the snapshot store them, ordered by id.
  Iterable<Object> wrapped() {
    return () -> objects.values().stream().map(kind::wrap).iterator();
  }

  /// Makes names comparable regardless of case.
  private static String key(String name) {
    return LetterCase.lower(name);
  }

  /// A batch of changes. Owned by one thread.
  static final class Editor<M extends Message> {
    private final ObjectTable<M> table;
    private final Kind<M> kind;
    private final PersistentMap.Editor<M> objects;
    private final PersistentMap.Editor<String> ids;

    Editor(ObjectTable<M> table) {
      this.table = table;
      this.kind = table.kind;
      this.objects = table.objects.edit();
      this.ids = table.ids.edit();
    }

    int size() {
      return objects.size();
    }

    @Nullable M get(String id) {
      return objects.get(id);
    }

    /// The id of another object with the same name, or null.
    @Nullable String rival(M object) {
      var name = kind.name(object);
      var holder = name == null ? null : ids.get(key(name));
      return holder == null || holder.equals(kind.id(object)) ? null : holder;
    }

    /// Applies the change without any checks.
    void store(ObjectChange<M> change) {
      var before = change.before();
      var after = change.after();
      var oldName = before == null ? null : kind.name(before);
      var name = after == null ? null : kind.name(after);
      if (after == null) {
        objects.remove(change.id());
      } else {
        objects.put(change.id(), after);
      }
      if (oldName != null && !oldName.equals(name)) {
        ids.remove(key(oldName));
      }
      if (name != null && !name.equals(oldName)) {
        ids.put(key(name), change.id());
      }
    }

    /// The edited table; the same instance if nothing changed.
    ObjectTable<M> toTable() {
      var edited = objects.toMap();
      return edited == table.objects ? table : new ObjectTable<>(kind, edited, ids.toMap());
    }
  }
}
