package dev.skein.manager.volume.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.KindRules;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.mutation.SpecLimits;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.volume.state.RepositoryCredentials;
import dev.skein.manager.volume.state.RepositoryPasswords;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.volume.RepositoryCheck;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.regex.Pattern;

/// Validates changes to the repositories for backups of volumes.
public final class RepositoryAdmission implements KindRules<Repository> {
  private static final Pattern NAME = Pattern.compile("[a-zA-Z0-9][a-zA-Z0-9_.-]{0,63}");
  private static final int TRUST_CHARACTERS = 16 << 10;
  private static final int USERS_SHOWN = 10;

  @Override
  public Kind<Repository> kind() {
    return Kinds.REPOSITORY;
  }

  @Override
  public AdmissionResult create(ClusterState state, Repository asked, String id) throws Rejection {
    var repository =
        Repository.newBuilder().setId(id).setSpec(asked.getSpec()).setResticId(asked.getResticId());
    if (RepositoryPasswords.areProtected(state)) {
      repository.setKeyring(asked.getKeyring());
      repository.setKeyring(RepositoryPasswords.keyring(state, repository.build()));
    }
    check(state, repository.build());
    if (!NAME.matcher(asked.getSpec().getName()).matches()) {
      // The name is not quoted, because it may be a URL with a password.
      throw invalid(
          "invalid repository name: use 1 to 64 of a-z, A-Z, 0-9, '-', '_' and '.', with a letter"
              + " or digit first");
    }
    return AdmissionResult.of(id, ChangeSets.create(kind(), repository.build()));
  }

  /// The repository keeps its restic id, so a new URL must lead to the same backups.
  @Override
  public AdmissionResult update(ClusterState state, Mutation.UpdateObject update) throws Rejection {
    var stored = ObjectLookup.object(state, kind(), update.request().getRef());
    var asked = kind().in(update.request().getObject());
    var version = stored.getVersion();
    Mutation.requireVersion(asked.hasVersion(), asked.getVersion(), version.getIndex(), version);
    if (!asked.getSpec().getName().equals(stored.getSpec().getName())) {
      throw invalid("repository %s can't be renamed: add another one", stored.getSpec().getName());
    }
    var updated = stored.toBuilder().setSpec(asked.getSpec());
    if (stored.getResticId().isEmpty()) {
      updated.setResticId(asked.getResticId());
    }
    check(state, updated.build());
    var password = RepositoryPasswords.of(state, updated.build());
    if (RepositoryPasswords.areProtected(state)
        && !RepositoryPasswords.isSame(RepositoryPasswords.of(state, stored), password)) {
      var service = RepositoryPasswords.mountedBy(state, updated.build());
      if (service.isPresent()) {
        throw invalid(
            "service %s takes the secret %s to its nodes: use a password that no service has",
            service.get(), asked.getSpec().getPasswordSecret());
      }
      updated.setKeyring(RepositoryPasswords.changed(state, stored));
    }
    if (asked.hasKeyring()) {
      // The leader has just opened the repository.
      updated.setKeyring(asked.getKeyring());
    }
    return AdmissionResult.of(stored.getId(), ChangeSets.update(kind(), updated.build()));
  }

  @Override
  public AdmissionResult remove(ClusterState state, String ref) throws Rejection {
    var repository = ObjectLookup.object(state, kind(), ref);
    var name = repository.getSpec().getName();
    var users =
        state.services().values().stream()
            .filter(service -> !service.getPendingDelete())
            .map(Service::getSpec)
            .filter(spec -> spec.getVolumeBackup().getRepository().equalsIgnoreCase(name))
            .map(ServiceSpec::getName)
            .sorted()
            .limit(USERS_SHOWN)
            .toList();
    if (!users.isEmpty()) {
      throw invalid("repository %s is in use by the backups of %s", name, String.join(", ", users));
    }
    if (ObjectLookup.cluster(state).getSpec().getBackup().getRepository().equalsIgnoreCase(name)) {
      throw invalid(
          "repository %s is in use by the swarm's backups: see --backup-rm of \"skein swarm"
              + " update\"",
          name);
    }
    for (var job : VolumeJobs.unfinished(state)) {
      if (job.getBackup().getRepository().equalsIgnoreCase(name)) {
        throw invalid(
            "repository %s is in use by the job %s: wait for it, or cancel it", name, job.getId());
      }
    }
    var id = repository.getId();
    return AdmissionResult.of(id, ChangeSets.remove(kind(), id, repository.getVersion()));
  }

  private static void check(ClusterState state, Repository repository) throws Rejection {
    var spec = repository.getSpec();
    SpecLimits.checkLabels("repository", spec.getLabelsMap());
    if (spec.getTrust().length() > TRUST_CHARACTERS) {
      throw invalid("the host keys or the CA exceed the limit of %d characters", TRUST_CHARACTERS);
    }
    var seconds = spec.getCheckInterval().getSeconds();
    if (seconds < 0
        || seconds > Duration.ofDays(365).toSeconds()
        || spec.getCheckInterval().getNanos() != 0) {
      throw invalid("the time between checks must be whole seconds, and at most 365 days");
    }
    Rejection.validate(() -> RepositoryCheck.spec(spec));
    if (spec.getPasswordSecret().isEmpty()) {
      throw invalid("a repository needs a secret with its password: use --password-secret");
    }
    var access = RepositoryCredentials.of(state, repository);
    Rejection.validate(() -> RepositoryCheck.secrets(spec, access.getPassword(), access.getKeys()));
  }

  /// Refuses a service that would be the first to show workers the password of cluster backups.
  public static void checkSecrets(ClusterState state, ServiceSpec spec) throws Rejection {
    var name = state.clusterOrEmpty().getSpec().getBackup().getRepository();
    var repository = state.byName(Kinds.REPOSITORY, name);
    if (repository != null
        && RepositoryPasswords.mounts(state, spec, repository)
        && !RepositoryPasswords.isExposed(state, repository)) {
      throw invalid(
          "secret %s is the password of repository %s, and opens the cluster's backups: give"
              + " service %s a password of its own with \"restic key add\"",
          repository.getSpec().getPasswordSecret(), name, spec.getName());
    }
  }

  /// Checks the new version of a secret. Former versions are deleted, so another password would
  /// lock the cluster out of all its backups.
  public static void checkVersion(ClusterState state, ConfigSpec secret) throws Rejection {
    for (var repository : state.objects(Kinds.REPOSITORY).values()) {
      var spec = repository.getSpec();
      if (spec.getPasswordSecret().equalsIgnoreCase(secret.getName())) {
        throw invalid(
            "secret %s is the password of repository %s: add the new password with \"restic key"
                + " add\", create another secret, and run \"skein volume repository update"
                + " --password-secret\"",
            secret.getName(), spec.getName());
      }
      if (spec.getKeysSecret().equalsIgnoreCase(secret.getName())) {
        var password = RepositoryCredentials.of(state, repository).getPassword();
        Rejection.validate(
            "repository " + spec.getName(),
            () -> RepositoryCheck.secrets(spec, password, secret.getData()));
      }
    }
  }
}
