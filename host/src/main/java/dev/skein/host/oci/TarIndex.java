package dev.skein.host.oci;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Pattern;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.jspecify.annotations.Nullable;

/// Finds the files of a tar archive by their names. It reads only the headers, and bounds their
/// number and size, which the library's readers don't.
final class TarIndex implements ImageArchive.Members {
  private static final int BLOCK = 512;
  private static final int HEADERS_MAX = 50_000;
  private static final int EXTENSION_BYTES_MAX = 64 << 10;
  private static final int NAME_MAX = 512;
  private static final int LINKS_MAX = 8;
  private static final Pattern PAX = Pattern.compile("(?m)^[0-9]+ (path|linkpath|size)=(.*)$");

  private final Map<String, ImageArchive.Member> files = new HashMap<>();
  private final Map<String, Link> links = new HashMap<>();

  /// It is checked when it is followed, so that a root file system is recognized as such.
  private record Link(String base, String target) {}

  TarIndex(Spool tar) throws IOException {
    // What extension headers say of the entry after them.
    var extended = new HashMap<String, String>();
    var offset = 0L;
    for (var count = 0; offset < tar.size(); count++) {
      var entry = header(tar, offset);
      if (entry == null) {
        return;
      }
      if (count == HEADERS_MAX) {
        throw new BadArchive("it has more than " + HEADERS_MAX + " entries");
      }
      var longSize = extended.getOrDefault("size", "");
      var size = longSize.matches("[0-9]{1,18}") ? Long.parseLong(longSize) : entry.getSize();
      if (size > tar.size() - offset - BLOCK) {
        throw new BadArchive("it is cut off within " + entry.getName());
      }
      var member = new ImageArchive.Member(size, tar.part(offset + BLOCK, size));
      if (entry.isPaxHeader()) {
        PAX.matcher(text(member)).results().forEach(is -> extended.put(is.group(1), is.group(2)));
      } else if (entry.isGNULongNameEntry() || entry.isGNULongLinkEntry()) {
        extended.put(entry.isGNULongNameEntry() ? "path" : "linkpath", text(member).trim());
      } else if (!entry.isGlobalPaxHeader()) {
        add(entry, extended, member);
        extended.clear();
      }
      offset += BLOCK + Math.ceilDiv(size, BLOCK) * BLOCK;
    }
  }

  /// Null at the archive's end.
  static @Nullable TarArchiveEntry header(Spool tar, long offset) throws IOException {
    var bytes = Blob.document("a header", tar.part(offset, Math.min(BLOCK, tar.size() - offset)));
    if (Arrays.equals(bytes, new byte[BLOCK])) {
      return null;
    }
    try {
      var entry = bytes.length == BLOCK ? new TarArchiveEntry(bytes) : null;
      if (entry != null && entry.isCheckSumOK()) {
        return entry;
      }
    } catch (IllegalArgumentException | UncheckedIOException _) {
      // Reported below.
    }
    throw new BadArchive(
        offset == 0 ? "it is no tar file" : "it is damaged or cut off at byte " + offset);
  }

  private static String text(ImageArchive.Member extension) throws IOException {
    if (extension.size() > EXTENSION_BYTES_MAX) {
      throw new BadArchive("a header is larger than " + EXTENSION_BYTES_MAX + " bytes");
    }
    return new String(Blob.document("a header", extension.content()), UTF_8);
  }

  private void add(TarArchiveEntry entry, Map<String, String> extended, ImageArchive.Member member)
      throws BadArchive {
    var name = inside("", extended.getOrDefault("path", entry.getName()));
    if (entry.isSymbolicLink() || entry.isLink()) {
      var base = entry.isLink() ? "" : name.substring(0, name.lastIndexOf('/') + 1);
      var target = extended.getOrDefault("linkpath", entry.getLinkName());
      links.put(name, new Link(base, bounded(target)));
    } else if (entry.isFile()) {
      files.put(name, member);
    }
  }

  private static String bounded(String path) throws BadArchive {
    if (path.length() > NAME_MAX) {
      throw new BadArchive("a path is longer than " + NAME_MAX + " characters");
    }
    return path;
  }

  /// The path without `.` and `..`.
  ///
  /// @param base a directory with a slash at its end, or ""
  static String inside(String base, String path) throws BadArchive {
    var parts = new ArrayDeque<String>();
    for (var part : (base + bounded(path)).split("/", -1)) {
      if (path.startsWith("/") || (part.equals("..") && parts.pollLast() == null)) {
        throw new BadArchive("the path " + path + " leads out of it");
      }
      if (!part.isEmpty() && !part.equals(".") && !part.equals("..")) {
        parts.add(part);
      }
    }
    return String.join("/", parts);
  }

  @Override
  public ImageArchive.@Nullable Member find(String path) throws BadArchive {
    var name = inside("", path);
    for (var followed = 0; followed <= LINKS_MAX; followed++) {
      var link = links.get(name);
      if (link == null) {
        return files.get(name);
      }
      name = inside(link.base(), link.target());
    }
    throw new BadArchive(path + " leads through more than " + LINKS_MAX + " links");
  }
}
