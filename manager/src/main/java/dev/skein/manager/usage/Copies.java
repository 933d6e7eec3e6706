package dev.skein.manager.usage;

import com.google.protobuf.UnsafeByteOperations;
import dev.skein.proto.v1.UsageCopies;
import dev.skein.proto.v1.UsageInventory;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;

/// Both sides of the exchange in which a manager gets the records that another has and it lacks.
record Copies(UsageStore store) {
  /// An answer ends with the record that reaches this size.
  static final int ANSWER_BYTES = 1 << 20;

  private record Step(Tier tier, long start) {}

  UsageInventory inventory(long now) {
    var inventory = UsageInventory.newBuilder().setFormat(StepRecord.FORMAT);
    for (var tier : Tier.ALL) {
      var ranks = inventory.addTiersBuilder().setStart(tier.windowStart(now));
      for (var i = 0L; i < tier.windowSteps(); i++) {
        ranks.addRanks(store.rank(tier, ranks.getStart() + i * tier.step));
      }
    }
    return inventory.build();
  }

  UsageCopies answer(UsageInventory theirs) throws IOException {
    var answer = UsageCopies.newBuilder();
    if (theirs.getFormat() != StepRecord.FORMAT || theirs.getTiersCount() != Tier.ALL.size()) {
      return answer.build();
    }
    var lacking = new ArrayList<Step>();
    for (var tier : Tier.ALL.reversed()) {
      var ranks = theirs.getTiers(Tier.ALL.indexOf(tier));
      for (var i = 0; i < Math.min(ranks.getRanksCount(), tier.windowSteps()); i++) {
        var start = ranks.getStart() + (long) i * tier.step;
        if (store.rank(tier, start) > ranks.getRanks(i)) {
          lacking.add(new Step(tier, start));
        }
      }
    }
    // A coarse step comes before its parts, so that a new leader does not compute it from a few.
    lacking.sort(Comparator.comparingLong(step -> -(step.start + step.tier.step)));
    var size = 0;
    for (var step : lacking) {
      if (size >= ANSWER_BYTES) {
        return answer.setMore(true).build();
      }
      for (var bytes : store.read(step.tier, step.start, step.start + 1, Copies::whole)) {
        answer.addRecords(UnsafeByteOperations.unsafeWrap(bytes));
        size += bytes.length;
      }
    }
    return answer.build();
  }

  private static byte[] whole(StepRecord record, StepRecord.Source source) throws IOException {
    var bytes = source.read(0, record.length());
    var _ = StepRecord.checked(bytes);
    return bytes;
  }

  /// Stores the records, and returns whether it is worth asking again at once
  boolean take(UsageCopies answer, long now) {
    var stored = false;
    for (var record : answer.getRecordsList()) {
      stored |= store.put(record.toByteArray(), now);
    }
    return stored && answer.getMore();
  }
}
