package dev.skein.state.ratis.faults;

import dev.skein.state.ReplicatedStateMachine;
import dev.skein.state.StateSnapshot;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/// A replicated list of the writes' numbers. The result of a write is its position.
final class WriteList implements ReplicatedStateMachine {
  private final String member;
  private final History history;
  private final List<Integer> writes = new ArrayList<>();
  private int restores;
  private boolean hasCrashed;

  WriteList(String member, History history) {
    this.member = member;
    this.history = history;
  }

  static byte[] record(int write, int paddingBytes) {
    return ByteBuffer.allocate(Integer.BYTES + paddingBytes).putInt(write).array();
  }

  synchronized List<Integer> writes() {
    return List.copyOf(writes);
  }

  synchronized int restores() {
    return restores;
  }

  @Override
  public synchronized List<?> apply(long index, List<byte[]> records) {
    List<Integer> added = records.stream().map(each -> ByteBuffer.wrap(each).getInt()).toList();
    report(index, added);
    List<Integer> positions = new ArrayList<>();
    for (int write : added) {
      positions.add(writes.size());
      writes.add(write);
    }
    return positions;
  }

  @Override
  public void advance(long index) {
    report(index, List.of());
  }

  private synchronized void report(long index, List<Integer> added) {
    unlessCrashed(() -> history.applied(member, index, added));
  }

  /// Records an observation of this member. After its crash, its threads run on until it is closed.
  synchronized void unlessCrashed(Runnable observation) {
    if (!hasCrashed) {
      observation.run();
    }
  }

  synchronized void crash() {
    hasCrashed = true;
  }

  @Override
  public StateSnapshot snapshot() {
    List<Integer> frozen = writes();
    return out -> {
      var data = new DataOutputStream(out);
      data.writeInt(frozen.size());
      for (int write : frozen) {
        data.writeInt(write);
      }
    };
  }

  @Override
  public synchronized void restore(long index, InputStream in) throws IOException {
    var data = new DataInputStream(in);
    writes.clear();
    for (int left = data.readInt(); left > 0; left--) {
      writes.add(data.readInt());
    }
    restores++;
  }
}
