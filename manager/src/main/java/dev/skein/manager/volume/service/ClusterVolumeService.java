package dev.skein.manager.volume.service;

import com.google.protobuf.Empty;
import dev.skein.common.text.UserText;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.access.write.DeployerRights;
import dev.skein.manager.access.write.VolumeRights;
import dev.skein.manager.admission.MutationExecutor;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.TaskFactory;
import dev.skein.manager.query.ExecTarget;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.rpc.UnaryResponse;
import dev.skein.manager.service.state.ServiceStates;
import dev.skein.manager.stack.BindVolumeQueries;
import dev.skein.manager.vm.admission.DiskWarnings;
import dev.skein.manager.vm.state.Migrations;
import dev.skein.manager.volume.plan.VolumeJobRules;
import dev.skein.manager.volume.query.StandbyHealth;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.manager.volume.state.RepositoryCredentials;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.model.access.Principals;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.BindQuery;
import dev.skein.proto.v1.BindReport;
import dev.skein.proto.v1.CheckpointList;
import dev.skein.proto.v1.CheckpointVolumeRequest;
import dev.skein.proto.v1.ClusterVolume;
import dev.skein.proto.v1.ClusterVolumeList;
import dev.skein.proto.v1.ClusterVolumeQuery;
import dev.skein.proto.v1.ClusterVolumesGrpc;
import dev.skein.proto.v1.DiscardVolumeRequest;
import dev.skein.proto.v1.FailoverVolumeRequest;
import dev.skein.proto.v1.MigrateTaskRequest;
import dev.skein.proto.v1.MoveVolumeRequest;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeVolumeRef;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RecoverVolumeRequest;
import dev.skein.proto.v1.RenameVolumeRequest;
import dev.skein.proto.v1.RenamedVolume;
import dev.skein.proto.v1.RevertVolumeRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.Volume;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobList;
import dev.skein.proto.v1.VolumeJobQuery;
import dev.skein.proto.v1.VolumeJobStatus;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.proto.v1.VolumeQuestion;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ClusterStore;
import dev.skein.state.IdSource;
import dev.skein.state.Kinds;
import io.grpc.StatusException;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/// Lists the volumes of all nodes and their jobs, and begins moves, migrations and checkpoints.
/// Runs only on the leader. Each call blocks its own virtual thread.
public final class ClusterVolumeService extends ClusterVolumesGrpc.ClusterVolumesImplBase {
  /// The timeout for a node that measures or deletes many files.
  private static final Duration PATIENCE = Duration.ofMinutes(10);

  private static final int JOBS_LISTED_MAX = 1_000;

  private final ClusterStore store;
  private final MutationExecutor mutations;
  private final VolumeQueries questions;
  private final Supplier<Map<String, VolumeProgress>> progress;
  private final IdSource ids;
  private final InstantSource clock;

  /// @param progress by the jobs' ids; may block
  public ClusterVolumeService(
      ClusterStore store,
      MutationExecutor mutations,
      VolumeQueries questions,
      Supplier<Map<String, VolumeProgress>> progress,
      IdSource ids,
      InstantSource clock) {
    this.store = store;
    this.mutations = mutations;
    this.questions = questions;
    this.progress = progress;
    this.ids = ids;
    this.clock = clock;
  }

  @Override
  public void list(ClusterVolumeQuery query, StreamObserver<ClusterVolumeList> caller) {
    UnaryResponse.to(caller, () -> list(query));
  }

  private ClusterVolumeList list(ClusterVolumeQuery query)
      throws StatusException, InterruptedException {
    var scope = sightWithDeployers();
    var state = scope.state();
    var rights = new VolumeRights(Principals.CURRENT.get(), state);
    var only = query.getNode().isEmpty() ? null : ObjectLookup.node(state, query.getNode());
    var members = only == null ? List.copyOf(state.nodes().values()) : List.of(only);
    var found = questions.inventories(members, List.of(), VolumeFinder.PATIENCE);
    var nodes = new LinkedHashSet<>(members);
    if (only == null) {
      nodes.addAll(VolumeClaimHolders.of(state));
    }
    var standbys = new StandbyHealth(state, progress, clock.instant());
    var rows = new VolumeListRows(state, scope.isAdmin(), standbys, clock.instant());
    var list = ClusterVolumeList.newBuilder();
    found.problems().values().forEach(why -> list.addWarnings("volumes may be missing of " + why));
    nodes.stream()
        .flatMap(node -> rows.of(node, found.byNode().get(node.getId())).stream())
        .filter(row -> query.getName().isEmpty() || row.getName().equals(query.getName()))
        .filter(row ->
            !rights.isLimited()
                || (!row.hasRetired()
                    && rights.mayRestore(VolumeGroup.of(state, row.getNodeId(), row.getName()))))
        .sorted(
            Comparator.comparing(ClusterVolume::getName)
                .thenComparing(ClusterVolume::hasRetired)
                .thenComparing(ClusterVolume::getNode))
        .forEach(list::addVolumes);
    return list.build();
  }

  @Override
  public void inspect(NodeVolumeRef ref, StreamObserver<Volume> caller) {
    UnaryResponse.to(caller, () -> new NodeVolumeRequests(read(), questions).inspect(ref));
  }

  @Override
  public void remove(NodeVolumeRef ref, StreamObserver<Empty> caller) {
    UnaryResponse.to(
        caller,
        () -> {
          new NodeVolumeRequests(read(), questions).remove(ref, PATIENCE);
          return Empty.getDefaultInstance();
        });
  }

  @Override
  public void rename(RenameVolumeRequest request, StreamObserver<RenamedVolume> caller) {
    UnaryResponse.to(
        caller, () -> new VolumeRenamer(store, mutations, questions, clock).rename(request));
  }

  @Override
  public void queryBinds(BindQuery query, StreamObserver<BindReport> caller) {
    UnaryResponse.to(caller, () -> new BindVolumeQueries(read(), questions).answer(query));
  }

  @Override
  public void move(MoveVolumeRequest request, StreamObserver<VolumeJobList> caller) {
    UnaryResponse.to(caller, () -> move(request));
  }

  private VolumeJobList move(MoveVolumeRequest request)
      throws StatusException, InterruptedException {
    Rejection.requireRole(UserRole.USER_ROLE_ADMIN);
    var name = request.getName();
    var draft = MoveRules.draft(request).setId(ids.next());
    var state = read();
    var target = ObjectLookup.node(state, request.getTo());
    var source = new VolumeFinder(questions).find(state, name, request.getFrom(), "--from");
    draft.setSourceNodeId(source.getId()).setTargetNodeId(target.getId());
    var job = MoveRules.job(state, draft.build(), name, clock.instant());
    var measured = inventory(source, job.getVolumesList());
    var bytes = MoveRules.bytes(read(), job, measured, inventory(target, List.of()));
    job = job.toBuilder().setBytes(bytes).build();
    if (!request.getDryRun()) {
      var _ = mutations.commit(new Move(job, name, clock.instant()));
    }
    return VolumeJobList.newBuilder()
        .addJobs(VolumeJobViews.of(state, job))
        .addAllWarnings(MoveRules.warnings(job, name))
        .addAllWarnings(DiskWarnings.ofJob(state, job))
        .build();
  }

  @Override
  public void failover(FailoverVolumeRequest request, StreamObserver<VolumeJobList> caller) {
    UnaryResponse.to(caller, () -> failover(request));
  }

  private VolumeJobList failover(FailoverVolumeRequest request)
      throws StatusException, InterruptedException {
    Rejection.requireRole(UserRole.USER_ROLE_ADMIN);
    var state = read();
    var failover = new FailoverAdmission(request, ids.next(), clock.instant());
    var decided =
        request.getDryRun() ? failover.decide(state) : mutations.commit(failover).admitted();
    var job = decided.changes().getLast().getCreate().getVolumeJob();
    return VolumeJobList.newBuilder()
        .addJobs(VolumeJobViews.of(state, job, clock.instant()))
        .addAllWarnings(decided.warnings())
        .build();
  }

  @Override
  public void migrate(MigrateTaskRequest request, StreamObserver<VolumeJobList> caller) {
    UnaryResponse.to(caller, () -> migrate(request));
  }

  private VolumeJobList migrate(MigrateTaskRequest request)
      throws StatusException, InterruptedException {
    Rejection.requireRole(UserRole.USER_ROLE_ADMIN);
    var state = read();
    var task = ExecTarget.find(ReadScope.all(state), request.getTask());
    var named = state.serviceByName(request.getTask());
    if (named != null
        && state.tasksOfService(named.getId()).stream().filter(TaskStates::isLive).count() > 1) {
      throw Rejection.invalid(
          "service %s has several tasks: name one, as in %s",
          request.getTask(), ServiceStates.replicaName(state, task.getId()));
    }
    var to = request.getTo().isEmpty() ? "" : ObjectLookup.node(state, request.getTo()).getId();
    var asked = request.toBuilder().setTask(task.getId()).setTo(to);
    var tasks = new TaskFactory(ids);
    var migration = new MigrationAdmission(asked.build(), ids.next(), 0, tasks, clock.instant());
    var decided = migration.decide(state);
    var job = decided.changes().getFirst().getCreate().getVolumeJob();
    if (job.getVolumesCount() > 0) {
      var measured =
          inventory(ObjectLookup.node(state, job.getSourceNodeId()), job.getVolumesList());
      var room = inventory(ObjectLookup.node(state, job.getTargetNodeId()), List.of());
      var bytes = MoveRules.bytes(read(), job, measured, room);
      asked.setTo(job.getTargetNodeId());
      migration = new MigrationAdmission(asked.build(), job.getId(), bytes, tasks, clock.instant());
    }
    decided =
        request.getDryRun() ? migration.decide(state) : mutations.commit(migration).admitted();
    var created = decided.changes().getFirst().getCreate();
    var answer = VolumeJobList.newBuilder().addAllWarnings(decided.warnings());
    if (created.hasTask()) {
      answer.addAllWarnings(DiskWarnings.ofTask(state, task));
      answer
          .getReplacementBuilder()
          .setTaskId(decided.id())
          .setTask(ServiceStates.replicaName(state, task.getId()))
          .setSource(VolumeJobs.nodeName(state, task.getNodeId()))
          .setTarget(VolumeJobs.nodeName(state, created.getTask().getNodeId()));
      return answer.build();
    }
    job = created.getVolumeJob();
    if (!Migrations.is(job)) {
      answer.addAllWarnings(MoveRules.warnings(job, job.getVolumes(0)));
    }
    return answer.addJobs(VolumeJobViews.of(state, job)).build();
  }

  private VolumeInventory inventory(Node node, List<String> measure)
      throws Rejection, InterruptedException {
    var question = VolumeQuestion.newBuilder();
    question.getInventoryBuilder().addAllMeasure(measure);
    return questions
        .ask(node, question, measure.isEmpty() ? VolumeFinder.PATIENCE : PATIENCE)
        .getInventory();
  }

  /// Begins a move of the volumes that were measured. It is refused if their replicas have gained
  /// volumes.
  private record Move(VolumeJob checked, String volume, Instant now) implements Mutation.WithRules {
    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var job = MoveRules.job(state, checked.toBuilder().clearClaims().build(), volume, now);
      return AdmissionResult.of(job.getId(), ChangeSets.create(Kinds.VOLUME_JOB, job));
    }
  }

  @Override
  public void checkpoint(CheckpointVolumeRequest request, StreamObserver<VolumeJobList> caller) {
    UnaryResponse.to(
        caller,
        () -> {
          Rejection.requireRole(UserRole.USER_ROLE_ADMIN);
          var state = read();
          var found = inventories(state, request.getNode());
          var take = new CheckpointRequests.Take(request, found, ids, clock.instant());
          return VolumeJobViews.begun(state, mutations.commit(take).admitted()).build();
        });
  }

  @Override
  public void listCheckpoints(ClusterVolumeQuery query, StreamObserver<CheckpointList> caller) {
    UnaryResponse.to(
        caller,
        () -> {
          var state = sight().state();
          return CheckpointRequests.list(state, inventories(state, query.getNode()), query);
        });
  }

  @Override
  public void revert(RevertVolumeRequest request, StreamObserver<VolumeJobList> caller) {
    UnaryResponse.to(caller, () -> revert(request));
  }

  private VolumeJobList revert(RevertVolumeRequest request)
      throws StatusException, InterruptedException {
    Rejection.requireRole(UserRole.USER_ROLE_ADMIN);
    var state = read();
    var found = inventories(state, "");
    var query =
        ClusterVolumeQuery.newBuilder().setName(request.getName()).setNode(request.getNode());
    var listed = CheckpointRequests.list(state, found, query.build());
    var chosen = CheckpointRequests.choose(listed, request);
    var revert = new CheckpointRequests.Revert(chosen, found, ids, clock.instant());
    var decided = request.getDryRun() ? revert.decide(state) : mutations.commit(revert).admitted();
    var answer = VolumeJobViews.begun(state, decided).addAllWarnings(listed.getWarningsList());
    for (var i = 0; i < chosen.size(); i++) {
      answer.getJobsBuilder(i).setCheckpoint(chosen.get(i));
    }
    return answer.build();
  }

  private VolumeQueries.Inventories inventories(ClusterState state, String node)
      throws Rejection, InterruptedException {
    return questions.inventories(VolumeFinder.nodes(state, node), List.of(), VolumeFinder.PATIENCE);
  }

  @Override
  public void listJobs(VolumeJobQuery query, StreamObserver<VolumeJobList> caller) {
    UnaryResponse.to(caller, () -> jobs(query.getId()));
  }

  private VolumeJobList jobs(String ref) throws StatusException, InterruptedException {
    var user = Principals.CURRENT.get();
    var scope = sightWithDeployers();
    var state = scope.state();
    var rights = new VolumeRights(user, state);
    var jobs =
        ref.isEmpty()
            ? state.objects(Kinds.VOLUME_JOB).values().stream()
                .filter(job -> !rights.isLimited() || rights.sees(job))
                .toList()
            : List.of(findJob(rights, ref));
    var progresses = progress.get();
    var list = VolumeJobList.newBuilder();
    for (var job : jobs.stream().sorted(VolumeJobs.BY_AGE.reversed()).toList()) {
      if (list.getJobsCount() < JOBS_LISTED_MAX || !VolumeJobs.isFinished(job)) {
        var status = VolumeJobViews.of(state, job, clock.instant());
        var told = progresses.get(job.getId());
        if (told != null && !status.hasProgress()) {
          status.setProgress(told);
        }
        if (rights.isLimited()) {
          hideRepository(state, status);
        }
        list.addJobs(scope.seesValues() ? status : withoutValues(status));
      }
    }
    if (list.getJobsCount() < jobs.size()) {
      list.addWarnings(
          UserText.count(jobs.size() - list.getJobsCount(), "older job is", "older jobs are")
              + " not listed");
    }
    return list.build();
  }

  private static VolumeJob findJob(VolumeRights rights, String ref) throws Rejection {
    if (!rights.isLimited()) {
      return ObjectLookup.object(rights.state(), Kinds.VOLUME_JOB, ref);
    }
    var found =
        rights.state().objects(Kinds.VOLUME_JOB).values().stream()
            .filter(job -> job.getId().startsWith(ref) && rights.sees(job))
            .toList();
    if (found.size() != 1) {
      throw Rejection.notFound("volume job %s not found: see \"skein volume jobs\"", ref);
    }
    return found.getFirst();
  }

  /// restic's errors may quote the repository's address and keys.
  private static void hideRepository(ClusterState state, VolumeJobStatus.Builder status) {
    var job = status.getJobBuilder();
    job.setMessage(RepositoryCredentials.hide(state, job.getMessage()));
    if (status.hasProgress()) {
      var progress = status.getProgressBuilder();
      progress.setActivity(RepositoryCredentials.hide(state, progress.getActivity()));
    }
  }

  /// A command may hold a password, and so may its output or a task's output.
  private static VolumeJobStatus.Builder withoutValues(VolumeJobStatus.Builder status) {
    var job = status.clearWaiting().getJobBuilder();
    if (job.getBackup().getCommandCount() > 0) {
      job.setMessage(job.getMessage().isEmpty() ? "" : "<hidden>")
          .getBackupBuilder()
          .clearCommand();
      status.getProgressBuilder().clearActivity();
    }
    return status;
  }

  @Override
  public void cancelJob(VolumeJobQuery query, StreamObserver<VolumeJobList> caller) {
    UnaryResponse.to(
        caller,
        () -> {
          var cancel = new Cancel(query.getId(), Principals.CURRENT.get(), clock.instant());
          return jobs(mutations.commit(cancel).admitted().id());
        });
  }

  private record Cancel(String ref, Principal user, Instant now) implements Mutation.ForDeployers {
    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var job = VolumeJobRules.cancelled(findJob(new VolumeRights(user, state), ref), now);
      return AdmissionResult.of(job.getId(), ChangeSets.update(Kinds.VOLUME_JOB, job));
    }
  }

  @Override
  public void discard(DiscardVolumeRequest request, StreamObserver<Empty> caller) {
    var question = VolumeQuestion.newBuilder().setDiscard(request.getId());
    UnaryResponse.to(caller, () -> askAsAdmin(request.getNode(), question));
  }

  @Override
  public void recover(RecoverVolumeRequest request, StreamObserver<Empty> caller) {
    var question = VolumeQuestion.newBuilder();
    question
        .getRecoverBuilder()
        .setId(request.getId())
        .setName(request.getName())
        .setVolume(request.getVolume());
    UnaryResponse.to(caller, () -> askAsAdmin(request.getNode(), question));
  }

  private Empty askAsAdmin(String node, VolumeQuestion.Builder question)
      throws StatusException, InterruptedException {
    Rejection.requireRole(UserRole.USER_ROLE_ADMIN);
    var _ = questions.ask(ObjectLookup.node(read(), node), question, PATIENCE);
    return Empty.getDefaultInstance();
  }

  private ReadScope sight() throws StatusException, InterruptedException {
    var scope = ReadScope.current(read());
    if (!scope.seesAll()) {
      throw Rejection.forbidden(
          "the cluster's volumes are for admins, and for viewers of all stacks");
    }
    return scope;
  }

  /// The caller must leave out what is not the deployer's.
  private ReadScope sightWithDeployers() throws StatusException, InterruptedException {
    return DeployerRights.limits(Principals.CURRENT.get()) ? ReadScope.current(read()) : sight();
  }

  private ClusterState read() throws StatusException, InterruptedException {
    return UnaryResponse.await(store.read());
  }
}
