package dev.skein.worker.volume.copy;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import dev.skein.host.file.BulkOutputStream;
import dev.skein.host.file.FileStatus;
import dev.skein.host.process.ProcFs;
import dev.skein.worker.volume.job.VolumeCopier.PermanentFailure;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;

/// Finds the files of one volume that may have changed since the previous pass, and makes rsync
/// copy them. Rsync itself skips a file whose size and mtime are the same.
///
/// Before each pass, `find` lists the files. A file's fingerprint covers its path, inode and ctime,
/// which no program can set, and the node's boot, because a reboot may lose unwritten data. The
/// copy of a file whose fingerprint was not in the previous list is removed.
///
/// The list is written to this stream.
abstract class ChangeDetector extends BulkOutputStream {
  /// The output format for `find`. The constants below are the indexes of its fields.
  static final String FORMAT = "%F %C@ %b %s %n %i %p\\0";

  private static final int FILE_SYSTEM = 0;
  private static final int CTIME = 1;
  private static final int BLOCKS = 2;
  private static final int SIZE = 3;
  private static final int LINKS = 4;
  private static final int PATH = 6;

  private static final int BLOCK_BYTES = 512;
  private static final int ENTRY_BYTES_MAX = 1 << 16;

  /// Rsync is quick enough for smaller files.
  private static final long LARGE_BYTES = 1 << 20;

  /// Each large file is an argument of `cp`, so rsync itself copies those beyond this number.
  private static final int LARGE_MAX = 1_000;

  /// Matches the names that are valid text, and safe as arguments.
  private static final Pattern PLAIN = Pattern.compile("_data(/[\\w+=@,-][\\w+=@,.-]*)+");

  private static final int NAME_BYTES_MAX = 512;

  private final Path copy;
  private final Path names;
  private final URI root;
  private final FileFingerprints fingerprints;
  private final ByteArrayOutputStream entry = new ByteArrayOutputStream();

  private String boot = "";
  private long settledBefore;

  /// The bytes that the copy still lacks.
  long lacking;

  /// The large files that may have changed, and that the copy had when they were listed.
  final List<String> large = new ArrayList<>();

  /// @param copy the real path of the volume's directory on this node, which exists
  /// @param notes a directory that lasts from pass to pass
  ChangeDetector(Path copy, FileFingerprints fingerprints, Path notes) throws IOException {
    this.copy = copy;
    names = Files.createDirectories(notes.resolve("names"));
    root = copy.toUri();
    this.fingerprints = fingerprints;
  }

  /// The first entry of a list.
  ///
  /// @param now before the volume's pages are flushed
  static String header(Instant now) throws IOException {
    return now.getEpochSecond() + " " + ProcFs.bootId() + "\0";
  }

  @Override
  public void write(byte[] bytes, int from, int count) throws IOException {
    var start = from;
    for (var i = from; i < from + count; i++) {
      if (bytes[i] == 0) {
        entry.write(bytes, start, i - start);
        take(entry.toString(ISO_8859_1));
        entry.reset();
        start = i + 1;
      }
    }
    entry.write(bytes, start, from + count - start);
    if (entry.size() > ENTRY_BYTES_MAX) {
      throw new PermanentFailure("a path in the volume is too long");
    }
  }

  private void take(String text) throws IOException {
    var fields = text.split(" ", PATH + 1);
    if (boot.isEmpty()) {
      settledBefore = Long.parseLong(fields[0]) - FileStatus.SETTLED.toSeconds();
      boot = fields[1];
      return;
    }
    var links = Math.max(1, Long.parseLong(fields[LINKS]));
    var size = Long.parseLong(fields[SIZE]);
    var occupied = Long.parseLong(fields[BLOCKS]) * BLOCK_BYTES / links;
    // The number of blocks changes when the file system writes the file out.
    var fingerprint =
        fingerprints.of(String.join(" ", boot, fields[CTIME], fields[PATH - 1], fields[PATH]));
    var trusted = FileStatus.TRUSTED.contains(fields[FILE_SYSTEM]);
    if (!fingerprints.had(fingerprint)) {
      var name = fields[PATH];
      var isLarge =
          size >= LARGE_BYTES
              && links == 1
              && name.length() < NAME_BYTES_MAX
              && PLAIN.matcher(name).matches();
      if (isLarge) {
        followRename(Long.parseUnsignedLong(fields[PATH - 1]), name);
      }
      if (isLarge && large.size() < LARGE_MAX && isCopied(name)) {
        large.add(name);
      }
      lacking += occupied;
      mark(fields[PATH]);
    }
    if (trusted && Double.parseDouble(fields[CTIME]) < settledBefore) {
      fingerprints.add(fingerprint);
    }
  }

  /// Databases rename the segments of their log to use them again. Rsync would send them anew. A
  /// wrong guess does no harm, because the contents are compared afterwards.
  private void followRename(long inode, String name) throws IOException {
    var note = names.resolve(Long.toUnsignedString(inode));
    var former = Files.exists(note) ? Files.readString(note, ISO_8859_1) : "";
    if (former.equals(name)) {
      return;
    }
    var file = copy.resolve(name);
    var directory = Objects.requireNonNull(file.getParent());
    if (PLAIN.matcher(former).matches()
        && isCopied(former)
        && !Files.exists(file, NOFOLLOW_LINKS)
        && Files.isDirectory(directory)
        && directory.toRealPath().equals(directory)) {
      Files.move(copy.resolve(former), file);
    }
    Files.writeString(note, name, ISO_8859_1);
  }

  private boolean isCopied(String name) throws IOException {
    var file = copy.resolve(name);
    return Files.isRegularFile(file, NOFOLLOW_LINKS) && file.toRealPath().equals(file);
  }

  /// Makes rsync transfer a file.
  private void mark(String name) throws IOException {
    // Only a URI gives Java a name that is no valid text.
    var escaped = HexFormat.of().withPrefix("%").formatHex(name.getBytes(ISO_8859_1));
    var file = Path.of(URI.create(root + escaped.replace("%2f", "/")));
    if (Files.isRegularFile(file, NOFOLLOW_LINKS) && file.toRealPath().equals(file)) {
      outdate(file);
    }
  }

  /// Removes a regular file from the copy.
  abstract void outdate(Path file) throws IOException;
}
