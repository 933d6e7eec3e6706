package dev.skein.api.dashboard;

import static com.google.protobuf.ByteString.copyFromUtf8;

import com.google.gson.JsonObject;
import com.google.protobuf.ByteString;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.ClientIdentity;
import dev.skein.api.http.ErrorResponses;
import dev.skein.api.http.Request;
import dev.skein.api.http.Responder;
import dev.skein.api.http.Response;
import dev.skein.api.http.WebSocket;
import dev.skein.api.operation.AccessGate;
import dev.skein.proto.v1.Principal;
import io.grpc.Context;
import java.io.IOException;
import java.util.Base64;
import java.util.HashSet;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;

/// The calls, streams and watches on the WebSocket of one logged-in tab. Each call has a thread,
/// and one more thread sends the watches' updates.
final class DashboardSocket {
  private static final int CALLS_MAX = 64;
  private static final int WATCHES_MAX = 32;
  private static final int CALLS_PER_SECOND_MAX = 200;

  /// The paths whose responses depend only on the caller's rights, so that users can share them.
  private static final Pattern IMPERSONAL = Pattern.compile("/skein/v1/(views/|usage(\\?|$))");

  private record Running(Context.CancellableContext context, StreamInput input) {}

  /// @param sent the number of the version that the tab has
  private record Watching(SharedWatches.Watch watch, AtomicLong sent) {}

  private final WebSocket socket;
  private final Principal principal;
  private final String address = ClientIdentity.current().from();
  private final Responder api;
  private final SharedWatches watches;
  private final Map<Integer, Running> running = new ConcurrentHashMap<>();
  private final Map<Integer, Watching> watching = new ConcurrentHashMap<>();
  private final Semaphore room = new Semaphore(CALLS_MAX);
  private final Semaphore news = new Semaphore(0);

  // These counters are owned by the receiving thread.
  private long second;
  private int callsInSecond;

  DashboardSocket(WebSocket socket, Principal principal, Responder api, SharedWatches watches) {
    this.socket = socket;
    this.principal = principal;
    this.api = api;
    this.watches = watches;
  }

  /// Serves the socket until it is closed.
  ///
  /// @throws ApiException for a message that names no call
  void serve() throws IOException, InterruptedException {
    var sender = Thread.ofVirtual().name("page-news").start(this::sendNews);
    try {
      for (var text = socket.receive(); text != null; text = socket.receive()) {
        var message = Request.json(text);
        var id = DashboardCall.number(message, "ID");
        try {
          receive(id, message);
        } catch (ApiException e) {
          cancel(id);
          send(id, CallResponse.of(ErrorResponses.answer(e, false)).last());
        }
      }
    } finally {
      sender.interrupt();
      running.keySet().forEach(this::cancel);
      watching.keySet().forEach(this::cancel);
    }
  }

  private void receive(int id, JsonObject message) {
    var open = running.get(id);
    if (DashboardCall.isSet(message, "Cancel")) {
      cancel(id);
    } else if (message.has("Data")) {
      if (open != null) {
        open.input().add(DashboardCall.text(message, "Data"));
      }
    } else if (open != null || watching.containsKey(id)) {
      throw new ApiException(409, "the ID " + id + " is in use");
    } else {
      count();
      var call = DashboardCall.of(message);
      if (call.isWatch()) {
        watch(id, call);
      } else {
        start(id, call);
      }
    }
  }

  private void count() {
    var now = watches.millis() / 1_000;
    callsInSecond = now == second ? callsInSecond + 1 : 1;
    second = now;
    if (callsInSecond > CALLS_PER_SECOND_MAX) {
      throw new ApiException(429, "a tab may begin " + CALLS_PER_SECOND_MAX + " calls a second");
    }
  }

  private void cancel(int id) {
    var call = running.remove(id);
    if (call != null) {
      call.context().cancel(null);
      call.input().end();
    }
    var watched = watching.remove(id);
    if (watched != null) {
      watched.watch().leave(news);
    }
  }

  private void start(int id, DashboardCall call) {
    if (!room.tryAcquire()) {
      throw new ApiException(429, "a tab may have " + CALLS_MAX + " calls and streams at once");
    }
    var open = new Running(AccessGate.as(principal, address).withCancellation(), new StreamInput());
    running.put(id, open);
    Thread.ofVirtual().name("page-call").start(open.context().wrap(() -> run(id, call, open)));
  }

  private void run(int id, DashboardCall call, Running open) {
    try (var context = open.context()) {
      var response = call.askOf(api, context);
      if (!call.isRead()) {
        watching.values().forEach(watched -> watched.watch().refresh());
      }
      var last = carry(id, response, open);
      if (running.remove(id, open)) {
        send(id, last);
      }
    } catch (IOException | InterruptedException gone) {
      // Nobody is left to tell.
    } finally {
      open.input().end();
      room.release();
    }
  }

  /// Sends all messages of the response but the last, which it returns.
  private ByteString carry(int id, Response response, Running open) {
    Response.Dialogue stream;
    switch (response instanceof Response.Indexed indexed ? indexed.answer() : response) {
      case Response.Stream output -> stream = (_, sink) -> output.body().writeTo(sink);
      case Response.Upgraded both -> stream = both.dialogue();
      default -> {
        return CallResponse.of(response).last();
      }
    }
    try {
      send(id, copyFromUtf8("\"Status\":200}"));
      stream.hold(
          open.input(),
          bytes -> {
            if (open.context().isCancelled()) {
              throw new IOException("the call was cancelled");
            }
            var data = Base64.getEncoder().encodeToString(bytes);
            send(id, copyFromUtf8("\"Data\":\"" + data + "\"}"));
          });
      return copyFromUtf8("\"End\":true}");
    } catch (IOException e) {
      return CallResponse.of(Response.error(503, "the stream broke off: " + e.getMessage())).last();
    } catch (Exception e) {
      return CallResponse.of(ErrorResponses.answer(e, false)).last();
    }
  }

  private void watch(int id, DashboardCall call) {
    if (watching.size() == WATCHES_MAX) {
      throw new ApiException(429, "a tab may have " + WATCHES_MAX + " watches");
    }
    var caller = principal;
    var rights = principal;
    if (IMPERSONAL.matcher(call.path()).lookingAt()) {
      // With the token, the leader might apply rights that only this user has just been given.
      caller = principal.toBuilder().clearTokenId().build();
      rights = caller.toBuilder().clearUser().build();
    }
    var context =
        AccessGate.as(caller, address).fork().withValue(AccessGate.REPEATED, new HashSet<>());
    var topic = new SharedWatches.Topic(call.path(), call.everySeconds(), rights);
    var watch = watches.join(topic, () -> askOnce(call, context), news);
    watching.put(id, new Watching(watch, new AtomicLong()));
    news.release();
  }

  private Response askOnce(DashboardCall call, Context lasting) {
    try (var context = lasting.withCancellation()) {
      return call.askOf(api, context);
    }
  }

  /// A tab that reads slowly skips versions.
  private void sendNews() {
    try {
      while (true) {
        news.acquire();
        news.drainPermits();
        for (var entry : watching.entrySet()) {
          var latest = entry.getValue().watch().latest();
          var behind =
              latest == null
                  ? 0
                  : latest.number() - entry.getValue().sent().getAndSet(latest.number());
          if (latest != null && behind > 0) {
            send(entry.getKey(), behind == 1 ? latest.changed() : latest.whole());
          }
        }
      }
    } catch (IOException | InterruptedException gone) {
      // Nobody is left to tell.
    }
  }

  private void send(int id, ByteString rest) throws IOException, InterruptedException {
    socket.send(copyFromUtf8("{\"ID\":" + id + ",").concat(rest));
  }
}
