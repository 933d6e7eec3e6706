package dev.skein.api.operation;

import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import com.google.protobuf.Message;
import dev.skein.api.http.Client;
import dev.skein.api.http.Failures;
import dev.skein.api.http.Request;
import dev.skein.api.http.Response;
import dev.skein.api.http.Route;
import dev.skein.api.json.SpecChanges;
import dev.skein.proto.v1.AuditOutcome;
import dev.skein.proto.v1.AuditRecord;
import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.ClusterSpec;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.ContainerConfig;
import dev.skein.proto.v1.ContainerConnection;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.ExecConfig;
import dev.skein.proto.v1.ExecRun;
import dev.skein.proto.v1.InitRequest;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.NodeSpec;
import dev.skein.proto.v1.RejoinRequest;
import dev.skein.proto.v1.RestoreRequest;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.UpgradeRequest;
import dev.skein.state.ClusterState;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import io.grpc.Status;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Builds the audit record of one request, on the request's thread. It takes only listed parts of
/// the request, so no secret can get in.
public final class AuditEntry {
  private static final ScopedValue<AuditEntry> CURRENT = ScopedValue.newInstance();

  private static final List<String> OPTIONS =
      List.of(
          "force",
          "rollback",
          "dryRun",
          "signal",
          "tag",
          "rotateWorkerToken",
          "rotateManagerToken",
          "rotateManagerUnlockKey");

  private final AuditRecord.Builder record = AuditRecord.newBuilder();
  private final Request request;
  private @Nullable Message body;

  /// The object that the request changes, if this manager has the version that the request names.
  private @Nullable Message before;

  public AuditEntry(String action, Request request) {
    this.request = request;
    var client = Client.current();
    record.setUser(client.user()).setFrom(client.from()).setAction(action);
    target(request.query("name"));
    target(request.query("fromImage"));
    request.parameters().values().forEach(this::target);
    for (var option : OPTIONS) {
      if (request.flag(option)) {
        detail(option, request.query(option));
      }
    }
  }

  /// Tells the current request's entry, if it has one, what the body says. Returns `body`.
  public static <M extends Message> M noted(M body) {
    if (CURRENT.isBound()) {
      CURRENT.get().body = body;
    }
    return body;
  }

  /// Looks the target up, before the request changes or removes it.
  public <M extends Message> void resolve(ClusterState state, Kind<M> kind) {
    var cluster = state.cluster();
    var ref = kind.equals(Kinds.CLUSTER) && cluster != null ? cluster.getId() : record.getTarget();
    var object = state.objects(kind).get(ref);
    if (object == null) {
      object = state.byName(kind, ref);
    }
    if (object != null) {
      record.setId(kind.id(object));
      target(object instanceof Node node ? node.getDescription().getHostname() : kind.name(object));
      if (Long.toString(kind.version(object).getIndex()).equals(request.query("version"))) {
        before = object;
      }
    }
  }

  /// Runs the handler, and records the outcome before the client can learn it.
  public Response answer(Route.Handler handler, Consumer<AuditRecord.Builder> log) {
    Response response;
    try {
      response = ScopedValue.where(CURRENT, this).call(() -> handler.handle(request));
      outcome(response);
    } catch (Exception e) {
      response = Failures.answer(e, !Set.of("GET", "HEAD").contains(request.method()));
      outcome(response);
      if (Status.fromThrowable(e).getCode() == Status.Code.ABORTED) {
        end(AuditOutcome.AUDIT_OUTCOME_REFUSED, "out of sequence");
      }
    }
    describeBody();
    log.accept(record);
    return response;
  }

  private void outcome(Response response) {
    switch (response) {
      case Response.Indexed(var answer, var index) -> {
        record.setIndex(index);
        outcome(answer);
      }
      case Response.Json(var status, var json) -> {
        outcome(status);
        if (status == 201
            && json instanceof JsonObject made
            && made.get(made.has("ID") ? "ID" : "Id") instanceof JsonPrimitive id
            && record.getId().isEmpty()) {
          record.setId(id.getAsString());
        }
      }
      case Response.Empty(var status) -> outcome(status);
      case Response.Text text -> outcome(text.status());
      case Response.Stream _, Response.Upgraded _ -> end(AuditOutcome.AUDIT_OUTCOME_BEGUN, "");
    }
  }

  private void outcome(int status) {
    if (status < 400) {
      end(AuditOutcome.AUDIT_OUTCOME_DONE, "");
      return;
    }
    switch (status) {
      case 400 -> end(AuditOutcome.AUDIT_OUTCOME_REFUSED, "invalid");
      case 401, 403 -> end(AuditOutcome.AUDIT_OUTCOME_REFUSED, "denied");
      case 404 -> end(AuditOutcome.AUDIT_OUTCOME_REFUSED, "not found");
      case 409 -> end(AuditOutcome.AUDIT_OUTCOME_REFUSED, "conflict");
      case 503 -> end(AuditOutcome.AUDIT_OUTCOME_FAILED, "unavailable");
      case 504 -> end(AuditOutcome.AUDIT_OUTCOME_UNKNOWN, "no answer");
      default -> end(AuditOutcome.AUDIT_OUTCOME_FAILED, "status " + status);
    }
  }

  private void end(AuditOutcome outcome, String reason) {
    record.setOutcome(outcome).setReason(reason);
  }

  private void describeBody() {
    switch (body) {
      case ServiceSpec spec when before instanceof Service old -> changes(old.getSpec(), spec);
      case NodeSpec spec when before instanceof Node old -> changes(old.getSpec(), spec);
      case ClusterSpec spec when before instanceof Cluster old -> changes(old.getSpec(), spec);
      case NodeSpec spec -> changes(NodeSpec.getDefaultInstance(), spec);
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
      case NetworkSpec spec -> named(spec.getName());
      case CreateVolumeRequest volume -> named(volume.getName());
      case ContainerConfig config -> detail("Image", config.getImage());
      case ContainerConnection connection -> detail("Container", connection.getContainer());
      case InitRequest init when init.getForceNewCluster() -> detail("ForceNewCluster", "true");
      case RestoreRequest restore when restore.getDropNodes() -> detail("DropNodes", "true");
      case UpgradeRequest upgrade -> {
        target(upgrade.getDigest());
        changes(UpgradeRequest.getDefaultInstance(), upgrade);
      }
      case RejoinRequest rejoin -> target(rejoin.getRemoteAddr());
      case ExecConfig config -> command(config);
      case ExecRun run -> {
        target(run.getTarget());
        command(run.getConfig());
      }
      case null, default -> {}
    }
  }

  private <M extends Message> void changes(M was, M is) {
    record.addAllDetails(SpecChanges.between(was, is, request.isDockers()));
  }

  /// Arguments often hold passwords, also when a user quotes the whole command by mistake.
  private void command(ExecConfig config) {
    if (config.getCmdCount() > 0) {
      detail("Program", config.getCmd(0).split("[\\s=]", 2)[0]);
    }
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
      record.setTarget(name);
    }
  }

  private void detail(String name, @Nullable String value) {
    if (value != null && !value.isEmpty()) {
      record.addDetails(name + "=" + value);
    }
  }
}
