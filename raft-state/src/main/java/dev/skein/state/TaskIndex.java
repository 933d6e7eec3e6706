package dev.skein.state;

import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// A persistent index of tasks, grouped by service or by node and sorted within each group. It
/// holds ids, not tasks, so updating a task leaves it unchanged. The comparators are written out
/// because comparator chains cost several times as much, and every slot lookup searches with one.
final class TaskIndex {
  /// The parts of a task that never change. All indexes share one instance per task.
  record Ref(String serviceId, int slot, String taskId) {}

  /// Order within a service: by slot.
  static final Comparator<Ref> BY_SLOT =
      (a, b) -> a.slot != b.slot ? Integer.compare(a.slot, b.slot) : a.taskId.compareTo(b.taskId);

  /// Order within a node: by service.
  static final Comparator<Ref> BY_SERVICE =
      (a, b) -> {
        var byService = a.serviceId.compareTo(b.serviceId);
        return byService != 0 ? byService : a.taskId.compareTo(b.taskId);
      };

  private final Comparator<Ref> order;
  private final PersistentMap<SortedTree<Ref, Ref>> groups;
  private final int size;

  private TaskIndex(Comparator<Ref> order, PersistentMap<SortedTree<Ref, Ref>> groups, int size) {
    this.order = order;
    this.groups = groups;
    this.size = size;
  }

  static TaskIndex empty(Comparator<Ref> order) {
    return new TaskIndex(order, PersistentMap.empty(), 0);
  }

  /// Tasks in all groups.
  int size() {
    return size;
  }

  int count(String group) {
    var refs = groups.get(group);
    return refs == null ? 0 : refs.size();
  }

  Iterator<Ref> group(String group) {
    var refs = groups.get(group);
    return refs == null ? Collections.emptyIterator() : walk(refs.cursor(), ref -> true);
  }

  /// Starts at the first reference not before `from`, and ends at the first one not `included`.
  Iterator<Ref> group(String group, Ref from, Predicate<Ref> included) {
    var refs = groups.get(group);
    return refs == null ? Collections.emptyIterator() : walk(refs.cursorFrom(from), included);
  }

  Editor edit() {
    return new Editor(this);
  }

  private static Iterator<Ref> walk(SortedTree.Cursor<Ref, Ref> cursor, Predicate<Ref> included) {
    return new SortedTree.CursorIterator<>(cursor, included, (ref, _) -> ref);
  }

  /// A batch of changes. Owned by one thread.
  static final class Editor {
    private final TaskIndex index;
    private final Map<String, SortedTree.Editor<Ref, Ref>> open = new HashMap<>();

    private Editor(TaskIndex index) {
      this.index = index;
    }

    void add(String group, Ref ref) {
      edited(group).put(ref, ref);
    }

    void remove(String group, Ref ref) {
      edited(group).remove(ref);
    }

    /// The index's own instance of an equal reference, or null.
    @Nullable Ref canonical(String group, Ref ref) {
      return edited(group).get(ref);
    }

    int count(String group) {
      var refs = open.get(group);
      return refs == null ? index.count(group) : refs.size();
    }

    private SortedTree.Editor<Ref, Ref> edited(String group) {
      return open.computeIfAbsent(
          group,
          key -> {
            var refs = index.groups.get(key);
            return (refs == null ? SortedTree.<Ref, Ref>empty(index.order) : refs).edit();
          });
    }

    TaskIndex toIndex() {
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
      return new TaskIndex(index.order, groups.toMap(), size);
    }
  }
}
