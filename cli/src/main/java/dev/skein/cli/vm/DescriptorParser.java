package dev.skein.cli.vm;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.common.file.TextFile;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/// Reads the text of descriptors, the paths in them, and VMware's descriptor of a disk. Pure.
/// Refusals are [IllegalArgumentException]s.
public final class DescriptorParser {
  static final int BYTES_MAX = 4 << 20;
  static final String CHILD =
      "it holds only the changes to another disk (a snapshot, a differencing disk or a backing"
          + " file): merge or clone it into one disk first";
  static final String ENCRYPTED = "it is encrypted: decrypt it first";

  private static final int EXTENTS_MAX = 1000;
  private static final Pattern EXTENT =
      Pattern.compile(
          "(?:RW|RDONLY)\\s++([0-9]{1,12})\\s++(\\w++)\\s++\"([^\"]++)\"(?:\\s++([0-9]{1,12}))?");
  private static final Pattern PARENT =
      Pattern.compile("(?i)parentFileNameHint *+= *+\"[^\"]|parentCID *+= *+\"?+(?!ffffffff)");

  private DescriptorParser() {}

  /// A part of a vmdk disk. Its length and the offset in its file are in sectors.
  public record Extent(String path, boolean isSparse, long sectors, long offset) {}

  /// Decodes by the bytes, as exporters declare encodings that they don't use.
  static String text(byte[] marked) {
    var bytes = TextFile.unmarked(marked);
    if (bytes.length > 1 && (bytes[0] == 0) != (bytes[1] == 0)) {
      return new String(bytes, bytes[0] == 0 ? UTF_16BE : UTF_16LE).trim();
    }
    var text = new String(bytes, UTF_8);
    return (text.indexOf(0xFFFD) < 0 ? text : new String(bytes, ISO_8859_1)).trim();
  }

  /// A path that stays below the descriptor's directory.
  static String inside(String path) {
    var plain = path.startsWith("./") ? path.substring(2) : path;
    var parts = List.of(plain.split("/", -1));
    if (plain.length() > 255
        || parts.contains("")
        || parts.contains("..")
        || plain.chars().anyMatch(c -> c < ' ' || c == ':' || c == '\\')) {
      throw new IllegalArgumentException(
          "it names \"%.300s\", which is no file in its own directory".formatted(path));
    }
    return plain;
  }

  /// Refuses the descriptor of a vmdk disk that needs a parent or a key.
  static void requireWhole(String text) {
    if (PARENT.matcher(text).find()) {
      throw new IllegalArgumentException(CHILD);
    }
    if (text.contains("encryption.keySafe")) {
      throw new IllegalArgumentException(ENCRYPTED);
    }
  }

  /// The extents of a vmdk descriptor, in their order.
  public static List<Extent> extents(byte[] descriptor) {
    var text = text(descriptor);
    requireWhole(text);
    var extents = new ArrayList<Extent>();
    for (var line : text.lines().map(String::trim).toList()) {
      var extent = EXTENT.matcher(line);
      if (extent.matches() && extent.group(2).matches("FLAT|VMFS|SPARSE")) {
        extents.add(
            new Extent(
                inside(extent.group(3)),
                extent.group(2).equals("SPARSE"),
                Long.parseLong(extent.group(1)),
                extent.group(4) == null ? 0 : Long.parseLong(extent.group(4))));
      } else if (!line.isEmpty() && !line.matches("(?s)#.*|[\\w.-]++\\s*+=.*")) {
        throw new IllegalArgumentException(
            "the line '%.300s' is no setting, and no flat or sparse extent".formatted(line));
      }
    }
    if (extents.isEmpty() || extents.size() > EXTENTS_MAX) {
      throw new IllegalArgumentException(
          "it has %d extents, not 1 to %d".formatted(extents.size(), EXTENTS_MAX));
    }
    return extents;
  }
}
