package dev.skein.worker.image.store;

import com.google.gson.JsonObject;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.Platform;
import dev.skein.worker.image.store.Manifests.Entry;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// One search through an image's index, whose entries may be indexes again.
final class PlatformSelector {
  /// The deepest nesting of indexes.
  static final int DEPTH_MAX = 8;

  /// The most documents that one search reads.
  static final int DOCUMENTS_MAX = 64;

  /// This host's architecture, as images name it.
  private static final String ARCHITECTURE =
      switch (System.getProperty("os.arch", "")) {
        case "x86_64" -> "amd64";
        case "aarch64" -> "arm64";
        default -> System.getProperty("os.arch", "");
      };

  /// The source of the documents.
  interface Source {
    /// The document with a digest, or null if the source lacks it.
    @Nullable JsonObject read(String digest) throws IOException;
  }

  private final ImageName image;
  private final Source source;
  private final Set<String> offered = new TreeSet<>();
  private int documents;

  PlatformSelector(ImageName image, Source source) {
    this.image = image;
    this.source = source;
  }

  /// Returns the digests that lead from a document to the manifest for this host, and none if the
  /// document is that manifest. Returns null if the source lacks a document on the way.
  @Nullable List<String> path(JsonObject top) throws IOException {
    return path(top, 1);
  }

  private @Nullable List<String> path(JsonObject document, int depth) throws IOException {
    if (!Manifests.isIndex(document)) {
      return new ArrayList<>();
    }
    for (var entry : candidates(entries(document, depth))) {
      var inner = read(entry);
      var path = inner == null ? null : path(inner, depth + 1);
      if (path != null) {
        path.addFirst(entry.descriptor().getDigest());
        return path;
      }
    }
    return null;
  }

  /// The error for a search that found no path although its source lacks nothing.
  IOException mismatch() {
    return new IOException(
        "%s has nothing for linux/%s; it is made for %s"
            .formatted(
                image, ARCHITECTURE, offered.isEmpty() ? "nothing" : String.join(", ", offered)));
  }

  /// The entries that may run here, the best first.
  private List<Entry> candidates(List<Entry> entries) {
    var fitting = new ArrayList<Entry>();
    var unnamed = new ArrayList<Entry>();
    for (var entry : entries) {
      var platform = entry.platform();
      if (platform == null) {
        unnamed.add(entry);
      } else if (platform.getOs().equals("linux")
          && platform.getArchitecture().equals(ARCHITECTURE)) {
        fitting.add(entry);
      } else {
        offered.add(platform.getOs() + "/" + platform.getArchitecture());
      }
    }
    // The lowest variant runs on every processor; amd64/v3, for example, needs AVX2.
    fitting.sort(Comparator.comparing(Entry::variant));
    // An index need not name platforms. An inner index may, so it beats a manifest without one.
    unnamed.sort(Comparator.comparing(entry -> !entry.isIndex()));
    fitting.addAll(unnamed);
    return fitting;
  }

  /// The platforms of an index; none if a part of it runs anywhere.
  List<Platform> platforms(JsonObject index) throws IOException {
    var platforms = new LinkedHashSet<Platform>();
    return collect(index, 1, platforms) ? List.copyOf(platforms) : List.of();
  }

  /// Returns whether every manifest has a platform.
  private boolean collect(JsonObject index, int depth, Set<Platform> platforms) throws IOException {
    for (var entry : entries(index, depth)) {
      if (entry.platform() != null) {
        platforms.add(entry.platform());
        continue;
      }
      var inner = entry.isIndex() ? read(entry) : null;
      if (inner == null || !collect(inner, depth + 1, platforms)) {
        return false;
      }
    }
    return true;
  }

  private List<Entry> entries(JsonObject index, int depth) throws IOException {
    if (depth > DEPTH_MAX) {
      throw new IOException(image + " nests more than " + DEPTH_MAX + " indexes");
    }
    return Manifests.entries(index, image);
  }

  private @Nullable JsonObject read(Entry entry) throws IOException {
    if (++documents > DOCUMENTS_MAX) {
      throw new IOException(
          image + " needs more than " + DOCUMENTS_MAX + " documents to find its manifest");
    }
    return source.read(entry.descriptor().getDigest());
  }
}
