package dev.skein.manager.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.cron.CronException;
import dev.skein.manager.service.cron.CronSchedule;
import dev.skein.manager.volume.admission.VolumeBackupRules;
import dev.skein.manager.volume.state.RepositoryPasswords;
import dev.skein.proto.v1.BackupConfig;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.seal.Passphrase;
import dev.skein.state.seal.SealException;

/// Validates the settings of scheduled backups.
final class ClusterBackupRules {
  private static final int KEEP_MAX = 10_000;
  private static final int DIRECTORY_CHARACTERS = 1024;

  private ClusterBackupRules() {}

  static void check(ClusterState state, BackupConfig config) throws Rejection {
    var hasRepository = !config.getRepository().isEmpty();
    if (config.getSchedule().isEmpty()
        || (!hasRepository && (config.getDirectory().isEmpty() || config.getSecret().isEmpty()))) {
      throw invalid(
          "scheduled backups need --backup-schedule, --backup-dir and --backup-secret, or"
              + " --backup-schedule and --backup-repository");
    }
    try {
      var _ = CronSchedule.of(config.getSchedule(), "");
    } catch (CronException e) {
      throw invalid("%s", String.valueOf(e.getMessage()));
    }
    var keep = Integer.toUnsignedLong(config.getKeep());
    if (keep > KEEP_MAX) {
      throw invalid("can't keep %d backups: the limit is %d", keep, KEEP_MAX);
    }
    if (hasRepository) {
      if (!(config.getDirectory() + config.getSecret()).isEmpty()) {
        throw invalid("--backup-repository takes the place of --backup-dir and --backup-secret");
      }
      var repository = VolumeBackupRules.repository(state, config.getRepository());
      if (RepositoryPasswords.wouldExposeState(state, repository)) {
        throw Rejection.precondition("%s", RepositoryPasswords.refusal(repository));
      }
      return;
    }
    var directory = config.getDirectory();
    if (!directory.startsWith("/")
        || directory.length() > DIRECTORY_CHARACTERS
        || directory.chars().anyMatch(Character::isISOControl)) {
      throw invalid(
          "invalid backup directory '%s': give an absolute path of at most %d characters",
          directory, DIRECTORY_CHARACTERS);
    }
    var secret = state.byName(Kinds.SECRET, config.getSecret());
    if (secret == null) {
      throw invalid(
          "no secret is named '%s': create it with the backups' passphrase", config.getSecret());
    }
    checkPassphrase(secret.getSpec());
  }

  static void checkPassphrase(ConfigSpec secret) throws Rejection {
    try {
      var _ = new Passphrase(secret.getData().toByteArray());
    } catch (SealException e) {
      throw invalid(
          "secret %s can't seal backups: %s", secret.getName(), String.valueOf(e.getMessage()));
    }
  }
}
