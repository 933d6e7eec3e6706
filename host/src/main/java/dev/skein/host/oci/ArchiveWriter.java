package dev.skein.host.oci;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.skein.model.image.ImageName;
import java.io.BufferedOutputStream;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.SequenceInputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;
import org.apache.commons.compress.archivers.zip.ZipEncodingHelper;

/// Writes tar files whose bytes follow from their entries alone: all have one time.
public final class ArchiveWriter {
  /// Not 0, which web servers and Python take for an unknown time. Zip files begin in 1980.
  private static final FileTime TIME = FileTime.fromMillis(946_684_800_000L);

  private static final int BUFFER_BYTES = 64 << 10;

  private final BufferedOutputStream out;
  private final TarArchiveOutputStream tar;
  private int uid;
  private int gid;

  /// Leaves the stream open.
  public ArchiveWriter(OutputStream stream) {
    out = new BufferedOutputStream(stream, BUFFER_BYTES);
    tar = new TarArchiveOutputStream(out, "UTF-8");
    tar.setLongFileMode(TarArchiveOutputStream.LONGFILE_POSIX);
    tar.setBigNumberMode(TarArchiveOutputStream.BIGNUMBER_POSIX);
  }

  /// Sets the owner of the entries that follow. It is root at first.
  public void ownedBy(int uid, int gid) {
    this.uid = uid;
    this.gid = gid;
  }

  public void directory(String name, int mode) throws IOException {
    tar.putArchiveEntry(owned(entry(name + "/", TarConstants.LF_DIR, mode)));
    tar.closeArchiveEntry();
  }

  public void link(String name, String target) throws IOException {
    var entry = owned(entry(name, TarConstants.LF_SYMLINK, 0777));
    entry.setLinkName(target);
    tar.putArchiveEntry(entry);
    tar.closeArchiveEntry();
  }

  /// Fails if the content has another size.
  public void file(String name, int mode, long size, Blob.Content content) throws IOException {
    var entry = owned(entry(name, TarConstants.LF_NORMAL, mode));
    entry.setSize(size);
    tar.putArchiveEntry(entry);
    Blob.copy(content, tar);
    tar.closeArchiveEntry();
  }

  public void finish() throws IOException {
    tar.finish();
    out.flush();
  }

  private TarArchiveEntry owned(TarArchiveEntry entry) {
    entry.setIds(uid, gid);
    return entry;
  }

  private static TarArchiveEntry entry(String name, byte type, int mode) {
    var entry = new TarArchiveEntry(name, type);
    entry.setMode(mode);
    entry.setModTime(TIME);
    return entry;
  }

  /// An archive of a directory with one file, which is read where it is.
  ///
  /// @param path `DIRECTORY/NAME`, in fewer than 100 characters of ASCII
  /// @param owner the number of their user and group
  public static Blob.Content around(Path file, String path, int owner) throws IOException {
    var size = Files.size(file);
    var head = new ByteArrayOutputStream();
    head.write(header(path.substring(0, path.indexOf('/') + 1), TarConstants.LF_DIR, owner, 0));
    head.write(header(path, TarConstants.LF_NORMAL, owner, size));
    var tail = new byte[TarEntries.padding(size) + 2 * TarEntries.BLOCK];
    return () ->
        new SequenceInputStream(
            Collections.enumeration(
                List.of(
                    new ByteArrayInputStream(head.toByteArray()),
                    Files.newInputStream(file),
                    new ByteArrayInputStream(tail))));
  }

  /// Returns an entry's header. A size of 8 GiB or more is written in binary, as GNU tar does.
  public static byte[] header(String name, byte type, int owner, long size) throws IOException {
    var entry = entry(name, type, type == TarConstants.LF_DIR ? 0755 : 0444);
    entry.setIds(owner, owner);
    entry.setSize(size);
    var block = new byte[TarEntries.BLOCK];
    entry.writeEntryHeader(block, ZipEncodingHelper.getZipEncoding("UTF-8"), true);
    return block;
  }

  /// Writes an OCI layout, with the `manifest.json` that Docker before version 25 reads.
  ///
  /// @param architecture the one for `manifest.json`, if an image has several
  public static void write(List<PackedImage> images, String architecture, OutputStream stream)
      throws IOException {
    var index = new JsonArray();
    var saved = new JsonArray();
    var files = new LinkedHashMap<String, Blob>();
    for (var image : images) {
      if (image.tags().isEmpty()) {
        index.add(image.top().descriptor());
      }
      image.tags().forEach(tag -> index.add(named(image.top(), ImageName.parse(tag))));
      saved.add(saved(image, architecture));
      image.blobs().forEach(blob -> files.put(path(blob), blob));
    }
    var layout = new JsonObject();
    layout.addProperty("imageLayoutVersion", "1.0.0");
    files.put("oci-layout", Blob.of("", layout));
    files.put("index.json", PackedImage.index(index));
    files.put("manifest.json", Blob.of("", saved));

    var writer = new ArchiveWriter(stream);
    writer.directory("blobs", 0755);
    writer.directory("blobs/sha256", 0755);
    for (var file : files.entrySet()) {
      writer.file(file.getKey(), 0644, file.getValue().size(), file.getValue().content());
    }
    writer.finish();
  }

  private static String path(Blob blob) {
    return "blobs/sha256/" + blob.hex();
  }

  private static JsonObject named(Blob top, ImageName name) {
    var annotations = new JsonObject();
    annotations.addProperty("io.containerd.image.name", name.toString());
    annotations.addProperty("org.opencontainers.image.ref.name", name.toString());
    var entry = top.descriptor();
    entry.add("annotations", annotations);
    return entry;
  }

  private static JsonObject saved(PackedImage image, String architecture) throws IOException {
    var manifest = image.manifests().getFirst();
    for (var other : image.manifests().reversed()) {
      if (JsonFields.text(other.config().json(), "architecture").equals(architecture)) {
        manifest = other;
      }
    }
    var tags = new JsonArray();
    image.tags().forEach(tags::add);
    var layers = new JsonArray();
    manifest.layers().forEach(layer -> layers.add(path(layer)));
    var entry = new JsonObject();
    entry.addProperty("Config", path(manifest.config()));
    entry.add("RepoTags", tags);
    entry.add("Layers", layers);
    return entry;
  }
}
