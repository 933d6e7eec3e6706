package dev.skein.manager.backup;

import com.google.protobuf.ByteString;
import dev.skein.common.time.Times;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.admission.VolumeBackupRules;
import dev.skein.manager.volume.state.RepositoryCredentials;
import dev.skein.manager.volume.state.RepositoryPasswords;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.RepositoryAccess;
import dev.skein.state.ChangeOutcome;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterBackup;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/// Changes the state of a backup in a repository. Does no I/O.
public final class BackupStateEditor {
  private BackupStateEditor() {}

  /// Returns the backup with the changes applied.
  public static ClusterBackup changed(ClusterBackup backup, List<Change> changes)
      throws IOException {
    if (changes.isEmpty()) {
      return backup;
    }
    var set = ChangeSets.of(Times.instant(backup.info().getCreatedAt()), changes);
    var applied = backup.state().apply(backup.state().index() + 1, List.of(set));
    if (applied.outcomes().getFirst() instanceof ChangeOutcome.Conflict(var reason)) {
      throw new IOException("the backup's state is inconsistent: " + reason);
    }
    return new ClusterBackup(backup.info(), applied.state());
  }

  /// Returns the backup with the repository access that has just worked. The repository may have
  /// moved or changed its keys since the backup, and the volumes must be restored from it.
  ///
  /// @param found has the repository's name in the backup, and its restic id
  public static ClusterBackup reaching(ClusterBackup backup, RepositoryAccess found, IdSource ids)
      throws IOException, Rejection {
    var given = found.getRepository();
    var stored = RepositoryCredentials.of(backup.state(), given.getSpec().getName());
    var before = VolumeBackupRules.repository(backup.state(), given.getSpec().getName());
    var repository = before.toBuilder().setResticId(given.getResticId());
    var spec = repository.getSpecBuilder();
    spec.setUrl(given.getSpec().getUrl()).setTrust(given.getSpec().getTrust());
    var changes = new ArrayList<Change>();
    if (!RepositoryPasswords.isSame(stored.getPassword(), found.getPassword())) {
      repository.setKeyring(RepositoryPasswords.withoutKeys(backup.state(), before));
      spec.setPasswordSecret(secret("password", found.getPassword(), ids, changes));
    }
    if (found.getKeys().isEmpty()) {
      spec.clearKeysSecret();
    } else if (!stored.getKeys().equals(found.getKeys())) {
      spec.setKeysSecret(secret("keys", found.getKeys(), ids, changes));
    }
    changes.add(ChangeSets.update(Kinds.REPOSITORY, repository.build()));
    return changed(backup, changes);
  }

  /// Adds a new secret, because services may use the former secret, and returns its name.
  private static String secret(String use, ByteString data, IdSource ids, List<Change> changes) {
    var secret = Config.newBuilder().setId(ids.next());
    var name = "repository-%s-%.8s".formatted(use, secret.getId());
    secret.getSpecBuilder().setName(name).setData(data);
    changes.add(ChangeSets.create(Kinds.SECRET, secret.build()));
    return name;
  }
}
