package dev.skein.chaos.workload;

import com.google.gson.JsonElement;
import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.TlsFiles;
import dev.skein.cli.format.Json;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// A manager's name and API endpoint. The manager may be down or hang.
///
/// @param tls for an endpoint that requires a certificate; else null
public record ManagerEndpoint(String name, DaemonAddress endpoint, @Nullable TlsFiles tls) {

  /// A manager that requires no certificate.
  public ManagerEndpoint(String name, DaemonAddress endpoint) {
    this(name, endpoint, null);
  }

  /// A client with one connection; the caller closes it.
  ///
  /// @param answerSeconds time limit for an answer
  public EngineClient client(int answerSeconds) {
    return new EngineClient(endpoint, tls, answerSeconds);
  }

  /// A request to a daemon.
  @FunctionalInterface
  public interface Question<T> {
    /// Sends the request.
    T ask(EngineClient client) throws IOException;
  }

  /// Asks managers in turn until one answers.
  ///
  /// @throws IOException the last manager's error, if none answers
  public static <T> T askInTurn(
      List<ManagerEndpoint> managers, int answerSeconds, Question<T> question) throws IOException {
    var last = new IOException("no manager runs");
    for (var manager : managers) {
      try (var client = manager.client(answerSeconds)) {
        return question.ask(client);
      } catch (IOException e) {
        last = e;
      }
    }
    throw last;
  }

  /// The leader's node as the API shows it, from the first of the managers that knows a leader.
  public static Optional<JsonElement> findLeader(
      List<ManagerEndpoint> managers, int answerSeconds) {
    for (var manager : managers) {
      try (var client = manager.client(answerSeconds)) {
        for (var node : client.list("/nodes")) {
          if (Json.flag(node, "ManagerStatus.Leader")) {
            return Optional.of(node);
          }
        }
      } catch (IOException e) {
        // The loop tries the next manager.
      }
    }
    return Optional.empty();
  }
}
