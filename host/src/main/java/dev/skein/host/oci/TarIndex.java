package dev.skein.host.oci;

import java.io.IOException;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Finds the files of a tar archive by their names.
final class TarIndex implements ImageArchive.Members {
  private static final int HEADERS_MAX = 50_000;
  private static final int NAME_MAX = 512;
  private static final int LINKS_MAX = 8;

  private final Map<String, ImageArchive.Member> files = new HashMap<>();
  private final Map<String, Link> links = new HashMap<>();

  /// It is checked when it is followed, so that a root file system is recognized as such.
  private record Link(String base, String target) {}

  TarIndex(SpoolFile tar) throws IOException {
    var entries = new TarEntries(tar, HEADERS_MAX);
    for (TarEntries.Entry entry; (entry = entries.next()) != null; ) {
      var name = inside("", entry.name());
      if (entry.header().isSymbolicLink() || entry.header().isLink()) {
        var base = entry.header().isLink() ? "" : name.substring(0, name.lastIndexOf('/') + 1);
        links.put(name, new Link(base, bounded(entry.link())));
      } else if (entry.isPlain()) {
        files.put(
            name, new ImageArchive.Member(entry.size(), tar.part(entry.offset(), entry.size())));
      }
    }
  }

  private static String bounded(String path) throws BadArchiveException {
    if (path.length() > NAME_MAX) {
      throw new BadArchiveException("a path is longer than " + NAME_MAX + " characters");
    }
    return path;
  }

  /// The path without `.` and `..`.
  ///
  /// @param base a directory with a slash at its end, or ""
  static String inside(String base, String path) throws BadArchiveException {
    var parts = new ArrayDeque<String>();
    for (var part : (base + bounded(path)).split("/", -1)) {
      if (path.startsWith("/") || (part.equals("..") && parts.pollLast() == null)) {
        throw new BadArchiveException("the path " + path + " leads out of it");
      }
      if (!part.isEmpty() && !part.equals(".") && !part.equals("..")) {
        parts.add(part);
      }
    }
    return String.join("/", parts);
  }

  @Override
  public ImageArchive.@Nullable Member find(String path) throws BadArchiveException {
    var name = inside("", path);
    for (var followed = 0; followed <= LINKS_MAX; followed++) {
      var link = links.get(name);
      if (link == null) {
        return files.get(name);
      }
      name = inside(link.base(), link.target());
    }
    throw new BadArchiveException(path + " leads through more than " + LINKS_MAX + " links");
  }
}
