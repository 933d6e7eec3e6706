package dev.skein.worker.volume.standby;

import static dev.skein.worker.volume.standby.RecordReader.require;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import dev.skein.common.file.AtomicFile;
import dev.skein.common.text.UserText;
import dev.skein.common.time.Times;
import dev.skein.host.file.DiskCaches;
import dev.skein.host.file.FileStatus;
import dev.skein.host.file.OpenFile;
import dev.skein.host.file.PathHandle;
import dev.skein.host.process.Programs;
import dev.skein.proto.v1.RoundCode;
import dev.skein.proto.v1.RoundEntry;
import dev.skein.proto.v1.RoundFile;
import dev.skein.proto.v1.RoundOffer;
import dev.skein.proto.v1.RoundRecord;
import dev.skein.proto.v1.RoundRequest;
import dev.skein.proto.v1.RoundResult;
import dev.skein.worker.volume.store.VolumeStaging;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.DateTimeException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;

/// Downloads one round without touching the copy: new files go to their own directory, and all else
/// into the two logs. It refuses what [RoundApplier] could not carry out. For one thread.
final class RoundReceiver {
  private static final int NAME_BYTES_MAX = 255;
  private static final int FAILURE_CHARS_MAX = 1000;
  private static final int RECORDS_PER_CHECK = 256;
  private static final long BYTES_PER_CHECK = 1 << 20;

  /// Every file system takes a file of this size. XFS takes larger ones than ext4.
  private static final long SAFE_FILE_BYTES = 16L << 30;

  private final StandbyFiles files;
  private final List<String> volumes;
  private final RecordReader in;
  private final RecordWriter out;
  private final FileStore disk;
  private final EntryAttributes attributes;
  private final FetchPlan plan;
  private final RoundResult latest;
  private long loggedBytes;
  private long newDirectories;

  /// @param latest the result of the round that the copy has; empty before the first
  RoundReceiver(
      StandbyFiles files,
      List<String> volumes,
      FetchPlan plan,
      RoundResult latest,
      RecordReader in,
      RecordWriter out)
      throws IOException {
    this.plan = plan;
    this.latest = latest;
    this.files = files;
    this.volumes = volumes;
    this.in = in;
    this.out = out;
    disk = Files.getFileStore(files.directory());
    attributes = new EntryAttributes(files.directory());
  }

  RoundResult receive(LongConsumer progress) throws IOException {
    for (var part : List.of(files.volumes(), files.stored(), files.incoming(), files.kept())) {
      Files.createDirectories(part);
    }
    try (var incoming = PathHandle.openRaw(files.incoming());
        var kept = PathHandle.openRaw(files.kept())) {
      incoming.list(name -> incoming.move(name, kept, name));
    }
    var check = new CopyCheck(files, plan, latest.getCheck());
    var bases = plan.bases();
    var request =
        RoundRequest.newBuilder()
            .setVersion(RecordReader.VERSION)
            .setIndex(plan.check() == FetchPlan.Check.BOTH_SIDES ? 0 : latest.getIndex())
            .setWantsCheck(check.isDue())
            .setWantsPaths(
                latest.hasRound()
                    ? latest.getIndex() == 0
                    : bases != null && (Files.exists(files.base()) || bases.exist(volumes)));
    out.send(RoundRecord.newBuilder().setRequest(request.addAllVolumes(volumes)));
    var first = next();
    require(first.hasOffer(), "the offer is missing");
    var offer = first.getOffer();
    if (offer.getHasPaths()) {
      require(request.getWantsPaths() && offer.getAnew(), "nobody has asked for paths");
      useBases(offer);
    } else if (offer.getTakesCheck()) {
      check.send(out, offer.getSeed());
    }
    var began = plan.clock().instant();
    sendSums(offer);
    var result = receiveChanges(progress).toBuilder();
    out.end();
    if (offer.getAnew()) {
      check.endPass(Duration.between(began, plan.clock().instant()));
    }
    return result.setCheck(check.state()).build();
  }

  private void useBases(RoundOffer offer) throws IOException {
    var baseFiles = new BaseFiles(files, volumes);
    baseFiles.receivePaths(this::next);
    var bases = plan.bases();
    if (latest.hasRound()) {
      baseFiles.linkTree();
    } else if (bases != null) {
      var others = baseFiles.takeSpares(bases, offer);
      requireRoomFor(offer);
      baseFiles.copyOthers(bases, offer, others);
    }
    files.erase(files.treeLog());
  }

  private void requireRoomFor(RoundOffer offer) throws IOException {
    var held = new AtomicLong();
    eachRegular(
        List.of(files.kept(), files.stored()),
        (_, _, status) -> held.addAndGet(status.allocated()));
    requireRoom(Math.max(0, offer.getAllocatedBytes() - held.get()));
  }

  private RoundRecord next() throws IOException {
    var record = in.next();
    if (record.hasFailure()) {
      var text = record.getFailure();
      throw giveUp(
          record.getFailureCode(),
          UserText.oneLine(text.substring(0, Math.min(text.length(), FAILURE_CHARS_MAX))));
    }
    return record;
  }

  /// Deletes the files of earlier attempts that this one has not met, because they would pile up
  /// while rounds keep failing.
  private IOException giveUp(RoundCode code, String reason) throws IOException {
    files.erase(files.kept());
    return new RoundFailure(code, reason);
  }

  /// Tells the source of each regular file that its index does not cover.
  private void sendSums(RoundOffer offer) throws IOException {
    var parts = offer.getAnew() ? List.of(files.kept(), files.stored()) : List.of(files.kept());
    if (offer.getAnew()) {
      plan.size().accept(offer.getAllocatedBytes());
      requireRoomFor(offer);
    }
    try (var arena = Arena.ofConfined()) {
      var reader = new PageReader(arena, offer.getSeed());
      eachRegular(
          parts,
          (path, id, status) -> {
            var header = RoundFile.newBuilder().setId(id).setSize(status.size());
            out.write(RoundRecord.newBuilder().setFile(header).build());
            try (var file = new OpenFile(path)) {
              for (var offset = 0L; offset < status.size(); offset += PageReader.CHUNK_BYTES) {
                RoundSender.checkInterrupt();
                var sums = reader.read(file, offset, status.size());
                if (!PageReader.isZeros(sums)) {
                  var payload = MemorySegment.ofBuffer(PageReader.bytes(sums));
                  out.write(RoundRecord.newBuilder().setSums(offset).build(), payload);
                }
              }
            }
          });
    }
    out.end();
  }

  private interface FileVisitor {
    void visit(Path file, long id, FileStatus status) throws IOException;
  }

  private static void eachRegular(List<Path> parts, FileVisitor visitor) throws IOException {
    for (var part : parts) {
      try (var directory = PathHandle.openRaw(part)) {
        directory.list(name -> {
          var status = FileStatus.find(directory, name);
          if (status != null && status.type() == PathHandle.Type.REGULAR) {
            visitor.visit(part.resolve(name), Long.parseUnsignedLong(name, 16), status);
          }
        });
      }
    }
  }

  private RoundResult receiveChanges(LongConsumer progress) throws IOException {
    try (var pageLog = new RecordWriter(files.pageLog());
        var treeLog = new RecordWriter(files.treeLog());
        var incoming = new PageWriter(files.incoming())) {
      var isFirst = StandbyFiles.isEmpty(files.stored()) && StandbyFiles.isEmpty(files.kept());
      var isStored = false;
      var size = -1L;
      var checked = 0L;
      var record = next();
      for (var count = 0L; !record.hasEnd(); record = next(), count++) {
        if (record.hasEntry() || record.hasRemoved()) {
          prepare(record);
          treeLog.write(record);
        } else {
          if (record.hasFile()) {
            size = record.getFile().getSize();
            isStored = !isFirst && locate(PageWriter.name(record.getFile().getId()));
            requireSize(size);
          }
          checkContent(record, size);
          if (isStored) {
            pageLog.write(record, in.payload());
            loggedBytes += in.payload().byteSize();
          } else {
            incoming.write(record, in.payload());
          }
        }
        if (count % RECORDS_PER_CHECK == 0 || in.bytes() - checked > BYTES_PER_CHECK) {
          checked = in.bytes();
          progress.accept(checked);
          // Each logged page may fill a hole, or need a new block, when it is applied.
          requireRoom(loggedBytes);
        }
      }
      pageLog.end();
      treeLog.end();
      return record.getEnd();
    }
  }

  /// Returns whether the copy has the file. Otherwise, a kept version of it becomes incoming.
  private boolean locate(String name) throws IOException {
    if (Files.exists(files.kept().resolve(name))) {
      AtomicFile.rename(files.kept().resolve(name), files.incoming().resolve(name));
    }
    return Files.exists(files.stored().resolve(name));
  }

  private void requireSize(long size) throws IOException {
    if (size > SAFE_FILE_BYTES) {
      try (var probe = makeProbe(false);
          var file = new RandomAccessFile(probe.path().toFile(), "rw")) {
        file.setLength(size);
        file.setLength(0);
      } catch (IOException e) {
        throw new RoundFailure(
            RoundCode.ROUND_CODE_STANDBY_FULL,
            "the standby's disk has no room for a file of " + size + " bytes",
            e);
      }
    }
  }

  private PathHandle makeProbe(boolean isDirectory) throws IOException {
    try (var root = PathHandle.openRaw(files.directory())) {
      StandbyFiles.erase(root, "probe");
      return isDirectory ? root.makeDirectory("probe") : root.makeFile("probe");
    }
  }

  private void checkContent(RoundRecord record, long size) throws IOException {
    var offset = record.hasZeros() ? record.getZeros().getOffset() : record.getPages();
    var isValid =
        switch (record.getKindCase()) {
          case FILE -> size >= 0;
          case PAGES -> offset >= 0 && offset < size && in.payload().byteSize() <= size - offset;
          case ZEROS -> offset >= 0 && offset < size && record.getZeros().getLength() > 0;
          default -> false;
        };
    require(isValid, "pages lie beyond their file");
  }

  private void prepare(RoundRecord record) throws IOException {
    var entry = record.getEntry();
    var path = Listing.path(record);
    var names = Listing.names(path);
    require(isInVolume(names, volumes), "a path leads out of the volumes");
    // The daemon opens a volume's own parts, so they must not be links or devices.
    if (names.size() == 1 || (names.size() == 2 && names.getLast().equals("_data"))) {
      require(Listing.type(entry) == PathHandle.Type.DIRECTORY, "a volume lacks its directory");
    } else if (names.size() == 2) {
      require(record.hasRemoved() || Listing.isRegular(entry), "a volume's part is no file");
    }
    try {
      if (record.hasEntry()) {
        prepare(entry);
      }
    } catch (IOException | DateTimeException | ArithmeticException e) {
      throw new IOException(
          "the standby's node cannot store %s: %s".formatted(Listing.text(path), e.getMessage()),
          e);
    }
  }

  static boolean isInVolume(List<String> names, List<String> volumes) {
    return names.size() <= VolumeScanner.DEPTH_MAX
        && volumes.contains(names.getFirst())
        && (names.size() == 1 || VolumeStaging.PARTS.contains(names.get(1)))
        && names.stream().allMatch(RoundReceiver::isName);
  }

  private static boolean isName(String name) {
    return !List.of("", ".", "..").contains(name)
        && name.length() <= NAME_BYTES_MAX
        && name.indexOf('/') < 0;
  }

  /// Makes sure that the entry's file exists, and that this disk takes its attributes.
  private void prepare(RoundEntry entry) throws IOException {
    var _ = Times.instant(entry.getMtime());
    var isDirectory = Listing.type(entry) == PathHandle.Type.DIRECTORY;
    var name = StandbyFiles.name(entry);
    if (isDirectory) {
      newDirectories++;
    } else if (!Files.exists(files.incoming().resolve(name), NOFOLLOW_LINKS)
        && !Files.exists(files.stored().resolve(name), NOFOLLOW_LINKS)) {
      makeSpecialFile(entry, name);
    }
    if (entry.getAttributesCount() > 0) {
      try (var probe = makeProbe(isDirectory)) {
        attributes.set(probe, entry);
      }
    }
  }

  private void makeSpecialFile(RoundEntry entry, String name) throws IOException {
    try (var incoming = PathHandle.openRaw(files.incoming())) {
      switch (Listing.type(entry)) {
        case LINK -> incoming.makeSymbolicLink(name, entry.getLinkTarget()).close();
        case FIFO -> incoming.makeFifo(name).close();
        case CHARACTER_DEVICE, BLOCK_DEVICE ->
            Programs.output(
                "mknod",
                files.incoming().resolve(name).toAbsolutePath().toString(),
                Listing.type(entry) == PathHandle.Type.BLOCK_DEVICE ? "b" : "c",
                Integer.toUnsignedString(entry.getDeviceMajor()),
                Integer.toUnsignedString(entry.getDeviceMinor()));
        case REGULAR, DIRECTORY, SOCKET -> throw new IOException("its content is missing");
      }
    }
  }

  private void requireRoom(long bytes) throws IOException {
    var floor = plan.floor(disk, !latest.hasRound());
    if (DiskCaches.makeRoom(files.directory(), bytes + floor) - bytes < floor) {
      throw giveUp(
          RoundCode.ROUND_CODE_STANDBY_FULL, "the standby's disk has no room for the round");
    }
    var space = DiskCaches.makeRoomForFiles(files.directory(), newDirectories);
    if (plan.isForMove() ? space.inodes().full() : !space.keepsInodes(newDirectories)) {
      throw giveUp(
          RoundCode.ROUND_CODE_STANDBY_FULL, "the standby's disk has too few inodes for the round");
    }
  }
}
