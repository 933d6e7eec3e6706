package dev.skein.model.stack;

import com.google.protobuf.ByteString;
import dev.skein.proto.v1.SeedManifest;
import java.io.IOException;
import java.io.InputStream;
import java.util.Collection;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.DeflaterOutputStream;
import java.util.zip.InflaterInputStream;

/// What clients and nodes agree on about the seeds of relative binds. A path is relative to its
/// volume, whose root is "". The content of a regular file is its size, a space and its SHA-256.
public final class SeedManifests {
  /// The name of the manifest in a seed's image.
  public static final String MANIFEST = "manifest";

  /// The directory of a seed's image that has the volume's files.
  public static final String FILES = "files";

  /// The content of a path that does not exist.
  public static final String ABSENT = "";

  /// The content of any directory.
  public static final String DIRECTORY = "directory";

  /// The names of the volumes of relative binds, after the stack's name and its underscore.
  public static final String VOLUME = ".*-[0-9a-f]{8}(\\.file)?";

  private static final int BYTES_MAX = 32 << 20;
  private static final int DEPTH_MAX = 128;
  private static final int OTHERS_READ = 04;

  private SeedManifests() {}

  /// The content of a symbolic link.
  public static String link(String target) {
    return "link " + target;
  }

  /// Whether a mode keeps other users from reading.
  public static boolean isPrivate(int mode) {
    return (mode & OTHERS_READ) == 0;
  }

  public static String parent(String path) {
    return path.substring(0, Math.max(0, path.lastIndexOf('/')));
  }

  /// Whether a path is one of these, or lies below one.
  public static boolean isWithin(String path, Collection<String> tops) {
    return tops.contains(path) || (!path.isEmpty() && isWithin(parent(path), tops));
  }

  public static ByteString compress(SeedManifest manifest) throws IOException {
    var bytes = ByteString.newOutput();
    try (var out = new DeflaterOutputStream(bytes)) {
      manifest.writeTo(out);
    }
    return bytes.toByteString();
  }

  /// Reads a result of [#compress].
  public static SeedManifest expand(ByteString compressed) throws IOException {
    try (var in = new InflaterInputStream(compressed.newInput())) {
      return read(in);
    }
  }

  /// Reads a manifest, and refuses one with a path that could lead out of its volume.
  public static SeedManifest read(InputStream in) throws IOException {
    var bytes = in.readNBytes(BYTES_MAX);
    if (in.read() >= 0) {
      throw new IOException("a seed's manifest exceeds %d MiB".formatted(BYTES_MAX >> 20));
    }
    var manifest = SeedManifest.parseFrom(bytes);
    var paths =
        Stream.of(
            manifest.getContentsMap().keySet(),
            manifest.getMountDirectoriesList(),
            manifest.getMountFilesList(),
            manifest.getRequiredList());
    if (!paths.flatMap(Collection::stream).allMatch(SeedManifests::isPath)) {
      throw new IOException("a seed's manifest has a path that is too deep or leaves its volume");
    }
    return manifest;
  }

  /// Whether a path is normalized, and stays within its volume.
  public static boolean isPath(String path) {
    var names = List.of(path.split("/", -1));
    return path.isEmpty()
        || (names.size() <= DEPTH_MAX
            && path.indexOf(0) < 0
            && Stream.of("", ".", "..").noneMatch(names::contains));
  }
}
