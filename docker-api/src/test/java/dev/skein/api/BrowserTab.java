package dev.skein.api;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.WebSocket;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import org.jspecify.annotations.Nullable;

/// The page's end of the WebSocket. Messages are written with single quotes.
final class BrowserTab implements WebSocket.Listener {
  /// The code and the reason.
  final CompletableFuture<String> closed = new CompletableFuture<>();

  final CompletableFuture<Boolean> heartbeat = new CompletableFuture<>();

  private final BlockingQueue<JsonObject> received = new LinkedBlockingQueue<>();
  private final StringBuilder parts = new StringBuilder();
  private final WebSocket socket;

  BrowserTab(HttpClient client, String origin, String cookie) {
    socket =
        client
            .newWebSocketBuilder()
            .header("Origin", origin)
            .header("Cookie", cookie)
            .buildAsync(URI.create(origin.replace("http", "ws") + "/skein/v1/live"), this)
            .join();
  }

  BrowserTab send(String message) {
    socket.sendText(message.replace('\'', '"'), true).join();
    return this;
  }

  JsonObject next() throws InterruptedException {
    return received.take();
  }

  void expect(String message) throws InterruptedException {
    assertThat(next()).isEqualTo(JsonParser.parseString(message));
  }

  @Override
  public @Nullable CompletionStage<?> onText(WebSocket from, CharSequence text, boolean isLast) {
    parts.append(text);
    if (isLast) {
      var message = JsonParser.parseString(parts.toString()).getAsJsonObject();
      var _ = message.isEmpty() ? heartbeat.complete(true) : received.add(message);
      parts.setLength(0);
    }
    from.request(1);
    return null;
  }

  @Override
  public @Nullable CompletionStage<?> onClose(WebSocket from, int code, String reason) {
    closed.complete(code + " " + reason);
    return null;
  }

  @Override
  public void onError(WebSocket from, Throwable error) {
    closed.completeExceptionally(error);
  }
}
