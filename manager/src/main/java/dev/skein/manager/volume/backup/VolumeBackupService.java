package dev.skein.manager.volume.backup;

import dev.skein.manager.access.owner.SnapshotOwners;
import dev.skein.manager.access.write.VolumeRights;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.node.NodeNames;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.volume.admission.OmittedMounts;
import dev.skein.manager.volume.admission.VolumeBackupRules;
import dev.skein.manager.volume.plan.VolumeBackupPlanner;
import dev.skein.manager.volume.plan.VolumeJobRules;
import dev.skein.manager.volume.remote.RemoteRepository;
import dev.skein.manager.volume.service.VolumeFinder;
import dev.skein.manager.volume.service.VolumeJobViews;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.manager.volume.state.RepositoryCredentials;
import dev.skein.manager.volume.state.RepositoryPasswords;
import dev.skein.manager.volume.state.VolumeBackupStates;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.model.access.Principals;
import dev.skein.model.cluster.ClusterCopy;
import dev.skein.model.review.Consent;
import dev.skein.proto.v1.BackupConsistency;
import dev.skein.proto.v1.BackupVolumeRequest;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.ForgetSnapshotRequest;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.RestoreVolumeRequest;
import dev.skein.proto.v1.SaveRepositoryRequest;
import dev.skein.proto.v1.SavedRepository;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.SnapshotList;
import dev.skein.proto.v1.SnapshotQuery;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.VolumeBackupsGrpc;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobList;
import dev.skein.proto.v1.VolumeQuestion;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;

/// Saves repositories, lists their snapshots, and begins backups and restores. Only the leader can
/// serve it. Each call blocks its own virtual thread.
public final class VolumeBackupService extends VolumeBackupsGrpc.VolumeBackupsImplBase {
  private static final Duration INVENTORY_PATIENCE = Duration.ofSeconds(5);
  private static final Duration FORGET_PATIENCE = Duration.ofMinutes(3);

  private final ClusterStore store;
  private final MutationExecutor mutations;
  private final VolumeQueries questions;
  private final RepositoryKeys keys;
  private final RemoteRepository visits;
  private final RepositoryChecker checker;
  private final IdSource ids;
  private final InstantSource clock;

  /// @param nodeId this manager's
  public VolumeBackupService(
      ClusterStore store,
      MutationExecutor mutations,
      VolumeQueries questions,
      RepositoryKeys keys,
      String nodeId,
      IdSource ids,
      InstantSource clock) {
    this.store = store;
    this.mutations = mutations;
    this.questions = questions;
    this.keys = keys;
    this.visits = new RemoteRepository(questions, nodeId);
    this.checker = new RepositoryChecker(store, questions, nodeId, clock);
    this.ids = ids;
    this.clock = clock;
  }

  @Override
  public void saveRepository(
      SaveRepositoryRequest request, StreamObserver<SavedRepository> caller) {
    UnaryResponse.to(caller, () -> save(request));
  }

  SavedRepository save(SaveRepositoryRequest request) throws StatusException, InterruptedException {
    var state = readAsAdmin();
    var asked = Repository.newBuilder().setSpec(request.getSpec());
    if (request.hasVersion()) {
      asked.setVersion(request.getVersion());
    }
    // Nothing is created at the URL of a repository that would be refused.
    var change = mutations.dryRun(state, saving(request.getRef(), asked)).changes().getFirst();
    var repository = (change.hasCreate() ? change.getCreate() : change.getUpdate()).getRepository();
    var stored = state.objects(Kinds.REPOSITORY).get(repository.getId());
    var mayBeLocal =
        RemoteRepository.isDirectory(repository)
            && (stored == null || !stored.getSpec().getUrl().equals(repository.getSpec().getUrl()));
    if (!request.getUnchecked()) {
      if (RepositoryPasswords.areProtected(state) && !ClusterCopy.is(state.cluster())) {
        var opened = addWorkerKey(state, repository);
        asked.setResticId(opened.getResticId());
        asked.setKeyring(opened.getKeyring());
      } else {
        asked.setResticId(visits.open(state, repository));
      }
      if (mayBeLocal) {
        var opened = repository.toBuilder().setResticId(asked.getResticId());
        if (asked.hasKeyring()) {
          opened.setKeyring(asked.getKeyring());
        }
        mayBeLocal = !visits.requireShared(state, opened.build());
      }
    }
    var done = mutations.commit(saving(request.getRef(), asked));
    var saved = SavedRepository.newBuilder().setId(done.admitted().id()).setIndex(done.index());
    if (mayBeLocal) {
      saved.addWarnings(
          "a directory must be a file system that all nodes share, such as NFS. On a node's own"
              + " disk, other nodes can't use it, and the backups are lost with that node");
    }
    if (repository.getKeyring().getResealing()) {
      saved.addWarnings(
          "the leader now re-encrypts this cluster's backups with the new password. Keep the"
              + " previous password until \"skein alert ls\" no longer lists repository-password");
    }
    return saved.build();
  }

  private Repository addWorkerKey(ClusterState state, Repository repository)
      throws Rejection, InterruptedException {
    try {
      return keys.addWorkerKey(state, repository, true);
    } catch (IOException e) {
      var stored = state.objects(Kinds.REPOSITORY).get(repository.getId());
      var secret = repository.getSpec().getPasswordSecret();
      var isNew = stored != null && !stored.getSpec().getPasswordSecret().equals(secret);
      throw Rejection.precondition(
          "repository %s can't be opened: node %s: %s%s",
          repository.getSpec().getName(),
          NodeNames.ofId(state, visits.self()),
          String.valueOf(e.getMessage()),
          isNew ? ". To change the password, first add the new one with \"restic key add\"" : "");
    }
  }

  private Mutation saving(String ref, Repository.Builder repository) {
    var object = Kinds.REPOSITORY.wrap(repository.build());
    return ref.isEmpty()
        ? new Mutation.CreateObject(
            CreateObjectRequest.newBuilder().setObject(object).build(), ids.next())
        : new Mutation.UpdateObject(
            UpdateObjectRequest.newBuilder().setRef(ref).setObject(object).build(),
            "",
            clock.instant());
  }

  @Override
  public void listSnapshots(SnapshotQuery query, StreamObserver<SnapshotList> caller) {
    var names = query.getName().isEmpty() ? List.<String>of() : List.of(query.getName());
    UnaryResponse.to(
        caller,
        () -> {
          var rights = readAsDeployer();
          var found = listReadable(rights, query.getRepository(), names);
          if (rights.isLimited()) {
            return found;
          }
          var orphaned = OrphanedBackups.byVolume(store.state(), found.getSnapshotsList());
          return found.toBuilder().addAllOrphaned(orphaned).build();
        });
  }

  /// Lists the snapshots that the user may read. A deployer doesn't get restic's errors, which may
  /// quote the repository's address and account.
  private SnapshotList listReadable(VolumeRights rights, String repository, List<String> volumes)
      throws Rejection, InterruptedException {
    var state = rights.state();
    if (!rights.isLimited()) {
      return visits.list(state, repository, volumes);
    }
    var unreadable =
        "a repository can't be opened: an admin sees why with \"skein volume snapshots\"";
    SnapshotList found;
    try {
      found = visits.list(state, repository, volumes);
    } catch (Rejection failed) {
      throw failed.code() == Status.Code.FAILED_PRECONDITION
          ? Rejection.precondition("%s", unreadable)
          : failed;
    }
    var shown = SnapshotList.newBuilder();
    if (found.getWarningsCount() > 0) {
      shown.addWarnings(unreadable);
    }
    found.getSnapshotsList().stream()
        .filter(snapshot -> SnapshotOwners.mayRead(state, rights.user(), snapshot))
        .forEach(shown::addSnapshots);
    return shown.build();
  }

  @Override
  public void checkRepository(SnapshotQuery query, StreamObserver<Repository> caller) {
    UnaryResponse.to(
        caller,
        () -> {
          var state = readAsAdmin();
          var checked = checker.check(VolumeBackupRules.repository(state, query.getRepository()));
          return checked.toBuilder().clearKeyring().build();
        });
  }

  @Override
  public void forgetSnapshot(ForgetSnapshotRequest request, StreamObserver<VolumeSnapshot> caller) {
    UnaryResponse.to(
        caller,
        () -> {
          var state = readAsAdmin();
          if (request.getSnapshot().length() < 8) {
            throw Rejection.invalid("give at least 8 characters of the snapshot's id");
          }
          var found = visits.list(state, request.getRepository(), List.of(request.getName()));
          if (found.getWarningsCount() > 0) {
            throw Rejection.precondition(
                "%s: choose a repository with --repository", found.getWarnings(0));
          }
          if (request.getSnapshot().equals(OrphanedBackups.KEYWORD)) {
            return forgetOrphaned(request.getName(), found.getSnapshotsList());
          }
          var snapshot =
              new SnapshotSelector(state, found.getSnapshotsList())
                  .named(request.getName(), request.getSnapshot());
          var node = visits.nodes(state).getFirst();
          var question = VolumeQuestion.newBuilder();
          question
              .getForgetBuilder()
              .setRepository(
                  RepositoryCredentials.forNode(state, snapshot.getRepository(), node.getId()))
              .setSnapshot(snapshot.getId());
          var _ = questions.ask(node, question, FORGET_PATIENCE);
          return snapshot;
        });
  }

  /// Returns the latest of the forgotten snapshots.
  private VolumeSnapshot forgetOrphaned(String volume, List<VolumeSnapshot> found)
      throws StatusException, InterruptedException {
    // A service may have been created while the repository was read.
    var state = readAsAdmin();
    var orphaned =
        OrphanedBackups.among(state, found).stream()
            .filter(snapshot -> snapshot.getVolume().equals(volume))
            .toList();
    if (orphaned.isEmpty()) {
      throw Rejection.notFound(
          "volume %s has no orphaned snapshots, which this cluster made for services that no longer"
              + " exist: see \"skein volume snapshots\"",
          volume);
    }
    var byRepository =
        orphaned.stream().collect(Collectors.groupingBy(VolumeSnapshot::getRepository));
    var node = visits.nodes(state).getFirst();
    for (var each : byRepository.entrySet()) {
      var question = VolumeQuestion.newBuilder();
      question
          .getForgetSeriesBuilder()
          .setRepository(RepositoryCredentials.forNode(state, each.getKey(), node.getId()))
          .addAllSnapshots(each.getValue());
      var _ = questions.ask(node, question, FORGET_PATIENCE);
    }
    return orphaned.getFirst();
  }

  @Override
  public void backup(BackupVolumeRequest request, StreamObserver<VolumeJobList> caller) {
    UnaryResponse.to(
        caller,
        () -> {
          var rights = readAsDeployer();
          var state = rights.state();
          rights.requireVolume(request.getName());
          var node = holder(state, request);
          var backup =
              new Backup(request, rights.user(), node.getId(), ids.next(), clock.instant());
          return VolumeJobViews.begun(state, mutations.commit(backup).admitted()).build();
        });
  }

  /// No node lists the name under which a bind is backed up.
  private Node holder(ClusterState state, BackupVolumeRequest request)
      throws Rejection, InterruptedException {
    for (var id : VolumeBackupStates.nodesWithOutside(state, state.services().values().stream())) {
      var node = state.node(id);
      var outside = group(state, id, request.getName()).outside(state);
      if (node != null && !outside.getOrDefault(request.getName(), "").isEmpty()) {
        return node;
      }
    }
    return new VolumeFinder(questions).find(state, request.getName(), request.getNode(), "--node");
  }

  private static VolumeGroup group(ClusterState state, String nodeId, String name) {
    return VolumeGroup.ofBackups(state, nodeId).stream()
        .filter(group -> group.volumes().contains(name))
        .findFirst()
        .orElseGet(() -> VolumeGroup.of(state, nodeId, name));
  }

  /// What the request leaves unset comes from the service that backs the volume up.
  record Backup(BackupVolumeRequest request, Principal user, String nodeId, String id, Instant now)
      implements Mutation.ForDeployers {
    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var rights = new VolumeRights(user, state);
      rights.requireUsers(nodeId, List.of(request.getName()));
      var group = group(state, nodeId, request.getName());
      var spec =
          Objects.requireNonNullElse(
                  VolumeBackupStates.backupService(state, group), Service.getDefaultInstance())
              .getSpec();
      var asked = request.getConfig();
      var config = spec.getVolumeBackup().toBuilder();
      if (asked.getCommandCount() > 0
          || (asked.getConsistencyValue() != 0
              && asked.getConsistency() != BackupConsistency.BACKUP_CONSISTENCY_COMMAND)) {
        config.clearConsistency().clearCommand();
      }
      if (!asked.getRepository().isEmpty()
          && !asked.getRepository().equalsIgnoreCase(config.getRepository())) {
        // The service's retention is not meant for another repository.
        config.clearKeepLast().clearKeepDaily().clearKeepWeekly().clearKeepMonthly();
      }
      VolumeBackupRules.check(config.mergeFrom(asked).build());
      config.setRepository(
          VolumeBackupRules.repository(state, config.getRepository()).getSpec().getName());
      var draft =
          VolumeBackupPlanner.draft(state, group, config.build())
              .setId(id)
              .setBackupService(spec.getName());
      var job = new VolumeJobRules(state, now).begin(draft, group);
      rights.requireJob(job);
      for (var service : VolumeBackupStates.users(state, group)) {
        OmittedMounts.checkManualBackup(state, service.getSpec());
      }
      return creating(List.of(job), List.of(), List.of());
    }
  }

  @Override
  public void restore(RestoreVolumeRequest request, StreamObserver<VolumeJobList> caller) {
    UnaryResponse.to(caller, () -> restore(request));
  }

  private VolumeJobList restore(RestoreVolumeRequest request)
      throws StatusException, InterruptedException {
    var rights = readAsDeployer();
    var names = RestorePlan.check(rights.state(), request);
    for (var name : List.of(request.getName(), request.getAs())) {
      if (!name.isEmpty()) {
        rights.requireVolume(name);
      }
    }
    if (names.isEmpty()) {
      return VolumeJobList.getDefaultInstance();
    }
    var found = listReadable(rights, request.getRepository(), names);
    if (found.getWarningsCount() > 0) {
      throw Rejection.precondition(
          "%s. It may have the latest snapshot: fix it, or choose another with --repository",
          found.getWarnings(0));
    }
    var state = readAsDeployer().state();
    var inventories = questions.inventories(state.nodes().values(), List.of(), INVENTORY_PATIENCE);
    var restore = new Restore(request, found.getSnapshotsList(), inventories);
    var admitted = restore.decide(state);
    if (!request.getDryRun() && !admitted.changes().isEmpty()) {
      admitted = mutations.commit(restore).admitted();
    }
    return VolumeJobViews.begun(state, admitted).addAllProblems(restore.problems).build();
  }

  /// Is planned anew if the state has changed.
  private final class Restore implements Mutation.ForDeployers {
    private final Principal user = Principals.CURRENT.get();
    private final RestoreVolumeRequest request;
    private final List<VolumeSnapshot> snapshots;
    private final VolumeQueries.Inventories inventories;
    private final boolean acceptsDataLoss =
        Objects.requireNonNullElse(Consent.CURRENT.get(), Consent.DEFAULT)
            .names(LossType.LOSS_TYPE_DATA);
    private volatile List<String> problems = List.of();

    Restore(
        RestoreVolumeRequest request,
        List<VolumeSnapshot> snapshots,
        VolumeQueries.Inventories inventories) {
      this.request = request;
      this.snapshots = snapshots;
      this.inventories = inventories;
    }

    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var rights = new VolumeRights(user, state);
      var plan =
          new RestorePlan(
              rights, request, snapshots, inventories, acceptsDataLoss, ids::next, clock.instant());
      problems = plan.problems;
      return creating(plan.jobs, plan.abandoned, plan.warnings).withLosses(plan.losses);
    }
  }

  private static AdmissionResult creating(
      List<VolumeJob> jobs, List<VolumeJob> ended, List<String> warnings) {
    var changes = new ArrayList<Change>();
    ended.stream().distinct().forEach(job -> changes.add(ChangeSets.update(Kinds.VOLUME_JOB, job)));
    jobs.forEach(job -> changes.add(ChangeSets.create(Kinds.VOLUME_JOB, job)));
    return new AdmissionResult(jobs.isEmpty() ? "" : jobs.getFirst().getId(), changes, warnings);
  }

  private VolumeRights readAsDeployer() throws StatusException, InterruptedException {
    Rejection.requireRole(UserRole.USER_ROLE_DEPLOYER);
    return new VolumeRights(Principals.CURRENT.get(), UnaryResponse.await(store.read()));
  }

  private ClusterState readAsAdmin() throws StatusException, InterruptedException {
    Rejection.requireRole(UserRole.USER_ROLE_ADMIN);
    return UnaryResponse.await(store.read());
  }
}
