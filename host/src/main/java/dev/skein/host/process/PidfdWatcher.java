package dev.skein.host.process;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import dev.skein.host.libc.Libc;
import dev.skein.host.libc.SystemCallException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Watches with `pidfd_open` and `epoll`: one thread, no polling, exits noticed within about a
/// millisecond.
public final class PidfdWatcher implements ProcessWatcher {

  private static final Logger LOG = LoggerFactory.getLogger(PidfdWatcher.class);

  private static final int MAX_EVENTS = 64;

  private static final int EINTR = 4;
  private static final int EPOLL_CTL_ADD = 1;
  private static final int CLOEXEC = 0x80000;

  /// `EPOLLIN | EPOLLONESHOT`: reports a readable descriptor once.
  private static final int ONCE = 0x1 | (1 << 30);

  /// `struct epoll_event` is packed on x86-64 only. It ends with eight bytes of our data.
  private static final long EVENT_BYTES =
      System.getProperty("os.arch", "").equals("amd64") ? 12 : 16;

  private static final long DATA_OFFSET = EVENT_BYTES - 8;

  private final int epoll;
  private final int wakeUp;

  /// Callbacks by descriptor. Also guards `closed`: nothing is added to a closed epoll instance.
  private final Map<Integer, Runnable> watched = new ConcurrentHashMap<>();

  private final Thread thread;
  private volatile boolean closed;

  /// Starts the watcher's thread.
  public PidfdWatcher() throws IOException {
    epoll = Libc.call("epoll_create1", CLOEXEC);
    wakeUp = Libc.call("eventfd", 0, CLOEXEC);
    add(wakeUp);
    thread = Thread.ofPlatform().daemon().name("task-exits").start(this::run);
  }

  @Override
  public void watch(ProcessId id, Runnable onGone) throws IOException {
    var pidfd = Pidfd.open(id);
    if (pidfd < 0) {
      tell(onGone);
      return;
    }
    synchronized (watched) {
      if (closed) {
        Libc.call("close", pidfd);
        return;
      }
      watched.put(pidfd, onGone);
      add(pidfd);
    }
  }

  /// Any thread may add a descriptor while another waits.
  private void add(int descriptor) throws IOException {
    try (var arena = Arena.ofConfined()) {
      var event = arena.allocate(EVENT_BYTES, 8);
      event.set(JAVA_INT, 0, ONCE);
      event.set(JAVA_INT, DATA_OFFSET, descriptor);
      Libc.call("epoll_ctl", epoll, EPOLL_CTL_ADD, descriptor, event);
    }
  }

  @Override
  public String description() {
    return "pidfd: at once";
  }

  @Override
  public void close() {
    synchronized (watched) {
      if (closed) {
        return;
      }
      closed = true;
    }
    try {
      Libc.call("eventfd_write", wakeUp, 1);
      thread.join();
      // Only here: the thread may see `closed` and end before the write above.
      Libc.call("close", wakeUp);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void run() {
    try (var arena = Arena.ofConfined()) {
      var events = arena.allocate(EVENT_BYTES * MAX_EVENTS, 8);
      while (!closed) {
        var count = Libc.attempt("epoll_wait", epoll, events, MAX_EVENTS, -1);
        if (count < 0 && count != -EINTR) {
          throw new SystemCallException("epoll_wait", -count);
        }
        for (var i = 0; i < count; i++) {
          var pidfd = events.get(JAVA_INT, i * EVENT_BYTES + DATA_OFFSET);
          var onGone = watched.remove(pidfd);
          if (onGone != null) {
            Libc.call("close", pidfd);
            tell(onGone);
          }
        }
      }
      for (var pidfd : watched.keySet()) {
        Libc.call("close", pidfd);
      }
      Libc.call("close", epoll);
    } catch (IOException e) {
      // Without this thread no exit would ever be noticed, so fail instead of looking healthy.
      LOG.error("the watcher of task exits failed", e);
      throw new UncheckedIOException(e);
    }
  }

  private static void tell(Runnable onGone) {
    Thread.ofVirtual().name("task-exit").start(onGone);
  }
}
