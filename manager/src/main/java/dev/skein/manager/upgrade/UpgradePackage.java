package dev.skein.manager.upgrade;

import com.google.protobuf.ByteString;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.cluster.ReleaseInfo;
import dev.skein.proto.v1.PackageChunk;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The leader's copy of a package, from its upload until all nodes have it. Each node checks the
/// digest. Thread-safe.
final class UpgradePackage {
  private static final Logger LOG = LoggerFactory.getLogger(UpgradePackage.class);
  private static final int CHUNK_BYTES = 256 * 1024;

  private final Path file;
  private String digest = "";
  private long size;

  UpgradePackage(Path file) {
    this.file = file;
  }

  synchronized void append(PackageChunk chunk) throws Rejection {
    if (!chunk.getDigest().matches("[0-9a-f]{64}")) {
      throw Rejection.invalid("a package's digest is its SHA-256 in 64 hexadecimal digits");
    }
    if (chunk.getOffset() == 0) {
      delete();
      digest = chunk.getDigest();
    }
    require(chunk.getDigest());
    if (chunk.getOffset() != size) {
      throw Rejection.precondition(
          "the upload is at offset %d, not %d: is another one running?", size, chunk.getOffset());
    }
    if (size + chunk.getData().size() > ReleaseInfo.PACKAGE_BYTES_MAX) {
      delete();
      throw Rejection.exhausted("a package has at most %d bytes", ReleaseInfo.PACKAGE_BYTES_MAX);
    }
    try (var out =
        Files.newOutputStream(file, StandardOpenOption.CREATE, StandardOpenOption.APPEND)) {
      chunk.getData().writeTo(out);
      size += chunk.getData().size();
    } catch (IOException e) {
      delete();
      throw Rejection.precondition("the leader cannot store the package: %s", e);
    }
  }

  synchronized void require(String wanted) throws Rejection {
    if (digest.isEmpty() || !digest.equals(wanted)) {
      throw Rejection.precondition(
          "the leader does not have this package: the leader changed, or another upload began; try"
              + " again");
    }
  }

  synchronized PackageChunk read(PackageChunk wanted) throws Rejection {
    require(wanted.getDigest());
    try (var in = new RandomAccessFile(file.toFile(), "r")) {
      in.seek(wanted.getOffset());
      var data = new byte[Math.clamp(size - wanted.getOffset(), 0, CHUNK_BYTES)];
      in.readFully(data);
      return wanted.toBuilder().setData(ByteString.copyFrom(data)).build();
    } catch (IOException e) {
      throw Rejection.precondition("the leader cannot read the package: %s", e);
    }
  }

  synchronized void delete() {
    digest = "";
    size = 0;
    try {
      Files.deleteIfExists(file);
    } catch (IOException e) {
      LOG.warn("{} cannot be deleted", file, e);
    }
  }
}
