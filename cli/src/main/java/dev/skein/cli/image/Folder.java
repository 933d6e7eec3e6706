package dev.skein.cli.image;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.host.oci.Blob;
import java.io.IOException;
import java.io.OutputStream;
import java.net.URLDecoder;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The files beside a descriptor, in its directory or its archive, with their manifest.
final class Folder {
  private static final Pattern CHECKSUM =
      Pattern.compile("(?i)SHA(?:2?-)?(1|256|512) *\\((.{1,255})\\) *= *([0-9a-f]{40,128})");

  private final @Nullable Path directory;
  private final Map<String, Slice> members;
  private final BuildProgress activity;
  private final Map<String, Checksum> manifest = new HashMap<>();

  private record Checksum(String algorithm, String hex) {}

  /// @param directory a real path, or null for only the members
  Folder(@Nullable Path directory, Map<String, Slice> members, BuildProgress activity) {
    this.directory = directory;
    this.members = members;
    this.activity = activity;
  }

  @Nullable Slice find(String name) throws IOException {
    var found = exactly(name);
    // An OVF's references are URIs, but not every exporter escapes them.
    return found != null || !name.matches("([^%]|%\\p{XDigit}{2})+")
        ? found
        : exactly(Descriptors.inside(URLDecoder.decode(name.replace("+", "%2B"), UTF_8)));
  }

  private @Nullable Slice exactly(String name) throws IOException {
    var file = directory == null ? null : directory.resolve(name).normalize();
    if (file == null || !Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
      return members.get(name);
    }
    if (!Files.isRegularFile(file) || !file.toRealPath().equals(file)) {
      throw new IllegalArgumentException(
          "it names \"%s\", which is a link or no regular file".formatted(name));
    }
    return Slice.of(name, file);
  }

  /// A file that has the checksum which the manifest gives for it.
  Slice verified(String name) throws IOException {
    var file = find(name);
    if (file == null) {
      throw new IllegalArgumentException(
          "it needs \"%s\" beside it, as a regular file".formatted(name));
    }
    verify(file);
    return file;
  }

  /// Reads the manifest that is named after a descriptor, if there is one.
  void readManifest(Slice descriptor) throws IOException {
    var file = exactly(descriptor.name().replaceFirst("(\\.[^.]*)?$", ".mf"));
    if (file == null) {
      return;
    }
    for (var line : Descriptors.text(file.document()).lines().map(String::strip).toList()) {
      var sum = CHECKSUM.matcher(line);
      if (sum.matches()) {
        manifest.put(sum.group(2), new Checksum("SHA-" + sum.group(1), sum.group(3)));
      } else if (!line.isEmpty()) {
        throw file.refusal(
            "the line \"%.200s\" is no SHA1, SHA256 or SHA512 checksum".formatted(line));
      }
    }
    verify(descriptor);
  }

  private void verify(Slice file) throws IOException {
    var expected = manifest.get(file.name());
    if (expected == null) {
      if (!manifest.isEmpty()) {
        activity.warn("the manifest has no checksum of " + file.name());
      }
      return;
    }
    try {
      var _ = NativeCrypto.useFor(file.size());
      var hash = MessageDigest.getInstance(expected.algorithm);
      var sink = new DigestOutputStream(OutputStream.nullOutputStream(), hash);
      Blob.copy(
          () -> activity.counting(file.name() + ": verifying", file.size(), file.open()), sink);
      if (!HexFormat.of().formatHex(hash.digest()).equalsIgnoreCase(expected.hex)) {
        throw file.refusal(
            "its checksum is not the manifest's: it is damaged, or was changed after the export");
      }
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError(e);
    }
  }
}
