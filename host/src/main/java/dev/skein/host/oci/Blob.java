package dev.skein.host.oci;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.skein.common.crypto.Sha256;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.security.DigestOutputStream;
import java.util.HexFormat;

/// A manifest, an index, a configuration or a layer. Whoever stores a layer verifies its digest.
public record Blob(String mediaType, String digest, long size, Content content) {
  public static final String INDEX = "application/vnd.oci.image.index.v1+json";
  public static final String MANIFEST = "application/vnd.oci.image.manifest.v1+json";
  public static final String CONFIG = "application/vnd.oci.image.config.v1+json";
  public static final String LAYER = "application/vnd.oci.image.layer.v1.tar";

  static final int DOCUMENT_BYTES_MAX = 4 << 20;
  private static final int CHUNK_BYTES = 64 << 10;

  /// Bytes that can be read several times.
  @FunctionalInterface
  public interface Content {
    InputStream open() throws IOException;
  }

  /// A document in memory.
  public static Blob of(String mediaType, JsonElement json) {
    var bytes = json.toString().getBytes(UTF_8);
    return new Blob(
        mediaType,
        "sha256:" + Sha256.hex(bytes),
        bytes.length,
        () -> new ByteArrayInputStream(bytes));
  }

  /// Reads the content to find its digest and size.
  public static Blob hashed(String mediaType, Content content) throws IOException {
    var hash = Sha256.create();
    var size = copy(content, new DigestOutputStream(OutputStream.nullOutputStream(), hash));
    return new Blob(mediaType, "sha256:" + HexFormat.of().formatHex(hash.digest()), size, content);
  }

  /// Returns the number of bytes.
  public static long copy(Content content, OutputStream out) throws IOException {
    try (var in = content.open()) {
      var chunk = new byte[CHUNK_BYTES];
      var size = 0L;
      for (int length; (length = in.read(chunk)) >= 0; size += length) {
        out.write(chunk, 0, length);
      }
      return size;
    }
  }

  /// The digest without its algorithm.
  public String hex() {
    return digest.substring(digest.indexOf(':') + 1);
  }

  /// How other documents refer to this blob.
  public JsonObject descriptor() {
    var json = new JsonObject();
    json.addProperty("mediaType", mediaType);
    json.addProperty("digest", digest);
    json.addProperty("size", size);
    return json;
  }

  /// The document, verified.
  public JsonObject json() throws IOException {
    var bytes = document(digest, content);
    if (!Sha256.hex(bytes).equals(hex())) {
      throw new BadArchiveException("the content of " + digest + " does not match its digest");
    }
    if (!(parse(digest, bytes) instanceof JsonObject object)) {
      throw new BadArchiveException(digest + " is no JSON object");
    }
    return object;
  }

  static byte[] document(String name, Content content) throws IOException {
    try (var in = content.open()) {
      var bytes = in.readNBytes(DOCUMENT_BYTES_MAX + 1);
      if (bytes.length > DOCUMENT_BYTES_MAX) {
        throw new BadArchiveException(
            name + " is larger than " + (DOCUMENT_BYTES_MAX >> 20) + " MiB");
      }
      return bytes;
    }
  }

  static JsonElement parse(String name, byte[] bytes) throws BadArchiveException {
    try {
      return JsonParser.parseString(new String(bytes, UTF_8));
    } catch (JsonParseException _) {
      throw new BadArchiveException(name + " is not JSON");
    }
  }
}
