package dev.skein.worker.vm;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.slf4j.LoggerFactory;

/// A connection to QEMU's monitor, which serves one client at a time. Thread-safe; calls block, and
/// an interrupted caller leaves the connection usable.
public final class Qmp implements AutoCloseable {
  static final Duration PATIENCE = Duration.ofSeconds(60);
  private static final int MESSAGE_BYTES_MAX = 4 << 20;
  private static final Gson GSON = new GsonBuilder().serializeNulls().create();

  private final SocketChannel channel;
  private final ExecutorService writer =
      Executors.newSingleThreadExecutor(Thread.ofVirtual().name("qmp-write").factory());
  private final AtomicLong ids = new AtomicLong();
  private final Map<Long, CompletableFuture<JsonObject>> calls = new ConcurrentHashMap<>();
  private final List<Consumer<JsonObject>> listeners = new CopyOnWriteArrayList<>();

  /// QEMU has answered a command with an error.
  public static final class Refusal extends IOException {
    Refusal(String message) {
      super(message);
    }
  }

  private Qmp(SocketChannel channel) {
    this.channel = channel;
  }

  /// Returns when QEMU takes commands, which it does once it has built the VM.
  public static Qmp connect(Path socket) throws IOException {
    var qmp = new Qmp(SocketChannel.open(UnixDomainSocketAddress.of(socket)));
    Thread.ofVirtual().name("qmp-read").start(qmp::read);
    try {
      qmp.execute("qmp_capabilities");
      return qmp;
    } catch (IOException e) {
      qmp.close();
      throw e;
    }
  }

  public JsonElement execute(String command) throws IOException {
    return execute(command, Map.of());
  }

  /// Returns the command's result. After any failure but a [Refusal], its outcome is unknown.
  ///
  /// @param arguments texts, numbers, booleans, JSON elements, and lists and maps of those
  public JsonElement execute(String command, Map<String, ?> arguments) throws IOException {
    var id = ids.incrementAndGet();
    var call = new CompletableFuture<JsonObject>();
    calls.put(id, call);
    try {
      var request = GSON.toJson(Map.of("execute", command, "arguments", arguments, "id", id));
      // Another thread writes, because an interrupt during a write would close the channel.
      writer.execute(() -> write(UTF_8.encode(request + "\n")));
      var answer = call.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
      if (answer.get("error") instanceof JsonObject error) {
        throw new Refusal("QEMU refuses %s: %s".formatted(command, error.get("desc")));
      }
      return Objects.requireNonNullElseGet(answer.get("return"), JsonObject::new);
    } catch (ExecutionException | RejectedExecutionException e) {
      throw new IOException("QEMU has closed its monitor before it answered " + command, e);
    } catch (TimeoutException e) {
      throw new IOException(
          "QEMU did not answer %s within %d s".formatted(command, PATIENCE.toSeconds()), e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted while waiting for QEMU's " + command);
    } finally {
      calls.remove(id);
    }
  }

  /// Passes each event to the listener, which must not block, until the result is run.
  public Runnable listen(Consumer<JsonObject> listener) {
    listeners.add(listener);
    return () -> listeners.remove(listener);
  }

  boolean isOpen() {
    return channel.isOpen();
  }

  private void write(ByteBuffer request) {
    try {
      while (request.hasRemaining()) {
        channel.write(request);
      }
    } catch (IOException e) {
      close();
    }
  }

  private void read() {
    var line = new ByteArrayOutputStream();
    var buffer = ByteBuffer.allocate(8192);
    try {
      while (channel.read(buffer.clear()) >= 0 && line.size() <= MESSAGE_BYTES_MAX) {
        for (buffer.flip(); buffer.hasRemaining(); ) {
          var next = buffer.get();
          line.write(next);
          if (next == '\n') {
            received(JsonParser.parseString(line.toString(UTF_8)).getAsJsonObject());
            line.reset();
          }
        }
      }
    } catch (IOException | RuntimeException e) {
      LoggerFactory.getLogger(Qmp.class).debug("the connection to QEMU ends", e);
    } finally {
      close();
    }
  }

  private void received(JsonObject message) {
    if (message.has("event")) {
      listeners.forEach(listener -> listener.accept(message));
    } else if (message.has("id")) {
      var call = calls.get(message.get("id").getAsLong());
      if (call != null) {
        call.complete(message);
      }
    }
  }

  @Override
  public void close() {
    writer.shutdown();
    try {
      channel.close();
    } catch (IOException e) {
      LoggerFactory.getLogger(Qmp.class).debug("the connection to QEMU can't be closed", e);
    }
    calls.values().forEach(call -> call.completeExceptionally(new EOFException()));
  }
}
