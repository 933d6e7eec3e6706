package dev.skein.worker.vm;

import com.google.gson.JsonElement;
import dev.skein.common.time.Wait;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.process.Signal;
import dev.skein.host.process.StallDetector;
import dev.skein.proto.v1.VmIdentity;
import dev.skein.proto.v1.VmStatus;
import dev.skein.worker.runtime.ExecProcess;
import dev.skein.worker.runtime.RunningTask;
import dev.skein.worker.runtime.TaskExit;
import dev.skein.worker.runtime.TaskSpec;
import dev.skein.worker.runtime.log.LogStream;
import dev.skein.worker.runtime.process.ProcessRuntime;
import dev.skein.worker.vm.guest.FileSystemFreeze;
import dev.skein.worker.vm.guest.GuestAccess;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A started virtual machine, until its task is removed. Thread-safe; calls block.
public final class RunningVm {
  private static final Logger LOG = LoggerFactory.getLogger(RunningVm.class);

  /// The sockets of the first serial port, of VNC, and of the guest agent.
  public static final String SERIAL = "serial";

  public static final String SCREEN = "screen";
  public static final String AGENT = "agent";
  static final String MONITOR = "monitor";

  /// [#exchange] as QEMU sees it.
  public static final Path EXCHANGE = Path.of("/run/exchange");

  /// How long a starting QEMU may be idle, and how much processor time it may use.
  private static final Duration START_LIMIT = Duration.ofMinutes(2);

  private static final Duration CONNECT_AGAIN = Duration.ofMillis(5);
  private static final Duration RETRY = Duration.ofSeconds(5);

  /// A guest that is still booting misses the button, and Windows may take the first press to wake.
  private static final Duration PRESS_AGAIN = Duration.ofMillis(500);

  /// The time for QEMU to flush the disks when it is told to quit.
  static final Duration QUIT_LIMIT = Duration.ofSeconds(5);

  static final String PRECONFIG = "--preconfig";

  private final VmDirectory directory;
  private final VmDirectory.StateFile note;
  private final VmStatus status;
  private final RunningTask process;
  private final ProcessRuntime processes;
  private final CompletableFuture<TaskExit> exit = new CompletableFuture<>();
  private final Object connecting = new Object();
  private volatile @Nullable Qmp qmp;
  private volatile @Nullable GuestAccess guest;
  private final AtomicReference<FileSystemFreeze> fileSystems = new AtomicReference<>();
  private volatile boolean closed;
  private volatile boolean diskFull;
  private volatile Runnable reset = () -> {};

  /// The reason why the daemon has ended QEMU, or "".
  private volatile String verdict = "";

  RunningVm(
      VmDirectory directory,
      VmDirectory.StateFile note,
      RunningTask process,
      ProcessRuntime processes)
      throws IOException {
    this.directory = directory;
    this.note = note;
    this.process = process;
    this.processes = processes;
    status = VmStatus.parseFrom(Base64.getDecoder().decode(note.status()));
  }

  /// Takes over a VM. A VM with a damaged state file is ended, and its exit says why.
  static RunningVm adopt(VmDirectory directory, RunningTask process, ProcessRuntime processes)
      throws IOException {
    try {
      return new RunningVm(directory, directory.read(), process, processes);
    } catch (IOException e) {
      var unknown = new VmDirectory.StateFile(0, "", List.of(), null);
      var vm = new RunningVm(directory, unknown, process, processes);
      vm.quit("the machine can't be taken over: " + e.getMessage());
      return vm;
    }
  }

  public String id() {
    return process.id();
  }

  /// The task as it is supervised: the command and environment are QEMU's.
  public TaskSpec spec() {
    return process.spec();
  }

  public VmStatus status() {
    return status;
  }

  public List<VmDisk> disks() {
    return note.disks();
  }

  /// The identity that QEMU was started with. Null if an older release has started it.
  public @Nullable VmIdentity identity() throws IOException {
    var noted = note.identity();
    return noted == null ? null : VmIdentity.parseFrom(Base64.getDecoder().decode(noted));
  }

  /// The user that QEMU runs as.
  public int uid() {
    return note.uid();
  }

  /// The address of [#SERIAL], [#SCREEN] or [#AGENT].
  public Path socket(String name) {
    return VmDirectory.sockets(note.uid()).resolve(name);
  }

  /// A directory in which QEMU may make and use sockets. Its entries are untrusted.
  public Path exchange() {
    return socket("exchange");
  }

  /// The content of cloud-init's disk, which has the secrets; empty if there is none.
  public byte[] seed() throws IOException {
    var seed = disks().stream().filter(disk -> disk.node().equals(VmDisk.SEED)).findAny();
    if (seed.isEmpty()) {
      return new byte[0];
    }
    // A QEMU that its guest has taken over can put a pipe or an endless file in its place.
    var file = Path.of("/proc/" + process.pid(), "fd", "4");
    var bytes = Math.toIntExact(seed.get().bytes());
    if (!Files.isRegularFile(file) || Files.size(file) != bytes) {
      throw new IOException("QEMU no longer has cloud-init's disk");
    }
    try (var content = Files.newInputStream(file)) {
      return content.readNBytes(bytes);
    }
  }

  public boolean runs() {
    return !process.exit().isDone();
  }

  /// Whether it runs, and this daemon has not let go of it.
  public boolean isAttended() {
    return !closed && runs();
  }

  /// Sets the listener for the guest's reboots, which must not block.
  public void onReset(Runnable listener) {
    reset = listener;
  }

  /// The task, whose exit says what ended the guest.
  public RunningTask view() {
    return new RunningTask(spec(), process.pid(), process.startedAt(), exit.copy(), status);
  }

  /// Returns the task like [#view], for frequent callers, which must not complete the exit.
  public RunningTask sharedView() {
    return process;
  }

  /// The connection to QEMU, which all callers share. Do not close it.
  public Qmp qmp() throws IOException {
    synchronized (connecting) {
      var present = qmp;
      if (!isAttended()) {
        throw new NoSuchFileException("task " + id() + " does not run");
      }
      if (present == null || !present.isOpen()) {
        present = Qmp.connect(socket(MONITOR));
        qmp = present;
        if (closed) {
          present.close();
        }
        present.listen(event -> {
          switch (event.get("event").getAsString()) {
            case "STOP" -> attendLater();
            case "RESET" -> reset.run();
            default -> {}
          }
        });
      }
      return present;
    }
  }

  /// Returns the guest's commands and consoles. Throws [NoSuchFileException] if it has ended.
  public GuestAccess guest(InstantSource clock) throws IOException {
    synchronized (connecting) {
      if (!isAttended()) {
        throw new NoSuchFileException("task " + id() + " does not run");
      }
      var present = guest;
      if (present == null) {
        var log = processes.directory(id()).log().resolve(LogStream.STDOUT.fileName());
        var ports = new GuestAccess.Ports(socket(AGENT), socket(SERIAL), socket(SCREEN), log);
        var env = Objects.requireNonNull(spec().container()).spec().getEnvList();
        present =
            new GuestAccess(
                ports, this::hasAgent, ExecProcess.environment(false, env), clock.millis());
        guest = present;
      }
      return present;
    }
  }

  FileSystemFreeze fileSystems(InstantSource clock) {
    // The monitor's lock may be held while QEMU is frozen.
    return fileSystems.updateAndGet(present ->
        present != null
            ? present
            : new FileSystemFreeze(
                directory.frozen(), socket(AGENT), () -> guest(clock), this::isAttended));
  }

  private boolean hasAgent() throws IOException {
    return qmp().execute("query-chardev").getAsJsonArray().asList().stream()
        .map(JsonElement::getAsJsonObject)
        .filter(device -> device.get("label").getAsString().equals(AGENT))
        .anyMatch(device -> device.get("frontend-open").getAsBoolean());
  }

  /// Waits until QEMU has built the VM. Throws with QEMU's reason if it ends instead.
  void awaitMonitor() throws IOException {
    var stall = new StallDetector(START_LIMIT, START_LIMIT);
    while (true) {
      try {
        qmp();
        directory.sealSockets();
        return;
      } catch (IOException e) {
        if (!runs()) {
          throw new IOException(explain(process.exit().join()).message(), e);
        } else if (closed || e instanceof InterruptedIOException) {
          throw e;
        }
        var waited = e.getCause() instanceof TimeoutException ? Qmp.PATIENCE : CONNECT_AGAIN;
        var exceeded = stall.look(process.pid(), waited);
        if (exceeded.isPresent()) {
          throw new IOException("QEMU does not open its monitor, and " + exceeded.get(), e);
        }
        Wait.pause(CONNECT_AGAIN, "QEMU's monitor");
      }
    }
  }

  /// From now on nothing continues the guest once it is paused, in this daemon or a later one.
  public synchronized void hold() throws IOException {
    ChecksummedFile.write(directory.hold(), new byte[0], true);
  }

  /// Ends a [#hold], without continuing the guest.
  public synchronized void release() throws IOException {
    Files.deleteIfExists(directory.hold());
  }

  public boolean isHeld() {
    return !Files.notExists(directory.hold());
  }

  /// Continues the guest. Returns false if the guest is held.
  public synchronized boolean resume() throws IOException {
    if (isHeld()) {
      return false;
    }
    qmp().execute("cont");
    return true;
  }

  /// QEMU's name for the state, such as `running` or `paused`.
  public String state() throws IOException {
    return qmp().execute("query-status").getAsJsonObject().get("status").getAsString();
  }

  /// Handles a guest that QEMU has paused, or that the last daemon had not yet started.
  void attendLater() {
    Thread.ofVirtual().name("machine-state").start(this::attend);
  }

  private void attend() {
    try {
      awaitMonitor();
      var state = state();
      diskFull = state.equals("io-error");
      switch (state) {
        case "prelaunch" -> begin();
        case "io-error" -> {
          Wait.pause(RETRY, "disk space");
          resume();
          diskFull = state().equals("io-error");
        }
        case "internal-error" -> quit("the hypervisor could not run the guest's code");
        default -> {}
      }
    } catch (IOException e) {
      LOG.debug("machine {} does not answer", id(), e);
    }
  }

  /// Lets the layers grow to their disks' sizes, and starts the guest.
  void begin() throws IOException {
    if (!isHeld()) {
      if (spec().command().contains(PRECONFIG)) {
        grow();
      }
      resume();
    }
  }

  private void grow() throws IOException {
    for (var disk : disks()) {
      if (disk.layer()) {
        qmp().execute("block_resize", Map.of("node-name", disk.node(), "size", disk.bytes()));
      }
    }
    try {
      qmp().execute("x-exit-preconfig");
    } catch (IOException e) {
      // The last daemon has made the devices, or QEMU ends and says why.
      LOG.debug("machine {} did not make its devices", id(), e);
      awaitMonitor();
    }
  }

  boolean waitsForDiskSpace() {
    return diskFull && runs();
  }

  /// Presses the power button until the grace period is over, then ends QEMU.
  CompletableFuture<TaskExit> stop(Duration grace) {
    // The signal does nothing. This stop thaws a frozen QEMU, and kills one that does not quit.
    var killed = processes.stop(id(), Signal.CONT, grace.plus(QUIT_LIMIT));
    var over = process.exit().thenApply(_ -> false);
    var _ =
        over.completeOnTimeout(true, grace.toNanos(), TimeUnit.NANOSECONDS)
            .thenAccept(late -> {
              if (late) {
                quit("the guest did not power off within its grace period");
              }
            });
    Thread.ofVirtual().name("machine-stop").start(() -> press(over));
    return killed.thenCompose(_ -> exit);
  }

  private void press(Future<?> over) {
    while (!over.isDone() && !closed) {
      try {
        if (!state().equals("running") && !resume()) {
          quit("the guest was stopped while it migrated");
          return;
        }
        qmp().execute("system_powerdown");
      } catch (IOException e) {
        LOG.debug("the power button of machine {} can't be pressed", id(), e);
      }
      Wait.pauseUninterruptibly(PRESS_AGAIN);
    }
  }

  /// The signal does the same as QMP's `quit`, and needs no monitor that answers.
  private void quit(String reason) {
    verdict = reason;
    var _ = processes.stop(id(), Signal.TERM, QUIT_LIMIT);
  }

  /// Reports the end of QEMU as the task's, after the clean-up.
  void onEnd(Runnable cleanUp) {
    Consumer<TaskExit> ended =
        end -> {
          close();
          var explained = explain(end);
          try {
            cleanUp.run();
          } finally {
            exit.complete(explained);
          }
        };
    var _ = process.exit().thenAcceptAsync(ended, Thread.ofVirtual().name("machine-exit")::start);
  }

  private TaskExit explain(TaskExit end) {
    var said = "";
    try {
      said = VmExit.lastWords(processes.directory(id()));
    } catch (IOException e) {
      LOG.debug("the log of machine {} can't be read", id(), e);
    }
    return VmExit.of(end, said, verdict);
  }

  void close() {
    closed = true;
    Optional.ofNullable(guest).ifPresent(GuestAccess::close);
    var present = qmp;
    if (present != null) {
      present.close();
    }
  }
}
