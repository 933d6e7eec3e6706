package dev.skein.state;

import com.google.protobuf.InvalidProtocolBufferException;
import dev.skein.common.time.Times;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.BackupInfo;
import dev.skein.state.seal.Passphrase;
import dev.skein.state.seal.SealException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.Objects;

/// A cluster's state as a backup holds it: a [BackupInfo], then a snapshot, both sealed by a
/// [Passphrase]. The methods stream, and block the calling thread.

public record ClusterBackup(BackupInfo info, ClusterState state) {
  /// The backup of an initialised cluster's state.
  public static ClusterBackup of(ClusterState state, Instant now) {
    var cluster = Objects.requireNonNull(state.cluster());
    var info =
        BackupInfo.newBuilder()
            .setClusterId(cluster.getId())
            .setCreatedAt(Times.timestamp(now))
            .setIndex(state.index())
            .setFeatureLevel(FeatureLevels.level(cluster))
            .setRootDigest(cluster.getRootCa().getDigest())
            .setNodes(state.nodes().size())
            .setServices(state.services().size())
            .setTasks(state.tasks().size())
            .setNetworks(state.objects(Kinds.NETWORK).size())
            .setConfigs(state.objects(Kinds.CONFIG).size())
            .setSecrets(state.objects(Kinds.SECRET).size());
    for (var node : state.nodes().values()) {
      if (node.hasManagerStatus()) {
        info.addManagers(node.getManagerStatus().getAddr());
      }
    }
    return new ClusterBackup(info.build(), state);
  }

  /// Writes this backup, and closes the stream if that succeeds.
  public void write(OutputStream out, Passphrase passphrase, SecureRandom random)
      throws IOException {
    var sealed = passphrase.seal(out, random);
    writeUnsealed(sealed);
    // Not after a failure: closing marks the backup as complete.
    sealed.close();
  }

  /// Writes this backup with its secrets in the clear, as 0.9.0 expects it in a repository.
  public void writeUnsealed(OutputStream out) throws IOException {
    info.writeDelimitedTo(out);
    SnapshotCodec.write(state, out);
  }

  /// Reads a backup to the stream's end.
  ///
  /// @throws IOException with a message for the user, if the passphrase is wrong or the backup is
  ///   truncated, altered or too new
  public static ClusterBackup read(InputStream in, Passphrase passphrase) throws IOException {
    return readUnsealed(passphrase.open(in));
  }

  /// Like [#read], for what [#writeUnsealed] has written.
  public static ClusterBackup readUnsealed(InputStream plain) throws IOException {
    try {
      return new ClusterBackup(readInfo(plain), SnapshotCodec.read(plain));
    } catch (SealException | SnapshotException | InvalidProtocolBufferException e) {
      throw damaged(e);
    }
  }

  /// Like [#read], but holds only one object in memory at a time.
  public static BackupInfo verify(InputStream in, Passphrase passphrase) throws IOException {
    var plain = passphrase.open(in);
    try {
      var info = readInfo(plain);
      SnapshotCodec.check(plain);
      return info;
    } catch (SealException | SnapshotException | InvalidProtocolBufferException e) {
      throw damaged(e);
    }
  }

  private static BackupInfo readInfo(InputStream plain) throws IOException {
    var info = BackupInfo.parseDelimitedFrom(plain);
    if (info == null) {
      throw new SnapshotException("it is empty");
    }
    if (info.getFeatureLevel() > FeatureLevels.PROGRAM) {
      throw new NewerStateException(
          "the backup has feature level %d, this program %d: update skein on this node"
              .formatted(info.getFeatureLevel(), FeatureLevels.PROGRAM));
    }
    return info;
  }

  private static IOException damaged(IOException cause) {
    return new IOException("the backup is unusable, take another: " + cause.getMessage(), cause);
  }
}
