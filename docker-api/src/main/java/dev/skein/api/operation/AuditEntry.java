package dev.skein.api.operation;

import com.google.protobuf.Message;
import dev.skein.api.http.ClientIdentity;
import dev.skein.api.http.Request;
import dev.skein.api.http.Response;
import dev.skein.api.json.ChangedSpecFields;
import dev.skein.model.access.Principals;
import dev.skein.model.access.TokenCredential;
import dev.skein.model.alert.ChannelNames;
import dev.skein.model.image.ImageName;
import dev.skein.model.network.TaskFirewallMode;
import dev.skein.model.service.ServiceCounts;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.AddChannelRequest;
import dev.skein.proto.v1.AlertTestResult;
import dev.skein.proto.v1.AlertTestResults;
import dev.skein.proto.v1.AuditOutcome;
import dev.skein.proto.v1.AuditRecord;
import dev.skein.proto.v1.BackupVolumeRequest;
import dev.skein.proto.v1.CheckpointVolumeRequest;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.CommitImageRequest;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.Console;
import dev.skein.proto.v1.ContainerConfig;
import dev.skein.proto.v1.ContainerConnection;
import dev.skein.proto.v1.CopyRequest;
import dev.skein.proto.v1.CreateRunRequest;
import dev.skein.proto.v1.CreateTokenRequest;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.CreatedService;
import dev.skein.proto.v1.DataFrom;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.EditSecretRequest;
import dev.skein.proto.v1.EditServiceRequest;
import dev.skein.proto.v1.ExecConfig;
import dev.skein.proto.v1.ExecRun;
import dev.skein.proto.v1.FailoverVolumeRequest;
import dev.skein.proto.v1.ForgetSnapshotRequest;
import dev.skein.proto.v1.InitRequest;
import dev.skein.proto.v1.MigrateTaskRequest;
import dev.skein.proto.v1.MoveVolumeRequest;
import dev.skein.proto.v1.MuteRequest;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeChange;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.proto.v1.PastedCompose;
import dev.skein.proto.v1.RebootRequest;
import dev.skein.proto.v1.RejoinRequest;
import dev.skein.proto.v1.RenewRouteRequest;
import dev.skein.proto.v1.RepositorySpec;
import dev.skein.proto.v1.RestoreRequest;
import dev.skein.proto.v1.RestoreVolumeRequest;
import dev.skein.proto.v1.RevertVolumeRequest;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceChange;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.SettleExceptionsRequest;
import dev.skein.proto.v1.StopStartRequest;
import dev.skein.proto.v1.UnmuteRequest;
import dev.skein.proto.v1.UpgradeRequest;
import dev.skein.proto.v1.UserSpec;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobList;
import dev.skein.proto.v1.VolumeJobStatus;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import dev.skein.state.Tenant;
import io.grpc.Status;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Builds the audit record of one request, on the request's thread. It takes only listed parts of
/// the request, so no secret can get in.
final class AuditEntry {
  private static final List<String> OPTIONS =
      List.of(
          "force",
          "ignoreServices",
          "rollback",
          "dryRun",
          "signal",
          "tag",
          "rotateWorkerToken",
          "endCopy",
          "rotateManagerToken",
          "rotateManagerUnlockKey");

  /// What the path of an action refers to, where the action's first word doesn't say.
  private static final Map<String, Kind<?>> TARGET_KINDS =
      Map.of(
          "channel.remove", Kinds.ALERT_CHANNEL,
          "container.exec", Kinds.TASK,
          "run.attach", Kinds.SERVICE,
          "service.exec", Kinds.TASK,
          "swarm.backup.repository", Kinds.REPOSITORY,
          "volume-job.cancel", Kinds.VOLUME_JOB,
          "volume.discard", Kinds.VOLUME_JOB,
          "volume.recover", Kinds.VOLUME_JOB);

  private final AuditRecord.Builder record = AuditRecord.newBuilder();
  private final OperationBuilder<?> declaration;
  private final Request request;
  private final AuditNames names;

  /// The object that the request changes, if this manager has the version that the request names.
  private @Nullable Message before;

  /// The stack that the target is, or belongs to.
  private String stack;

  /// @param state this manager's replica, or null. The target is looked up in it now, before the
  ///   request changes or removes the target.
  AuditEntry(OperationBuilder<?> declaration, Request request, @Nullable ClusterState state) {
    this.declaration = declaration;
    this.request = request;
    names = new AuditNames(Objects.requireNonNullElseGet(state, ClusterState::empty));
    var client = ClientIdentity.current();
    var action = declaration.signature().action();
    record.setUser(client.user()).setFrom(client.from()).setAction(action);
    target(request.query("name"));
    target(request.query("fromImage"));
    target(action.equals("dashboard.link") ? request.query("user") : null);
    request.parameters().values().forEach(this::target);
    stack = record.getTarget();
    for (var option : OPTIONS) {
      if (request.flag(option) && (!option.equals("dryRun") || hasDryRunOption())) {
        detail(option, request.query(option));
      }
    }
    node("Node", request.parameters().getOrDefault("node", ""));
    if (declaration.body().type() == ClusterSpec.class) {
      resolve(Kinds.CLUSTER, names.state().clusterOrEmpty().getId());
    } else if (!request.parameters().isEmpty()) {
      var ref = record.getTarget();
      for (var kind : Kinds.ALL) {
        if (action.startsWith(kind + ".") || kind.equals(TARGET_KINDS.get(action))) {
          resolve(kind, ref);
        }
      }
    }
  }

  /// Other operations ignore the option, so it must not make their changes look like dry runs.
  private boolean hasDryRunOption() {
    return declaration.signature().query().contains("dryRun") && request.flag("dryRun");
  }

  private <M extends Message> void resolve(Kind<M> kind, String ref) {
    var object = names.find(kind, ref);
    if (object != null) {
      record.setId(kind.id(object));
      target(names.nameOf(kind, object));
      if (object instanceof Service service) {
        stack = service.getSpec().getLabelsOrDefault(Tenant.LABEL, "");
      } else if (kind.equals(Kinds.SECRET)) {
        stack = kind.labels(object).getOrDefault(Tenant.LABEL, "");
      }
      if (Long.toString(kind.version(object).getIndex()).equals(request.query("version"))) {
        before = object;
      }
    }
  }

  /// Adds the details of a request that its handler has answered, and returns how far its work is.
  ///
  /// @param answer what the handler has returned
  RequestedWork answered(
      ApiRequest<?> handled, ReplyFormat<?> reply, Object answer, Response response) {
    if (reply.statuses().contains(201) && answer instanceof Message made) {
      var id = made.getDescriptorForType().findFieldByName("id");
      if (id != null && record.getId().isEmpty()) {
        record.setId((String) made.getField(id));
      }
    }
    if (answer instanceof CreatedService service) {
      target(service.getName());
    }
    describe(handled);
    describeAnswer(answer);
    var result = resultOf(response);
    if (!result.equals(AuditResult.DONE)) {
      return RequestedWork.known(result);
    }
    var work =
        isCancellation(handled) ? RequestedWork.known(result) : RequestedWork.of(answer, stack);
    var isRefused = work.result().outcome() == AuditOutcome.AUDIT_OUTCOME_REFUSED;
    return isDryRun(handled) && !isRefused ? RequestedWork.known(AuditResult.PREVIEWED) : work;
  }

  /// Adds the details of a request that has failed, and returns its result.
  AuditResult failed(ApiRequest<?> handled, Exception failure, Response response) {
    describe(handled);
    var result = resultOf(response);
    return Status.fromThrowable(failure).getCode() == Status.Code.ABORTED
        ? AuditResult.refused("out of sequence")
        : result;
  }

  /// Returns the record, which lacks its outcome.
  AuditRecord build(String user) {
    return record.setUser(user).build();
  }

  private AuditResult resultOf(Response response) {
    return switch (response) {
      case Response.Indexed(var answer, var index) -> {
        record.setIndex(index);
        yield resultOf(answer);
      }
      case Response.Json json -> AuditResult.ofStatus(json.status());
      case Response.Empty(var status) -> AuditResult.ofStatus(status);
      case Response.Text text -> AuditResult.ofStatus(text.status());
      case Response.Stream _, Response.Upgraded _, Response.Socket _ -> AuditResult.BEGUN;
    };
  }

  /// Whether the request only asks what it would change.
  boolean isDryRun(ApiRequest<?> handled) {
    return switch (handled.bodyIfRead()) {
      case PastedCompose pasted -> !pasted.hasShown();
      // A restore from a file ignores the source.
      case RestoreRequest restore ->
          restore.getSource().getDryRun() && record.getAction().equals("swarm.recover");
      case null, default -> hasDryRunOption() || hasFlag(handled, "dry_run");
    };
  }

  /// Whether the request ends the work that its response describes, and so doesn't begin it.
  private boolean isCancellation(ApiRequest<?> handled) {
    return List.of("volume-job.cancel", "swarm.rebalance.stop").contains(record.getAction())
        || hasFlag(handled, "stop");
  }

  private static boolean hasFlag(ApiRequest<?> handled, String name) {
    var body = handled.bodyIfRead();
    if (body == null) {
      return false;
    }
    var field = body.getDescriptorForType().findFieldByName(name);
    return field != null && body.getField(field) instanceof Boolean isSet && isSet;
  }

  /// Adds what only the leader knows, such as the nodes that it has chosen.
  private void describeAnswer(Object answer) {
    if (answer instanceof VolumeJobList list) {
      var jobs = list.getJobsList().stream().map(VolumeJobStatus::getJob).toList();
      nodes("From", jobs.stream().map(VolumeJob::getSourceNodeId).toList());
      nodes("To", jobs.stream().map(VolumeJob::getTargetNodeId).toList());
      node("From", list.getReplacement().getSource());
      node("To", list.getReplacement().getTarget());
      var ids = jobs.stream().map(VolumeJob::getId).filter(id -> !id.isEmpty());
      detail("Job", ids.collect(Collectors.joining(",")));
    } else if (answer instanceof AlertTestResults test) {
      detail("Sent", channels(test, true));
      detail("NotSent", channels(test, false));
    }
  }

  /// Takes the names from the results, because a request may have a secret URL in place of a name.
  private static String channels(AlertTestResults test, boolean wereSent) {
    return test.getResultsList().stream()
        .filter(result -> result.getError().isEmpty() == wereSent)
        .map(AlertTestResult::getChannel)
        .collect(Collectors.joining(","));
  }

  /// Adds the details of the operation's subject.
  private void describe(ApiRequest<?> handled) {
    var keepsOwn = handled.has(Quirk.KEEPS_OWN_FIELDS);
    switch (declaration.audit().subject().apply(handled)) {
      case ServiceSpec spec when before instanceof Service old ->
          changes(old.getSpec(), ServiceCounts.filled(spec), keepsOwn);
      case NodeSpec spec when before instanceof Node old -> changes(old.getSpec(), spec, keepsOwn);
      case ClusterSpec spec when before instanceof Cluster old ->
          changes(old.getSpec(), TaskFirewallMode.storedSpec(old, spec), keepsOwn);
      case NodeSpec spec -> changes(NodeSpec.getDefaultInstance(), spec, keepsOwn);
      case ServiceSpec spec -> {
        named(spec.getName());
        detail("Image", spec.getTaskTemplate().getContainerSpec().getImage());
      }
      case ConfigSpec spec -> {
        named(spec.getName());
        if (!spec.getData().isEmpty()) {
          record.addDetails("Data");
        }
      }
      case UserSpec spec -> {
        named(spec.getName());
        detail("Role", Principals.word(spec.getRole()));
        detail("Stacks", String.join(",", spec.getStacksList()));
        detail("RouteHosts", String.join(",", spec.getRouteHostsList()));
        detail("SSOGroups", String.join(",", spec.getSso().getGroupsList()));
        detail("SSOEmails", String.join(",", spec.getSso().getEmailsList()));
        for (var share : spec.getSharesList()) {
          detail("Share", Principals.word(share.getKind()) + ":" + share.getName());
        }
      }
      case CreateTokenRequest token -> target(names.name(Kinds.USER, token.getUser()));
      case NetworkSpec spec -> named(spec.getName());
      case AddChannelRequest channel when ChannelNames.isValid(channel.getName()) ->
          named(channel.getName());
      case MuteRequest mute -> {
        named(mute.getSubject());
        detail("Seconds", Long.toString(mute.getDuration().getSeconds()));
      }
      case UnmuteRequest unmute -> named(unmute.getSubject());
      case RepositorySpec spec -> named(spec.getName());
      case CreateVolumeRequest volume -> named(volume.getName());
      case ContainerConfig config -> detail("Image", config.getImage());
      case ContainerConnection connection -> detail("Container", connection.getContainer());
      case InitRequest init when init.getForceNewCluster() -> detail("ForceNewCluster", "true");
      case RestoreRequest restore when restore.getDropNodes() -> detail("DropNodes", "true");
      case UpgradeRequest upgrade -> {
        target(upgrade.getDigest());
        nodes("Nodes", upgrade.getNodesList());
        var settings = upgrade.toBuilder().clearNodes().build();
        changes(UpgradeRequest.getDefaultInstance(), settings, keepsOwn);
      }
      case DeployStackRequest deploy -> {
        dataFrom(deploy.getDataFrom());
        detail("Only", String.join(",", deploy.getOnlyList()));
        detail("Prune", deploy.getPrune() ? "true" : "");
        detail("DryRun", deploy.getDryRun() ? "true" : "");
      }
      case PastedCompose pasted -> {
        dataFrom(pasted.getDataFrom());
        detail("Prune", pasted.getPrune() ? "true" : "");
        detail("DryRun", pasted.hasShown() ? "" : "true");
      }
      case MoveVolumeRequest move -> {
        node("From", move.getFrom());
        node("To", move.getTo());
        detail("DryRun", move.getDryRun() ? "true" : "");
      }
      case FailoverVolumeRequest failover -> {
        node("From", failover.getFrom());
        detail("DryRun", failover.getDryRun() ? "true" : "");
      }
      case RestoreVolumeRequest restore -> {
        target(restore.getName());
        node("Lost", restore.getAllLost() ? "all" : restore.getLostNode());
        detail("Snapshot", restore.getSnapshot());
        detail("As", restore.getAs());
        node("To", restore.getTo());
        detail("Overwrite", restore.getOverwrite() ? "true" : "");
        detail("DryRun", restore.getDryRun() ? "true" : "");
      }
      case BackupVolumeRequest backup -> node("From", backup.getNode());
      case CheckpointVolumeRequest checkpoint -> node("From", checkpoint.getNode());
      case RevertVolumeRequest revert -> node("To", revert.getNode());
      case MigrateTaskRequest migrate -> node("To", migrate.getTo());
      case ForgetSnapshotRequest forget -> {
        target(forget.getName());
        detail("Snapshot", forget.getSnapshot());
      }
      case RebootRequest reboot -> {
        nodes("Nodes", reboot.getAll() ? List.of("all") : reboot.getNodesList());
        detail("Stop", reboot.getStop() ? "true" : "");
      }
      case StopStartRequest steps when record.getAction().startsWith("stack.") ->
          detail("Services", names.names(Kinds.SERVICE, steps.getServicesList()));
      case CreateRunRequest run -> detail("Service", run.getService());
      case SettleExceptionsRequest settle -> {
        detail("Decision", settle.getClose() ? "close" : "confirm");
        detail(
            "Services",
            settle.getServicesCount() == 0
                ? "all"
                : names.names(Kinds.SERVICE, settle.getServicesList()));
        detail("Exceptions", String.join(",", settle.getNamesList()));
      }
      case RenewRouteRequest route -> target(route.getHost());
      case RollbackStackRequest back -> {
        detail("Revision", back.getRevision() == 0 ? "" : Long.toString(back.getRevision()));
        detail("DryRun", back.getDryRun() ? "true" : "");
      }
      case CommitImageRequest commit -> {
        target(commit.getTagsCount() == 0 ? commit.getDigest() : commit.getTags(0));
        detail("Digest", commit.getDigest());
      }
      case ServiceChange change -> {
        detail("Replicas", change.hasReplicas() ? Long.toUnsignedString(change.getReplicas()) : "");
        changes(
            ServiceChange.getDefaultInstance(), change.toBuilder().clearReplicas().build(), false);
      }
      case EditServiceRequest edit -> {
        detail("DryRun", edit.getDryRun() ? "true" : "");
        var settings = edit.toBuilder().clearRef().clearDryRun().clearSeenIndex().build();
        changes(EditServiceRequest.getDefaultInstance(), settings, false);
      }
      case EditSecretRequest edit -> detail("DryRun", edit.getDryRun() ? "true" : "");
      case NodeChange change -> changes(NodeChange.getDefaultInstance(), change, false);
      case RejoinRequest rejoin -> target(rejoin.getRemoteAddr());
      case ExecConfig config -> command(config);
      case CopyRequest copy -> copied(copy);
      case ExecRun run when run.hasCopy() -> copied(run.getCopy());
      case ExecRun run -> {
        target(names.name(Kinds.TASK, run.getTarget()));
        command(run.getConfig());
      }
      case null, default -> {}
    }
  }

  private <M extends Message> void changes(M was, M is, boolean keepsOwn) {
    record.addAllDetails(ChangedSpecFields.between(was, is, keepsOwn));
  }

  private void dataFrom(DataFrom from) {
    detail("DataFrom", from.getStack());
    detail(
        "DataTime",
        from.hasTime()
            ? Instant.ofEpochSecond(
                    Math.clamp(from.getTime().getSeconds(), 0, Instant.MAX.getEpochSecond()))
                .toString()
            : "");
  }

  private void copied(CopyRequest copy) {
    if (copy.hasExport()) {
      target(names.name(Kinds.TASK, copy.getExport().getReplica()));
      detail("Export", copy.getExport().getVmdk() ? "ova" : "qcow2");
    } else {
      var task = names.name(Kinds.TASK, copy.getTask());
      target(task.isEmpty() ? "volume:" + copy.getVolume() : task);
      detail(copy.getInward() ? "CopyTo" : "CopyFrom", copy.getPath());
    }
    node("Node", copy.getNodeName().isEmpty() ? copy.getNode() : copy.getNodeName());
  }

  /// Arguments often hold passwords, also when a user quotes the whole command by mistake.
  private void command(ExecConfig config) {
    if (config.getCmdCount() > 0) {
      detail("Program", config.getCmd(0).split("[\\s=]", 2)[0]);
    } else if (config.getPort() != 0) {
      detail("Port", Integer.toString(config.getPort()));
    } else if (config.getConsole() != Console.CONSOLE_UNSPECIFIED) {
      detail("Console", Vms.name(config.getConsole()));
    }
    // A mistyped name may hold a password.
    detail("Image", ImageName.isValid(config.getImage()) ? config.getImage() : "");
    detail("User", config.getUser());
  }

  /// The body names only a new object; it must not disguise the one that the path names.
  private void named(String name) {
    if (request.parameters().isEmpty()) {
      target(name);
    }
  }

  private void target(@Nullable String name) {
    if (name != null && !name.isEmpty()) {
      record.setTarget(TokenCredential.withoutSecrets(name));
    }
  }

  private void node(String name, String ref) {
    nodes(name, List.of(ref));
  }

  /// Adds the names of nodes, unless the record already has this detail.
  private void nodes(String name, List<String> refs) {
    if (record.getDetailsList().stream().noneMatch(each -> each.startsWith(name + "="))) {
      detail(name, names.names(Kinds.NODE, refs));
    }
  }

  private void detail(String name, @Nullable String value) {
    if (value != null && !value.isEmpty()) {
      record.addDetails(name + "=" + value);
    }
  }
}
