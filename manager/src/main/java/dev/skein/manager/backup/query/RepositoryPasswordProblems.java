package dev.skein.manager.backup.query;

import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.problem.state.Problems;
import dev.skein.manager.volume.state.RepositoryPasswords;
import dev.skein.model.cluster.ClusterCopy;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.Repository;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.Optional;

/// Finds the repositories in which a worker could open a cluster backup, or whose keys the leader
/// can't update. Pure.
public final class RepositoryPasswordProblems {
  private RepositoryPasswordProblems() {}

  public static List<Problem> of(Observation seen) {
    var state = seen.state();
    if (!RepositoryPasswords.areProtected(state) || ClusterCopy.is(state.cluster())) {
      return List.of();
    }
    return state.objects(Kinds.REPOSITORY).values().stream()
        .flatMap(repository -> of(state, repository).stream())
        .toList();
  }

  private static Optional<Problem> of(ClusterState state, Repository repository) {
    var name = repository.getSpec().getName();
    var keyring = repository.getKeyring();
    var isScheduled = RepositoryPasswords.isScheduled(state, repository);
    var remedy = RepositoryPasswords.remedy(repository);
    if (keyring.hasFailedAt()) {
      return problem(
          name,
          "The leader can't %s repository %s: %s."
              .formatted(
                  keyring.getResealing()
                      ? "re-encrypt the cluster backups in"
                      : "update the keys of",
                  name,
                  keyring.getError()),
          ("Every manager needs restic and access to the repository. Test that with \"skein volume"
                  + " repository update %s\". The leader retries every minute.")
              .formatted(name));
    } else if (keyring.getResealing()) {
      return problem(
          name,
          "The leader is re-encrypting the cluster backups in repository %s with the new password."
              .formatted(name),
          "Keep the previous password until \"skein alert ls\" no longer lists this problem.");
    } else if (isScheduled && RepositoryPasswords.isExposed(state, repository)) {
      return problem(
          name,
          "Workers have seen the password of repository %s. It opens the cluster backups there, with all secrets. They accumulate, because --backup-keep deletes none of them."
              .formatted(name),
          remedy);
    } else if (keyring.getExposedSnapshots() > 0) {
      return problem(
          name,
          "Workers can open %d of the cluster backups in repository %s, with all secrets."
              .formatted(keyring.getExposedSnapshots(), name),
          remedy);
    } else if (isScheduled
        && RepositoryPasswords.passphrase(RepositoryPasswords.of(state, repository)).isShort()) {
      return problem(
          name,
          "The password of repository %s has fewer than 12 characters, so a worker could guess it and open the cluster backups."
              .formatted(name),
          remedy);
    }
    return Optional.empty();
  }

  private static Optional<Problem> problem(String name, String cause, String repair) {
    var type = ProblemType.PROBLEM_TYPE_REPOSITORY_PASSWORD;
    return Optional.of(Problems.degraded(type, "repository", name, cause, repair).build());
  }
}
