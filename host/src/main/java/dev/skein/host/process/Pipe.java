package dev.skein.host.process;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import com.google.protobuf.ByteString;
import dev.skein.host.libc.Libc;
import dev.skein.host.libc.SystemCallException;
import java.io.Closeable;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;

/// One end of a FIFO, or the master of a pseudo-terminal. The JDK can neither make these nor wait
/// for them without holding a carrier of virtual threads. Thread-safe.
public final class Pipe implements Closeable {
  /// The longest wait of [#read].
  public static final int POLL_MILLIS = 1000;

  /// `O_NOCTTY | O_NONBLOCK | O_CLOEXEC`.
  private static final int OPEN_FLAGS = 0x100 | 0x800 | 0x80000;

  private static final int O_RDONLY = 0;
  private static final int O_RDWR = 2;
  private static final int OWNER_ONLY = 0b110_000_000;
  private static final int POLLIN = 1;
  private static final int POLLOUT = 4;
  private static final int EINTR = 4;
  private static final int EIO = 5;
  private static final int EAGAIN = 11;
  private static final long TIOCGPTN = 0x80045430L;
  private static final long TIOCSWINSZ = 0x5414;
  private static final int READ_BYTES = 32 << 10;
  private static final ExecutorService POLLS =
      Executors.newCachedThreadPool(Thread.ofPlatform().daemon().name("pipe-poll").factory());

  private final int fd;
  private boolean closed;

  private Pipe(Path path, int access) throws IOException {
    fd = Libc.call("open", path, access | OPEN_FLAGS);
  }

  /// Makes a FIFO that only its owner may use, and returns its path.
  public static Path makeFifo(Path path) throws IOException {
    Libc.call("mkfifo", path, OWNER_ONLY);
    return path;
  }

  /// Opens a FIFO at once. It reads as ended while it has no writer.
  public static Pipe from(Path fifo) throws IOException {
    return new Pipe(fifo, O_RDONLY);
  }

  /// Opens a FIFO at once, whether or not it has a reader.
  public static Pipe to(Path fifo) throws IOException {
    return new Pipe(fifo, O_RDWR);
  }

  /// Makes a pseudo-terminal.
  public static Pipe terminal() throws IOException {
    return new Pipe(Path.of("/dev/ptmx"), O_RDWR);
  }

  /// The device at a terminal's other end.
  public Path device() throws IOException {
    try (var arena = Arena.ofConfined()) {
      var number = arena.allocate(JAVA_INT);
      call("unlockpt", 0, 0);
      call("ioctl", TIOCGPTN, number.address());
      return Path.of("/dev/pts/" + number.get(JAVA_INT, 0));
    }
  }

  /// Sets a terminal's size.
  public void resize(int rows, int columns) throws IOException {
    try (var arena = Arena.ofConfined()) {
      var size =
          arena.allocateFrom(JAVA_SHORT, (short) rows, (short) columns, (short) 0, (short) 0);
      call("ioctl", TIOCSWINSZ, size.address());
    }
  }

  /// The next bytes: empty after a second of silence, null at the end.
  public @Nullable ByteString read() throws IOException, InterruptedException {
    try (var arena = Arena.ofConfined()) {
      var buffer = arena.allocate(READ_BYTES);
      var count = transfer("read", buffer);
      if (count < 0) {
        await(POLLIN);
        count = transfer("read", buffer);
      }
      return count == 0 ? null : ByteString.copyFrom(buffer.asByteBuffer(), Math.max(0, count));
    }
  }

  /// Blocks until all is written, or this is closed.
  public void write(ByteString bytes) throws IOException, InterruptedException {
    try (var arena = Arena.ofConfined()) {
      for (var rest = arena.allocateFrom(JAVA_BYTE, bytes.toByteArray()); rest.byteSize() > 0; ) {
        var count = transfer("write", rest);
        if (count > 0) {
          rest = rest.asSlice(count);
        } else if (count == 0) {
          throw new IOException("the terminal is closed");
        } else {
          await(POLLOUT);
        }
      }
    }
  }

  /// The number of bytes; 0 at the end, -1 if it would block.
  private int transfer(String function, MemorySegment bytes) throws IOException {
    try {
      return call(function, bytes.address(), bytes.byteSize());
    } catch (SystemCallException e) {
      return switch (e.errno()) {
        case EAGAIN, EINTR -> -1;
        // A terminal that no process has open any more.
        case EIO -> 0;
        default -> throw e;
      };
    }
  }

  private void await(int event) throws IOException, InterruptedException {
    try {
      POLLS.submit(() -> poll(event)).get();
    } catch (ExecutionException e) {
      if (!(e.getCause() instanceof SystemCallException failed && failed.errno() == EINTR)) {
        throw new IOException("cannot wait for a pipe", e);
      }
    }
  }

  private int poll(int event) throws IOException {
    try (var arena = Arena.ofConfined()) {
      // A `struct pollfd`, little-endian.
      return Libc.call("poll", arena.allocateFrom(JAVA_INT, fd, event), 1, POLL_MILLIS);
    }
  }

  /// The lock keeps a call from reaching another file that has the descriptor's number by now.
  private synchronized int call(String function, long second, long third) throws IOException {
    if (closed) {
      throw new IOException("the stream is closed");
    }
    return Libc.call(function, fd, second, third);
  }

  @Override
  public synchronized void close() throws IOException {
    if (!closed) {
      closed = true;
      Libc.call("close", fd);
    }
  }
}
