package dev.skein.api.endpoint.stack;

import static dev.skein.api.http.ApiException.badRequest;
import static dev.skein.api.operation.AccessLevel.DEPLOY;
import static dev.skein.api.operation.AccessLevel.VIEW;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.ControlClient;
import dev.skein.api.endpoint.image.PlaceholderImage;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.AuditMode;
import dev.skein.api.operation.Operation;
import dev.skein.api.operation.ReplyFormat;
import dev.skein.proto.v1.CreateRunRequest;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.EditSecretRequest;
import dev.skein.proto.v1.ListStacksRequest;
import dev.skein.proto.v1.RenewRunRequest;
import dev.skein.proto.v1.RevisionView;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.proto.v1.RunStatus;
import dev.skein.proto.v1.StackHistory;
import dev.skein.proto.v1.StackList;
import dev.skein.proto.v1.StackRequest;
import dev.skein.proto.v1.StackStatus;
import dev.skein.proto.v1.StopStartRequest;
import dev.skein.proto.v1.StopStartResponse;
import dev.skein.proto.v1.ViewQuery;
import dev.skein.proto.v1.ViewsGrpc;
import dev.skein.proto.v1.WeakPoint;
import io.grpc.Status;
import io.grpc.StatusException;
import java.util.List;
import java.util.stream.Stream;

/// `/skein/v1/stacks`: stacks with their revisions.
public record StackEndpoints(ControlClient control) {
  public List<Operation<?, ?>> operations() {
    return Stream.of(ofRevisions(), ofEdits(), ofTasks(), ofWeakPoints())
        .flatMap(List::stream)
        .toList();
  }

  private List<Operation<?, ?>> ofWeakPoints() {
    return List.of(
        operation("GET /skein/v1/stacks/{name}/weak-points", "stack.weak-points", VIEW)
            .answers(ReplyFormat.list(WeakPoint.class), this::weakPoints));
  }

  private List<WeakPoint> weakPoints(ApiRequest<?> request) throws StatusException {
    var query = ViewQuery.newBuilder().setRef(request.parameter("name")).build();
    return control.call(ViewsGrpc::newBlockingV2Stub).listWeakPoints(query).getWeakPointsList();
  }

  private List<Operation<?, ?>> ofEdits() {
    return List.of(
        operation("POST /skein/v1/secrets/{id}/edit", "secret.edit", DEPLOY)
            .takes(EditSecretRequest.class)
            .answers(DeployStackResponse.class, this::editSecret));
  }

  private DeployStackResponse editSecret(ApiRequest<EditSecretRequest> request)
      throws StatusException {
    var asked = request.body().toBuilder().setRef(request.parameter("id"));
    return indexed(request, control.call().editSecret(asked.build()));
  }

  private List<Operation<?, ?>> ofTasks() {
    return List.of(
        stopStart("POST /skein/v1/stacks/{name}/stop?restart", "stack.stop"),
        stopStart("POST /skein/v1/stacks/{name}/start?watch", "stack.start"),
        stopStart("POST /skein/v1/services/{id}/stop", "service.stop"),
        stopStart("POST /skein/v1/services/{id}/start", "service.start"),
        operation("POST /skein/v1/stacks/{name}/run", "stack.run", DEPLOY)
            .takes(CreateRunRequest.class)
            .answers(RunStatus.class, this::run),
        operation("POST /skein/v1/runs/{id}/renew?start", "run.renew", DEPLOY)
            .audited(AuditMode.NEVER)
            .answers(RunStatus.class, this::renew));
  }

  private List<Operation<?, ?>> ofRevisions() {
    return List.of(
        operation("GET /skein/v1/stacks", "stack.list", VIEW)
            .answers(
                StackList.class,
                _ -> control.call().listStacks(ListStacksRequest.getDefaultInstance())),
        operation("POST /skein/v1/stacks/{name}/deploy", "stack.deploy", DEPLOY)
            .takes(DeployStackRequest.class)
            .answers(DeployStackResponse.class, this::deploy),
        operation("POST /skein/v1/stacks/{name}/rollback", "stack.rollback", DEPLOY)
            .takes(RollbackStackRequest.class)
            .answers(DeployStackResponse.class, this::rollback),
        operation("GET /skein/v1/stacks/{name}/status?revision", "stack.status", VIEW)
            .answers(StackStatus.class, this::status),
        operation("GET /skein/v1/stacks/{name}/history", "stack.history", VIEW)
            .answers(
                StackHistory.class,
                request -> control.call().getStackHistory(named(request).build())),
        operation("GET /skein/v1/stacks/{name}/diff?from&to", "stack.diff", VIEW)
            .answers(RevisionView.class, this::diff),
        operation("DELETE /skein/v1/stacks/{name}?volumes", "stack.remove", DEPLOY)
            .answers(DeployStackResponse.class, this::remove));
  }

  private DeployStackResponse remove(ApiRequest<?> request) throws StatusException {
    var asked = named(request).setVolumes(request.flag("volumes"));
    return indexed(request, control.call().removeStack(asked.build()));
  }

  private DeployStackResponse deploy(ApiRequest<DeployStackRequest> request)
      throws StatusException {
    var asked = request.body().toBuilder().setName(name(request, request.body().getName()));
    return indexed(request, control.call().deployStack(normalized(asked).build()));
  }

  static DeployStackRequest.Builder normalized(DeployStackRequest.Builder asked) {
    for (var service : asked.getContentBuilder().getServicesBuilderList()) {
      service.setSpec(PlaceholderImage.normalized(service.getSpec()));
    }
    return asked;
  }

  private DeployStackResponse rollback(ApiRequest<RollbackStackRequest> request)
      throws StatusException {
    var asked = request.body().toBuilder().setName(name(request, request.body().getName()));
    return indexed(request, control.call().rollbackStack(asked.build()));
  }

  private Operation<?, ?> stopStart(String route, String name) {
    return operation(route, name, DEPLOY)
        .takes(StopStartRequest.class)
        .answers(
            StopStartResponse.class,
            request -> {
              var asked = request.body().toBuilder().setStart(name.endsWith(".start"));
              if (name.startsWith("stack.")) {
                asked.setStack(name(request, asked.getStack()));
                asked.setRestart(!asked.getStart() && request.flag("restart"));
                asked.setWatch(asked.getStart() && request.flag("watch"));
              } else {
                asked.clearStack().clearServices().addServices(request.parameter("id"));
              }
              return control.call().stopStart(asked.build());
            });
  }

  private RunStatus run(ApiRequest<CreateRunRequest> request) throws StatusException {
    var asked = request.body().toBuilder();
    var project = asked.getProjectBuilder().setName(name(request, asked.getProject().getName()));
    if (project.hasContent()) {
      normalized(project);
    }
    return control.call().createRun(asked.build());
  }

  private RunStatus renew(ApiRequest<?> request) throws StatusException {
    var asked = RenewRunRequest.newBuilder().setId(request.parameter("id"));
    return control.call().renewRun(asked.setStart(request.flag("start")).build());
  }

  private StackStatus status(ApiRequest<?> request) throws StatusException {
    var revision = request.count("revision");
    var asked = named(request).setRevision(revision == null ? 0 : revision);
    return control.call().getStackStatus(asked.build());
  }

  private RevisionView diff(ApiRequest<?> request) throws StatusException {
    var from = request.count("from");
    var to = request.count("to");
    var query =
        ViewQuery.newBuilder()
            .setRef(request.parameter("name"))
            .setFromRevision(from == null ? 0 : from)
            .setRevision(to == null ? 0 : to)
            .setAll(true);
    var view = control.call(ViewsGrpc::newBlockingV2Stub).getRevision(query.build());
    if (!view.hasTo()) {
      // The leader of release 0.9.0 ignores `from`.
      throw Status.FAILED_PRECONDITION
          .withDescription(
              "the leader runs a release that can't compare revisions: finish the upgrade with"
                  + " \"skein swarm upgrade\"")
          .asException();
    }
    return view;
  }

  private static StackRequest.Builder named(ApiRequest<?> request) {
    return StackRequest.newBuilder().setName(request.parameter("name"));
  }

  private static String name(ApiRequest<?> request, String inBody) {
    var name = request.parameter("name");
    if (!inBody.isEmpty() && !inBody.equals(name)) {
      throw badRequest("the path names the stack %s, and the body %s".formatted(name, inBody));
    }
    return name;
  }

  private static DeployStackResponse indexed(ApiRequest<?> request, DeployStackResponse answer) {
    request.answerAt(answer.getIndex());
    return answer;
  }
}
