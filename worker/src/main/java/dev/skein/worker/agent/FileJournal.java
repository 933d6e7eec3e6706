package dev.skein.worker.agent;

import com.google.protobuf.Message;
import dev.skein.common.file.DurableFile;
import dev.skein.common.time.Wakeup;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.file.Quarantine;
import dev.skein.host.process.Threads;
import dev.skein.model.code.ReleasedSentences;
import dev.skein.model.network.TaskFirewallMode;
import dev.skein.overlay.table.NetworkTable;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.ManagerList;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.NetworkUpdate;
import dev.skein.proto.v1.TaskState;
import dev.skein.worker.agent.task.WorkerTask;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A journal in a directory: one small file for each task, and one each for the mesh table, the
/// networks and the managers.
///
/// One virtual thread writes. Only the latest unwritten version of a file is kept, so the number of
/// tasks bounds memory. The managers' addresses survive a power failure, because the node can't
/// find its cluster without them. So does a table with routes, which lead to other nodes' tasks. So
/// does the order to stop a task, which the node might otherwise start again. A power failure may
/// cost the last seconds of the rest. A damaged file is set aside with a warning. A failed write is
/// retried until the journal closes.
public final class FileJournal implements AgentJournal {

  private static final Logger LOG = LoggerFactory.getLogger(FileJournal.class);
  private static final String TASK_SUFFIX = ".task";
  private static final String MESH = "mesh";
  private static final String NETWORKS = "networks";
  private static final String MANAGERS = "managers";

  /// The pause after a write of a table, for each of its bytes: however often it changes, at most
  /// 10 MB a second reach the disk.
  private static final long PAUSE_NANOS_PER_BYTE = 100;

  private static final long RETRY_NANOS = 1_000_000_000;

  private final Path directory;
  private final Disk disk;
  private final Thread writer;
  private final Wakeup closed = new Wakeup();
  // Guarded by this. A null content deletes.
  private final LinkedHashMap<String, Content> pending = new LinkedHashMap<>();
  private boolean closing;

  /// @param retried whether the last write of the file has failed
  private record Content(@Nullable Supplier<Message> message, boolean durable, boolean retried) {
    Content(@Nullable Supplier<Message> message, boolean durable) {
      this(message, durable, false);
    }

    /// If this version had to survive a power failure, so does the one that is written instead.
    Content replacedBy(Content newer) {
      return new Content(newer.message, durable || newer.durable, retried);
    }
  }

  /// Writes as [ChecksummedFile#write] does.
  interface Disk {
    void write(Path file, byte[] content, boolean durable) throws IOException;
  }

  private FileJournal(Path directory, Disk disk) {
    this.disk = disk;
    this.directory = directory;
    writer = Thread.ofVirtual().name("journal").unstarted(this::writeAll);
  }

  /// Opens the journal, and makes its directory if necessary.
  public static FileJournal open(Path directory) throws IOException {
    return open(directory, ChecksummedFile::write);
  }

  static FileJournal open(Path directory, Disk disk) throws IOException {
    Quarantine.unlessDirectory(directory);
    var journal = new FileJournal(directory, disk);
    journal.writer.start();
    return journal;
  }

  /// Deletes the managers' addresses from a journal that is not open. The task firewall keeps its
  /// mode, because the tasks keep running.
  public static void forgetManagers(Path directory) throws IOException {
    var file = directory.resolve(MANAGERS);
    var mode = TaskFirewallMode.of(savedManagers(directory));
    if (mode != TaskFirewallMode.ON_BY_DEFAULT) {
      ChecksummedFile.write(file, mode.toList().toByteArray(), true);
    } else if (Files.isDirectory(directory) && Files.deleteIfExists(file)) {
      DurableFile.sync(directory);
    }
  }

  /// Reads the leader's last list from a journal that is not open. Empty if there is none.
  public static ManagerList savedManagers(Path directory) {
    try {
      return ManagerList.parseFrom(ChecksummedFile.read(directory.resolve(MANAGERS)));
    } catch (IOException missingOrDamaged) {
      return ManagerList.getDefaultInstance();
    }
  }

  @Override
  public Memory read() {
    var tasks = new ArrayList<WorkerTask>();
    var mesh = new ArrayList<MeshService>();
    var networks = NetworkUpdate.newBuilder();
    var managers = ManagerList.newBuilder();
    try (var files = Files.newDirectoryStream(directory)) {
      for (var file : files) {
        var name = file.getFileName().toString();
        try {
          if (name.endsWith(TASK_SUFFIX)) {
            tasks.add(task(AssignedTask.parseFrom(ChecksummedFile.read(file))));
          } else if (name.equals(MESH)) {
            mesh.addAll(MeshUpdate.parseFrom(ChecksummedFile.read(file)).getServicesList());
          } else if (name.equals(NETWORKS)) {
            networks.mergeFrom(ChecksummedFile.read(file));
          } else if (name.equals(MANAGERS)) {
            managers.mergeFrom(ChecksummedFile.read(file));
          }
        } catch (IOException e) {
          Quarantine.move(file, e.getMessage() == null ? e.toString() : e.getMessage());
        }
      }
    } catch (IOException e) {
      LOG.warn("the journal {} can't be read: {}; going on without it", directory, e.getMessage());
    }
    if (managers.getAddrsCount() > 0 && managers.getNodeIdsCount() == 0) {
      // Only leaders of the first release named no ids. Their ports answer only at each node's
      // advertised address, and they had no field to say so.
      mesh.replaceAll(service -> service.toBuilder().setAdvertisedOnly(true).build());
      tasks.replaceAll(FileJournal::advertisedOnly);
    }
    return new Memory(tasks, mesh, networks.build(), managers.build());
  }

  private static WorkerTask advertisedOnly(WorkerTask saved) {
    var assignment = saved.assignment().toBuilder().setAdvertisedOnly(true).build();
    return WorkerTask.idle(assignment, saved.status(), saved.desired());
  }

  /// A task is saved as its assignment, but with the observed status and this node's desired state.
  /// REMOVE marks a task that the managers no longer have.
  private static AssignedTask content(WorkerTask task) {
    var noted =
        task.assignment().getTask().toBuilder()
            .setStatus(task.status())
            .setDesiredState(task.gone() ? TaskState.TASK_STATE_REMOVE : task.desired());
    return task.assignment().toBuilder().setTask(noted).build();
  }

  private static WorkerTask task(AssignedTask noted) throws IOException {
    if (noted.getTask().getId().isEmpty()) {
      throw new IOException("it holds a task without an id");
    }
    // Releases up to 0.9.0 save an error without its code.
    var saved = noted.getTask().getStatus();
    var status = saved.toBuilder().setErrCode(ReleasedSentences.codeOf(saved)).build();
    return WorkerTask.idle(noted, status, noted.getTask().getDesiredState());
  }

  @Override
  public void saveTask(WorkerTask task) {
    // After a power cut, a task must not start again without its protection.
    var policy = task.assignment().getFirewall();
    var isProtected = policy.getProtectedTargetsCount() + policy.getConfinedTargetsCount() > 0;
    put(
        task.id() + TASK_SUFFIX,
        new Content(() -> content(task), task.isStarted() && (task.isUnwanted() || isProtected)));
  }

  @Override
  public void forgetTask(String taskId) {
    put(taskId + TASK_SUFFIX, new Content(null, false));
  }

  @Override
  public void saveMesh(List<MeshService> services) {
    var table = MeshUpdate.newBuilder().setComplete(true).addAllServices(services).build();
    put(
        MESH,
        new Content(() -> table, services.stream().anyMatch(each -> each.getRoutesCount() > 0)));
  }

  @Override
  public void saveNetworks(NetworkTable table) {
    put(NETWORKS, new Content(table::whole, false));
  }

  @Override
  public void saveManagers(ManagerList managers) {
    put(MANAGERS, new Content(() -> managers, true));
  }

  private synchronized void put(String name, Content content) {
    pending.merge(name, content, Content::replacedBy);
    notifyAll();
  }

  private void writeAll() {
    for (var last = false; !last; ) {
      Map<String, Content> batch;
      synchronized (this) {
        while (pending.isEmpty() && !closing) {
          try {
            wait();
          } catch (InterruptedException e) {
            closing = true;
          }
        }
        if (pending.isEmpty()) {
          return;
        }
        batch = new LinkedHashMap<>(pending);
        pending.clear();
        last = closing;
      }
      var pauseNanos = writeBatch(batch);
      closed.pause(Duration.ofNanos(last ? 0 : pauseNanos));
    }
  }

  /// Returns the nanoseconds to pause before the next batch.
  private long writeBatch(Map<String, Content> batch) {
    try {
      Quarantine.unlessDirectory(directory);
    } catch (IOException e) {
      batch.forEach((name, content) -> retry(name, content, e));
      return RETRY_NANOS;
    }
    var pauseNanos = 0L;
    for (var each : batch.entrySet()) {
      try {
        var bytes = write(directory.resolve(each.getKey()), each.getValue());
        pauseNanos += each.getKey().endsWith(TASK_SUFFIX) ? 0 : bytes * PAUSE_NANOS_PER_BYTE;
      } catch (IOException e) {
        retry(each.getKey(), each.getValue(), e);
        pauseNanos = Math.max(pauseNanos, RETRY_NANOS);
      }
    }
    return pauseNanos;
  }

  /// Returns the number of written bytes.
  private int write(Path file, Content content) throws IOException {
    var message = content.message;
    if (message == null) {
      if (Files.deleteIfExists(file) && content.durable) {
        DurableFile.sync(directory);
      }
      return 0;
    }
    var bytes = message.get().toByteArray();
    disk.write(file, bytes, content.durable);
    return bytes.length;
  }

  /// Tasks continue meanwhile: a full disk must not stop them.
  private void retry(String name, Content content, IOException cause) {
    if (!content.retried) {
      LOG.warn("{} can't be written: {}", directory.resolve(name), cause.getMessage());
    }
    var failed = new Content(content.message, content.durable, true);
    synchronized (this) {
      pending.merge(name, failed, (newer, _) -> failed.replacedBy(newer));
    }
  }

  @Override
  public void close() {
    synchronized (this) {
      closing = true;
      notifyAll();
    }
    closed.signal();
    Threads.join(writer);
  }
}
