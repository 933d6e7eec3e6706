package dev.skein.api.endpoint.stack;

import static dev.skein.api.operation.AccessLevel.DEPLOY;
import static dev.skein.api.operation.Operation.operation;

import dev.skein.api.backend.ComposeReader;
import dev.skein.api.backend.ControlClient;
import dev.skein.api.endpoint.image.RegistryEndpoints;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.ErrorResponses;
import dev.skein.api.operation.ApiRequest;
import dev.skein.api.operation.Operation;
import dev.skein.common.time.Times;
import dev.skein.model.image.ImageName;
import dev.skein.model.image.RegistryAuths;
import dev.skein.proto.v1.ComposeResult;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.Filter;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.PastedCompose;
import dev.skein.proto.v1.PastedText;
import dev.skein.proto.v1.StackRequest;
import dev.skein.proto.v1.StoredImage;
import dev.skein.state.Kinds;
import dev.skein.state.StoredImages;
import dev.skein.state.Tenant;
import io.grpc.Context;
import io.grpc.StatusException;
import java.io.IOException;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/// Deploys a pasted Compose file: reads it on this manager, and sends the leader what the command
/// would send.
public record ComposeEndpoints(
    ControlClient control, RegistryEndpoints registry, ComposeReader reader, InstantSource clock) {
  private static final int BYTES_MAX = 100 << 10;
  private static final int NAME_MAX = 63;
  private static final int AT_ONCE_MAX = 2;
  private static final int REOPEN_WAIT_SECONDS = 20;

  public List<Operation<?, ?>> operations() {
    var places = new Semaphore(AT_ONCE_MAX);
    var reopening = new Semaphore(1, true);
    return List.of(
        operation("GET /skein/v1/stacks/{name}/compose", "stack.pasted", DEPLOY)
            .answers(PastedText.class, request -> reopen(request.parameter("name"), reopening)),
        operation("POST /skein/v1/stacks/{name}/compose", "stack.compose", DEPLOY)
            .takes(PastedCompose.class)
            .answers(ComposeResult.class, request -> limited(request, places)));
  }

  private PastedText reopen(String stack, Semaphore turn)
      throws StatusException, InterruptedException {
    var saved = saved(stack);
    if (saved.getVariables().isEmpty()) {
      return saved;
    }
    var target = target(stack, saved, clock.instant());
    if (!turn.tryAcquire(REOPEN_WAIT_SECONDS, TimeUnit.SECONDS)) {
      throw new ApiException(429, "this manager is reading other saved files: try again");
    }
    try {
      return reader.reopen(target);
    } finally {
      turn.release();
    }
  }

  /// The leader checks that the caller may deploy the stack.
  private PastedText saved(String stack) throws StatusException {
    var asked = StackRequest.newBuilder().setName(stack).setPasted(true);
    return control.call().getStackHistory(asked.build()).getPasted();
  }

  /// A new stack has no text. For a stack of other users, the deployment explains the refusal.
  private PastedText savedOrEmpty(String stack) throws StatusException {
    try {
      return saved(stack);
    } catch (StatusException e) {
      return switch (e.getStatus().getCode()) {
        case NOT_FOUND, FAILED_PRECONDITION, PERMISSION_DENIED -> PastedText.getDefaultInstance();
        default -> throw e;
      };
    }
  }

  private ComposeResult limited(ApiRequest<PastedCompose> request, Semaphore places)
      throws StatusException, InterruptedException {
    if (request.body().getFileBytes().size() + request.body().getVariablesBytes().size()
        > BYTES_MAX) {
      throw new ApiException(
          413, "the file and its variables have more than 100 KiB: use \"skein stack deploy\"");
    }
    // The reader copies the name for each object, before the leader can check it.
    if (request.parameter("name").length() > NAME_MAX) {
      throw ApiException.badRequest("a stack's name has at most " + NAME_MAX + " characters");
    }
    if (!places.tryAcquire()) {
      throw new ApiException(429, "this manager is reading two other pasted files: try again");
    }
    try {
      return deploy(request);
    } finally {
      places.release();
    }
  }

  private ComposeResult deploy(ApiRequest<PastedCompose> request)
      throws StatusException, InterruptedException {
    var pasted = request.body();
    var result = ComposeResult.newBuilder();
    // Some labels hold the time, and must be those that were shown.
    var now = pasted.hasShown() ? Times.instant(pasted.getShown().getTime()) : clock.instant();
    var stack = request.parameter("name");
    var read = reader.read(pasted, target(stack, savedOrEmpty(stack), now), result);
    if (result.getErrorsCount() > 0) {
      return result.build();
    }
    var asked = StackEndpoints.normalized(read.toBuilder());
    if (pasted.hasDataFrom()) {
      asked.setDataFrom(pasted.getDataFrom());
    }
    if (pasted.hasExpiresAfter()) {
      asked.setExpiresAfter(pasted.getExpiresAfter());
    }
    asked.setUserMessage(pasted.getUserMessage());
    var answer = control.call().deployStack(asked.setDryRun(true).build());
    var digest = digest(answer);
    if (pasted.hasShown()) {
      if (!digest.equals(pasted.getShown().getDigest())) {
        throw new ApiException(
            409,
            "the stack or an image has changed, and nothing was done: look at the difference"
                + " again");
      }
      answer = control.call().deployStack(asked.setDryRun(false).build());
      request.answerAt(answer.getIndex());
    }
    result.getShownBuilder().setDigest(digest).setTime(Times.timestamp(now));
    result.addAllChanges(answer.getChangesList()).addAllWarnings(answer.getWarningsList());
    result.addAllLosses(answer.getLossesList());
    if (answer.hasCopy()) {
      result.setCopy(answer.getCopy());
    }
    return result.setRevision(answer.getRevision()).build();
  }

  private ComposeReader.Target target(String stack, PastedText saved, Instant now)
      throws StatusException, InterruptedException {
    var filter = Filter.newBuilder().setName("label").addValues(Tenant.LABEL + "=" + stack).build();
    var services = control.list(ObjectKind.OBJECT_KIND_SERVICE, List.of(filter), false);
    var state = registry.cluster().newest();
    return new ComposeReader.Target(
        stack,
        services.getObjectsList().stream().map(each -> each.getService().getSpec()).toList(),
        saved,
        state.objects(Kinds.SECRET).values().stream()
            .filter(each -> stack.equals(each.getSpec().getLabelsMap().get(Tenant.LABEL)))
            .toList(),
        image -> StoredImages.find(state, ImageName.parse(image)) != null,
        image -> Context.current().wrap(() -> lookUp(image)),
        state.nodes().values().stream()
            .flatMap(node -> node.getVolumeClaimsList().stream())
            .toList(),
        now);
  }

  private StoredImage lookUp(String name) throws IOException, InterruptedException {
    try {
      var found = registry.resolve(name, RegistryAuths.NONE);
      var image = StoredImage.newBuilder().setDigest(found.getDigest());
      return image.addAllPlatforms(found.getPlatformsList()).build();
    } catch (StatusException e) {
      throw new IOException(ErrorResponses.message(e.getStatus()), e);
    }
  }

  /// Covers the revision's number and the changes, but not the tasks, which come and go.
  private static String digest(DeployStackResponse answer) {
    var shown = answer.toBuilder().clearWarnings().clearExpiresAt();
    if (shown.hasCopy()) {
      shown.getCopyBuilder().getVolumesBuilderList().forEach(each -> each.clearBytes().clearNode());
    }
    shown.getChangesBuilderList().forEach(each -> each.clearReplacedTasks().clearReplacedCount());
    return UUID.nameUUIDFromBytes(shown.build().toByteArray()).toString();
  }
}
