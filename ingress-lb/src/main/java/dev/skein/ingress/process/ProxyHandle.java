package dev.skein.ingress.process;

import dev.skein.common.time.Wait;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessId;
import dev.skein.host.process.Signal;
import dev.skein.host.process.Signals;
import dev.skein.host.process.StallDetector;
import dev.skein.proto.v1.ProxyHello;
import dev.skein.proto.v1.ProxyOrder;
import dev.skein.proto.v1.ProxyReport;
import dev.skein.proto.v1.ProxyStats;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The daemon's side of one proxy. Its thread talks to the process; all else is guarded by the lock
/// of [ProxySupervisor].
final class ProxyHandle {
  private static final Logger log = LoggerFactory.getLogger(ProxyHandle.class);
  private static final int REPORT_BYTES_MAX = 32 << 20;
  private static final Duration CONNECT_PAUSE = Duration.ofMillis(10);
  private static final int OUTPUT_BYTES_MAX = 400;

  /// How long a proxy may be idle while it owes an answer, and a new proxy while it starts. Time is
  /// counted in ticks, so that the time for which the host was suspended does not count.
  private static final Duration ANSWER_IDLE_MAX = Duration.ofSeconds(15);

  private static final Duration START_IDLE_MAX = Duration.ofSeconds(60);

  /// The processor time that a proxy may use without an answer. A start takes about two seconds.
  private static final Duration PROCESSOR_TIME_MAX = Duration.ofSeconds(60);

  /// A proxy that owes this many answers gets no further updates, and later the whole table.
  private static final int UNANSWERED_MAX = 64;

  /// A proxy that owes an answer for this many ticks does not count as serving.
  private static final int SILENT_TICKS_MAX = 5;

  /// The names of the sockets on which the proxy accepts.
  final Set<String> sockets = new HashSet<>();

  final Set<String> drained = new HashSet<>();
  final CompletableFuture<Void> greeted = new CompletableFuture<>();
  @Nullable ProxyHello hello;
  ProxyStats stats = ProxyStats.getDefaultInstance();
  boolean retiring;

  /// Whether this daemon has sent the proxy the whole table and all updates since, and whether the
  /// proxy has ever confirmed a table.
  boolean informed;

  boolean serving;

  private final ProxyCommand command;
  private final boolean adopted;
  private final Queue<CompletableFuture<Void>> unanswered = new ArrayDeque<>();
  private int silentTicks;
  private @Nullable StallDetector stall;
  private volatile @Nullable String killedBecause;
  private volatile @Nullable ProcessId process;
  private volatile @Nullable ProxyControlSocket control;
  private volatile boolean released;

  /// @param process null to start one
  ProxyHandle(ProxyCommand command, @Nullable ProcessId process) {
    this.command = command;
    this.process = process;
    adopted = process != null;
  }

  void start(String build, ProxySupervisor owner) {
    Thread.ofPlatform().name("proxy-link").daemon().start(() -> run(build, owner));
  }

  private void run(String build, ProxySupervisor owner) {
    String why;
    try (var socket = connect(build)) {
      control = socket;
      while (!released) {
        var report = ProxyReport.parseFrom(socket.receive(REPORT_BYTES_MAX));
        var sent = new ArrayList<ListeningSocket>();
        while (sent.size() < report.getHello().getSockets()) {
          sent.add(socket.receiveSocket());
        }
        report.getWarningsList().forEach(text -> log.warn("HTTP proxy: {}", text));
        owner.reported(this, report, sent);
      }
      return;
    } catch (IOException | RuntimeException e) {
      why = Objects.requireNonNullElseGet(killedBecause, () -> lastWords(e));
    }
    if (!released) {
      // The proxy may still be alive, and must not serve an outdated table.
      kill();
      owner.ended(this, why);
    }
  }

  private ProxyControlSocket connect(String build) throws IOException {
    var id = process;
    if (id == null) {
      id =
          ProcFs.stat(command.start(build).pid())
              .orElseThrow(() -> new IOException("it ended at once"))
              .id();
      process = id;
    }
    while (true) {
      try {
        return ProxyControlSocket.connect(
            command.directory().path(), ProxyDirectory.socketName(id.pid()));
      } catch (IOException e) {
        if (released || !ProcFs.alive(id)) {
          // Without its socket, nobody could find the proxy later.
          kill();
          throw new IOException("it ended during its start", e);
        }
        Wait.pauseUninterruptibly(CONNECT_PAUSE);
      }
    }
  }

  private String lastWords(Exception failure) {
    try (var in = Files.newInputStream(command.directory().output())) {
      var text = new String(in.readNBytes(OUTPUT_BYTES_MAX), StandardCharsets.UTF_8).strip();
      return failure.getMessage() + (text.isEmpty() ? "" : ": " + text.replaceAll("\\s+", " "));
    } catch (IOException e) {
      return String.valueOf(failure.getMessage());
    }
  }

  /// Sends an order after the hello. The result completes with the order's response, or never if
  /// none comes.
  CompletableFuture<Void> order(ProxyOrder.Builder order, List<ListeningSocket> more) {
    var answered = new CompletableFuture<Void>();
    unanswered.add(answered);
    Objects.requireNonNull(control).post(order.setSockets(more.size()).build(), more);
    return answered;
  }

  CompletableFuture<Void> order(ProxyOrder.Builder order) {
    return order(order, List.of());
  }

  /// Orders the proxy to accept on these sockets.
  ///
  /// @param only whether it closes its others
  void listenOn(Map<String, ListeningSocket> wanted, boolean only) {
    var stop = sockets.stream().filter(name -> only && !wanted.containsKey(name)).toList();
    var more = wanted.values().stream().filter(each -> sockets.add(each.name())).toList();
    if (!stop.isEmpty() || !more.isEmpty()) {
      stop.forEach(sockets::remove);
      var _ = order(ProxyOrder.newBuilder().addAllStopListening(stop), more);
    }
  }

  void answered() {
    silentTicks = 0;
    stall = null;
    unanswered.remove().complete(null);
  }

  /// Whether the proxy can be given an order that may also wait or be left out. A proxy that has
  /// missed updates must catch up first, so that whole tables do not pile up.
  boolean hasRoom() {
    return hello != null && unanswered.size() < (serving && !informed ? 1 : UNANSWERED_MAX);
  }

  boolean isSilent() {
    return silentTicks >= SILENT_TICKS_MAX;
  }

  /// Pings the proxy, or kills a proxy that hangs. A proxy that is only slow is left alone.
  void tick() {
    var id = process;
    if (hello != null && unanswered.isEmpty()) {
      var _ = order(ProxyOrder.newBuilder());
    } else if (id != null && killedBecause == null) {
      silentTicks++;
      if (stall == null) {
        var idleMax = adopted || serving ? ANSWER_IDLE_MAX : START_IDLE_MAX;
        stall = new StallDetector(idleMax, PROCESSOR_TIME_MAX);
      }
      var exceeded = stall.look(id.pid(), ProxySupervisor.TICK);
      if (exceeded.isPresent()) {
        killedBecause = "it was killed, because it does not answer and " + exceeded.get();
        kill();
      }
    }
  }

  void kill() {
    var id = process;
    try {
      if (id != null) {
        Signals.send(id, Signal.KILL);
      }
    } catch (IOException e) {
      log.warn("the HTTP proxy can't be ended: {}", e.getMessage());
    }
  }

  /// Leaves the proxy to the next daemon.
  void release() {
    released = true;
    var socket = control;
    if (socket != null) {
      socket.hangUp();
    }
  }
}
