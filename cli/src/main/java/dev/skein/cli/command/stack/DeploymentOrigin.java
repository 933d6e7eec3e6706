package dev.skein.cli.command.stack;

import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Flag;
import dev.skein.model.stack.CommitText;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.GitCommit;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;

/// Sends a deployment's requests with the project's Git commit and the user's message.
final class DeploymentOrigin {
  static final Flag MESSAGE =
      Flag.string("message", 'm', "text", "Describe the deployment in the history and in alerts");

  private static final Duration GIT_LIMIT = Duration.ofSeconds(10);

  private final Future<GitCommit> commit;
  private final String message;

  /// Starts to ask Git, while the caller looks up images.
  DeploymentOrigin(
      CommandContext context, ComposeProject project, ConvertedStack conversion, String message) {
    var checkout = new GitCheckout(project.directory(), context.environment(), GIT_LIMIT);
    var inputs = inputs(conversion);
    var lookup = new FutureTask<>(() -> checkout.readCommit(inputs));
    Thread.ofPlatform().daemon().name("git").start(lookup);
    this.commit = lookup;
    this.message = message;
  }

  /// Builds and shipped files may lie outside the project's directory.
  private static List<Path> inputs(ConvertedStack conversion) {
    var inputs = new ArrayList<Path>();
    for (var build : conversion.builds()) {
      Stream.concat(
              Stream.of(build.context(), build.dockerfile()),
              build.additionalContexts().values().stream())
          .filter(place -> place.startsWith("/"))
          .forEach(place -> inputs.add(Path.of(place)));
    }
    conversion.binds().forEach(bind -> inputs.add(bind.source()));
    return inputs;
  }

  /// Sends the request. A daemon of release 0.9.0 gets it again without the fields that it refuses.
  DeployStackResponse send(EngineClient client, String target, DeployStackRequest request)
      throws IOException {
    var described = request.toBuilder().setUserMessage(message);
    var found = awaitCommit();
    if (!found.getId().isEmpty()) {
      described.setCommit(found);
    }
    DeployStackResponse response;
    try {
      response = StackLookup.change(client, target, described.build());
    } catch (ApiException e) {
      if (!List.of("Commit", "UserMessage").contains(e.unknownField())) {
        throw e;
      }
      response = StackLookup.change(client, target, request);
    }
    return message.isBlank()
            || !response.getUserMessage().isEmpty()
            || response.getWarningsList().contains(CommitText.MESSAGE_NOT_RECORDED)
        ? response
        : response.toBuilder().addWarnings(CommitText.MESSAGE_NOT_RECORDED).build();
  }

  /// The time limit of Git's calls bounds the wait.
  private GitCommit awaitCommit() throws IOException {
    try {
      return commit.get();
    } catch (ExecutionException e) {
      throw new IOException("cannot read the Git commit", e.getCause());
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted");
    }
  }
}
