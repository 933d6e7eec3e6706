package dev.skein.state.ratis;

import dev.skein.common.file.DurableFile;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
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
/// record, and starts with a gap after the snapshot. This check allows only one loss: an
/// [UnfinishedWrite] at the end of the open segment.
final class RaftLogCheck {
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

  private long last = -1;
  private long lastTerm;
  private long configuration = -1;
  // Length of the undamaged part of the segment read last.
  private int goodBytes;

  private RaftLogCheck() {}

  /// Cleans up an interrupted [SnapshotInstaller], checks everything, and cuts off a torn last
  /// write.
  ///
  /// @throws RaftStorageException naming the damaged or missing file
  static Contents check(RaftDirectory directory) throws IOException {
    SnapshotInstaller.recover(directory);
    DurabilityMark.Values mark = DurabilityMark.read(directory.mark());
    Contents contents = new RaftLogCheck().inspect(directory, false);
    if (contents.lastIndex < mark.entry()) {
      throw new RaftStorageException(
          directory.current(),
          ("has the log to entry %d only, but this manager has stored entry %d: a file was removed,"
                  + " emptied or replaced by an older copy")
              .formatted(contents.lastIndex, mark.entry()),
          null);
    }
    checkConfiguration(directory.current(), contents, mark);
    checkBallot(directory.metadata(), contents, mark);
    return contents;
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
  /// @throws RaftStorageException if nothing usable is left
  static Contents salvage(RaftDirectory directory) throws IOException {
    SnapshotInstaller.recover(directory);
    Contents contents = new RaftLogCheck().inspect(directory, true);
    if (contents.lastIndex < 0) {
      throw new RaftStorageException(
          directory.group(), "holds nothing that a cluster could go on from", null);
    }
    return contents;
  }

  private Contents inspect(RaftDirectory directory, boolean salvage) throws IOException {
    TermIndex latest = SnapshotFiles.latest(directory.snapshots());
    long snapshot = latest.getIndex();
    lastTerm = latest.getTerm();
    long previousEnd = -1;
    List<Segment> segments = segments(directory.current());
    for (int i = 0; i < segments.size(); i++) {
      Segment segment = segments.get(i);
      try {
        checkHole(segment, previousEnd, snapshot);
        previousEnd = read(segment);
      } catch (RaftStorageException damage) {
        if (!salvage || (i == 0 && segment.start > snapshot + 1)) {
          throw damage;
        }
        if (!segment.open() && segment.end <= snapshot) {
          LOG.warn("the snapshot has what is damaged: {}", damage.getMessage());
          for (Segment covered : segments.subList(0, i + 1)) {
            Files.deleteIfExists(covered.file);
          }
          previousEnd = segment.end;
          continue;
        }
        LOG.warn("the log is given up from entry {} on: {}", last + 1, damage.getMessage());
        giveUp(segment);
        for (Segment later : segments.subList(i + 1, segments.size())) {
          Files.delete(later.file);
        }
        DurableFile.sync(directory.current());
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

  /// Truncates a segment after its last good entry, and reopens it for new ones.
  private void giveUp(Segment segment) throws IOException {
    if (last < segment.start) {
      Files.delete(segment.file);
      return;
    }
    cut(segment.file, goodBytes, last + 1);
    Files.move(segment.file, segment.file.resolveSibling("log_inprogress_" + segment.start));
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
  private static void checkBallot(Path file, Contents contents, DurabilityMark.Values mark)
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
      StoredVote.write(file, contents.lastTerm);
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
  private long read(Segment segment) throws IOException {
    goodBytes = 0;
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
      goodBytes = position;
      starts.add(position);
      LogRecord record = LogRecord.at(bytes, position);
      LogEntryProto entry = record.entry(bytes);
      if (entry == null || entry.getIndex() != next) {
        if (UnfinishedWrite.isZero(bytes, position, bytes.length)) {
          break;
        }
        if (!segment.open() || !UnfinishedWrite.explains(bytes, starts)) {
          throw new RaftStorageException(
              segment.file, "is damaged at byte " + position + ", entry " + next, null);
        }
        cut(segment.file, position, next);
        break;
      }
      position = record.end();
      next++;
      last = entry.getIndex();
      lastTerm = Math.max(lastTerm, entry.getTerm());
      if (entry.hasConfigurationEntry()) {
        configuration = entry.getIndex();
      }
    }
    if (!segment.open() && next <= segment.end) {
      throw new RaftStorageException(
          segment.file, "ends before entry " + next + " of " + segment.end, null);
    }
    return next - 1;
  }

  private static void cut(Path file, int position, long entry) throws IOException {
    LOG.warn(
        "{}: entry {} at byte {} was being written when the machine stopped; it is dropped",
        file,
        entry,
        position);
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.truncate(position);
      channel.force(true);
    }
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
