package dev.skein.worker.volume.restic;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.common.time.Wait;
import dev.skein.host.file.SelinuxLabel;
import dev.skein.host.libc.Libc;
import dev.skein.host.process.Programs;
import dev.skein.host.process.Subprocess;
import dev.skein.model.volume.RepositoryCheck;
import dev.skein.model.volume.RepositoryLocation;
import dev.skein.proto.v1.RepositoryAccess;
import dev.skein.proto.v1.RepositorySpec;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.worker.volume.ProgressWatch;
import dev.skein.worker.volume.store.VolumeView;
import java.io.BufferedReader;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/// Runs restic on one repository. None of the host's own settings or keys reach restic, and the
/// secrets stay in memory.
final class Restic implements AutoCloseable {
  /// The time for which the repository may be silent when it is opened, and later.
  private static final Duration FIRST_PATIENCE = Duration.ofSeconds(30);

  private static final Duration PATIENCE = Duration.ofMinutes(2);
  private static final int UNLOCKED_TRIES = 5;
  private static final int MFD_CLOEXEC = 1;
  private static final Pattern ID = Pattern.compile("\"id\": *\"(\\w+)\"");

  /// The commands that change nothing if they take no lock.
  private static final Set<String> READING =
      Set.of("cat", "check", "dump", "list", "ls", "restore", "snapshots", "stats");

  private final Path cache;
  private final InstantSource clock;
  private final Consumer<VolumeProgress> progress;
  private final List<String> command = new ArrayList<>();
  private final Map<String, String> environment = new HashMap<>();
  private final List<Integer> memoryFiles = new ArrayList<>();

  /// restic often ends before it has passed on why ssh has failed.
  private Path sshLog = Path.of("/dev/null");

  /// The repository's name and URL, for messages.
  private String server = "";

  private volatile VolumeProgress frozen = VolumeProgress.getDefaultInstance();
  private volatile boolean isSilent;
  private boolean isReadOnly;

  /// Work that can be repeated.
  interface Attempt {
    void run() throws IOException, InterruptedException;
  }

  Restic(Path cache, InstantSource clock, Consumer<VolumeProgress> progress) {
    this.cache = cache;
    this.clock = clock;
    this.progress = progress;
  }

  /// Checks that the repository is the known one, and returns its id. Call this first.
  ///
  /// @param create whether to make it, if it was never used and there is none
  String open(RepositoryAccess access, boolean create) throws IOException, InterruptedException {
    var spec = access.getRepository().getSpec();
    server = "repository %s at %s".formatted(spec.getName(), spec.getUrl());
    var known = access.getRepository().getResticId();
    try {
      configure(spec, access);
      var id = readId();
      if (id.isEmpty() && known.isEmpty() && create) {
        id = create();
      }
      if (!id.isEmpty() && (known.isEmpty() || known.equals(id))) {
        return id;
      }
      var hint =
          spec.getUrl().startsWith("/")
              ? ": a directory must be the same shared file system on every node"
              : "";
      throw new IOException(
          "this node finds %s repository at %s%s"
              .formatted(id.isEmpty() ? "no" : "another", spec.getUrl(), hint));
    } catch (ResticProcess.Silent e) {
      throw e;
    } catch (IOException | IllegalArgumentException e) {
      throw new IOException("repository " + spec.getName() + ": " + e.getMessage(), e);
    }
  }

  private String create() throws IOException, InterruptedException {
    // Two runs at once could leave the key of one run with the config of the other.
    synchronized (Restic.class) {
      if (readId().isEmpty()) {
        text(FIRST_PATIENCE, List.of("init"));
      }
    }
    return readId();
  }

  private void configure(RepositorySpec spec, RepositoryAccess access) throws IOException {
    RepositoryCheck.secrets(spec, access.getPassword(), access.getKeys());
    Files.createDirectories(cache);
    command.add(program("restic", "restic"));
    command.add("--repo=" + spec.getUrl());
    command.add("--password-file=" + inMemory(access.getPassword().toByteArray()));
    command.addAll(List.of("--cache-dir=" + cache, "--cleanup-cache"));
    environment.putAll(Map.of("TZ", "UTC", "TMPDIR", cache.toString(), "RESTIC_PROGRESS_FPS", "1"));
    if (!access.getKeyId().isEmpty()) {
      environment.put("RESTIC_KEY_HINT", access.getKeyId());
    }
    isReadOnly = access.getReadOnly();
    if (isReadOnly) {
      command.add("--no-lock");
    }
    var trust =
        inMemory((spec.getTrust().replace("\uFEFF", "").replace("\r", "") + "\n").getBytes(UTF_8));
    switch (RepositoryLocation.parse(spec.getUrl())) {
      case RepositoryLocation.Directory _ -> {}
      case RepositoryLocation.Sftp(var user, var host, var port) -> {
        var key = inMemory(RepositoryCheck.sshKey(access.getKeys()).getBytes(UTF_8));
        var ssh = program("ssh", "openssh-client");
        sshLog = inMemory(new byte[0]);
        command.add(
            """
            --option=sftp.command=%s -E %s -F none -i %s -o IdentitiesOnly=yes -o IdentityAgent=none \
            -o BatchMode=yes -o PreferredAuthentications=publickey -o UserKnownHostsFile=%s \
            -o GlobalKnownHostsFile=/dev/null -o StrictHostKeyChecking=yes -o UpdateHostKeys=no \
            -o ConnectTimeout=20 -o ServerAliveInterval=15 -o LogLevel=error -p %d -l %s -s %s sftp\
            """
                .formatted(ssh, sshLog, key, trust, port, user, host));
      }
      case RepositoryLocation.S3 _ -> {
        environment.putAll(RepositoryCheck.s3Variables(access.getKeys()));
        if (!spec.getTrust().isEmpty()) {
          command.add("--cacert=" + trust);
        }
      }
    }
  }

  private static String program(String name, String debian) throws IOException {
    return Programs.find(name)
        .orElseThrow(
            () -> new IOException("this node lacks " + name + ": install the package " + debian))
        .toString();
  }

  /// A file without a place on a disk, which only this user's processes can read.
  Path inMemory(byte[] content) throws IOException {
    var fd = Libc.call("memfd_create", "restic", MFD_CLOEXEC);
    memoryFiles.add(fd);
    Libc.call("fchmod", fd, 0b110_000_000);
    return Files.write(Path.of("/proc/self").toRealPath().resolve("fd/" + fd), content);
  }

  /// Returns the repository's id, or "" if there is no repository.
  private String readId() throws IOException, InterruptedException {
    try {
      var config = text(FIRST_PATIENCE, List.of("cat", "config", "--no-lock"));
      return ID.matcher(config).results().map(match -> match.group(1)).findFirst().orElse("");
    } catch (IOException e) {
      if (String.valueOf(e.getMessage()).startsWith(ResticProcess.MISSING)) {
        return "";
      }
      throw e;
    }
  }

  /// The flags of `restore` that leave SELinux's labels to a node that assigns them in `target`.
  /// restic has them from 0.18 on. It matches names like paths, so the first pattern alone would
  /// also drop `user.a/security.selinux`.
  List<String> labelFlags(Path target) throws IOException, InterruptedException {
    return SelinuxLabel.isAssignedIn(target) && restoreHas("--exclude-xattr")
        ? List.of("--exclude-xattr=" + SelinuxLabel.ATTRIBUTE, "--exclude-xattr=!*/*")
        : List.of();
  }

  /// Whether this version's `restore` has a flag.
  boolean restoreHas(String flag) throws IOException, InterruptedException {
    Function<BufferedReader, Long> reader =
        out -> out.lines().filter(it -> it.contains(flag)).count();
    return run(cache, List.of("restore", "--help"), reader, _ -> {}).output() > 0;
  }

  /// Reports progress.
  void say(String activity, long done, long total) {
    var now = frozen.toBuilder().setActivity(isSilent ? "waiting for " + server : activity);
    progress.accept(now.setBytesDone(done).setBytesTotal(total).build());
  }

  private void saySilent(boolean now) {
    var begins = now && !isSilent;
    isSilent = now;
    if (begins) {
      say("", 0, 0);
    }
  }

  /// Reports that the tasks are frozen, or are no longer.
  void sayFrozen(boolean isFrozen) {
    frozen = VolumeProgress.newBuilder().setFrozen(isFrozen).build();
    say(isFrozen ? "the tasks are frozen" : "the tasks are thawed", 0, 0);
  }

  /// Runs a command and returns the first lines of its output.
  String text(List<String> arguments) throws IOException, InterruptedException {
    return text(PATIENCE, arguments);
  }

  private String text(Duration patience, List<String> arguments)
      throws IOException, InterruptedException {
    Function<BufferedReader, String> reader =
        output -> {
          var text = new StringBuilder();
          output.lines().filter(_ -> text.length() < 4096).forEach(text::append);
          return text.toString();
        };
    return await(() -> builder(cache, arguments), reader, patience, _ -> {}).output();
  }

  /// Runs a command, and repeats one without a lock if a prune has removed a file that it needs.
  /// Real losses stay missing.
  private <T> ResticProcess.Result<T> await(
      Supplier<Subprocess> builder,
      Function<BufferedReader, T> reader,
      Duration patience,
      ProgressWatch watch)
      throws IOException, InterruptedException {
    for (var tries = 1; ; tries++) {
      var process = builder.get();
      if (isReadOnly && !READING.contains(process.command().get(command.size()))) {
        throw new IOException(
            "this cluster is a copy, so it only reads the %s: see \"skein alert ls\""
                .formatted(server));
      }
      try {
        return new ResticProcess(process, sshLog, server, this::saySilent)
            .await(reader, patience, watch);
      } catch (ResticProcess.Outdated e) {
        if (tries == UNLOCKED_TRIES) {
          throw e;
        }
        say("reading again, because the repository has changed", 0, 0);
      }
    }
  }

  /// @param reader reads the output to its end, on another thread; again if the run is repeated
  <T> ResticProcess.Result<T> run(
      Path directory,
      List<String> arguments,
      Function<BufferedReader, T> reader,
      ProgressWatch watch)
      throws IOException, InterruptedException {
    return await(() -> builder(directory, arguments), reader, PATIENCE, watch);
  }

  /// Works like [#run], for a command that reads a directory in which containers write.
  <T> ResticProcess.Result<T> runInside(
      Path directory,
      List<String> arguments,
      Function<BufferedReader, T> reader,
      ProgressWatch watch)
      throws IOException, InterruptedException {
    try (var view = VolumeView.of(directory)) {
      // The view has no name of its own, and restic accepts only one that leads to it.
      var name = Files.isSameFile(directory, view.path()) ? directory : view.path();
      environment.put("PWD", name.toString());
      return run(view.path(), arguments, reader, watch);
    }
  }

  /// Runs a command whose standard input or output is a file.
  void pipe(List<String> arguments, Redirect input, Redirect output)
      throws IOException, InterruptedException {
    Supplier<Subprocess> builder = () -> builder(cache, arguments).stdin(input).stdout(output);
    await(builder, out -> out.lines().count(), PATIENCE, _ -> {});
  }

  private Subprocess builder(Path directory, List<String> arguments) {
    var builder = Subprocess.of(command).arguments(arguments).directory(directory);
    builder.environment().keySet().removeIf(name -> !name.matches("(?i)(https?|no)_proxy|PATH"));
    return builder.env(environment);
  }

  /// Repeats an attempt while another run's lock is in its way, and removes stale locks.
  void patiently(Duration limit, Attempt attempt) throws IOException, InterruptedException {
    var end = clock.instant().plus(limit);
    for (var pause = 0; ; pause = Math.min(2 * pause + 1000, 20_000)) {
      try {
        attempt.run();
        return;
      } catch (ResticProcess.Locked e) {
        if (pause > 0 && clock.instant().isAfter(end)) {
          throw e;
        }
        say("waiting: " + e.getMessage(), 0, 0);
      }
      Wait.sleep(Duration.ofNanos(new SecureRandom().nextLong(pause * 1_000_000L + 1)));
      text(List.of("unlock"));
    }
  }

  @Override
  public void close() {
    memoryFiles.forEach(fd -> Libc.attempt("close", fd));
  }
}
