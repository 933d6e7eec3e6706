package dev.skein.cli.image;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.common.crypto.Sha256;
import dev.skein.host.oci.Blob;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;

/// Computes a digest of an image's inputs. Times and owners of files don't count.
final class InputDigest {
  /// A file may change again within the same tick of a coarse clock.
  private static final Duration SETTLED = Duration.ofSeconds(2);

  private final UserCache cache;
  private final MessageDigest hash = Sha256.create();

  InputDigest(UserCache cache) {
    this.cache = cache;
  }

  /// Adds a setting with its values.
  void add(String what, List<String> values) {
    var text = new StringBuilder(what).append(' ').append(values.size());
    values.forEach(value -> text.append(' ').append(value.length()).append(':').append(value));
    hash.update(text.append('\n').toString().getBytes(UTF_8));
  }

  /// Adds files. It reads only those whose inode has changed since the last call with this key.
  void addFiles(String key, List<SourceFile> files) throws IOException {
    var entry = "files-" + Sha256.hex(key.getBytes(UTF_8));
    var known = new HashMap<String, String>();
    for (var line : cache.read(entry)) {
      var parts = line.split("=", 2);
      if (parts.length == 2) {
        known.put(parts[0], parts[1]);
      }
    }
    var _ =
        NativeCrypto.useFor(
            files.stream()
                .filter(file -> file.isRegular() && !known.containsKey(stamp(file)))
                .mapToLong(SourceFile::size)
                .sum());
    var settled = new HashMap<String, String>();
    for (var file : files) {
      var content =
          file.isLink() ? file.linkTarget() : file.isRegular() ? digest(file, known, settled) : "";
      add("file", List.of(file.name(), Integer.toOctalString(file.mode()), content));
    }
    if (!settled.equals(known)) {
      cache.write(
          entry, settled.entrySet().stream().map(is -> is.getKey() + "=" + is.getValue()).toList());
    }
  }

  private String digest(SourceFile file, Map<String, String> known, Map<String, String> settled)
      throws IOException {
    var stamp = stamp(file);
    var digest = known.get(stamp);
    try {
      if (digest == null) {
        digest = Blob.hashed("", () -> Files.newInputStream(file.path())).hex();
      }
    } catch (AccessDeniedException | NoSuchFileException _) {
      // The code that needs the file will report the failure.
      return stamp;
    }
    if (file.changed().isBefore(cache.now().minus(SETTLED))) {
      settled.put(stamp, digest);
    }
    return digest;
  }

  private static String stamp(SourceFile file) {
    var changed = file.changed();
    return file.inode()
        + " "
        + file.size()
        + " "
        + changed.getEpochSecond()
        + "."
        + changed.getNano();
  }

  String digest() {
    return "sha256:" + HexFormat.of().formatHex(hash.digest());
  }
}
