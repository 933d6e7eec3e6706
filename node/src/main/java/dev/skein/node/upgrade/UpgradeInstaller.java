package dev.skein.node.upgrade;

import static dev.skein.proto.v1.UpgradeStage.UPGRADE_STAGE_FAILED;
import static dev.skein.proto.v1.UpgradeStage.UPGRADE_STAGE_INSTALLING;
import static dev.skein.proto.v1.UpgradeStage.UPGRADE_STAGE_KEPT;
import static dev.skein.proto.v1.UpgradeStage.UPGRADE_STAGE_PREPARED;
import static dev.skein.proto.v1.UpgradeStepState.UPGRADE_STEP_STATE_DONE;
import static dev.skein.proto.v1.UpgradeStepState.UPGRADE_STEP_STATE_FAILED;
import static dev.skein.proto.v1.UpgradeStepState.UPGRADE_STEP_STATE_INSTALLING;
import static dev.skein.proto.v1.UpgradeStepState.UPGRADE_STEP_STATE_KEEPING;
import static dev.skein.proto.v1.UpgradeStepState.UPGRADE_STEP_STATE_REVERTING;
import static dev.skein.proto.v1.UpgradeStepState.UPGRADE_STEP_STATE_UNSPECIFIED;
import static dev.skein.proto.v1.UpgradeStepState.UPGRADE_STEP_STATE_WAITING;

import com.google.protobuf.ByteString;
import dev.skein.common.crypto.Sha256;
import dev.skein.common.file.DurableFile;
import dev.skein.host.process.Subprocess;
import dev.skein.host.process.Subprocess.Priority;
import dev.skein.model.cluster.ReleaseInfo;
import dev.skein.proto.v1.NodeUpgradesGrpc;
import dev.skein.proto.v1.PackageChunk;
import dev.skein.proto.v1.UpgradeOrder;
import dev.skein.proto.v1.UpgradeReport;
import io.grpc.Channel;
import io.grpc.StatusException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Follows the leader's orders in an upgrade. `install.sh` does the work. Both keep their state in
/// files, because one daemon begins an installation and another version's reports its end: the
/// files' names must never change. Thread-safe.
public final class UpgradeInstaller {
  private static final Logger LOG = LoggerFactory.getLogger(UpgradeInstaller.class);
  private static final String SCRIPT = "install.sh";
  private static final int CALL_SECONDS = 30;
  private static final int SCRIPT_MINUTES = 30;
  private static final int OUTPUT_BYTES_MAX = 1_000;

  private final Path directory;
  private final String version;
  private final boolean allowed;
  private final AtomicBoolean busy = new AtomicBoolean();
  // Guarded by `busy`. Kept in memory, because the failure may be a full disk.
  private UpgradeReport failure = UpgradeReport.getDefaultInstance();

  /// @param directory for packages and state; made at the first order
  /// @param version this daemon's
  /// @param allowed false refuses every order
  public UpgradeInstaller(Path directory, String version, boolean allowed) {
    this.directory = directory;
    this.version = version;
    this.allowed = allowed;
  }

  /// Acts and reports on a virtual thread. Ignores an order while it works: the leader repeats it.
  public void follow(UpgradeOrder order, Channel leader) {
    if (busy.compareAndSet(false, true)) {
      Thread.startVirtualThread(() -> {
        try {
          var report = answer(order, leader).setId(order.getId()).setRunning(version).build();
          var _ = call(leader).report(report);
        } catch (StatusException | InterruptedException e) {
          LOG.debug("the leader got no report", e);
        } finally {
          busy.set(false);
        }
      });
    }
  }

  private UpgradeReport.Builder answer(UpgradeOrder order, Channel leader)
      throws InterruptedException {
    if (!allowed) {
      return failed("its daemon runs with --no-remote-upgrade");
    }
    if (!failure.getId().equals(order.getId())) {
      try {
        act(order, leader);
        return report();
      } catch (IOException e) {
        LOG.warn("upgrade: {}", e.getMessage());
        failure = failed(String.valueOf(e.getMessage())).setId(order.getId()).build();
      }
    }
    // The script may still go back, so the outcome is open until it ends.
    return order.getStep() != UPGRADE_STEP_STATE_WAITING && isInstalling()
        ? UpgradeReport.newBuilder()
        : failure.toBuilder();
  }

  private void act(UpgradeOrder order, Channel leader) throws IOException, InterruptedException {
    if (!read("id").equals(order.getId())) {
      if (order.getStep() != UPGRADE_STEP_STATE_WAITING) {
        throw new IOException("it has not prepared for this upgrade");
      }
      prepare(order, leader);
    }
    switch (order.getStep()) {
      case UPGRADE_STEP_STATE_INSTALLING -> install(order);
      case UPGRADE_STEP_STATE_KEEPING -> write("keep", "");
      case UPGRADE_STEP_STATE_REVERTING -> write("revert", "");
      case UPGRADE_STEP_STATE_DONE, UPGRADE_STEP_STATE_FAILED -> {
        if (!has("pid")) {
          run("discard");
        }
      }
      case UPGRADE_STEP_STATE_WAITING, UPGRADE_STEP_STATE_UNSPECIFIED, UNRECOGNIZED -> {}
    }
  }

  private UpgradeReport.Builder report() throws IOException {
    var report = UpgradeReport.newBuilder();
    if (!has("pid")) {
      var release = ReleaseInfo.in(directory);
      return release.version().isEmpty()
          ? failed("the package names no version")
          : report
              .setStage(UPGRADE_STAGE_PREPARED)
              .setVersion(release.version())
              .setFeatureLevel(release.featureLevel());
    }
    if (isInstalling()) {
      return report.setStage(UPGRADE_STAGE_INSTALLING);
    }
    if (has("kept")) {
      return report.setStage(UPGRADE_STAGE_KEPT);
    }
    return failed(has("failed") ? read("failed") : "the installation was interrupted");
  }

  private void prepare(UpgradeOrder order, Channel leader)
      throws IOException, InterruptedException {
    if (isInstalling()) {
      throw new IOException("an earlier installation is still running");
    }
    DurableFile.createDirectories(directory);
    for (var name : List.of("id", "pid", "keep", "revert", "kept", "failed", "log", SCRIPT)) {
      Files.deleteIfExists(directory.resolve(name));
    }
    try (var script = Objects.requireNonNull(UpgradeInstaller.class.getResourceAsStream(SCRIPT))) {
      Files.copy(script, directory.resolve(SCRIPT));
    }
    run("check");
    run("discard");
    try {
      if (!order.getDigest().isEmpty()) {
        download(order.getDigest(), leader);
      }
      run("prepare");
    } catch (IOException e) {
      run("discard");
      throw e;
    }
    write("id", order.getId());
  }

  private void download(String digest, Channel leader) throws IOException {
    try (var out = Files.newOutputStream(directory.resolve("package"))) {
      var sha256 = Sha256.create();
      var wanted = PackageChunk.newBuilder().setDigest(digest);
      ByteString data;
      do {
        data = call(leader).download(wanted.build()).getData();
        data.writeTo(out);
        sha256.update(data.asReadOnlyByteBuffer());
        wanted.setOffset(wanted.getOffset() + data.size());
      } while (!data.isEmpty() && wanted.getOffset() <= ReleaseInfo.PACKAGE_BYTES_MAX);
      if (!HexFormat.of().formatHex(sha256.digest()).equals(digest)) {
        throw new IOException("the package does not match its digest");
      }
    } catch (StatusException e) {
      throw new IOException("the download failed: " + e.getStatus().getDescription(), e);
    }
  }

  private void install(UpgradeOrder order) throws IOException {
    if (has("pid")) {
      return;
    }
    LOG.info("upgrade: installing {}", ReleaseInfo.in(directory).version());
    // A daemon that the script starts writes where this one does.
    var script = script("install").inheritStreams();
    script.command().add(Long.toString(order.getTrialSeconds()));
    script.command().addAll(daemonArguments());
    // Create the pid file first, so that a crash can't cause a second installation.
    write("pid", "");
    write("pid", Long.toString(script.start().pid()));
  }

  /// The words after the main class, without the flag that is for one start only.
  private static List<String> daemonArguments() throws IOException {
    return Arrays.stream(Files.readString(Path.of("/proc/self/cmdline")).split("\0"))
        .dropWhile(word -> !word.startsWith("dev.skein."))
        .skip(1)
        .filter(word -> !word.startsWith("--force-new-cluster"))
        .toList();
  }

  /// The directory tells the script from a process that got its id later.
  private boolean isInstalling() {
    try {
      return Files.isSameFile(Path.of("/proc", read("pid"), "cwd"), directory);
    } catch (IOException ended) {
      return false;
    }
  }

  private void run(String verb) throws IOException {
    var script = script(verb).mergeErrors();
    // At its limit, `timeout` also ends the script's children.
    script.command().addAll(0, List.of("timeout", SCRIPT_MINUTES + "m"));
    var result = script.outputLimit(OUTPUT_BYTES_MAX).runToEnd();
    if (!result.succeeded()) {
      var said = result.output().strip();
      throw new IOException(
          said.isEmpty() ? SCRIPT + " " + verb + " failed" : said.replaceAll("\n+", "; "));
    }
  }

  private Subprocess script(String verb) {
    return Subprocess.of(
            "sh",
            SCRIPT,
            verb,
            ReleaseInfo.home().toString(),
            Long.toString(ProcessHandle.current().pid()))
        .directory(directory)
        .detached()
        .priority(Priority.ORDINARY);
  }

  private boolean has(String name) {
    return Files.exists(directory.resolve(name));
  }

  private String read(String name) throws IOException {
    return has(name) ? Files.readString(directory.resolve(name)).strip() : "";
  }

  private void write(String name, String text) throws IOException {
    Files.writeString(directory.resolve(name), text);
  }

  private static UpgradeReport.Builder failed(String problem) {
    return UpgradeReport.newBuilder().setStage(UPGRADE_STAGE_FAILED).setProblem(problem);
  }

  private static NodeUpgradesGrpc.NodeUpgradesBlockingV2Stub call(Channel leader) {
    return NodeUpgradesGrpc.newBlockingV2Stub(leader)
        .withDeadlineAfter(CALL_SECONDS, TimeUnit.SECONDS);
  }
}
