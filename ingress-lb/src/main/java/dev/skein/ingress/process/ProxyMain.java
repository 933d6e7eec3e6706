package dev.skein.ingress.process;

import com.google.protobuf.UnknownFieldSet;
import dev.skein.common.time.RealTime;
import dev.skein.common.time.Wait;
import dev.skein.common.time.Wakeup;
import dev.skein.host.libc.Libc;
import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.http.HttpProxy;
import dev.skein.ingress.requestlog.RequestLog;
import dev.skein.proto.v1.ProxyHello;
import dev.skein.proto.v1.ProxyOrder;
import dev.skein.proto.v1.ProxyReport;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.logging.LogManager;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The HTTP proxy's program. It obeys one daemon after another, and goes on serving between them.
@RealTime
public final class ProxyMain {
  private static final Logger log = LoggerFactory.getLogger(ProxyMain.class);

  /// How long connections may last after another proxy has taken over.
  private static final Duration RETIREMENT_MAX = Duration.ofMinutes(10);

  private static final Duration WATCH_PERIOD = Duration.ofSeconds(1);

  /// How many looks in a row must find the proxy deserted; a daemon may be about to connect.
  private static final int DESERTED_LOOKS = 5;

  /// The feature level from which a proxy enforces all access control of routes and ports.
  static final int ACCESS_CONTROL_LEVEL = 8;

  private static final int QUIET_CONNECTIONS = 32;
  private static final int ORDER_BYTES_MAX = 256 << 20;

  /// For jars, listening sockets and the JVM.
  private static final int OWN_DESCRIPTORS = 256;

  private final HttpProxy proxy;
  private final ProxyReports reports;
  private final String build;

  /// Copies for the next daemon.
  private final Map<String, ListeningSocket> sockets = new ConcurrentHashMap<>();

  /// Whether a daemon has left since the last look of [#watch].
  private final AtomicBoolean visited = new AtomicBoolean(true);

  private final Wakeup disconnected = new Wakeup();

  /// Set before the greeting, which takes many seconds on a busy machine.
  private volatile boolean connected;

  private volatile @Nullable CompletableFuture<Void> retired;
  private long restingHeapBytes = Runtime.getRuntime().totalMemory();

  private ProxyMain(HttpProxy proxy, ProxyReports reports, String build) {
    this.proxy = proxy;
    this.reports = reports;
    this.build = build;
  }

  /// Takes the arguments of [ProxyCommand].
  public static void main(String[] words) throws IOException, GeneralSecurityException {
    var directory = new ProxyDirectory(Path.of(words[0]), Path.of(words[1]));
    var logs = ProxyDirectory.pathOf(ProxyDirectory.pin(directory.logs()));
    var reports = new ProxyReports(RequestLog.start(logs, InstantSource.system()));
    LogManager.getLogManager().reset();
    LogManager.getLogManager().getLogger("").addHandler(reports);
    int server =
        ProxyControlSocket.listen(
            directory.path(), ProxyDirectory.socketName(ProcessHandle.current().pid()));
    var journal = ProxyDirectory.pathOf(ProxyDirectory.pin(directory.journal()));
    var config =
        MeshConfig.defaults(InetAddress.ofLiteral(words[2]))
            .withEventLoopThreads(
                Math.min(Runtime.getRuntime().availableProcessors(), MeshConfig.EVENT_LOOPS_MAX))
            .withDescriptorsMax(Math.max(1, Libc.call("getdtablesize", 0) - OWN_DESCRIPTORS));
    // Every thread is needed. The daemon starts another proxy, and quotes the output.
    Thread.setDefaultUncaughtExceptionHandler(ProxyMain::crash);
    PrivilegeDrop.drop(logs);
    var main =
        new ProxyMain(
            new HttpProxy(config, InstantSource.system(), System::nanoTime, reports),
            reports,
            words[3]);
    Runtime.getRuntime().addShutdownHook(new Thread(main::finish));
    Thread.ofPlatform().name("proxy-watch").daemon().start(() -> main.watch(journal));
    while (true) {
      try (var daemon = ProxyControlSocket.accept(server)) {
        main.connected = true;
        main.obey(daemon);
      } catch (IOException e) {
        log.debug("the daemon has gone", e);
        // Accepting fails at once while descriptors are short.
        Wait.pauseUninterruptibly(WATCH_PERIOD.dividedBy(100));
      } finally {
        main.visited.set(true);
        main.connected = false;
        main.disconnected.signal();
        reports.hungUp();
      }
    }
  }

  private static void crash(Thread thread, Throwable cause) {
    try {
      new FileOutputStream(FileDescriptor.err)
          .write(ProxyReports.describe(cause).getBytes(StandardCharsets.UTF_8));
    } catch (IOException e) {
      log.error("{} has failed", thread.getName(), cause);
    } finally {
      Runtime.getRuntime().halt(1);
    }
  }

  private void obey(ProxyControlSocket daemon) throws IOException {
    var own = List.copyOf(sockets.values());
    var hello =
        ProxyHello.newBuilder().setBuild(build).setRetiring(retired != null).setSockets(own.size());
    // A daemon of release 0.9.0 closes protected routes for a proxy without this level.
    hello.setFeatureLevel(ACCESS_CONTROL_LEVEL);
    reports.greet(daemon, withStats().setHello(hello), own);
    while (true) {
      var order = ProxyOrder.parseFrom(daemon.receive(ORDER_BYTES_MAX));
      if (order.getUpdate().hasMesh()) {
        reports.follow(order.getUpdate().getMesh());
      }
      proxy.apply(order.getUpdate());
      order.getStopListeningList().forEach(this::stopListening);
      for (int i = 0; i < order.getSockets(); i++) {
        listen(daemon.receiveSocket());
      }
      if (order.getRetire()) {
        var _ = retire(RETIREMENT_MAX);
      }
      reports.tell((order.getCount() ? withStats() : ProxyReport.newBuilder()).setDone(true));
      shrinkHeap();
    }
  }

  /// The daemon reads these bytes as the field `stats`; see `ProxyCounts`.
  private ProxyReport.Builder withStats() {
    var stats = UnknownFieldSet.Field.newBuilder().addLengthDelimited(proxy.stats().toByteString());
    var fields =
        UnknownFieldSet.newBuilder().addField(ProxyReport.STATS_FIELD_NUMBER, stats.build());
    return ProxyReport.newBuilder().setUnknownFields(fields.build());
  }

  /// Gives back what a crowd of clients has left. The serial collector shrinks the heap only in a
  /// full collection, and a quiet proxy never needs one.
  private void shrinkHeap() {
    var runtime = Runtime.getRuntime();
    if (runtime.totalMemory() > 2 * restingHeapBytes && proxy.connections() <= QUIET_CONNECTIONS) {
      runtime.gc();
      restingHeapBytes = runtime.totalMemory();
    }
  }

  private synchronized void stopListening(String name) {
    var socket = sockets.remove(name);
    if (socket != null) {
      proxy.stopListening(socket.address());
      socket.close();
    }
  }

  private synchronized void listen(ListeningSocket socket) throws IOException {
    if (retired == null && sockets.putIfAbsent(socket.name(), socket) == null) {
      proxy.listen(socket.copy().descriptor());
    } else {
      socket.close();
    }
  }

  /// Ends the process after its last connection, or after the limit.
  private synchronized CompletableFuture<Void> retire(Duration limit) {
    if (retired == null) {
      retired = proxy.retire();
      sockets.values().forEach(ListeningSocket::close);
      sockets.clear();
    }
    return retired
        .completeOnTimeout(null, limit.toMillis(), TimeUnit.MILLISECONDS)
        .whenCompleteAsync((_, _) -> end());
  }

  private void end() {
    reports.tell(withStats());
    proxy.close();
    reports.flush();
    Runtime.getRuntime().halt(0);
  }

  private void finish() {
    retire(ProxyDirectory.LAST_REQUESTS).join();
  }

  /// Ends a proxy that no daemon will adopt. If the journal changes while no daemon is connected,
  /// the node's files are being removed, or its daemon is of a release without a proxy and needs
  /// the ports.
  private void watch(Path journal) {
    long known = 0;
    for (int looks = 0; looks < DESERTED_LOOKS; ) {
      while (connected) {
        if (!disconnected.pause()) {
          return;
        }
      }
      disconnected.pause(WATCH_PERIOD);
      long changed = lastChange(journal);
      boolean alone = !connected && !visited.getAndSet(false);
      known = alone ? known : changed;
      boolean useless = sockets.isEmpty() && retired == null;
      looks = alone && (useless || changed != known || changed == 0) ? looks + 1 : 0;
    }
    finish();
  }

  /// 0 for a directory that is gone.
  private static long lastChange(Path directory) {
    try {
      return Files.getAttribute(directory, "unix:nlink").equals(0)
          ? 0
          : Files.getLastModifiedTime(directory).toMillis();
    } catch (IOException e) {
      return 0;
    }
  }
}
