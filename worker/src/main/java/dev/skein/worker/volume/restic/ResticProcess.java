package dev.skein.worker.volume.restic;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.common.file.TextFile;
import dev.skein.common.text.UserText;
import dev.skein.common.time.GoDuration;
import dev.skein.host.process.Signal;
import dev.skein.host.process.Signals;
import dev.skein.host.process.StallDetector;
import dev.skein.host.process.Subprocess;
import dev.skein.worker.volume.ProgressWatch;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/// One run of restic. Its exit codes and JSON errors differ between versions, but its plain
/// messages don't, so these are what tells failures apart.
final class ResticProcess {
  /// The exit code of a backup that could not read some files.
  private static final int INCOMPLETE = 3;

  /// On this signal restic removes its lock, and ends.
  private static final Signal INT = Signal.parse("INT");

  /// After so many seconds without an answer, the progress says what the run waits for.
  private static final int SILENCE_TOLD_AFTER = 10;

  /// The message of a failure begins with these words.
  static final String MISSING = "there is no repository";

  static final String WRONG_PASSWORD = "the password is wrong";

  private static final Pattern MISSING_FILE =
      Pattern.compile("<(data|index)/.*(does not exist|no such file|not found)");

  /// Pairs of what restic or ssh says and what it means. The first that matches counts.
  private static final List<Map.Entry<String, String>> CAUSES =
      List.of(
          Map.entry(
              "(unable to open config file|<config/>).*(no such file|does not exist)", MISSING),
          Map.entry("wrong password", WRONG_PASSWORD),
          Map.entry("Host key verification failed", "the server's host key is not a trusted one"),
          Map.entry(
              "Permission denied \\(", "the server refuses the SSH key, or it has a passphrase"),
          Map.entry("Access Denied|Access Key Id|signature we calc", "the server refuses the keys"),
          // After this error restic verifies nothing, and hides the file's further errors.
          Map.entry(
              "xattr\\.L(Remove|Set) .* security\\.selinux: ",
              "SELinux keeps restic from changing labels: install restic 0.18 or later"),
          Map.entry("x509:", "the server's certificate is not trusted"),
          Map.entry("no space left|quota exceeded", "a disk is full"),
          Map.entry(
              "dial tcp|net/http: .*timeout|ssh: (connect|Could not)",
              "the server can't be reached"));

  /// Another run has a lock that excludes this one.
  static final class Locked extends IOException {
    private static final long serialVersionUID = 1;

    Locked(String message) {
      super(message);
    }
  }

  /// A run without a lock has missed a file of the repository, which a prune may have replaced.
  static final class Outdated extends IOException {
    private static final long serialVersionUID = 1;

    Outdated(String message) {
      super(message);
    }
  }

  /// The repository has stopped answering.
  static final class Silent extends IOException {
    private static final long serialVersionUID = 1;

    Silent(String message) {
      super(message);
    }
  }

  /// @param unread why a backup lacks files, or empty
  /// @param onlyVanished whether all those files were deleted while it ran
  record Result<T>(T output, String unread, boolean onlyVanished) {}

  private final Process process;
  private final Path sshLog;
  private final String server;
  private final Consumer<Boolean> silence;
  private final boolean isBackup;
  private final boolean isUnlocked;
  private final List<String> said = new CopyOnWriteArrayList<>();
  private volatile String unread = "";
  private volatile boolean vanished;
  private volatile boolean hopeless;
  private volatile String missingFile = "";

  /// @param silence hears every second whether the server has been silent for a while
  ResticProcess(Subprocess builder, Path sshLog, String server, Consumer<Boolean> silence)
      throws IOException {
    this.silence = silence;
    this.server = server;
    this.sshLog = sshLog;
    isBackup = builder.command().contains("backup");
    isUnlocked = builder.command().contains("--no-lock");
    process = builder.tied(INT).start();
    process.getOutputStream().close();
  }

  /// Waits for the end. restic does not run when this returns or throws.
  ///
  /// @param patience how long restic may read nothing, since it waits for some servers for ever;
  ///   the time in which it waits for a processor does not count
  /// @param watch runs every second
  <T> Result<T> await(Function<BufferedReader, T> reader, Duration patience, ProgressWatch watch)
      throws IOException, InterruptedException {
    var output = onThread(() -> reader.apply(process.inputReader(UTF_8)));
    var errors = onThread(this::readErrors);
    try {
      var read = 0L;
      var stall = new StallDetector(patience, patience);
      for (var idle = 0; !process.waitFor(1, TimeUnit.SECONDS); idle++) {
        watch.tick(counter("wchar"));
        // Keep-alives and error pages are no progress.
        if (counter("rchar") > read + 16_384) {
          read = counter("rchar");
          idle = 0;
          stall = new StallDetector(patience, patience);
        } else if (stall.look(process.pid(), Duration.ofSeconds(1)).isPresent()) {
          var cause = failure("no answer for " + GoDuration.format(patience.toNanos()));
          throw new Silent(server + ": " + cause.getMessage());
        }
        silence.accept(idle >= SILENCE_TOLD_AFTER);
        if (hopeless) {
          throw failure("restic has failed");
        }
      }
      // ssh shares the pipe, and may outlive restic.
      errors.completeOnTimeout(true, 5, TimeUnit.SECONDS).join();
      var code = process.exitValue();
      if (code != 0 && !(isBackup && code == INCOMPLETE)) {
        throw failure("restic has failed with exit code " + code);
      }
      var why = unread.isEmpty() ? said.stream().findFirst().orElse("exit code 3") : unread;
      return new Result<>(output.join(), code == 0 ? "" : why, vanished && unread.isEmpty());
    } catch (CompletionException e) {
      throw new IOException("cannot read restic's output: " + e.getMessage(), e);
    } finally {
      silence.accept(false);
      end();
    }
  }

  /// Reading a pipe would hold a carrier of virtual threads.
  private static <T> CompletableFuture<T> onThread(Supplier<T> work) {
    return CompletableFuture.supplyAsync(work, Thread.ofPlatform().daemon().name("restic")::start);
  }

  private boolean readErrors() {
    process.errorReader(UTF_8).lines().filter(line -> !line.isBlank()).forEach(this::hear);
    return true;
  }

  private void hear(String whole) {
    var line = UserText.oneLine(whole.substring(0, Math.min(whole.length(), 400)).strip());
    if (line.startsWith("error:") && whole.endsWith("no such file or directory")) {
      vanished = true;
    } else if (line.startsWith("error:") && unread.isEmpty()) {
      unread = line;
    }
    if (isUnlocked && MISSING_FILE.matcher(whole).find()) {
      // restic would go on asking for that file, although only a new index leads to its content.
      missingFile = line;
      hopeless = true;
    }
    // Later versions of restic would try these again for a quarter of an hour.
    hopeless |=
        whole.endsWith("no space left on device")
            || (line.startsWith("Stat(<config/>)") && said.size() >= 2);
    // The first lines have the cause, and the last ones the verdict.
    if (said.size() == 20) {
      said.remove(10);
    }
    said.add(line);
  }

  private long counter(String name) {
    try {
      return Files.readAllLines(Path.of("/proc/" + process.pid(), "io")).stream()
          .filter(line -> line.startsWith(name))
          .mapToLong(line -> Long.parseLong(line.substring(name.length() + 2)))
          .sum();
    } catch (IOException ended) {
      return 0;
    }
  }

  private IOException failure(String otherwise) throws IOException {
    new String(TextFile.firstBytes(sshLog, 4096), UTF_8).lines().forEach(this::hear);
    for (var line : said) {
      if (line.contains("repository is already locked")) {
        return new Locked(line.substring(line.indexOf("repository is already locked")));
      }
    }
    if (!missingFile.isEmpty()) {
      return new Outdated("the repository lacks a file: " + missingFile);
    }
    for (var cause : CAUSES) {
      var line = said.stream().filter(Pattern.compile(cause.getKey()).asPredicate()).findFirst();
      if (line.isPresent()) {
        return new IOException("%s (%s)".formatted(cause.getValue(), line.get()));
      }
    }
    var words = String.join("; ", said.stream().distinct().limit(3).toList());
    return new IOException(words.isEmpty() ? otherwise : otherwise + ": " + words);
  }

  private void end() throws IOException {
    if (process.isAlive()) {
      var children = process.descendants().toList();
      Signals.send(process.pid(), INT);
      process.onExit().completeOnTimeout(process, 5, TimeUnit.SECONDS).join();
      children.forEach(ProcessHandle::destroyForcibly);
      process.toHandle().destroyForcibly();
      process.onExit().completeOnTimeout(process, 10, TimeUnit.SECONDS).join();
    }
  }
}
