package dev.skein.state.ratis;

import dev.skein.state.NewerStateException;
import dev.skein.state.ReplicatedStateMachine;
import dev.skein.state.StateSnapshot;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;

/// A replicated map for tests: a record is `key=value`, its result the value before ("" if none).
public final class RegisterStateMachine implements ReplicatedStateMachine {
  /// A key known only to a newer program: snapshots with it are refused.
  static final String NEWER = "newer";

  private volatile Map<String, String> values = new TreeMap<>();
  private volatile long index = -1;
  private volatile String snapshotKey = "";
  private boolean snapshotDue;

  /// Entries are applied only while nobody else has its permit.
  public final Semaphore applying = new Semaphore(1);

  private final AtomicInteger restores = new AtomicInteger();

  public static byte[] put(String key, String value) {
    return (key + "=" + value).getBytes(StandardCharsets.UTF_8);
  }

  public Map<String, String> values() {
    return values;
  }

  public String get(String key) {
    return values.getOrDefault(key, "");
  }

  public int restores() {
    return restores.get();
  }

  /// Asks for a snapshot after each entry that ends with this key.
  void snapshotAfter(String key) {
    snapshotKey = key;
  }

  @Override
  public int snapshotEntries() {
    return snapshotDue ? 1 : 0;
  }

  @Override
  public List<?> apply(long at, List<byte[]> records) {
    applying.acquireUninterruptibly();
    applying.release();
    ascend(at);
    TreeMap<String, String> next = new TreeMap<>(values);
    List<String> before = new ArrayList<>();
    for (byte[] record : records) {
      String[] pair = new String(record, StandardCharsets.UTF_8).split("=", 2);
      String old = next.put(pair[0], pair[1]);
      snapshotDue = pair[0].equals(snapshotKey) && !snapshotKey.isEmpty();
      before.add(old == null ? "" : old);
    }
    values = next;
    return before;
  }

  @Override
  public void advance(long at) {
    ascend(at);
  }

  private void ascend(long at) {
    if (at <= index) {
      throw new IllegalStateException("entry " + at + " after " + index);
    }
    index = at;
  }

  @Override
  public StateSnapshot snapshot() {
    Map<String, String> frozen = values;
    return out -> {
      DataOutputStream data = new DataOutputStream(out);
      data.writeInt(frozen.size());
      for (var entry : frozen.entrySet()) {
        data.writeUTF(entry.getKey());
        data.writeUTF(entry.getValue());
      }
      data.flush();
    };
  }

  @Override
  public void restore(long at, InputStream in) throws IOException {
    DataInputStream data = new DataInputStream(in);
    TreeMap<String, String> read = new TreeMap<>();
    int count = data.readInt();
    for (int i = 0; i < count; i++) {
      String key = data.readUTF();
      read.put(key, data.readUTF());
    }
    if (read.containsKey(NEWER)) {
      throw new NewerStateException("update this program");
    }
    values = read;
    index = at;
    restores.incrementAndGet();
  }
}
