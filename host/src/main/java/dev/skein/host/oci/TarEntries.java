package dev.skein.host.oci;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.apache.commons.compress.archivers.zip.ZipEncodingHelper;
import org.jspecify.annotations.Nullable;

/// Walks through a tar archive. It reads only the headers, and bounds their number and size, which
/// the library's readers don't. It also keeps binary attributes, which those decode as UTF-8.
public final class TarEntries {
  static final int BLOCK = 512;
  private static final int EXTENSION_BYTES_MAX = 64 << 10;
  private static final int SPARSE_CONTINUES_AT = 504;
  private static final String SPARSE_NAME = "GNU.sparse.name";

  private final SpoolFile tar;
  private final int headersMax;
  private long offset;
  private int headers;

  /// An entry with its extensions applied.
  ///
  /// @param records PAX records, with a character for each byte
  public record Entry(
      TarArchiveEntry header, Map<String, String> records, long start, long offset, long size) {

    /// Its path, without `./` at the beginning.
    public String name() {
      return undotted(text(records.containsKey(SPARSE_NAME) ? SPARSE_NAME : "path"));
    }

    String link() {
      return text("linkpath");
    }

    private String text(String key) {
      return new String(records.getOrDefault(key, "").getBytes(ISO_8859_1), UTF_8);
    }

    /// Whether it is a regular file whose bytes are at [#offset], which those of a sparse file
    /// aren't.
    public boolean isPlain() {
      return hasData(header) && !header.isOldGNUSparse() && !records.containsKey(SPARSE_NAME);
    }
  }

  public TarEntries(SpoolFile tar, int headersMax) {
    this.tar = tar;
    this.headersMax = headersMax;
  }

  /// Null at the archive's end.
  public @Nullable Entry next() throws IOException {
    var records = new LinkedHashMap<String, String>();
    while (offset < tar.size()) {
      var start = offset;
      var header = header(tar, start);
      if (header == null) {
        break;
      }
      if (headers++ == headersMax) {
        throw new BadArchiveException("it has more than " + headersMax + " entries");
      }
      var data = start + BLOCK;
      for (var more = header.isOldGNUSparse() && header.isExtended(); more; data += BLOCK) {
        more = text(data, BLOCK).charAt(SPARSE_CONTINUES_AT) != 0;
      }
      var longSize = records.getOrDefault("size", "");
      var size = longSize.matches("[0-9]{1,18}") ? Long.parseLong(longSize) : header.getSize();
      size = hasData(header) ? size : 0;
      if (size > tar.size() - data) {
        throw new BadArchiveException("it is cut off within " + header.getName());
      }
      offset = data + size + padding(size);
      if (header.isPaxHeader()) {
        records.clear();
        parse(text(data, size), records);
      } else if (header.isGNULongNameEntry() || header.isGNULongLinkEntry()) {
        records.put(
            header.isGNULongNameEntry() ? "path" : "linkpath", text(data, size).split("\0", 2)[0]);
      } else if (!header.isGlobalPaxHeader()) {
        records.putIfAbsent("path", header.getName());
        if (!header.getLinkName().isEmpty()) {
          records.putIfAbsent("linkpath", header.getLinkName());
        }
        return new Entry(header, records, start, data, size);
      }
    }
    return null;
  }

  private static boolean hasData(TarArchiveEntry header) {
    return header.getLinkFlag() < TarConstants.LF_LINK
        || header.getLinkFlag() > TarConstants.LF_FIFO;
  }

  /// Null at the archive's end.
  static @Nullable TarArchiveEntry header(SpoolFile tar, long offset) throws IOException {
    var bytes = Blob.document("a header", tar.part(offset, Math.min(BLOCK, tar.size() - offset)));
    if (Arrays.equals(bytes, new byte[BLOCK])) {
      return null;
    }
    var entry = parsed(bytes);
    if (entry == null) {
      throw new BadArchiveException(
          offset == 0 ? "it is no tar file" : "it is damaged or cut off at byte " + offset);
    }
    return entry;
  }

  /// Whether a file's first 512 bytes are those of a tar archive with entries.
  public static boolean beginWith(byte[] block) {
    return !Arrays.equals(block, new byte[BLOCK]) && parsed(block) != null;
  }

  private static @Nullable TarArchiveEntry parsed(byte[] block) {
    try {
      var latin = ZipEncodingHelper.getZipEncoding(ISO_8859_1);
      var entry = block.length == BLOCK ? new TarArchiveEntry(block, latin) : null;
      return entry != null && entry.isCheckSumOK() ? entry : null;
    } catch (IllegalArgumentException | IOException | UncheckedIOException _) {
      return null;
    }
  }

  private String text(long at, long size) throws IOException {
    if (size > EXTENSION_BYTES_MAX) {
      throw new BadArchiveException("a header is larger than " + EXTENSION_BYTES_MAX + " bytes");
    }
    return new String(Blob.document("a header", tar.part(at, size)), ISO_8859_1);
  }

  /// Each record is `LENGTH KEY=VALUE\n`.
  private void parse(String text, Map<String, String> records) throws BadArchiveException {
    for (int at = 0, end; at < text.length(); at = end) {
      var space = text.indexOf(' ', at);
      var length = text.substring(at, Math.max(at, space));
      var equals = text.indexOf('=', at);
      end = length.matches("[0-9]{1,6}") ? at + Integer.parseInt(length) : -1;
      if (end > text.length() || equals < space || equals >= end - 1) {
        throw new BadArchiveException("a header before byte " + offset + " is damaged");
      }
      records.put(text.substring(space + 1, equals), text.substring(equals + 1, end - 1));
    }
  }

  /// Writes an archive of the remaining entries below a directory. Only their paths change.
  ///
  /// @param directory in ASCII, with a slash at its end
  public void copyBelow(String directory, OutputStream out) throws IOException {
    for (Entry entry; (entry = next()) != null; ) {
      if (!(entry.name() + "/").startsWith(directory)) {
        continue;
      }
      var records = new StringBuilder();
      for (var record : entry.records.entrySet()) {
        var key = record.getKey();
        var value = record.getValue();
        var isHardLink = key.equals("linkpath") && entry.header.isLink();
        if (isHardLink && !undotted(value).startsWith(directory)) {
          throw new BadArchiveException(entry.name() + " is a link to a file outside " + directory);
        }
        if (isHardLink || List.of("path", SPARSE_NAME).contains(key)) {
          value = "./" + undotted(value).replaceFirst("^\\Q" + directory + "\\E?", "");
        }
        var rest = key.length() + value.length() + " =\n".length();
        var length = rest + Integer.toString(rest + Integer.toString(rest).length()).length();
        records.append(length).append(' ').append(key).append('=').append(value).append('\n');
      }
      var type = TarConstants.LF_PAX_EXTENDED_HEADER_LC;
      out.write(ArchiveWriter.header("PaxHeader", type, 0, records.length()));
      out.write(records.toString().getBytes(ISO_8859_1));
      out.write(new byte[padding(records.length())]);
      Blob.copy(tar.part(entry.start, entry.offset + entry.size - entry.start), out);
      out.write(new byte[padding(entry.size)]);
    }
    out.write(new byte[2 * BLOCK]);
  }

  private static String undotted(String path) {
    return path.startsWith("./") ? path.substring(2) : path;
  }

  static int padding(long size) {
    return Math.floorMod(-size, BLOCK);
  }
}
