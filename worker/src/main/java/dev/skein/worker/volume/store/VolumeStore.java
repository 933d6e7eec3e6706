package dev.skein.worker.volume.store;

import dev.skein.common.crypto.Sha256;
import dev.skein.common.file.AtomicFile;
import dev.skein.host.file.KeyedLock;
import dev.skein.host.file.PathHandle;
import dev.skein.host.file.PrivateMount;
import dev.skein.host.process.Programs;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.RenameQuestion;
import dev.skein.proto.v1.Volume;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/// The node's volumes. Each is a directory:
///
/// | below `NAME/` | |
/// |---|---|
/// | `volume` | its description; written last and removed last |
/// | `_data/` | its content, unless driver options name another place |
/// | `seed` | which files a [SeedImage] has put there, if any |
/// | `fill.json` | the [FillRecord] of a replica's anonymous volume |
/// | `users/` | a file for each task that has it, running or ended |
/// | `seal` | while a job keeps everybody from it; see [VolumeGuard] |
///
/// The daemon mounts nothing here, so removing a volume never touches a device's or server's files.
/// Thread-safe; calls block, but only those for the same volume wait for each other.
public final class VolumeStore {

  /// Docker's label for volumes without a name of the user's.
  public static final String ANONYMOUS = "com.docker.volume.anonymous";

  private final Path root;
  private final VolumeRoots roots;
  private final InstantSource clock;
  private final SecureRandom random = new SecureRandom();
  private final KeyedLock busy = new KeyedLock();
  private final VolumeGuard guard;
  private final VolumeDirectories directories;
  private final VolumeUsage uses;
  private final AnonymousVolumeHandover handover;
  private final DiscardedDisks disks;
  private final CheckpointStore checkpoints;
  private volatile Runnable setAside = () -> {};
  private final Set<String> starting = ConcurrentHashMap.newKeySet();
  private volatile UnaryOperator<String> replicas = _ -> "";
  private volatile Admission admission = _ -> () -> {};
  private volatile Runnable changed = () -> {};
  private volatile Runnable disksListener = () -> {};

  /// @param root absolute; made with the first volume
  public VolumeStore(Path root, InstantSource clock) {
    this.root = root;
    this.clock = clock;
    roots = new VolumeRoots(root);
    guard = new VolumeGuard(root);
    directories = new VolumeDirectories(root, roots, guard, clock);
    uses = new VolumeUsage(this, directories);
    handover = new AnonymousVolumeHandover(this, root, busy, directories, uses);
    disks = new DiscardedDisks(this, clock);
    checkpoints = new CheckpointStore(root, this::disksChanged);
  }

  public VolumeRoots roots() {
    return roots;
  }

  public HostPaths hostPaths() {
    return roots.paths();
  }

  public CheckpointStore checkpoints() {
    return checkpoints;
  }

  public DiscardedDisks disks() {
    return disks;
  }

  /// Sets the listener that hears, on any thread, that a disk or an old copy has come or gone.
  public void onDisksChange(Runnable told) {
    disksListener = told;
  }

  public void disksChanged() {
    disksListener.run();
    changed.run();
  }

  public VolumeGuard guard() {
    return guard;
  }

  /// Sets the function that finds the replica with a task's anonymous volumes, or "" for none.
  public void setReplicas(UnaryOperator<String> byTask) {
    replicas = byTask;
  }

  /// Sets the listener for possible changes of a volume. The listener must not block.
  public void onChange(Runnable listener) {
    changed = listener;
  }

  /// Sets the listener for files that were set aside for a time. The listener must not block.
  public void onSetAside(Runnable listener) {
    setAside = listener;
  }

  /// Makes a directory for files of a volume, which is listed as an old copy until it expires.
  Path keepFiles(String name, Duration keep) throws IOException {
    var data = new InactiveCopies(root, new DurableChanges()).forFiles(name, clock.instant(), keep);
    setAside.run();
    return data;
  }

  Path root() {
    return root;
  }

  /// Runs `work` while nobody else changes the volume. Not reentrant.
  <T> T exclusively(String name, KeyedLock.Work<T> work) throws IOException {
    try {
      return busy.exclusively(name, work);
    } finally {
      changed.run();
    }
  }

  /// The volume of that name, made now if there is none.
  ///
  /// @throws IllegalArgumentException for an invalid name, driver or option
  Volume create(CreateVolumeRequest request) throws IOException {
    var wanted = directories.described(request, Long.toString(random.nextLong()));
    return exclusively(
        wanted.getName(),
        () -> {
          var volume = directories.make(wanted);
          guard.created(volume.getName());
          return volume;
        });
  }

  /// Like [#create], and keeps the volume for a task until [#release].
  ///
  /// @param target tells the task's anonymous volumes apart, so that a restart finds them again
  public Volume acquire(CreateVolumeRequest asked, String taskId, String target)
      throws IOException {
    var isAnonymous = asked.getName().isEmpty() && asked.getDriverOptsCount() == 0;
    var replica = isAnonymous ? replicas.apply(taskId) : "";
    var request =
        replica.isEmpty()
            ? asked
            : asked.toBuilder()
                .setName(AnonymousVolumes.name(replica, target))
                .putLabels(VolumeInventory.TARGET, target)
                .build();
    var wanted = directories.described(request, taskId + target);
    var name = wanted.getName();
    uses.held().computeIfAbsent(taskId, _ -> ConcurrentHashMap.newKeySet()).add(name);
    guard.await(name, taskId);
    return exclusively(
        name,
        () -> {
          guard.requireNotMoved(name, taskId);
          var volume = directories.withOptions(directories.make(wanted), wanted.getOptionsMap());
          // Only the task that made an anonymous volume takes it along.
          uses.noteUser(name, taskId, request.getName().isEmpty() ? "owner" : "");
          return volume;
        });
  }

  /// Writes a small file, but never through a link.
  static void writeMark(Path file, String text) throws IOException {
    Files.writeString(
        file,
        text,
        StandardOpenOption.CREATE,
        StandardOpenOption.TRUNCATE_EXISTING,
        LinkOption.NOFOLLOW_LINKS);
  }

  /// Ends the filling of a missing or empty volume, which gets this directory as its content.
  void fill(String name, Path content) throws IOException {
    exclusively(
        name,
        () -> {
          guard.filling.remove(name);
          var data = Path.of(directories.make(description(name)).getMountpoint());
          guard.created(name);
          AtomicFile.rename(content, data);
          return data;
        });
  }

  /// Throws if the node has a volume of that name.
  public void requireFreeName(String name) throws IOException {
    if (exists(name)) {
      throw new IOException("a volume %s exists already: choose another name".formatted(name));
    }
  }

  /// Makes a new volume whose content is this directory, which must lie in one of the roots.
  public void createWith(String name, Path content) throws IOException {
    var disk = new DurableChanges();
    disk.syncTree(content);
    exclusively(
        name,
        () -> {
          requireFreeName(name);
          var volume = directories.make(description(name), roots.around(content));
          disk.rename(content, Path.of(volume.getMountpoint()));
          guard.created(name);
          return name;
        });
    disksChanged();
  }

  /// Gives a replica the anonymous volume that would end with its task, unless the replica has a
  /// volume for this target. The task may be running, because its mount follows a rename.
  public void handOn(String taskId, String target, String replica) throws IOException {
    handover.handOn(taskId, target, replica);
  }

  /// Gives a task a volume in place of its replica's, until it can [hand that on][#handOn].
  public Volume acquireSubstitute(Volume kept, String taskId, String target) throws IOException {
    return handover.acquireSubstitute(kept, taskId, target);
  }

  /// Frees the name of a replica's volume for the one that its newest task uses instead, unless
  /// another task needs it or only it has data. If it was written, it stays under another name.
  public void makeWayForSubstitute(
      String taskId, String target, String replica, Predicate<String> isActive) throws IOException {
    handover.makeWayForSubstitute(taskId, target, replica, isActive);
  }

  /// Ends the start of a container.
  public interface Start extends AutoCloseable {
    /// Is called when the container has its process and its network, just before its command runs.
    /// Throws to refuse that.
    default void created() throws IOException {}

    @Override
    void close();

    /// Returns a start that does the work of this one, and then that of the next.
    default Start andThen(Start next) {
      var first = this;
      return new Start() {
        @Override
        public void created() throws IOException {
          first.created();
          next.created();
        }

        @Override
        public void close() {
          first.close();
          next.close();
        }
      };
    }
  }

  /// Has the last word on the start of a container. It may wait, and throws to refuse.
  public interface Admission {
    Start admit(String taskId) throws IOException;
  }

  public void admitBy(Admission next) {
    admission = next;
  }

  /// Lets a container count as running while it starts. Throws if a job has sealed or taken one of
  /// its volumes since [#acquire], or if the [Admission] refuses.
  public Start start(String taskId) throws IOException {
    // This comes first: a job seals and then looks here, so one of the two sees the other.
    starting.add(taskId);
    try {
      for (var name : uses.held().getOrDefault(taskId, Set.of())) {
        guard.await(name, taskId);
        guard.requireOpen(name, "");
        if (!users(name).contains(taskId)) {
          throw new IOException("volume " + name + " was moved or replaced meanwhile");
        }
      }
      return admission.admit(taskId).andThen(() -> starting.remove(taskId));
    } catch (IOException | RuntimeException e) {
      starting.remove(taskId);
      throw e;
    }
  }

  public boolean isStarting(String taskId) {
    return starting.contains(taskId);
  }

  /// Stops the creation of volumes while the file is missing, because their disk is missing then.
  void requireForNew(Path file) {
    directories.requireForNew(file);
  }

  /// Whether a disk with volumes is not mounted, so that [#names] may lack some.
  boolean lacksDisk() throws IOException {
    return directories.lacksDisk();
  }

  /// @param consequence begins the exception's message
  void requireDisk(String consequence) throws IOException {
    directories.requireDisk(consequence);
  }

  /// The volume's description, or that of a new one.
  Volume description(String name) throws IOException {
    return directories.description(name);
  }

  /// The name of the volume that [#acquire] gives a task, for a mount with or without a source.
  public static String name(String source, String taskId, String target) {
    return source.isEmpty()
        ? Sha256.hex((taskId + target).getBytes(StandardCharsets.UTF_8))
        : source;
  }

  static void makeDirectory(Path path, String permissions) throws IOException {
    if (!Files.isDirectory(path)) {
      Files.setPosixFilePermissions(
          Files.createDirectories(path), PosixFilePermissions.fromString(permissions));
    }
  }

  /// Returns a volume. Throws [NoSuchFileException] if the node has no such volume.
  public Volume get(String name) throws IOException {
    return directories.get(name);
  }

  boolean exists(String name) {
    return directories.exists(name);
  }

  /// The directory of all volumes, made now if there is none.
  public Path directory() throws IOException {
    makeDirectory(root, "rwx------");
    return root;
  }

  /// The file system that has the volumes, or will have them.
  public FileStore fileStore() throws IOException {
    return Files.getFileStore(nearestDirectory());
  }

  /// The directory of all volumes, or its parent if there is none yet.
  public Path nearestDirectory() {
    return Files.exists(root) ? root : Objects.requireNonNull(root.getParent());
  }

  /// The names of all volumes, sorted.
  public List<String> names() throws IOException {
    return entries(root).stream().filter(this::exists).toList();
  }

  /// The tasks that have the volume.
  public List<String> users(String name) throws IOException {
    return entries(root.resolve(name).resolve("users"));
  }

  /// The tasks that have or had one of the volumes. Only the first call reads the disk.
  public List<String> holders(List<String> names) throws IOException {
    return uses.holders(names);
  }

  /// The volumes that a task has acquired. Only the first call reads the disk.
  List<String> heldBy(String taskId) throws IOException {
    return uses.heldBy(taskId);
  }

  static List<String> entries(Path directory) throws IOException {
    try (var entries = Files.list(directory)) {
      return entries.map(entry -> entry.getFileName().toString()).sorted().toList();
    } catch (NoSuchFileException | NotDirectoryException e) {
      return List.of();
    }
  }

  /// Removes a volume with its data unless tasks or a job use it, and returns these users.
  public List<String> removeUnlessUsed(String name) throws IOException {
    return exclusively(
        name,
        () -> {
          var directory = directories.existing(name);
          var keeper = guard.keeper(name);
          var users = keeper.isEmpty() ? users(name) : List.of(keeper);
          if (users.isEmpty()) {
            var wasDisk = BaseImageRecord.of(directory.resolve("_data")) != null;
            directories.delete(directory);
            if (wasDisk) {
              disksChanged();
            }
          }
          return users;
        });
  }

  /// Renames a volume, unless a job or a container that `runs` uses it.
  void rename(RenameQuestion asked, Predicate<String> runs) throws IOException {
    new VolumeRenaming(this, busy, directories).rename(asked, runs);
  }

  /// Makes an old copy of a volume, which stays for a day, unless tasks or a job use the volume.
  public void setAsideUnlessUsed(String name) throws IOException {
    setAside(name, _ -> true, Duration.ofDays(1));
  }

  /// Makes an old copy of a volume, unless a job or one of the active tasks uses it.
  public void setAside(String name, Predicate<String> isActive, Duration keep) throws IOException {
    exclusively(
        name,
        () -> {
          var data = directories.existing(name).resolve("_data");
          if (guard.keeper(name).isEmpty() && users(name).stream().noneMatch(isActive)) {
            // After a crash, only the description may be left.
            if (Files.exists(data) && !directories.isUnwritten(name)) {
              new DurableChanges().rename(data, keepFiles(name, keep));
            }
            directories.delete(root.resolve(name));
            disksChanged();
          }
          return name;
        });
  }

  /// Unlike the JDK, rm copes with any depth, and with directories that turn into links.
  static void erase(PathHandle parent, String name, String failure) throws IOException {
    try (var mount = PrivateMount.of(parent, PrivateMount.Option.RECURSIVE)) {
      Programs.runToEnd(
          failure,
          List.of("rm", "-rf", "--one-file-system", mount.path().resolve(name).toString()));
    }
  }

  /// Ends the use of volumes by the tasks that are `gone`. Removes their own anonymous volumes, and
  /// those of their replicas that are unwritten.
  public void release(Predicate<String> gone) throws IOException {
    uses.release(gone);
  }
}
