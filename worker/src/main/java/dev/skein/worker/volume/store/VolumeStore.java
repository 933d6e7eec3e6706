package dev.skein.worker.volume.store;

import dev.skein.common.crypto.Sha256;
import dev.skein.common.file.AtomicFile;
import dev.skein.common.time.Times;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.file.FileStatus;
import dev.skein.host.file.FileTree;
import dev.skein.host.file.KeyedLock;
import dev.skein.host.file.PathHandle;
import dev.skein.host.file.PrivateMount;
import dev.skein.host.process.Programs;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.Mounts;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.Volume;
import java.io.IOException;
import java.io.UncheckedIOException;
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
import java.time.Instant;
import java.time.InstantSource;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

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

  private static final int DESCRIPTION_BYTES_MAX = 64 << 10;

  private final Path root;
  private final VolumeRoots roots;
  private final InstantSource clock;
  private final SecureRandom random = new SecureRandom();
  private final KeyedLock busy = new KeyedLock();
  private final VolumeGuard guard;
  private final DiscardedDisks disks;
  private final CheckpointStore checkpoints;
  private volatile Runnable setAside = () -> {};
  private final Set<String> starting = ConcurrentHashMap.newKeySet();
  private @Nullable Map<String, Set<String>> held;
  private volatile @Nullable Path required;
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
    var wanted = described(request, Long.toString(random.nextLong()));
    return exclusively(
        wanted.getName(),
        () -> {
          var volume = make(wanted);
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
    var wanted = described(request, taskId + target);
    var name = wanted.getName();
    held().computeIfAbsent(taskId, _ -> ConcurrentHashMap.newKeySet()).add(name);
    guard.await(name, taskId);
    return exclusively(
        name,
        () -> {
          guard.requireNotMoved(name, taskId);
          var volume = withOptions(make(wanted), wanted.getOptionsMap());
          // Only the task that made an anonymous volume takes it along.
          noteUser(name, taskId, request.getName().isEmpty() ? "owner" : "");
          return volume;
        });
  }

  private void noteUser(String name, String taskId, String role) throws IOException {
    try (var home = roots.open(name);
        var users =
            FileStatus.find(home, "users") == null
                ? home.makeDirectory("users")
                : home.child("users")) {
      writeMark(users.path().resolve(taskId), role);
    }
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
          var data = Path.of(make(description(name)).getMountpoint());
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
          var volume = make(description(name), roots.around(content));
          disk.rename(content, Path.of(volume.getMountpoint()));
          guard.created(name);
          return name;
        });
    disksChanged();
  }

  /// Gives a replica the anonymous volume that would end with its task, unless the replica has a
  /// volume for this target. The task may be running, because its mount follows a rename.
  public void handOn(String taskId, String target, String replica) throws IOException {
    var own = name("", taskId, target);
    var kept = AnonymousVolumes.name(replica, target);
    if (!exists(own) || Files.exists(root.resolve(kept))) {
      return;
    }
    exclusively(
        own,
        () -> {
          // The marks go first, so that nothing deletes the volume after a crash between the steps.
          var volume = get(own).toBuilder().removeLabels(ANONYMOUS);
          var data = Path.of(volume.getMountpoint());
          if (VolumeInventory.filledAt(data).equals(Instant.MIN)) {
            VolumeInventory.markFilled(data);
          }
          write(volume.putLabels(VolumeInventory.TARGET, target).build());
          noteUser(own, taskId, "");
          held().computeIfAbsent(taskId, _ -> ConcurrentHashMap.newKeySet()).add(kept);
          return Files.move(root.resolve(own), root.resolve(kept));
        });
  }

  /// Gives a task a volume in place of its replica's, until it can [hand that on][#handOn].
  public Volume acquireSubstitute(Volume kept, String taskId, String target) throws IOException {
    var request = CreateVolumeRequest.newBuilder().putAllLabels(kept.getLabelsMap());
    request.setName(name("", taskId, target)).putLabels(ANONYMOUS, "");
    var substitute = acquire(request.build(), taskId, target);
    exclusively(kept.getName(), () -> release(kept.getName(), taskId));
    held().getOrDefault(taskId, new HashSet<>()).remove(kept.getName());
    return substitute;
  }

  /// Frees the name of a replica's volume for the one that its newest task uses instead, unless
  /// another task needs it or only it has data. If it was written, it stays under another name.
  public void makeWayForSubstitute(
      String taskId, String target, String replica, Predicate<String> isActive) throws IOException {
    var own = name("", taskId, target);
    var kept = AnonymousVolumes.name(replica, target);
    if (!exists(own) || !exists(kept)) {
      return;
    }
    busy.exclusively(
        kept,
        () -> {
          if (!guard.keeper(kept).isEmpty() || users(kept).stream().anyMatch(isActive)) {
            return kept;
          }
          if (isUnwritten(kept)) {
            delete(root.resolve(kept));
          } else if (isActive.test(taskId)
              && roots.of(kept).equals(root)
              && (VolumeInventory.hasOwnData(this, taskId, target)
                  || !VolumeInventory.hasData(get(kept)))) {
            FileTree.delete(root.resolve(kept).resolve("users"));
            Files.move(root.resolve(kept), root.resolve(kept + "-before-" + taskId));
          }
          return kept;
        });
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
      for (var name : held().getOrDefault(taskId, Set.of())) {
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
    required = file;
  }

  /// Whether a disk with volumes is not mounted, so that [#names] may lack some.
  boolean lacksDisk() throws IOException {
    var file = required;
    return (file != null && !Files.exists(file))
        || !roots.linked().stream().allMatch(Files::isDirectory);
  }

  /// @param consequence begins the exception's message
  void requireDisk(String consequence) throws IOException {
    var file = required;
    if (file != null && !Files.exists(file)) {
      throw new IOException(
          "%s, because %s is not the directory that this node used before: mount its disk, or run \"touch %s\" to begin with empty volumes"
              .formatted(consequence, root, file));
    }
  }

  private Volume make(Volume wanted) throws IOException {
    return make(wanted, null);
  }

  /// @param place the root of a new volume; null for the one that its labels name
  private Volume make(Volume wanted, @Nullable Path place) throws IOException {
    var name = wanted.getName();
    guard.requireOpen(name, "");
    roots.dropStaleLink(name);
    if (!exists(name)) {
      requireDisk("volume " + name + " is not created");
    }
    // Volumes may hold set-uid programs, and their options passwords.
    makeDirectory(root, "rwx------");
    if (!Files.exists(root.resolve(name))) {
      var home = place != null ? place : roots.on(Mounts.disk(wanted.getLabelsMap()));
      if (!home.equals(root)) {
        new DurableChanges().makeDirectory(home.resolve(name));
        roots.link(name, home);
      }
    }
    roots.locateData(name);
    // This also repairs a volume whose removal broke off.
    makeDirectory(root.resolve(wanted.getName()).resolve("_data"), "rwxr-xr-x");
    return exists(wanted.getName()) ? get(wanted.getName()) : write(wanted);
  }

  private Volume write(Volume volume) throws IOException {
    ChecksummedFile.write(
        root.resolve(volume.getName()).resolve("volume"), volume.toByteArray(), true);
    return get(volume.getName());
  }

  /// A task must write where its options say: the managers tie it to its node by them.
  private Volume withOptions(Volume volume, Map<String, String> options) throws IOException {
    if (options.isEmpty() || options.equals(volume.getOptionsMap())) {
      return volume;
    }
    if (volume.getOptionsCount() == 0) {
      throw new IOException(
          "volume %s exists on this node without driver options: use another name, or remove it"
              .formatted(volume.getName()));
    }
    return write(volume.toBuilder().clearOptions().putAllOptions(options).build());
  }

  /// The volume's description, or that of a new one.
  Volume description(String name) throws IOException {
    return exists(name)
        ? get(name)
        : described(CreateVolumeRequest.newBuilder().setName(name).build(), "");
  }

  /// @param seed determines the name of an anonymous volume
  private Volume described(CreateVolumeRequest request, String seed) {
    if (request.getSerializedSize() > DESCRIPTION_BYTES_MAX) {
      throw new IllegalArgumentException(
          "a volume's labels and options exceed the limit of 64 KiB");
    }
    Mounts.checkDriver(request.getDriver(), request.getDriverOptsMap());
    Mounts.checkDisk(request.getLabelsMap(), request.getDriverOptsMap());
    var volume =
        Volume.newBuilder()
            .setName(request.getName())
            .setDriver(Mounts.DRIVER)
            .setScope("local")
            .setCreatedAt(Times.timestamp(clock.instant()))
            .putAllLabels(request.getLabelsMap())
            .putAllOptions(request.getDriverOptsMap());
    if (request.getName().isEmpty()) {
      volume.setName(name("", seed, "")).putLabels(ANONYMOUS, "");
    }
    Mounts.checkName(volume.getName());
    return volume.build();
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
    var file = existing(name).resolve("volume");
    // Whoever gets the description goes on to use the content.
    roots.locateData(name);
    try {
      return readDescription(name)
          .setName(name)
          .setMountpoint(file.resolveSibling("_data").toString())
          .build();
    } catch (IOException e) {
      throw new IOException(
          "volume %s is damaged (%s): delete the file %s and create the volume again; its data stays"
              .formatted(name, e.getMessage(), file),
          e);
    }
  }

  private Volume.Builder readDescription(String name) throws IOException {
    if (roots.of(name).equals(root)) {
      return Volume.parseFrom(ChecksummedFile.read(root.resolve(name).resolve("volume")))
          .toBuilder();
    }
    try (var home = roots.open(name);
        var file = home.openRegular("volume")) {
      // A task may have the disk mounted. Options could name any path, and are invalid here.
      return Volume.parseFrom(ChecksummedFile.read(file.path())).toBuilder().clearOptions();
    }
  }

  boolean exists(String name) {
    return Mounts.isName(name) && Files.exists(root.resolve(name).resolve("volume"));
  }

  private Path existing(String name) throws NoSuchFileException {
    if (!exists(name)) {
      throw new NoSuchFileException("get " + name + ": no such volume");
    }
    return root.resolve(name);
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
    return held().entrySet().stream()
        .filter(task -> names.stream().anyMatch(task.getValue()::contains))
        .map(Map.Entry::getKey)
        .toList();
  }

  /// The volumes that a task has acquired. Only the first call reads the disk.
  List<String> heldBy(String taskId) throws IOException {
    return List.copyOf(held().getOrDefault(taskId, Set.of()));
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
          var directory = existing(name);
          var keeper = guard.keeper(name);
          var users = keeper.isEmpty() ? users(name) : List.of(keeper);
          if (users.isEmpty()) {
            var wasDisk = BaseImageRecord.of(directory.resolve("_data")) != null;
            delete(directory);
            if (wasDisk) {
              disksChanged();
            }
          }
          return users;
        });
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
          var data = existing(name).resolve("_data");
          if (guard.keeper(name).isEmpty() && users(name).stream().noneMatch(isActive)) {
            // After a crash, only the description may be left.
            if (Files.exists(data) && !isUnwritten(name)) {
              new DurableChanges().rename(data, keepFiles(name, keep));
            }
            delete(root.resolve(name));
            disksChanged();
          }
          return name;
        });
  }

  private void delete(Path entry) throws IOException {
    var name = String.valueOf(entry.getFileName());
    var directory = roots.of(name).resolve(name);
    // rm would empty a mount at _data itself, and a bind mount of the same file system below it.
    FileTree.requireNoMount(directory);
    try (var home = roots.open(name)) {
      // The record goes first, or after a crash a new volume of this name would seem to lack files.
      Files.deleteIfExists(home.path().resolve(SeedRecord.FILE));
      erase(home, "_data", "cannot remove volume " + name);
    }
    FileTree.delete(directory);
    roots.dropStaleLink(name);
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
    hostPaths().endWriting(gone);
    for (var entry : held().entrySet()) {
      var taskId = entry.getKey();
      if (gone.test(taskId)) {
        for (var name : entry.getValue()) {
          exclusively(name, () -> release(name, taskId));
        }
        held().remove(taskId);
      }
    }
  }

  /// The volumes of each task: an index of the files in `users/`, read once.
  private synchronized Map<String, Set<String>> held() throws IOException {
    if (held == null) {
      var found = new ConcurrentHashMap<String, Set<String>>();
      for (var name : names()) {
        users(name)
            .forEach(id -> found.computeIfAbsent(id, _ -> ConcurrentHashMap.newKeySet()).add(name));
      }
      held = found;
    }
    return held;
  }

  /// Whether this is an anonymous volume of a replica that has only its image's files.
  private boolean isUnwritten(String name) {
    try {
      var volume = get(name);
      return VolumeInventory.isOfReplica(volume) && FillRecord.isUnwritten(volume);
    } catch (IOException | UncheckedIOException _) {
      return false;
    }
  }

  private boolean release(String name, String taskId) throws IOException {
    Path mark;
    try {
      mark = roots.locate(name).resolve("users").resolve(taskId);
    } catch (HostPaths.UntrustedException _) {
      // A refused volume stays as it is, and must not keep its task from being removed.
      return false;
    }
    if (users(name).equals(List.of(taskId))
        && guard.keeper(name).isEmpty()
        && (Files.size(mark) > 0 || isUnwritten(name))) {
      delete(root.resolve(name));
      return true;
    }
    return Files.deleteIfExists(mark);
  }
}
