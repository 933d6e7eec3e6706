package dev.skein.cli.framework;

import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import java.io.IOException;

/// The command itself failed, not the daemon. The program prints the message and ends with
/// [dev.skein.cli.framework.ExitCode#FAILURE].
public final class FailureException extends IOException {
  /// @param message the problem and the remedy
  public FailureException(String message) {
    super(message);
  }

  /// Makes a request, and fails with `advice` if the daemon is too old to have its route.
  public static <T> T ifUnknownRoute(String advice, EngineClient.Change<T> request)
      throws IOException {
    try {
      return request.attempt();
    } catch (ApiException e) {
      throw e.isUnknownRoute() ? new FailureException(advice) : e;
    }
  }
}
