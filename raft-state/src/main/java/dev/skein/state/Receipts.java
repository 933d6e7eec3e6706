package dev.skein.state;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.Receipt;
import dev.skein.proto.v1.SnapshotHeader;
import java.time.Duration;
import java.util.Collection;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/// The latest changes that were requested with an id, so that a repeated request is not carried out
/// twice. Part of the [ClusterState], and immutable like it.
public final class Receipts {
  /// The most receipts that are kept.
  public static final int COUNT_MAX = 8_192;

  /// A receipt is forgotten with the first change that comes this much later.
  static final Duration AGE_MAX = Duration.ofMinutes(5);

  static final Receipts NONE = new Receipts(PersistentMap.empty(), PersistentMap.empty(), 0);

  private static final HexFormat HEX = HexFormat.of();

  private final PersistentMap<Receipt> byId;
  private final PersistentMap<Receipt> byAge;
  private final long forgotten;

  private Receipts(PersistentMap<Receipt> byId, PersistentMap<Receipt> byAge, long forgotten) {
    this.byId = byId;
    this.byAge = byAge;
    this.forgotten = forgotten;
  }

  public @Nullable Receipt get(String id) {
    return byId.get(id);
  }

  /// Whether a receipt after this index of the log has been forgotten. That happens early for lack
  /// of room, and under a leader whose clock is ahead.
  public boolean mayLackSince(long index) {
    return forgotten > index;
  }

  /// The index of the latest receipt that has been forgotten.
  long forgotten() {
    return forgotten;
  }

  /// The oldest comes first.
  Collection<Receipt> all() {
    return byAge.values();
  }

  /// Adds a receipt, and forgets those that are too old or too many beside it.
  Receipts with(Receipt added) {
    var ids = byId.edit();
    var ages = byAge.edit();
    var oldest = Times.instant(added.getCreatedAt()).minus(AGE_MAX);
    var latest = forgotten;
    for (var each : byAge.values()) {
      if (ids.size() < COUNT_MAX && !Times.instant(each.getCreatedAt()).isBefore(oldest)) {
        break;
      }
      var _ = ids.remove(each.getId());
      var _ = ages.remove(ageKey(each));
      latest = each.getIndex();
    }
    var _ = ids.put(added.getId(), added);
    var _ = ages.put(ageKey(added), added);
    return new Receipts(ids.toMap(), ages.toMap(), latest);
  }

  /// The receipts of a snapshot.
  static Receipts of(SnapshotHeader header) {
    var ids = NONE.byId.edit();
    var ages = NONE.byAge.edit();
    for (var each : header.getReceiptsList()) {
      var _ = ids.put(each.getId(), each);
      var _ = ages.put(ageKey(each), each);
    }
    return new Receipts(ids.toMap(), ages.toMap(), header.getForgottenReceipt());
  }

  private static String ageKey(Receipt receipt) {
    return HEX.toHexDigits(receipt.getIndex()) + receipt.getId();
  }
}
