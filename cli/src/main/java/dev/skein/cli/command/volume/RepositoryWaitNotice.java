package dev.skein.cli.command.volume;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.framework.CommandContext;
import dev.skein.proto.v1.Repository;
import java.io.IOException;
import java.util.ArrayList;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/// Says which repositories a slow call waits for.
final class RepositoryWaitNotice {
  private static final int QUIET_SECONDS = 3;

  private RepositoryWaitNotice() {}

  /// @param name of the repository; empty for all
  static <T> T during(CommandContext context, String name, EngineClient.Change<T> call)
      throws IOException {
    var slow =
        new CompletableFuture<Boolean>().completeOnTimeout(true, QUIET_SECONDS, TimeUnit.SECONDS);
    var _ = slow.thenRun(() -> say(context, name));
    try {
      return call.attempt();
    } finally {
      slow.cancel(false);
    }
  }

  private static void say(CommandContext context, String name) {
    var places = new ArrayList<String>();
    try (var client = context.client()) {
      for (var each : client.list("/skein/v1/repositories", Repository.getDefaultInstance())) {
        if (name.isEmpty() || name.equals(each.getSpec().getName())) {
          places.add("%s (%s)".formatted(each.getSpec().getName(), each.getSpec().getUrl()));
        }
      }
    } catch (IOException e) {
      // The call itself reports a daemon that can't be reached.
      return;
    }
    context.printError(
        "Waiting for repository " + (places.isEmpty() ? name : String.join(", ", places)));
    context.err().flush();
  }
}
