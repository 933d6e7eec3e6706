package dev.skein.state;

import java.util.Arrays;
import java.util.Iterator;
import java.util.NoSuchElementException;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// A persistent B+tree: immutable, sorted by its keys, sharing all untouched nodes with the tree it
/// was edited from.
///
/// Leaves and branches are the same [Node]: parallel arrays of keys and slots, where a slot is a
/// value in a leaf and a child in a branch. In a branch, `keys[i]` is a lower bound of everything
/// under `slots[i]` and greater than everything under `slots[i - 1]`. Nodes are wide and their
/// arrays are cut to size, which keeps the heap per entry near that of two references and the
/// [abbreviation][KeyOrder#abbreviate] of the key.
///
/// Edits go through an [Editor], which owns the nodes it has made: a batch of edits copies each
/// node once, not once per edit (like Clojure's transients, by Bagwell and Hickey). A tree is safe
/// to read from any thread.
final class SortedTree<K, V> {
  /// Most entries of a node. Wide enough that 100,000 entries are three levels, small enough that
  /// copying a path costs well under a microsecond.
  static final int WIDTH = 64;

  /// A node with fewer entries after a removal is joined with a neighbour.
  static final int MIN_FILL = WIDTH / 4;

  private final KeyOrder<K> order;
  private final Node<K, V> root;
  // Levels of branches above the leaves.
  private final int height;
  private final int size;

  private SortedTree(KeyOrder<K> order, Node<K, V> root, int height, int size) {
    this.order = order;
    this.root = root;
    this.height = height;
    this.size = size;
  }

  static <K, V> SortedTree<K, V> empty(KeyOrder<K> order) {
    return new SortedTree<>(order, Node.empty(), 0, 0);
  }

  int size() {
    return size;
  }

  @Nullable V get(K key) {
    return find(root, height, key, order);
  }

  Editor<K, V> edit() {
    return new Editor<>(this);
  }

  /// In order, from the first key.
  Cursor<K, V> cursor() {
    return new Cursor<>(root, height);
  }

  /// In order, from the first key that is not less than `from`.
  Cursor<K, V> cursorFrom(K from) {
    return new Cursor<>(root, height, from, order);
  }

  private static <K, V> @Nullable V find(Node<K, V> root, int height, K key, KeyOrder<K> order) {
    var abbreviation = order.abbreviate(key);
    var node = root;
    for (var level = height; level > 0; level--) {
      node = node.child(childAt(search(node, key, abbreviation, order)));
    }
    var i = search(node, key, abbreviation, order);
    return i < 0 ? null : node.value(i);
  }

  /// The index of the child that would hold a key, from the search for it in the branch.
  private static int childAt(int found) {
    return found >= 0 ? found : Math.max(0, -found - 2);
  }

  private static <K, V> int search(Node<K, V> node, K key, KeyOrder<K> order) {
    return search(node, key, order.abbreviate(key), order);
  }

  /// As [Arrays#binarySearch]: the index of the key, or -(insertion point) - 1.
  private static <K, V> int search(Node<K, V> node, K key, int wanted, KeyOrder<K> order) {
    var abbreviations = node.abbreviations;
    var low = 0;
    var high = abbreviations.length - 1;
    while (low <= high) {
      var i = (low + high) >>> 1;
      var found = abbreviations[i];
      var sign = found == wanted ? order.compare(node.key(i), key) : found < wanted ? -1 : 1;
      if (sign == 0) {
        return i;
      } else if (sign < 0) {
        low = i + 1;
      } else {
        high = i - 1;
      }
    }
    return -low - 1;
  }

  /// Identifies the editor that may change a node in place.
  private static final class Owner {}

  /// A leaf or a branch. The arrays of keys and abbreviations are never written once they are in a
  /// node, so copies of a node share them; `slots` belongs to the node's owner alone.
  private static final class Node<K, V> {
    private static final Node<?, ?> EMPTY =
        new Node<Object, Object>(null, new Object[0], new int[0], new Object[0]);

    final @Nullable Owner owner;
    Object[] keys;
    int[] abbreviations;
    Object[] slots;

    Node(@Nullable Owner owner, Object[] keys, int[] abbreviations, Object[] slots) {
      this.owner = owner;
      this.keys = keys;
      this.abbreviations = abbreviations;
      this.slots = slots;
    }

    @SuppressWarnings("unchecked") // It holds neither key nor value of any type.
    static <K, V> Node<K, V> empty() {
      return (Node<K, V>) EMPTY;
    }

    int length() {
      return keys.length;
    }

    @SuppressWarnings("unchecked") // Only keys of this type are ever put in.
    K key(int i) {
      return (K) keys[i];
    }

    @SuppressWarnings("unchecked") // Asked of leaves only, whose slots are values of this type.
    V value(int i) {
      return (V) slots[i];
    }

    @SuppressWarnings("unchecked") // Asked of branches only, whose slots are nodes of this type.
    Node<K, V> child(int i) {
      return (Node<K, V>) slots[i];
    }

    void insert(int i, K key, int abbreviation, Object slot) {
      var more = Arrays.copyOf(abbreviations, length() + 1);
      System.arraycopy(abbreviations, i, more, i + 1, length() - i);
      more[i] = abbreviation;
      abbreviations = more;
      keys = inserted(keys, i, key);
      slots = inserted(slots, i, slot);
    }

    void insertChild(int i, Node<K, V> child) {
      insert(i, child.key(0), child.abbreviations[0], child);
    }

    void remove(int i) {
      var fewer = Arrays.copyOf(abbreviations, length() - 1);
      System.arraycopy(abbreviations, i + 1, fewer, i, fewer.length - i);
      abbreviations = fewer;
      keys = removed(keys, i);
      slots = removed(slots, i);
    }

    void lowerBound(K key, int abbreviation) {
      keys = keys.clone();
      keys[0] = key;
      abbreviations = abbreviations.clone();
      abbreviations[0] = abbreviation;
    }

    /// Cuts this node to its first `at` entries and returns the rest as a new node.
    Node<K, V> splitAt(int at) {
      var right =
          new Node<K, V>(
              owner,
              Arrays.copyOfRange(keys, at, keys.length),
              Arrays.copyOfRange(abbreviations, at, keys.length),
              Arrays.copyOfRange(slots, at, slots.length));
      keys = Arrays.copyOf(keys, at);
      abbreviations = Arrays.copyOf(abbreviations, at);
      slots = Arrays.copyOf(slots, at);
      return right;
    }

    static <K, V> Node<K, V> joined(Owner owner, Node<K, V> left, Node<K, V> right) {
      var both = Arrays.copyOf(left.abbreviations, left.length() + right.length());
      System.arraycopy(right.abbreviations, 0, both, left.length(), right.length());
      return new Node<>(
          owner, concatenated(left.keys, right.keys), both, concatenated(left.slots, right.slots));
    }

    private static Object[] inserted(Object[] array, int i, Object element) {
      var result = new Object[array.length + 1];
      System.arraycopy(array, 0, result, 0, i);
      result[i] = element;
      System.arraycopy(array, i, result, i + 1, array.length - i);
      return result;
    }

    private static Object[] removed(Object[] array, int i) {
      var result = new Object[array.length - 1];
      System.arraycopy(array, 0, result, 0, i);
      System.arraycopy(array, i + 1, result, i, result.length - i);
      return result;
    }

    private static Object[] concatenated(Object[] left, Object[] right) {
      var result = Arrays.copyOf(left, left.length + right.length);
      System.arraycopy(right, 0, result, left.length, right.length);
      return result;
    }
  }

  /// A batch of edits, invisible to other holders of the tree. Owned by one thread.
  static final class Editor<K, V> {
    private final KeyOrder<K> order;
    // The tree to return while nothing has changed since.
    private SortedTree<K, V> unchanged;
    private Owner owner = new Owner();
    private Node<K, V> root;
    private int height;
    private int size;
    // The value replaced by the last put.
    private @Nullable V replaced;

    private Editor(SortedTree<K, V> tree) {
      this.order = tree.order;
      this.unchanged = tree;
      this.root = tree.root;
      this.height = tree.height;
      this.size = tree.size;
    }

    int size() {
      return size;
    }

    @Nullable V get(K key) {
      return find(root, height, key, order);
    }

    /// The tree's own instance of an equal key; `key` if it has none.
    K canonical(K key) {
      var cursor = new Cursor<>(root, height, key, order);
      return cursor.advance() && order.compare(cursor.key(), key) == 0 ? cursor.key() : key;
    }

    /// The edited tree; the same instance if nothing changed. Later edits do not affect it.
    SortedTree<K, V> toTree() {
      if (root != unchanged.root) {
        owner = new Owner();
        unchanged = new SortedTree<>(order, root, height, size);
      }
      return unchanged;
    }

    /// Returns the previous value, or null.
    @Nullable V put(K key, V value) {
      root = owned(root);
      replaced = null;
      var right = put(root, height, key, value);
      if (right != null) {
        var left = root;
        root = owned(Node.empty());
        root.insertChild(0, left);
        root.insertChild(1, right);
        height++;
      }
      return replaced;
    }

    /// Returns the previous value, or null.
    @Nullable V remove(K key) {
      var previous = get(key);
      if (previous == null) {
        return null;
      }
      root = owned(root);
      remove(root, height, key);
      size--;
      while (height > 0 && root.length() == 1) {
        root = root.child(0);
        height--;
      }
      if (root.length() == 0) {
        root = Node.empty();
        height = 0;
      }
      return previous;
    }

    private Node<K, V> owned(Node<K, V> node) {
      return node.owner == owner
          ? node
          : new Node<>(owner, node.keys, node.abbreviations, node.slots.clone());
    }

    private Node<K, V> ownedChild(Node<K, V> branch, int i) {
      var child = owned(branch.child(i));
      branch.slots[i] = child;
      return child;
    }

    /// Puts into an owned node. Returns the new right neighbour if the node had to be split.
    private @Nullable Node<K, V> put(Node<K, V> node, int level, K key, V value) {
      var i = search(node, key, order);
      if (level == 0) {
        if (i >= 0) {
          replaced = node.value(i);
          node.slots[i] = value;
          return null;
        }
        i = -i - 1;
        node.insert(i, key, order.abbreviate(key), value);
        size++;
      } else {
        var at = childAt(i);
        if (i == -1) {
          node.lowerBound(key, order.abbreviate(key));
        }
        var right = put(ownedChild(node, at), level - 1, key, value);
        if (right == null) {
          return null;
        }
        i = at + 1;
        node.insertChild(i, right);
      }
      if (node.length() <= WIDTH) {
        return null;
      }
      // Ascending keys (a snapshot being loaded) fill their nodes; others leave room on both sides.
      return node.splitAt(i == node.length() - 1 ? node.length() - 1 : node.length() / 2);
    }

    /// Removes a key that is present from an owned node.
    private void remove(Node<K, V> node, int level, K key) {
      if (level == 0) {
        node.remove(search(node, key, order));
        return;
      }
      var i = childAt(search(node, key, order));
      var child = ownedChild(node, i);
      remove(child, level - 1, key);
      if (child.length() < MIN_FILL) {
        refill(node, i);
      }
    }

    /// Joins child `i` of an owned branch with a neighbour, and splits the two evenly again when
    /// they do not fit into one.
    private void refill(Node<K, V> branch, int i) {
      if (branch.length() == 1) {
        if (branch.child(0).length() == 0) {
          branch.remove(0);
        }
        return;
      }
      var left = i == 0 ? 0 : i - 1;
      var joined = Node.joined(owner, branch.child(left), branch.child(left + 1));
      branch.remove(left + 1);
      branch.slots[left] = joined;
      if (joined.length() > WIDTH) {
        var right = joined.splitAt(joined.length() / 2);
        branch.insertChild(left + 1, right);
      }
    }
  }

  /// Walks entries in order: [#advance], then [#key] and [#value]. Owned by one thread.
  static final class Cursor<K, V> {
    private final Node<K, V>[] path;
    private final int[] at;
    private final int leaf;

    private Cursor(Node<K, V> root, int height) {
      path = pathOf(height);
      at = new int[height + 1];
      leaf = height;
      path[0] = root;
      for (var depth = 0; depth < height; depth++) {
        path[depth + 1] = path[depth].child(0);
      }
      at[leaf] = -1;
    }

    private Cursor(Node<K, V> root, int height, K from, KeyOrder<K> order) {
      path = pathOf(height);
      at = new int[height + 1];
      leaf = height;
      path[0] = root;
      for (var depth = 0; depth < height; depth++) {
        at[depth] = childAt(search(path[depth], from, order));
        path[depth + 1] = path[depth].child(at[depth]);
      }
      var i = search(path[leaf], from, order);
      at[leaf] = (i >= 0 ? i : -i - 1) - 1;
    }

    @SuppressWarnings({"unchecked", "rawtypes"}) // Java has no arrays of generic types.
    private static <K, V> Node<K, V>[] pathOf(int height) {
      return new Node[height + 1];
    }

    /// Moves to the next entry; false at the end.
    boolean advance() {
      var depth = leaf;
      while (at[depth] + 1 >= path[depth].length()) {
        if (depth == 0) {
          return false;
        }
        depth--;
      }
      at[depth]++;
      while (depth < leaf) {
        path[depth + 1] = path[depth].child(at[depth]);
        at[++depth] = 0;
      }
      return true;
    }

    K key() {
      return path[leaf].key(at[leaf]);
    }

    V value() {
      return path[leaf].value(at[leaf]);
    }
  }

  /// Iterates over a cursor's entries up to the first one not included.
  static final class CursorIterator<K, V, E> implements Iterator<E> {
    private final Cursor<K, V> cursor;
    private final Predicate<K> included;
    private final BiFunction<K, V, E> element;
    private boolean ready;
    private boolean ended;

    CursorIterator(Cursor<K, V> cursor, Predicate<K> included, BiFunction<K, V, E> element) {
      this.cursor = cursor;
      this.included = included;
      this.element = element;
    }

    @Override
    public boolean hasNext() {
      if (!ready && !ended) {
        ready = cursor.advance() && included.test(cursor.key());
        ended = !ready;
      }
      return ready;
    }

    @Override
    public E next() {
      if (!hasNext()) {
        throw new NoSuchElementException();
      }
      ready = false;
      return element.apply(cursor.key(), cursor.value());
    }
  }
}
