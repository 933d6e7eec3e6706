package dev.skein.cli.client;

import dev.skein.host.process.Subprocess;
import java.io.BufferedInputStream;
import java.io.Closeable;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.lang.ProcessBuilder.Redirect;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/// A connection to a daemon through `ssh` and `skein system dial-stdio`. ssh has the terminal and
/// standard error for its prompts and messages. The connections of a process to one machine share a
/// login, through ssh's control socket.
///
/// One thread may read while another writes, and any may close.
public final class SshChannel implements Closeable {

  /// Guarded by the class.
  private static final List<Login> LOGINS = new ArrayList<>();

  /// sshd allows 10 for a login by default, and may still count one that has just ended.
  private static final int SESSIONS_MAX = 9;

  private static final int END_MILLIS = 2000;

  private static final String ANSWER_START = "HTTP/1.";
  private static final int NOISE_BYTES_MAX = 64 << 10;

  private static volatile boolean outlastsSignals;
  private static volatile Redirect messages = Redirect.INHERIT;
  private static volatile boolean dying;

  private final DaemonAddress.Ssh endpoint;
  private final Process ssh;
  private volatile boolean answered;
  private volatile boolean closed;

  private SshChannel(DaemonAddress.Ssh endpoint, Process ssh) {
    this.endpoint = endpoint;
    this.ssh = ssh;
  }

  /// @param control the socket of ssh's master process, in a private directory
  private record Login(DaemonAddress.Ssh endpoint, Path control, List<Process> sessions) {
    boolean hasRoom() {
      sessions.removeIf(session -> !session.isAlive());
      return sessions.size() < SESSIONS_MAX && Files.exists(control);
    }
  }

  /// Returns when the user is logged in, so that no time limit runs while ssh asks.
  static synchronized SshChannel open(DaemonAddress.Ssh endpoint) throws IOException {
    Login login = loginWithRoom(endpoint);
    Process session = start(session(endpoint, login.control));
    login.sessions.add(session);
    return new SshChannel(endpoint, session);
  }

  /// Runs a command line of the other machine's login shell, with its errors in its output. Returns
  /// when the user is logged in.
  public static synchronized Process run(DaemonAddress.Ssh endpoint, String command)
      throws IOException {
    Login login = loginWithRoom(endpoint);
    List<String> words =
        ssh(endpoint, login.control, "-T", "-oControlMaster=no", "-oBatchMode=yes");
    words.add(command);
    Process session =
        new ProcessBuilder(ClientSystem.detached(words, System.getenv().getOrDefault("PATH", "")))
            .redirectErrorStream(true)
            .start();
    login.sessions.add(session);
    return session;
  }

  /// The name or address that ssh connects to, which its configuration may give for an alias.
  public static String hostName(DaemonAddress.Ssh endpoint) throws IOException {
    String settings = Subprocess.of(start(ssh(endpoint, Path.of("none"), "-GT"))).await().output();
    return settings.replaceFirst("(?sm).*^hostname (\\S+).*", "$1");
  }

  private static Login loginWithRoom(DaemonAddress.Ssh endpoint) throws IOException {
    Login login = null;
    for (Login each : LOGINS) {
      login = each.endpoint.equals(endpoint) && each.hasRoom() ? each : login;
    }
    return login == null ? logIn(endpoint) : login;
  }

  private static Login logIn(DaemonAddress.Ssh endpoint) throws IOException {
    if (LOGINS.isEmpty()) {
      Runtime.getRuntime().addShutdownHook(new Thread(SshChannel::logOutAtSignal, "log-out"));
    }
    // A socket's path has at most 104 bytes on macOS, whose own temporary directory is long.
    Path control = Files.createTempDirectory(Path.of("/tmp"), "skein-ssh").resolve("s");
    Login login = new Login(endpoint, control, new ArrayList<>());
    LOGINS.add(login);
    // The time ends the login of a process that was killed.
    List<String> command =
        ssh(
            endpoint,
            control,
            "-fN",
            "-oControlMaster=yes",
            "-oControlPersist=60",
            // A machine that loses its power, or a laptop that changes networks, closes nothing.
            "-oServerAliveInterval=30",
            endpoint.prompts() ? "-oConnectTimeout=30" : "-oConnectTimeout=2");
    if (!endpoint.prompts()) {
      command.add(1, "-oBatchMode=yes");
    }
    Process master = start(command);
    if (!hasEnded(master, Integer.MAX_VALUE) || master.exitValue() != 0) {
      throw new ConnectException("ssh could not log in.");
    }
    return login;
  }

  /// Forwards a port of this machine's loopback to an address of the other machine, for as long as
  /// the login lasts. Returns that port: the same number if it is free.
  public static synchronized int forward(DaemonAddress.Ssh endpoint, String host, int port)
      throws IOException {
    Login login = LOGINS.isEmpty() ? logIn(endpoint) : LOGINS.getLast();
    int local = port;
    try (ServerSocket _ = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
      // It is free.
    } catch (IOException taken) {
      try (ServerSocket any = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
        local = any.getLocalPort();
      }
    }
    String ends = "-L127.0.0.1:" + local + ":" + host + ":" + port;
    Process asking =
        start(
            List.of(
                "ssh", "-F/dev/null", "-S", login.control.toString(), "-Oforward", ends, "any"));
    if (!hasEnded(asking, Integer.MAX_VALUE) || asking.exitValue() != 0) {
      throw new IOException("ssh could not forward the port " + local + ".");
    }
    return local;
  }

  /// `^C` does not reach it, so that the command decides how its connections end.
  static List<String> session(DaemonAddress.Ssh endpoint, Path control) {
    List<String> words = ssh(endpoint, control, "-T", "-oControlMaster=no", "-oBatchMode=yes");
    // The other machine's shell reads the command. A socket's path has no quotes.
    String host = endpoint.socket().isEmpty() ? "" : "'--host=unix://" + endpoint.socket() + "' ";
    words.add(endpoint.program() + " " + host + "system dial-stdio");
    return ClientSystem.detached(words, System.getenv().getOrDefault("PATH", ""));
  }

  private static List<String> ssh(DaemonAddress.Ssh endpoint, Path control, String... options) {
    List<String> words = new ArrayList<>(List.of("ssh", "-a", "-x", "-S", control.toString()));
    words.addAll(List.of("-oClearAllForwardings=yes", "-oRemoteCommand=none"));
    words.addAll(List.of(options));
    if (!endpoint.user().isEmpty()) {
      words.addAll(List.of("-l", endpoint.user()));
    }
    if (endpoint.port() != 0) {
      words.addAll(List.of("-p", Integer.toString(endpoint.port())));
    }
    words.addAll(List.of("--", endpoint.host()));
    return words;
  }

  private static Process start(List<String> command) throws IOException {
    try {
      return new ProcessBuilder(command).redirectError(messages).start();
    } catch (IOException e) {
      throw new IOException(
          "The program " + command.getFirst() + " can't be started. Is it installed?", e);
    }
  }

  /// Hides ssh's messages for later connections, while a command expects them to fail.
  public static void hideMessages(boolean hidden) {
    messages = hidden ? Redirect.DISCARD : Redirect.INHERIT;
  }

  /// Keeps the connections open at a signal, for a command's last words. Call [#logOut] after them.
  public static void outlastSignals() {
    outlastsSignals = true;
  }

  private static void logOutAtSignal() {
    if (!outlastsSignals) {
      dying = true;
      logOut();
    }
  }

  /// Ends this process's logins with their connections.
  public static synchronized void logOut() {
    for (Login login : LOGINS) {
      Path control = login.control;
      try {
        if (Files.exists(control)) {
          var _ =
              hasEnded(
                  new ProcessBuilder(
                          "ssh", "-F/dev/null", "-S", control.toString(), "-O", "exit", "any")
                      .redirectError(Redirect.DISCARD)
                      .start(),
                  END_MILLIS);
        }
        Files.deleteIfExists(control);
        Files.deleteIfExists(control.getParent());
      } catch (IOException e) {
        // The login ends by itself.
      }
    }
  }

  private static boolean hasEnded(Process process, int millis) throws InterruptedIOException {
    try {
      return process.waitFor(millis, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted");
    }
  }

  InputStream in() {
    return new FilterInputStream(new BufferedInputStream(ssh.getInputStream())) {
      @Override
      public int read(byte[] bytes, int offset, int length) throws IOException {
        if (!answered) {
          skipToAnswer(in);
        }
        int count = in.read(bytes, offset, length);
        if (count < 0) {
          explainEnd();
        }
        answered |= count > 0;
        return count;
      }
    };
  }

  /// Drops what the login shell's start-up files print before the daemon's first answer.
  ///
  /// @param in supports marks
  static void skipToAnswer(InputStream in) throws IOException {
    for (int skipped = 0; skipped < NOISE_BYTES_MAX; skipped++) {
      in.mark(ANSWER_START.length());
      byte[] next = in.readNBytes(ANSWER_START.length());
      in.reset();
      if (ANSWER_START.equals(new String(next, StandardCharsets.ISO_8859_1)) || in.read() < 0) {
        return;
      }
    }
  }

  /// Closing it tells the daemon that nothing more comes.
  OutputStream out() {
    OutputStream pipe = ssh.getOutputStream();
    return new OutputStream() {
      @Override
      public void write(int one) throws IOException {
        write(new byte[] {(byte) one}, 0, 1);
      }

      @Override
      public void write(byte[] bytes, int offset, int length) throws IOException {
        try {
          pipe.write(bytes, offset, length);
          pipe.flush();
        } catch (IOException e) {
          explainEnd();
          throw e;
        }
      }

      @Override
      public void close() throws IOException {
        pipe.close();
      }
    };
  }

  /// Never returns while a signal ends the process: the end of its connections is nothing to
  /// report.
  public static void stopIfDying() {
    while (dying) {
      LockSupport.park();
    }
  }

  /// Throws if the connection has not ended by the daemon's will. Some exit codes prove that no
  /// daemon got the request.
  private void explainEnd() throws IOException {
    stopIfDying();
    if (closed) {
      throw new IOException("it was closed");
    }
    if (answered || !hasEnded(ssh, END_MILLIS)) {
      return;
    }
    String advice =
        switch (ssh.exitValue()) {
          case 2 -> "Is Skein on that machine older than this client?";
          case 125 -> "No daemon answers this user on that machine.";
          case 126, 127 -> "This user's PATH there has no program " + endpoint.program() + ".";
          default -> null;
        };
    if (advice != null) {
      throw new UnreachableException(
          "Cannot connect to the Skein daemon at " + endpoint + ". " + advice, null);
    }
  }

  @Override
  public void close() {
    closed = true;
    ssh.destroy();
  }
}
