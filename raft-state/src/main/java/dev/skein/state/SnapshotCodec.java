package dev.skein.state;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.ExtensionRegistryLite;
import com.google.protobuf.InvalidProtocolBufferException;
import dev.skein.common.crypto.Sha256;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Object;
import dev.skein.proto.v1.SnapshotHeader;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.security.DigestOutputStream;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/// Writes and reads a state as a stream: a [SnapshotHeader], then every object, each preceded by
/// its length, sorted so that equal states give equal bytes. Detects truncation and unknown
/// formats; the seal around the stream detects altered bytes.
public final class SnapshotCodec {
  /// The format written, and the newest one read.
  public static final int FORMAT = 1;

  private static final int BUFFER_BYTES = 64 << 10;

  private static final ExtensionRegistryLite EXTENSIONS = ExtensionRegistryLite.getEmptyRegistry();

  private SnapshotCodec() {}

  /// Writes the state. Leaves the stream open.
  public static void write(ClusterState state, OutputStream out) throws IOException {
    var coded = coded(out);
    var cluster = state.cluster();
    coded.writeMessageNoTag(
        SnapshotHeader.newBuilder()
            .setFormat(FORMAT)
            .setIndex(state.index())
            .setFeatureLevel(FeatureLevels.PROGRAM)
            .setClusterId(cluster == null ? "" : cluster.getId())
            .setObjectCount(Kinds.ALL.stream().mapToLong(kind -> state.objects(kind).size()).sum())
            .addAllReceipts(state.receipts().all())
            .setForgottenReceipt(state.receipts().forgotten())
            .build());
    writeObjects(state, coded);
    coded.flush();
  }

  /// Reads a state to the stream's end. Leaves the stream open.
  ///
  /// @throws SnapshotException when it is truncated, too long, of a newer format, or not a snapshot
  /// @throws NewerStateException when it contains features of a newer program
  /// @throws IOException when reading the stream fails
  public static ClusterState read(InputStream in) throws IOException {
    return read(in, true);
  }

  /// Checks a stream as [#read] does, but keeps only the cluster object in memory.
  static void check(InputStream in) throws IOException {
    var _ = read(in, false);
  }

  private static ClusterState read(InputStream in, boolean keepAll) throws IOException {
    var coded = CodedInputStream.newInstance(in, BUFFER_BYTES);
    try {
      var header = coded.readMessage(SnapshotHeader.parser(), EXTENSIONS);
      if (header.getFormat() < 1 || header.getFormat() > FORMAT) {
        throw new SnapshotException(
            "the snapshot has format %d, this version reads up to %d: run the version that wrote it"
                .formatted(header.getFormat(), FORMAT));
      }
      var editor = new StateEditor(ClusterState.empty(), header.getIndex());
      editor.load(Receipts.of(header));
      var canonical = new Interner();
      for (var i = 0L; i < header.getObjectCount(); i++) {
        coded.resetSizeCounter();
        var object = coded.readMessage(Object.parser(), EXTENSIONS);
        requireNone(FeatureLevels.objection(header.getFeatureLevel(), object));
        if (keepAll || object.hasCluster()) {
          editor.load(object, canonical);
        }
      }
      if (!coded.isAtEnd()) {
        throw new SnapshotException(
            "the snapshot goes on after the %d objects that its header announces"
                .formatted(header.getObjectCount()));
      }
      var state = editor.toState();
      requireNone(FeatureLevels.objection(state.cluster()));
      return state;
    } catch (InvalidProtocolBufferException malformed) {
      throw new SnapshotException(
          "the snapshot is truncated or damaged: " + malformed.getMessage());
    }
  }

  private static void requireNone(@Nullable String objection) throws NewerStateException {
    if (objection != null) {
      throw new NewerStateException(objection);
    }
  }

  /// The SHA-256 of a state's objects, in hexadecimal: two managers at the same index have the
  /// same. Walks the whole state.
  public static String digest(ClusterState state) {
    try {
      var sha256 = Sha256.create();
      var coded = coded(new DigestOutputStream(OutputStream.nullOutputStream(), sha256));
      writeObjects(state, coded);
      coded.flush();
      return HexFormat.of().formatHex(sha256.digest());
    } catch (IOException impossible) {
      throw new UncheckedIOException(impossible);
    }
  }

  private static CodedOutputStream coded(OutputStream out) {
    var coded = CodedOutputStream.newInstance(out, BUFFER_BYTES);
    // Write maps in key order: equal states must give equal bytes.
    coded.useDeterministicSerialization();
    return coded;
  }

  private static void writeObjects(ClusterState state, CodedOutputStream out) throws IOException {
    for (var kind : Kinds.ALL) {
      for (var object : state.table(kind).wrapped()) {
        out.writeMessageNoTag(object);
      }
    }
  }
}
