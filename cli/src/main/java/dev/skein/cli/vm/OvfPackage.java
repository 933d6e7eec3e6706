package dev.skein.cli.vm;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.cli.image.BuildProgress;
import dev.skein.cli.image.NativeCrypto;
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
final class OvfPackage {
  private static final Pattern CHECKSUM =
      Pattern.compile("(?i)SHA(?:2?-)?(1|256|512) *\\((.{1,255})\\) *= *([0-9a-f]{40,128})");

  private final @Nullable Path directory;
  private final Map<String, FileSlice> members;
  private final BuildProgress activity;
  private final Map<String, Checksum> manifest = new HashMap<>();

  private record Checksum(String algorithm, String hex) {}

  /// @param directory a real path, or null for only the members
  OvfPackage(@Nullable Path directory, Map<String, FileSlice> members, BuildProgress activity) {
    this.directory = directory;
    this.members = members;
    this.activity = activity;
  }

  @Nullable FileSlice find(String name) throws IOException {
    var found = exactly(name);
    // An OVF's references are URIs, but not every exporter escapes them.
    return found != null || !name.matches("([^%]|%\\p{XDigit}{2})+")
        ? found
        : exactly(DescriptorParser.inside(URLDecoder.decode(name.replace("+", "%2B"), UTF_8)));
  }

  private @Nullable FileSlice exactly(String name) throws IOException {
    var file = directory == null ? null : directory.resolve(name).normalize();
    if (file == null || !Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
      return members.get(name);
    }
    if (!Files.isRegularFile(file) || !file.toRealPath().equals(file)) {
      throw new IllegalArgumentException(
          "it names \"%s\", which is a link or no regular file".formatted(name));
    }
    return FileSlice.of(name, file);
  }

  /// A file that has the checksum which the manifest gives for it.
  FileSlice verified(String name) throws IOException {
    var file = find(name);
    if (file == null) {
      throw new IllegalArgumentException(
          "it needs \"%s\" beside it, as a regular file".formatted(name));
    }
    verify(file);
    return file;
  }

  /// Reads the manifest that is named after a descriptor, if there is one.
  void readManifest(FileSlice descriptor) throws IOException {
    var file = exactly(descriptor.name().replaceFirst("(\\.[^.]*)?$", ".mf"));
    if (file == null) {
      return;
    }
    for (var line : DescriptorParser.text(file.document()).lines().map(String::strip).toList()) {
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

  private void verify(FileSlice file) throws IOException {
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
