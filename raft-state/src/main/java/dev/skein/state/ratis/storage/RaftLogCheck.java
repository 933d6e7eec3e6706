package dev.skein.state.ratis.storage;

import dev.skein.common.file.DurableFile;
import dev.skein.state.ratis.RaftLimits;
import dev.skein.state.ratis.RaftStorageException;
import dev.skein.state.seal.Sealer;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;
import org.apache.ratis.util.function.CheckedConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Reads a stopped member's log before Ratis does, and refuses one that lost entries.
///
/// Ratis itself accepts a closed segment that lost its end, drops everything after a partial
/// record, and starts with a gap after the snapshot. This check allows only two losses: an
/// [UnfinishedWrite] at the end of the open segment, and uncommitted entries that Ratis was
/// removing from the last segment.
///
/// It only plans its repairs while it reads, and makes them after every check has passed. A refused
/// directory is therefore unchanged. [RemovedLogData] keeps what a repair removes from the log.
public final class RaftLogCheck {
  private static final Logger LOG = LoggerFactory.getLogger(RaftLogCheck.class);
  private static final byte[] HEADER = "RaftLog1".getBytes(StandardCharsets.US_ASCII);
  private static final Pattern CLOSED = Pattern.compile("log_(\\d+)-(\\d+)");
  private static final Pattern OPEN = Pattern.compile("log_inprogress_(\\d+)");

  /// Summary of the log and the snapshots.
  ///
  /// @param lastIndex last entry of log or snapshot, -1 if neither has any
  /// @param lastTerm its term, 0 if there is none
  /// @param configurationIndex last configuration entry in the log, -1 if there is none
  record Contents(long lastIndex, long lastTerm, long configurationIndex) {}

  private record Segment(Path file, long start, long end) {
    boolean open() {
      return end < 0;
    }
  }

  /// A planned change to the log.
  private interface Repair {
    void make(RemovedLogData removed) throws IOException;
  }

  private final RaftDirectory directory;
  private final SnapshotInstaller.Remains remains;
  private final long snapshot;
  private final long committed;
  private final boolean hasMark;
  private final List<Repair> repairs = new ArrayList<>();
  private long last = -1;
  private long lastTerm;
  private long configuration = -1;
  // Length of the undamaged part of the segment read last.
  private int goodBytes;

  /// @param committed an entry that the member is known to have synced, -1 if none
  private RaftLogCheck(RaftDirectory directory, long committed) throws IOException {
    this.directory = directory;
    this.committed = committed;
    hasMark = DurabilityMark.isIntact(directory.mark());
    remains = SnapshotInstaller.remains(directory);
    TermIndex latest = SnapshotFiles.latest(remains.snapshots());
    snapshot = latest.getIndex();
    lastTerm = latest.getTerm();
  }

  /// Checks everything. Then cleans up an interrupted [SnapshotInstaller], and removes a torn last
  /// write.
  ///
  /// @throws RaftStorageException naming the damaged or missing file
  public static Contents check(RaftDirectory directory, Sealer sealer) throws IOException {
    DurabilityMark.Values mark = DurabilityMark.read(directory.mark());
    RaftLogCheck check = new RaftLogCheck(directory, mark.entry());
    Contents contents = check.inspect(false);
    if (contents.lastIndex < mark.entry()) {
      throw new RaftStorageException(
          directory.current(),
          ("has the log to entry %d only, but this manager has stored entry %d: a file was removed,"
                  + " emptied or replaced by an older copy, or has lost its end")
              .formatted(contents.lastIndex, mark.entry()),
          null);
    }
    checkConfiguration(directory.current(), contents, mark);
    check.checkBallot(directory.metadata(), contents, mark);
    // Without repairs, loading the snapshot verifies it soon enough.
    if (!check.repairs.isEmpty() || !check.remains.isEmpty()) {
      check.repair(sealer);
    }
    syncOpenSegment(directory.current());
    return contents;
  }

  /// Ratis counts all entries that it finds as flushed, and acknowledges them. But a killed process
  /// may have left its last ones in the page cache.
  private static void syncOpenSegment(Path current) throws IOException {
    for (Segment segment : segments(current)) {
      if (segment.open()) {
        DurableFile.sync(segment.file);
      }
    }
  }

  /// Reads the complete entries after `index`, in order, up to the first damaged one. Changes
  /// nothing, so Raft may be running.
  static void read(
      RaftDirectory directory, long index, CheckedConsumer<LogEntryProto, IOException> reader)
      throws IOException {
    for (Segment segment : segments(directory.current())) {
      byte[] bytes = Files.readAllBytes(segment.file);
      if (bytes.length < HEADER.length || (!segment.open() && segment.end <= index)) {
        continue;
      }
      LogRecord record = LogRecord.at(bytes, HEADER.length);
      for (LogEntryProto entry = record.entry(bytes); entry != null; entry = record.entry(bytes)) {
        if (entry.getIndex() > index) {
          reader.accept(entry);
        }
        record = LogRecord.at(bytes, record.end());
      }
    }
  }

  /// Truncates a damaged log at the damage. Accepts a missing end.
  ///
  /// @throws RaftStorageException if nothing usable is left; nothing is modified then
  static Contents salvage(RaftDirectory directory, Sealer sealer) throws IOException {
    RaftLogCheck check = new RaftLogCheck(directory, -1);
    Contents contents = check.inspect(true);
    if (contents.lastIndex < 0) {
      throw new RaftStorageException(
          directory.group(), "holds nothing that a cluster could go on from", null);
    }
    check.repair(sealer);
    return contents;
  }

  /// Verifies the snapshot, which the repairs rely on, and makes them.
  private void repair(Sealer sealer) throws IOException {
    SnapshotFiles.verifyLatest(remains.snapshots(), sealer);
    remains.cleanUp();
    RemovedLogData removed = new RemovedLogData(directory.removedLogData());
    for (Repair repair : repairs) {
      repair.make(removed);
    }
    if (!repairs.isEmpty()) {
      DurableFile.sync(directory.current());
    }
  }

  private Contents inspect(boolean salvage) throws IOException {
    long previousEnd = -1;
    int firstKept = 0;
    List<Segment> segments = segments(directory.current());
    for (int i = 0; i < segments.size(); i++) {
      Segment segment = segments.get(i);
      goodBytes = 0;
      try {
        checkHole(segment, previousEnd, snapshot);
        previousEnd = read(segment, i == segments.size() - 1);
      } catch (RaftStorageException damage) {
        if (!salvage || (i == 0 && segment.start > snapshot + 1)) {
          throw damage;
        }
        if (!segment.open() && segment.end <= snapshot) {
          LOG.warn("the snapshot has what is damaged: {}", damage.getMessage());
          segments.subList(firstKept, i + 1).forEach(this::planRemoval);
          firstKept = i + 1;
          previousEnd = segment.end;
          continue;
        }
        LOG.warn("the log is given up from entry {} on: {}", last + 1, damage.getMessage());
        segments.subList(i + 1, segments.size()).reversed().forEach(this::planRemoval);
        planGivingUp(segment);
        break;
      }
    }
    last = Math.max(last, snapshot);
    return new Contents(last, lastTerm, configuration);
  }

  private static void checkHole(Segment segment, long previousEnd, long snapshot)
      throws RaftStorageException {
    boolean hole = segment.start != previousEnd + 1;
    if (hole && (previousEnd > snapshot || segment.start > snapshot + 1)) {
      throw new RaftStorageException(
          segment.file,
          "begins with entry "
              + segment.start
              + " but the entries before it end with "
              + Math.max(previousEnd, snapshot),
          null);
    }
  }

  private void planRemoval(Segment segment) {
    repairs.add(removed -> removed.remove(segment.file));
  }

  /// Plans to truncate a segment after its last good entry, and to reopen it for new ones.
  private void planGivingUp(Segment segment) {
    int position = goodBytes;
    if (position <= HEADER.length) {
      planRemoval(segment);
      return;
    }
    repairs.add(removed -> {
      removed.truncate(segment.file, position, true);
      Files.move(segment.file, segment.file.resolveSibling("log_inprogress_" + segment.start));
    });
  }

  /// The configuration file is written when its entry is applied, so the log must reach that entry,
  /// and the file or the log must name the members.
  private static void checkConfiguration(
      Path current, Contents contents, DurabilityMark.Values mark) throws IOException {
    Path file = current.resolve("raft-meta.conf");
    long known = contents.configurationIndex;
    if (Files.exists(file)) {
      LogEntryProto entry = configuration(file);
      // The configuration of a forced new cluster may be one after the last entry. A configuration
      // without a term came with the leader's snapshot; the rest of that and later entries may not
      // have arrived.
      if (entry.getTerm() > 0 && entry.getIndex() > contents.lastIndex + 1) {
        throw new RaftStorageException(
            current,
            "holds entries to " + contents.lastIndex + " but applied " + entry.getIndex(),
            null);
      }
      known = Math.max(known, entry.getIndex());
    } else if (known < 0 && contents.lastIndex >= 0) {
      throw new RaftStorageException(file, "is missing: it tells who the managers are", null);
    }
    if (known < mark.configuration()) {
      throw new RaftStorageException(
          file,
          "is an older copy: it has the managers as of entry %d, not %d"
              .formatted(known, mark.configuration()),
          null);
    }
  }

  private static LogEntryProto configuration(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      LogEntryProto entry = LogEntryProto.parseFrom(in);
      if (entry.getConfigurationEntry().getPeersCount() > 0) {
        return entry;
      }
      throw new RaftStorageException(file, "is damaged: it names no manager", null);
    } catch (InvalidProtocolBufferException e) {
      throw new RaftStorageException(file, "is damaged: " + e.getMessage(), e);
    }
  }

  /// With an outdated vote, a member could vote twice in a term.
  ///
  /// The file may lag behind a term in which the member has not voted: Ratis does not fsync the
  /// directory then, so a power cut can leave entries of that term beside the previous file. No
  /// vote is lost, because each is durable before it counts ([VoteDurability]).
  private void checkBallot(Path file, Contents contents, DurabilityMark.Values mark)
      throws IOException {
    if (contents.lastIndex < 0 && !Files.exists(file) && mark.equals(DurabilityMark.Values.NONE)) {
      return; // It was never started.
    }
    StoredVote ballot = StoredVote.read(file);
    if (ballot.isBefore(mark.ballot())) {
      throw new RaftStorageException(
          file,
          "is an older copy: it is of term %d, and this manager has voted in term %d"
              .formatted(ballot.term(), mark.ballot().term()),
          null);
    }
    if (ballot.term() < contents.lastTerm) {
      LOG.warn("{} is of term {}, the log of {}", file, ballot.term(), contents.lastTerm);
      repairs.add(_ -> StoredVote.write(file, contents.lastTerm));
    }
  }

  private static List<Segment> segments(Path current) throws IOException {
    List<Segment> segments = new ArrayList<>();
    for (Path file : list(current)) {
      String name = file.getFileName().toString();
      Matcher closed = CLOSED.matcher(name);
      Matcher open = OPEN.matcher(name);
      if (closed.matches()) {
        segments.add(
            new Segment(file, Long.parseLong(closed.group(1)), Long.parseLong(closed.group(2))));
      } else if (open.matches()) {
        segments.add(new Segment(file, Long.parseLong(open.group(1)), -1));
      }
    }
    segments.sort(Comparator.comparingLong(Segment::start));
    return segments;
  }

  /// Returns the index of the segment's last entry.
  private long read(Segment segment, boolean isLast) throws IOException {
    byte[] bytes = Files.readAllBytes(segment.file);
    ByteBuffer in = ByteBuffer.wrap(bytes);
    if (segment.open() && UnfinishedWrite.isZero(bytes, 0, bytes.length)) {
      return segment.start - 1; // Created, but its header was never written.
    }
    if (bytes.length < HEADER.length
        || !in.slice(0, HEADER.length).equals(ByteBuffer.wrap(HEADER))) {
      throw new RaftStorageException(segment.file, "does not begin as a log segment", null);
    }
    List<Integer> starts = new ArrayList<>();
    int position = HEADER.length;
    long next = segment.start;
    while (position < bytes.length && (segment.open() || next <= segment.end)) {
      starts.add(position);
      LogRecord record = LogRecord.at(bytes, position);
      LogEntryProto entry = record.entry(bytes);
      if (entry == null || entry.getIndex() != next) {
        break;
      }
      position = record.end();
      goodBytes = position;
      next++;
      last = entry.getIndex();
      lastTerm = Math.max(lastTerm, entry.getTerm());
      if (entry.hasConfigurationEntry()) {
        configuration = entry.getIndex();
      }
    }
    boolean isComplete = !segment.open() && next > segment.end;
    if (!UnfinishedWrite.isZero(bytes, position, bytes.length)) {
      if (isComplete) {
        // Ratis would remove this without a copy.
        int end = position;
        repairs.add(removed -> removed.truncate(segment.file, end, true));
      } else {
        checkBadRecord(segment, bytes, starts, next);
      }
    } else if (!segment.open() && !isComplete) {
      if (!isLast || position < bytes.length || !truncationExplains(segment, next)) {
        throw new RaftStorageException(
            segment.file, "ends before entry " + next + " of " + segment.end, null);
      }
      LOG.warn("{} was being truncated at entry {} when the manager stopped", segment.file, next);
      planGivingUp(segment);
    }
    return next - 1;
  }

  /// Whether Ratis may have removed the entries from `next` on. To drop entries that a new leader
  /// overrules, it deletes the later segments, shortens this one, and only then renames it. It
  /// never leaves a segment empty.
  ///
  /// The mark may be outdated after a power cut, so the member must also know of a later term.
  private boolean truncationExplains(Segment segment, long next) throws IOException {
    return hasMark
        && next > Math.max(segment.start, Math.max(committed, snapshot))
        && StoredVote.read(directory.metadata()).term() > lastTerm;
  }

  /// Plans to remove an unfinished write, and refuses any other bad record.
  ///
  /// @param starts the positions of the segment's records; the last one is the bad record's
  /// @param index the entry that the bad record should hold
  private void checkBadRecord(Segment segment, byte[] bytes, List<Integer> starts, long index)
      throws RaftStorageException {
    int position = starts.getLast();
    List<LogRecord.Intact> later = LogRecord.search(bytes, position, index);
    long lastIntact = later.stream().mapToLong(LogRecord.Intact::index).max().orElse(-1);
    if (!segment.open()
        || wasSynced(index, lastIntact)
        || !UnfinishedWrite.explains(
            bytes, starts, later.isEmpty() ? -1 : later.getFirst().start())) {
      throw new RaftStorageException(
          segment.file,
          "is damaged at byte %d, entry %d".formatted(position, index)
              + (later.isEmpty() ? "" : "; intact entries follow, up to entry " + lastIntact),
          null);
    }
    repairs.add(removed -> {
      LOG.warn("{}: entry {} was being written when the machine stopped", segment.file, index);
      if (!later.isEmpty()) {
        LOG.warn(
            "{} intact entries after it are removed from the log too. If this is the only"
                + " manager, check that your last changes are in effect",
            later.size());
      }
      removed.truncate(segment.file, position, !later.isEmpty());
    });
  }

  /// Whether a bad entry must count as synced, so that no unfinished write explains it. Without a
  /// mark, any intact entry after it may be committed.
  private boolean wasSynced(long index, long lastIntact) {
    if (Math.max(committed, lastIntact) <= snapshot) {
      // A snapshot from the leader may be ahead of the synced log, and has all that would be lost.
      return false;
    }
    return index <= Math.max(hasMark ? committed : lastIntact, snapshot)
        || lastIntact - index >= RaftLimits.UNSYNCED_ENTRIES_MAX;
  }

  private static List<Path> list(Path directory) throws IOException {
    if (!Files.isDirectory(directory)) {
      return List.of();
    }
    try (Stream<Path> files = Files.list(directory)) {
      return files.toList();
    }
  }
}
