package dev.skein.worker.vm.guest;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonParseException;
import com.google.gson.annotations.SerializedName;
import dev.skein.common.text.UserText;
import dev.skein.worker.runtime.CommandsForbidden;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Calls the QEMU guest agent of one VM, one call at a time. The guest may answer anything, or
/// nothing. Thread-safe.
final class GuestAgent implements AutoCloseable {
  /// The limit has room for 4 MiB of output in base64.
  static final int ANSWER_BYTES_MAX = (4 << 20) / 3 * 4 + 1024;

  /// No JSON has this byte. It resets the agent's parser, and marks the answer to a sync.
  private static final int DELIMITER = 0xff;

  /// Commands wait meanwhile.
  private static final Duration ADDRESSES_PATIENCE = Duration.ofSeconds(2);

  private static final Gson GSON = new Gson();
  private static final Pattern COUNT = Pattern.compile("\\{\"return\": *([0-9]{1,9})");

  /// An agent also disables commands while it has frozen the file systems, and then says so.
  private static final Pattern FORBIDDEN =
      Pattern.compile(
          "(The c|C)ommand guest-exec(-status)? has (been disabled|not been found)(?!.*frozen).*");

  /// The fields of all results that are used.
  record Result(
      long pid,
      boolean exited,
      int exitcode,
      int signal,
      @SerializedName("out-data") @Nullable String out,
      @SerializedName("err-data") @Nullable String err) {}

  private record Answer(@SerializedName("return") @Nullable Result result, @Nullable Fault error) {}

  private record Fault(@Nullable String desc) {}

  private record Interfaces(@SerializedName("return") @Nullable List<Interface> all) {}

  private record Interface(
      @SerializedName("hardware-address") @Nullable String mac,
      @SerializedName("ip-addresses") @Nullable List<Address> addresses) {}

  private record Address(@SerializedName("ip-address") @Nullable String text) {}

  private final Path socket;
  private final Duration patience;
  private final ReentrantLock turn = new ReentrantLock(true);

  /// The connection stays open, because the agent looks for a new one only ten times a second.
  private volatile @Nullable SocketChannel connection;

  private volatile boolean closed;
  private long syncs;

  /// @param patience how long one call may take
  /// @param firstSync differs from the numbers of earlier daemons, whose answers may still come
  GuestAgent(Path socket, Duration patience, long firstSync) {
    this.socket = socket;
    this.patience = patience;
    syncs = firstSync;
  }

  Result call(String command, Map<String, ?> arguments) throws IOException, InterruptedException {
    return result(answer(command, arguments, patience));
  }

  /// Calls a command that returns a count; -1 if the agent refuses it.
  int count(String command, Duration limit) throws IOException, InterruptedException {
    var count = COUNT.matcher(answer(command, Map.of(), limit));
    return count.lookingAt() ? Integer.parseInt(count.group(1)) : -1;
  }

  /// The addresses of the guest's interfaces with this MAC address, as the guest has written them.
  List<String> addresses(String mac) throws IOException, InterruptedException {
    var line = answer("guest-network-get-interfaces", Map.of(), ADDRESSES_PATIENCE);
    try {
      var answer = GSON.fromJson(line, Interfaces.class);
      return present(answer == null ? null : answer.all)
          .filter(each -> mac.equalsIgnoreCase(each.mac))
          .flatMap(each -> present(each.addresses))
          .flatMap(address -> Stream.ofNullable(address.text))
          .toList();
    } catch (JsonParseException e) {
      return List.of();
    }
  }

  private static <T> Stream<T> present(@Nullable List<T> list) {
    return list == null ? Stream.empty() : list.stream().filter(Objects::nonNull);
  }

  private String answer(String command, Map<String, ?> arguments, Duration limit)
      throws IOException, InterruptedException {
    if (!turn.tryLock(limit.toMillis(), TimeUnit.MILLISECONDS)) {
      throw silent(limit);
    }
    var done = new CompletableFuture<Boolean>();
    try {
      var open = connection;
      var channel =
          open != null && open.isOpen()
              ? open
              : SocketChannel.open(UnixDomainSocketAddress.of(socket));
      connection = channel;
      if (closed) {
        // QEMU serves one connection, so this one would keep the next owner out.
        channel.close();
        throw new IOException("this daemon no longer attends the machine");
      }
      var _ =
          done.completeOnTimeout(false, limit.toMillis(), TimeUnit.MILLISECONDS)
              .thenAccept(well -> closeUnless(well, channel));
      var line = exchange(channel, command, arguments);
      done.complete(true);
      return line;
    } catch (ClosedChannelException e) {
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
      throw silent(limit);
    } finally {
      done.complete(false);
      turn.unlock();
    }
  }

  private static IOException silent(Duration limit) {
    return new IOException("the guest agent did not answer in " + limit.toSeconds() + " s");
  }

  /// Syncs before each command: one that no agent reads now would run when an agent starts.
  private String exchange(SocketChannel channel, String command, Map<String, ?> arguments)
      throws IOException {
    var in = new BufferedInputStream(Channels.newInputStream(channel));
    var out = Channels.newOutputStream(channel);
    var id = ++syncs;
    out.write(DELIMITER);
    out.write(request("guest-sync-delimited", Map.of("id", id)));
    var line = "";
    while (!line.replace(" ", "").strip().equals("{\"return\":" + id + "}")) {
      line = line(in);
    }
    out.write(request(command, arguments));
    return line(in);
  }

  private static byte[] request(String command, Map<String, ?> arguments) {
    return (GSON.toJson(Map.of("execute", command, "arguments", arguments)) + "\n").getBytes(UTF_8);
  }

  private static String line(InputStream in) throws IOException {
    var line = new ByteArrayOutputStream();
    for (var next = in.read(); next != '\n'; next = in.read()) {
      if (next < 0) {
        throw new EOFException("the machine has stopped or migrated");
      } else if (next == DELIMITER) {
        line.reset();
      } else if (line.size() == ANSWER_BYTES_MAX) {
        throw new IOException("the command's output exceeds 4 MiB, the limit in a virtual machine");
      } else {
        line.write(next);
      }
    }
    return line.toString(UTF_8);
  }

  private static Result result(String line) throws IOException {
    try {
      var answer = GSON.fromJson(line, Answer.class);
      if (answer != null && answer.result != null) {
        return answer.result;
      } else if (answer != null && answer.error != null && answer.error.desc != null) {
        var text = answer.error.desc;
        if (FORBIDDEN.matcher(text).matches()) {
          throw new CommandsForbidden(
              "the guest agent forbids commands: allow guest-exec and guest-exec-status in the"
                  + " guest's /etc/sysconfig/qemu-ga or /etc/qemu/qemu-ga.conf, and restart the"
                  + " agent");
        }
        throw new IOException(
            "the guest agent says: "
                + UserText.oneLine(text.substring(0, Math.min(text.length(), 500))));
      }
    } catch (JsonParseException e) {
      // The exception's message could quote the guest at any length.
    }
    throw new IOException("the guest agent's answer is invalid");
  }

  private static void closeUnless(boolean well, @Nullable SocketChannel channel) {
    try (var _ = well ? null : channel) {
      // Ends a call that waits.
    } catch (IOException e) {
      // The channel is closed despite the failure.
    }
  }

  @Override
  public void close() {
    closed = true;
    closeUnless(false, connection);
  }
}
