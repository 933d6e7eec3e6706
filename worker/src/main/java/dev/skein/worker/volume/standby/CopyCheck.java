package dev.skein.worker.volume.standby;

import dev.skein.common.time.Times;
import dev.skein.host.file.FileStatus;
import dev.skein.host.file.OpenFile;
import dev.skein.host.file.PathHandle;
import dev.skein.proto.v1.RoundCheck;
import dev.skein.proto.v1.RoundEntry;
import dev.skein.proto.v1.RoundFile;
import dev.skein.proto.v1.RoundRecord;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.time.Instant;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Finds damage to a standby's files. The target reads them from its disk and sends digests, and
/// the source compares those with its index, without reading the volumes. For one thread.
final class CopyCheck {
  /// The pause after a pass is this many times the time that the pass has read, within limits.
  private static final int PAUSE_PER_READ = 100;

  private static final Duration PAUSE_MIN = Duration.ofMinutes(10);
  private static final Duration PAUSE_MAX = Duration.ofDays(1);

  /// One digest covers this much of a file.
  private static final long STRETCH_BYTES = 64L * PageReader.CHUNK_BYTES;

  private static final int IDS_AT_ONCE = 100_000;

  /// The size that stands for a file which has lost its names in the copy.
  private static final long NAMELESS = -1;

  private final StandbyFiles files;
  private final FetchPlan plan;
  private RoundCheck state;

  CopyCheck(StandbyFiles files, FetchPlan plan, RoundCheck state) {
    this.files = files;
    this.plan = plan;
    this.state = plan.check() == FetchPlan.Check.WHOLE ? RoundCheck.getDefaultInstance() : state;
  }

  RoundCheck state() {
    return state;
  }

  /// A clock that was set back must not put the next pass off.
  boolean isDue() {
    var now = plan.clock().instant();
    var due = Times.instant(state.getDueAt());
    return (plan.check() == FetchPlan.Check.SCHEDULED || plan.check() == FetchPlan.Check.WHOLE)
        && (!now.isBefore(due) || due.isAfter(now.plus(PAUSE_MAX)));
  }

  /// Notes that all files were read, which has taken so long.
  void endPass(Duration read) {
    var now = plan.clock().instant();
    var pause =
        Math.clamp(read.toMillis() * PAUSE_PER_READ, PAUSE_MIN.toMillis(), PAUSE_MAX.toMillis());
    state = RoundCheck.newBuilder().setDueAt(Times.timestamp(now.plusMillis(pause))).build();
  }

  /// Sends the digests of this round's part of the pass.
  void send(RecordWriter out, long seed) throws IOException {
    var began = plan.clock().instant();
    var end = plan.check() == FetchPlan.Check.WHOLE ? Instant.MAX : began.plus(plan.checkFor());
    var isWhole = sendUntil(end, out, seed);
    var read =
        Duration.between(began, plan.clock().instant()).abs().plusMillis(state.getReadMillis());
    if (isWhole) {
      endPass(read);
    } else {
      state = state.toBuilder().setReadMillis(read.toMillis()).build();
    }
    out.end();
  }

  /// Returns whether the pass has reached its end. Each call reads something.
  private boolean sendUntil(Instant end, RecordWriter out, long seed) throws IOException {
    try (var arena = Arena.ofConfined();
        var stored = PathHandle.openRaw(files.stored())) {
      var reader = new PageReader(arena, seed);
      for (var ids = nextIds(stored); !ids.isEmpty(); ids = nextIds(stored)) {
        for (var id : ids) {
          var status = Objects.requireNonNull(FileStatus.find(stored, PageWriter.name(id)));
          var size = status.links() > 1 ? status.size() : NAMELESS;
          var header = RoundFile.newBuilder().setId(id).setSize(size);
          out.write(RoundRecord.newBuilder().setFile(header).build());
          try (var file = new OpenFile(files.stored().resolve(PageWriter.name(id)))) {
            for (var at = id == state.getId() ? state.getOffset() : 0; at < size; ) {
              sendDigest(reader, file, at, size, out);
              at += STRETCH_BYTES;
              if (at < size && !plan.clock().instant().isBefore(end)) {
                state = state.toBuilder().setId(id).setOffset(at).build();
                return false;
              }
            }
          }
          state = state.toBuilder().setId(id + 1).setOffset(0).build();
          if (!plan.clock().instant().isBefore(end)) {
            return false;
          }
        }
      }
      return true;
    }
  }

  /// Only regular files have a bare id as their name.
  private NavigableSet<Long> nextIds(PathHandle stored) throws IOException {
    var ids = new TreeSet<Long>(Long::compareUnsigned);
    stored.list(name -> {
      var id = name.contains("-") ? null : Long.valueOf(Long.parseUnsignedLong(name, 16));
      if (id != null
          && Long.compareUnsigned(id, state.getId()) >= 0
          && ids.add(id)
          && ids.size() > IDS_AT_ONCE) {
        ids.pollLast();
      }
    });
    return ids;
  }

  private static void sendDigest(
      PageReader reader, OpenFile file, long start, long size, RecordWriter out)
      throws IOException {
    RoundSender.checkInterrupt();
    file.forget(start, STRETCH_BYTES);
    var digest = 0L;
    for (var at = start; at < Math.min(size, start + STRETCH_BYTES); at += PageReader.CHUNK_BYTES) {
      digest = digest(digest, reader.read(file, at, size));
    }
    var payload = MemorySegment.ofBuffer(PageReader.bytes(new long[] {digest}));
    out.write(RoundRecord.newBuilder().setSums(start).build(), payload);
  }

  private static long digest(long before, long[] sums) {
    var digest = before;
    for (var sum : sums) {
      digest = Long.rotateLeft(InodeTable.scramble(digest ^ sum), 29);
    }
    return digest;
  }

  /// On the source: reads the digests, and returns the path of the first file that differs from the
  /// index, or null.
  static @Nullable String firstDamaged(RecordReader in, RoundIndex index) throws IOException {
    index.load(RoundSender::checkInterrupt);
    Long damaged = null;
    var file = RoundFile.getDefaultInstance();
    var known = new RoundIndex.Sums(0, 0, 0);
    for (var record = in.next(); !record.hasEnd(); record = in.next()) {
      boolean isRight;
      if (record.hasFile()) {
        file = record.getFile();
        known = index.find(file.getId());
        isRight = file.getSize() >= 0 && known.pages() == PageReader.pages(file.getSize());
      } else {
        var page = record.getSums() / PageReader.PAGE_BYTES;
        RecordReader.require(
            record.hasSums() && page >= 0 && in.payload().byteSize() == Long.BYTES,
            "a digest is missing");
        var count = Math.clamp(known.pages() - page, 0, (int) PageReader.pages(STRETCH_BYTES));
        isRight =
            in.payload().asByteBuffer().getLong() == digest(0, index.read(known, page, count));
      }
      if (!isRight && damaged == null) {
        damaged = file.getId();
      }
    }
    return damaged == null ? null : pathOf(damaged, index);
  }

  private static String pathOf(long id, RoundIndex index) throws IOException {
    try (var entries = new Listing(index.listing())) {
      for (RoundEntry entry; (entry = entries.next()) != null; ) {
        if (entry.getId() == id) {
          return Listing.text(entry.getPath());
        }
      }
    }
    return "a file";
  }
}
