package dev.skein.state;

import java.util.Collections;
import java.util.HashMap;
import java.util.Iterator;
import java.util.Map;
import java.util.function.Predicate;

/// A persistent index of tasks, grouped by service or by node and sorted within each group.
///
/// @param <V> what the index holds for each task. That by service holds the tasks, because planners
///   walk it all the time. That by node holds references, so updating a task leaves it unchanged.
/// @param size the number of tasks in all groups
record TaskIndex<V>(KeyOrder<Ref> order, PersistentMap<SortedTree<Ref, V>> groups, int size) {
  /// The parts of a task that never change. All indexes share one instance per task.
  record Ref(String serviceId, int slot, String taskId) {}

  /// Order within a service: by slot.
  static final KeyOrder<Ref> BY_SLOT =
      new KeyOrder<>() {
        @Override
        public int compare(Ref a, Ref b) {
          return a.slot != b.slot ? Integer.compare(a.slot, b.slot) : a.taskId.compareTo(b.taskId);
        }

        @Override
        public int abbreviate(Ref ref) {
          return ref.slot;
        }
      };

  /// Order within a node: by service.
  static final KeyOrder<Ref> BY_SERVICE =
      new KeyOrder<>() {
        @Override
        public int compare(Ref a, Ref b) {
          var byService = a.serviceId.compareTo(b.serviceId);
          return byService != 0 ? byService : a.taskId.compareTo(b.taskId);
        }

        @Override
        public int abbreviate(Ref ref) {
          return KeyOrder.TEXT.abbreviate(ref.serviceId);
        }
      };

  static <V> TaskIndex<V> empty(KeyOrder<Ref> order) {
    return new TaskIndex<>(order, PersistentMap.empty(), 0);
  }

  int count(String group) {
    var refs = groups.get(group);
    return refs == null ? 0 : refs.size();
  }

  Iterator<V> group(String group) {
    var refs = groups.get(group);
    return refs == null ? Collections.emptyIterator() : walk(refs.cursor(), ref -> true);
  }

  /// Starts at the first reference not before `from`, and ends at the first one not `included`.
  Iterator<V> group(String group, Ref from, Predicate<Ref> included) {
    var refs = groups.get(group);
    return refs == null ? Collections.emptyIterator() : walk(refs.cursorFrom(from), included);
  }

  Editor<V> edit() {
    return new Editor<>(this);
  }

  private Iterator<V> walk(SortedTree.Cursor<Ref, V> cursor, Predicate<Ref> included) {
    return new SortedTree.CursorIterator<>(cursor, included, (_, value) -> value);
  }

  /// A batch of changes. Owned by one thread.
  static final class Editor<V> {
    private final TaskIndex<V> index;
    private final Map<String, SortedTree.Editor<Ref, V>> open = new HashMap<>();

    private Editor(TaskIndex<V> index) {
      this.index = index;
    }

    void put(String group, Ref ref, V value) {
      edited(group).put(ref, value);
    }

    void remove(String group, Ref ref) {
      edited(group).remove(ref);
    }

    /// The index's own instance of an equal reference; `ref` if it has none.
    Ref canonical(String group, Ref ref) {
      return edited(group).canonical(ref);
    }

    int count(String group) {
      var refs = open.get(group);
      return refs == null ? index.count(group) : refs.size();
    }

    private SortedTree.Editor<Ref, V> edited(String group) {
      return open.computeIfAbsent(
          group,
          key -> {
            var refs = index.groups.get(key);
            return (refs == null ? SortedTree.<Ref, V>empty(index.order) : refs).edit();
          });
    }

    TaskIndex<V> toIndex() {
      if (open.isEmpty()) {
        return index;
      }
      var groups = index.groups.edit();
      var size = index.size;
      for (var edited : open.entrySet()) {
        var group = edited.getKey();
        var refs = edited.getValue();
        size += refs.size() - index.count(group);
        if (refs.size() == 0) {
          groups.remove(group);
        } else {
          groups.put(group, refs.toTree());
        }
      }
      return new TaskIndex<>(index.order, groups.toMap(), size);
    }
  }
}
