package dev.skein.manager.capacity.usage;

import com.google.protobuf.ByteString;
import dev.skein.proto.v1.UsageCopies;
import dev.skein.proto.v1.UsageInventory;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.function.Consumer;

/// Both sides of the exchange in which a manager fetches missing records from another manager.
record UsageReplication(UsageStore store) {
  /// A response ends with the record that reaches this size.
  static final int ANSWER_BYTES = 1 << 20;

  private record Step(RetentionTier tier, long start) {}

  UsageInventory inventory(long now) {
    var inventory = UsageInventory.newBuilder().setFormat(UsageRecord.FORMAT);
    for (var tier : RetentionTier.ALL) {
      var ranks = inventory.addTiersBuilder().setStart(tier.oldestStep(now));
      for (var start = ranks.getStart(); start + tier.step <= now; start += tier.step) {
        ranks.addRanks(store.rank(tier, start));
      }
    }
    return inventory.build();
  }

  UsageCopies answer(UsageInventory theirs) {
    var answer = UsageCopies.newBuilder();
    if (theirs.getFormat() != UsageRecord.FORMAT
        || theirs.getTiersCount() != RetentionTier.ALL.size()) {
      return answer.build();
    }
    var lacking = new ArrayList<Step>();
    for (var tier : RetentionTier.ALL.reversed()) {
      var ranks = theirs.getTiers(RetentionTier.ALL.indexOf(tier));
      for (var i = 0; i < ranks.getRanksCount(); i++) {
        var start = ranks.getStart() + (long) i * tier.step;
        if (store.rank(tier, start) > ranks.getRanks(i)) {
          lacking.add(new Step(tier, start));
        }
      }
    }
    // A coarse step comes before its parts, so that a new leader does not compute it from a few.
    lacking.sort(Comparator.comparingLong(step -> -(step.start + step.tier.step)));
    Consumer<UsageRecord> add = record -> answer.addRecords(ByteString.copyFrom(record.bytes()));
    var size = 0;
    for (var step : lacking) {
      if (size >= ANSWER_BYTES) {
        return answer.setMore(true).build();
      }
      if (store.read(step.tier, step.start, add)) {
        size += answer.getRecords(answer.getRecordsCount() - 1).size();
      }
    }
    return answer.build();
  }

  /// Stores the records, and returns whether it is worth asking again at once.
  boolean take(UsageCopies answer) {
    var stored = false;
    for (var record : answer.getRecordsList()) {
      stored |= store.put(record.toByteArray());
    }
    return stored && answer.getMore();
  }
}
