package dev.skein.ingress.process;

import dev.skein.ingress.http.HttpProxy;
import dev.skein.ingress.requestlog.RequestLine;
import dev.skein.ingress.requestlog.RequestLog;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.ProxyReport;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.logging.Handler;
import java.util.logging.LogRecord;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The reports that a proxy sends to its daemon, or keeps for the next daemon, including its log.
/// Thread-safe, and never blocks.
final class ProxyReports extends Handler implements HttpProxy.Listener {
  private static final int KEPT_WARNINGS_MAX = 100;

  /// A daemon that is this far behind gets only the essential reports.
  private static final int BACKLOG_MAX = 1_000;

  private static final int FRAMES = 5;

  private final RequestLog requests;
  private final ServiceTable services = new ServiceTable();
  private final Set<String> drained = new HashSet<>();
  private final List<String> warnings = new ArrayList<>();
  private @Nullable ProxyControlSocket daemon;

  ProxyReports(RequestLog requests) {
    this.requests = requests;
  }

  @Override
  public void logRequest(RequestLine line) {
    requests.add(line);
  }

  /// Sends the first report of a connection.
  synchronized void greet(
      ProxyControlSocket next, ProxyReport.Builder hello, Collection<ListeningSocket> sockets) {
    daemon = next;
    next.post(hello.addAllDrained(drained).addAllWarnings(warnings).build(), sockets);
    warnings.clear();
  }

  synchronized void hungUp() {
    daemon = null;
  }

  /// Forgets the tasks that drain no more.
  synchronized void follow(MeshUpdate update) {
    services.apply(update);
    drained.retainAll(services.draining());
  }

  synchronized void tell(ProxyReport.Builder report) {
    if (daemon != null) {
      daemon.post(report.build(), List.of());
    }
  }

  private boolean isHeard() {
    return daemon != null && daemon.backlog() < BACKLOG_MAX;
  }

  @Override
  public synchronized void drained(String taskId) {
    drained.add(taskId);
    tell(ProxyReport.newBuilder().addDrained(taskId));
  }

  @Override
  public synchronized void waiting(String serviceId) {
    if (isHeard()) {
      tell(ProxyReport.newBuilder().addWaiting(serviceId));
    }
  }

  @Override
  public synchronized void publish(LogRecord event) {
    var text =
        event.getMessage() + (event.getThrown() == null ? "" : ": " + describe(event.getThrown()));
    if (isHeard()) {
      tell(ProxyReport.newBuilder().addWarnings(text));
    } else if (warnings.size() < KEPT_WARNINGS_MAX) {
      warnings.add(text);
    }
  }

  static String describe(Throwable thrown) {
    return thrown + " at " + Stream.of(thrown.getStackTrace()).limit(FRAMES).toList();
  }

  @Override
  public void flush() {
    requests.flush();
  }

  @Override
  public void close() {}
}
