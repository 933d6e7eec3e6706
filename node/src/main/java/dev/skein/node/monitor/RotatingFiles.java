package dev.skein.node.monitor;

import dev.skein.common.file.DurableFile;
import dev.skein.host.file.FileTree;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Appends lines to numbered files and deletes the oldest. Files are never renamed, so readers need
/// no lock. Thread-safe.
final class RotatingFiles implements AutoCloseable {
  private final Path directory;
  private final String name;
  private final int fileBytesMax;
  private final int filesMax;

  // A stream, because an interrupted thread would close a channel. Guarded by this.
  private @Nullable OutputStream out;
  private @Nullable Path current;
  private long size;

  /// Touches no file before the first line.
  RotatingFiles(Path directory, String name, int fileBytesMax, int filesMax) {
    this.directory = directory;
    this.name = name;
    this.fileBytesMax = fileBytesMax;
    this.filesMax = filesMax;
  }

  /// Hands a line with its newline to the kernel. After a failure the next line tries again.
  synchronized void append(byte[] line) throws IOException {
    try {
      if (out == null || size + line.length > fileBytesMax || isGone()) {
        close();
        out = open(line.length);
      }
      out.write(line);
      size += line.length;
    } catch (IOException e) {
      close();
      throw e;
    }
  }

  /// Writes to a file that somebody has deleted would succeed, and be lost.
  private boolean isGone() {
    return current == null || !Files.exists(current);
  }

  /// Continues the last file if it has room and ends with a whole line, else begins the next.
  private OutputStream open(int needed) throws IOException {
    DurableFile.createDirectories(directory);
    var files = new ArrayList<>(files());
    if (files.isEmpty() || !continues(files.getLast(), needed)) {
      var number = files.isEmpty() ? 1 : number(files.getLast()) + 1;
      files.add(
          Files.createFile(
              directory.resolve(String.format(Locale.ROOT, "%s-%010d.log", name, number)),
              PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"))));
    }
    while (files.size() > filesMax) {
      Files.deleteIfExists(files.removeFirst());
    }
    current = files.getLast();
    size = Files.size(current);
    return new FileOutputStream(current.toFile(), true);
  }

  private boolean continues(Path file, int needed) throws IOException {
    if (Files.size(file) + needed > fileBytesMax) {
      return false;
    }
    var bytes = Files.readAllBytes(file);
    return bytes.length == 0 || bytes[bytes.length - 1] == '\n';
  }

  private static long number(Path file) {
    return Long.parseLong(String.valueOf(file.getFileName()).replaceAll("\\D", ""));
  }

  /// The files, the oldest first.
  List<Path> files() throws IOException {
    var own = Pattern.compile(name + "-\\d{10}\\.log").asMatchPredicate();
    return FileTree.list(directory).stream()
        .filter(file -> own.test(String.valueOf(file.getFileName())))
        .sorted()
        .toList();
  }

  /// The whole lines of a file; none if it was deleted meanwhile.
  List<String> lines(Path file) throws IOException {
    try (var in = Files.newInputStream(file)) {
      var text = new String(in.readNBytes(fileBytesMax), StandardCharsets.UTF_8);
      return text.substring(0, text.lastIndexOf('\n') + 1).lines().toList();
    } catch (NoSuchFileException deleted) {
      return List.of();
    }
  }

  @Override
  public synchronized void close() throws IOException {
    try (var _ = out) {
      out = null;
    }
  }
}
