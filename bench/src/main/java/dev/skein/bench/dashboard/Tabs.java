package dev.skein.bench.dashboard;

import com.google.gson.JsonParser;
import dev.skein.bench.cluster.LocalCluster;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.Json;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.WebSocket;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// WebSockets that watch what the page's screens watch, for ten users with five tabs each. Real
/// browsers would take the processors from the manager.
final class Tabs {
  static final int COUNT = 50;
  private static final List<String> ROLES = List.of("admin", "viewer", "deployer");
  private static final int USERS = 10;
  private static final Pattern ANSWER = Pattern.compile("\\{\"ID\":(\\d+),\"Status\":(\\d+)");

  private record Session(URI page, String cookie, String key) {}

  private final HttpClient http = HttpClient.newHttpClient();
  private final List<Session> sessions = new ArrayList<>();
  private final List<Tab> open = new ArrayList<>();
  private final AtomicLong received = new AtomicLong();

  Tabs(EngineClient client) throws IOException, InterruptedException {
    for (var user = 0; user < USERS; user++) {
      var role = ROLES.get(user % ROLES.size());
      var stacks = role.equals("deployer") ? LargeCluster.stack(user) : "";
      var spec = "{Name: user-%d, Role: %s, Stacks: [%s]}".formatted(user, role, stacks);
      client.post("/skein/v1/users", JsonParser.parseString(spec));
      var link = client.post("/skein/v1/dashboard/link?user=user-" + user, null);
      var url = URI.create(Json.text(link, "URL"));
      var page = URI.create("http://" + url.getAuthority());
      var code = "{\"Code\": \"%s\"}".formatted(url.getFragment().replace("code=", ""));
      var request =
          HttpRequest.newBuilder(page.resolve("/skein/v1/session"))
              .version(HttpClient.Version.HTTP_1_1)
              .header("Origin", page.toString())
              .POST(HttpRequest.BodyPublishers.ofString(code));
      var answer = http.send(request.build(), HttpResponse.BodyHandlers.ofString());
      var cookie = answer.headers().firstValue("Set-Cookie").orElseThrow().replaceAll(";.*", "");
      sessions.add(new Session(page, cookie, answer.body()));
    }
  }

  /// A screen's paths below `/skein/v1/`. Users show different services, stacks and nodes.
  private static List<String> watches(int screen, int user) {
    var doctor = ROLES.get(user % ROLES.size()).equals("admin") ? " doctor?brief=true" : "";
    var screens =
        List.of(
            "views/overview usage?range=15m" + doctor,
            "views/services?limit=50",
            "views/stacks/@ views/services?limit=50&stack=@ usage?range=15m&stack=@"
                .replace("@", LargeCluster.stack(user)),
            "views/services/@ views/tasks?limit=50&service=@ usage?range=15m&service=@"
                .replace("@", LargeCluster.service(user)),
            user % 2 == 0
                ? "views/nodes?limit=50"
                : "views/nodes/@ views/tasks?limit=50&node=@ usage?range=15m&node=@"
                    .replace("@", "simulated-" + user));
    return List.of(screens.get(screen).split(" "));
  }

  /// Opens all tabs, and waits until each watch has its first answer.
  void open() throws IOException {
    for (var i = 0; i < COUNT; i++) {
      open.add(new Tab(sessions.get(i % USERS), watches(i / USERS, i % USERS)));
    }
    LocalCluster.await(
        "a watch has no answer",
        () -> open.stream().allMatch(tab -> tab.statuses.size() == tab.paths.size()));
    received.set(0);
  }

  /// Closes the tabs, and returns the bytes that they got after their first answers.
  long close() throws IOException {
    for (var tab : open) {
      if (tab.socket.isInputClosed()
          || tab.statuses.values().stream().anyMatch(status -> status != 200)) {
        throw new IOException("the tab with " + tab.paths + " has failed: " + tab.statuses);
      }
      tab.socket.abort();
    }
    open.clear();
    return received.get();
  }

  private final class Tab implements WebSocket.Listener {
    final List<String> paths;
    final WebSocket socket;

    /// The worst status so far, by the watch's ID.
    final Map<String, Integer> statuses = new ConcurrentHashMap<>();

    Tab(Session session, List<String> paths) {
      this.paths = paths;
      var live = URI.create("ws://" + session.page.getAuthority() + "/skein/v1/live");
      socket =
          http.newWebSocketBuilder()
              .header("Origin", session.page.toString())
              .header("Cookie", session.cookie)
              .buildAsync(live, this)
              .join();
      socket.sendText(session.key, true).join();
      for (var path : paths) {
        var seconds = path.startsWith("usage") ? 10 : 60;
        var pace = path.startsWith("views") ? "\"Watch\": true" : "\"EverySeconds\": " + seconds;
        var call =
            "{\"ID\": %d, \"Method\": \"GET\", \"Path\": \"/skein/v1/%s\", %s}"
                .formatted(paths.indexOf(path) + 1, path, pace);
        socket.sendText(call, true).join();
      }
    }

    @Override
    public @Nullable CompletionStage<?> onText(WebSocket from, CharSequence text, boolean last) {
      received.addAndGet(text.length());
      var answer = ANSWER.matcher(text);
      if (answer.lookingAt()) {
        statuses.merge(answer.group(1), Integer.valueOf(answer.group(2)), Math::max);
      }
      from.request(1);
      return null;
    }
  }
}
