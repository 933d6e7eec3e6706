package dev.skein.manager.session.feed;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Message;
import dev.skein.common.crypto.Sha256;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.TableVersion;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.ArrayDeque;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// The digest of a table's content and its latest changes, so that a node that reconnects gets only
/// what it lacks.
///
/// The digest is that of the sum of the entries' hashes. It therefore costs nothing per unchanged
/// entry, and is the same on every leader that has the same content, however it got there. It
/// includes the program's feature level, because releases filter tables differently.
///
/// An entry has an id within a group, such as an endpoint within a service. Not thread-safe.
public final class TableHistory {
  /// The changes kept beyond one per entry. With more, the whole table is as cheap to send.
  static final int SPARE_CHANGES = 64;

  /// The most changes kept.
  static final int CHANGES_MAX = 4_096;

  private static final int DIGEST_BYTES = 16;

  private final MessageDigest sha256 = Sha256.create();
  private final ArrayDeque<Change> changes = new ArrayDeque<>();
  private final byte[] prefix;
  private BigInteger sum = BigInteger.ZERO;
  private int entries;
  // Null from a change until the next checkpoint.
  private @Nullable ByteString digest;

  /// @param digestBefore null unless the change is the first after a checkpoint
  private record Change(@Nullable ByteString digestBefore, String group, String id) {}

  /// @param name tells the table from others with the same content
  public TableHistory(String name) {
    prefix = (FeatureLevels.PROGRAM + "\0" + name + "\0").getBytes(StandardCharsets.UTF_8);
  }

  /// Records that an entry was added, replaced or removed. Returns false if nothing has changed.
  public boolean record(
      String group, String id, @Nullable Message before, @Nullable Message after) {
    if (Objects.equals(before, after)) {
      return false;
    }
    sum = sum.subtract(hash(group, id, before)).add(hash(group, id, after));
    entries += (before == null ? 1 : 0) - (after == null ? 1 : 0);
    if (digest != null || !changes.isEmpty()) {
      changes.add(new Change(digest, group, id));
    }
    while (changes.size() > Math.min(entries + SPARE_CHANGES, CHANGES_MAX)) {
      changes.remove();
    }
    digest = null;
    return true;
  }

  /// Records the differences between two maps of a group's entries, and returns their ids.
  public Set<String> recordAll(
      String group, Map<String, ? extends Message> before, Map<String, ? extends Message> after) {
    var changed = new TreeSet<String>();
    before.forEach((id, entry) -> {
      if (record(group, id, entry, after.get(id))) {
        changed.add(id);
      }
    });
    after.forEach((id, entry) -> {
      if (!before.containsKey(id) && record(group, id, null, entry)) {
        changed.add(id);
      }
    });
    return changed;
  }

  private BigInteger hash(String group, String id, @Nullable Message entry) {
    if (entry == null) {
      return BigInteger.ZERO;
    }
    var bytes = new byte[entry.getSerializedSize()];
    var out = CodedOutputStream.newInstance(bytes);
    out.useDeterministicSerialization();
    try {
      entry.writeTo(out);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    sha256.update((group + "\0" + id + "\0").getBytes(StandardCharsets.UTF_8));
    return new BigInteger(1, sha256.digest(bytes));
  }

  /// Returns the digest of the current content, from which nodes can resume from now on.
  public ByteString checkpoint() {
    if (digest == null) {
      sha256.update(prefix);
      digest = ByteString.copyFrom(sha256.digest(sum.toByteArray()), 0, DIGEST_BYTES);
    }
    return digest;
  }

  /// Returns a [#checkpoint] as a node's version.
  ///
  /// @param variant stands for all else that decides what the node gets of the table
  public TableVersion version(int variant) {
    return TableVersion.newBuilder().setVariant(variant).addDigests(checkpoint()).build();
  }

  /// As the other method, for a node that has a [#version].
  public @Nullable Map<String, Set<String>> changesSince(TableVersion known, int variant) {
    return known.getVariant() == variant && known.getDigestsCount() == 1
        ? changesSince(known.getDigests(0))
        : null;
  }

  /// Returns the ids of the entries that have changed since a checkpoint, by group. Returns null if
  /// the digest is unknown, so that the node needs the whole table.
  public @Nullable Map<String, Set<String>> changesSince(ByteString known) {
    var changed = new TreeMap<String, Set<String>>();
    if (known.equals(checkpoint())) {
      return changed;
    }
    for (var change : changes.reversed()) {
      changed.computeIfAbsent(change.group, _ -> new TreeSet<>()).add(change.id);
      if (known.equals(change.digestBefore)) {
        return changed;
      }
    }
    return null;
  }
}
