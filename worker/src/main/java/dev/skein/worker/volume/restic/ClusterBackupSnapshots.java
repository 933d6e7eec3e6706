package dev.skein.worker.volume.restic;

import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.RepositoryAccess;
import dev.skein.proto.v1.VolumeSnapshot;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// The snapshots of swarms' states and images in one repository. For one thread.
///
/// | tags | content |
/// |---|---|
/// | `skein-state`, `swarm=`, `repository=`, `kind=`, `created=`, `uses=` | the file `state` |
/// | `seal=`, `exposed`, `kept` | on a state: see [Seal] |
/// | `skein-image`, `series=`, `image=`, `record=` | a file for each blob |
public final class ClusterBackupSnapshots implements AutoCloseable {
  private static final String STATE = "skein-state";
  private static final String IMAGE = "skein-image";

  private static final Pattern CURRENT_KEY = Pattern.compile("\"current\":true,\"id\":\"(\\w+)\"");

  /// The ids of all images' snapshots would not fit on one command line.
  private static final int IDS_PER_COMMAND = 4_096;

  /// A restore misses an image that is not listed. This has room for a cluster at its limit of
  /// images, and for those that only its older backups need.
  private static final int LISTED_MAX = 131_072;

  /// A backup of a state.
  ///
  /// @param repository the name that the swarm had for this repository
  /// @param images the [keys][#key] of the images that were saved with it
  public record State(
      String id,
      String swarm,
      String repository,
      String kind,
      Instant created,
      List<String> images,
      Seal seal) {
    /// The same backup under another seal.
    public State with(Seal other) {
      return new State(id, swarm, repository, kind, created, images, other);
    }
  }

  /// What the tags say about a state's protection. Any worker can write tags, so they never decide
  /// whether a state is authentic.
  ///
  /// @param id identifies the password; empty if the state is unsealed
  /// @param isExposed whether workers had seen that password
  /// @param isKept whether retention spares the state, because it was unsealed once
  public record Seal(String id, boolean isExposed, boolean isKept) {
    /// Of the states that releases up to 0.9.0 write.
    public static final Seal NONE = new Seal("", true, true);

    private static Seal of(ResticSnapshots.Entry entry) {
      var id = value(entry, "seal");
      return id.isEmpty()
          ? NONE
          : new Seal(id, entry.tags().contains("exposed"), entry.tags().contains("kept"));
    }

    public boolean isSealed() {
      return !id.isEmpty();
    }

    private String tag() {
      return "seal=" + id + (isExposed ? ",exposed" : "") + (isKept ? ",kept" : "");
    }
  }

  /// A backup of an image.
  ///
  /// @param record the default instance if the swarm's state has the record
  public record SavedImage(String id, String key, Image record) {}

  private final Restic restic;

  /// @param progress hears what restic waits for
  public ClusterBackupSnapshots(Path cache, InstantSource clock, Consumer<String> progress) {
    restic = new Restic(cache, clock, now -> progress.accept(now.getActivity()));
  }

  /// Checks that the repository is the known one, and returns its id. Call this first.
  public String open(RepositoryAccess access, boolean create)
      throws IOException, InterruptedException {
    return restic.open(access, create);
  }

  /// Returns a key for a digest in tags. It is short, so that a command line holds all images.
  public static String key(String digest) {
    return digest.substring("sha256:".length()).substring(0, 24);
  }

  /// The states of all swarms, the newest first.
  public List<State> states() throws IOException, InterruptedException {
    try {
      return tagged(STATE)
          .map(entry ->
              new State(
                  entry.id(),
                  value(entry, "swarm"),
                  value(entry, "repository"),
                  value(entry, "kind"),
                  Instant.parse(value(entry, "created")),
                  values(entry, "uses").toList(),
                  Seal.of(entry)))
          // The snapshot of a resealed state is younger than the state.
          .sorted(Comparator.comparing(State::created).reversed())
          .toList();
    } catch (DateTimeParseException e) {
      throw new IOException("a snapshot with the tag " + STATE + " is not Skein's: retag it", e);
    }
  }

  /// The images of one series of backups.
  public List<SavedImage> images(String series) throws IOException, InterruptedException {
    var images = new ArrayList<SavedImage>();
    for (var entry : tagged(IMAGE + ",series=" + series).toList()) {
      var record = Image.parseFrom(Base64.getUrlDecoder().decode(value(entry, "record")));
      images.add(new SavedImage(entry.id(), value(entry, "image"), record));
    }
    return images;
  }

  /// The backups of all volumes, the newest first.
  public List<VolumeSnapshot> volumes() throws IOException, InterruptedException {
    return ResticSnapshots.read(restic, List.of(ResticSnapshots.BACKUP))
        .backups(ResticSnapshots.BACKUP);
  }

  private Stream<ResticSnapshots.Entry> tagged(String tags)
      throws IOException, InterruptedException {
    return ResticSnapshots.read(restic, List.of(tags), LISTED_MAX).all().stream()
        .filter(entry -> !entry.tags().contains(ResticSnapshots.VOID));
  }

  private static String value(ResticSnapshots.Entry entry, String name) {
    return values(entry, name).findFirst().orElse("");
  }

  private static Stream<String> values(ResticSnapshots.Entry entry, String name) {
    return entry.tags().stream()
        .filter(tag -> tag.startsWith(name + "="))
        .map(tag -> tag.substring(name.length() + 1));
  }

  /// Saves the blobs in a directory as an image. The id of `image` is not read.
  public void add(String series, SavedImage image, Path blobs)
      throws IOException, InterruptedException {
    var record = Base64.getUrlEncoder().withoutPadding().encodeToString(image.record.toByteArray());
    var tags = "--tag=%s,series=%s,image=%s,record=%s".formatted(IMAGE, series, image.key, record);
    run(blobs, List.of("backup", "--force", "--quiet", tags, "."));
  }

  /// Saves a state, which reaches no disk on its way. The id of `state` is not read.
  ///
  /// @param content from [#memoryFile]
  public void add(State state, Path content) throws IOException, InterruptedException {
    var arguments = new ArrayList<>(List.of("backup", "--stdin", "--stdin-filename=state"));
    arguments.add(
        "--tag=%s,swarm=%s,repository=%s,kind=%s,created=%s"
            .formatted(STATE, state.swarm, state.repository, state.kind, state.created));
    state.images.forEach(key -> arguments.add("--tag=uses=" + key));
    if (state.seal.isSealed()) {
      arguments.add("--tag=" + state.seal.tag());
    }
    restic.patiently(
        BackupRun.SHORT_LOCK_PATIENCE,
        () -> restic.pipe(arguments, Redirect.from(content.toFile()), Redirect.DISCARD));
  }

  /// An empty file that is only in memory, until this is closed.
  public Path memoryFile() throws IOException {
    return restic.inMemory(new byte[0]);
  }

  /// Replaces the content of a [#memoryFile] with the state, and returns that file.
  public Path read(State state, Path file) throws IOException, InterruptedException {
    var dump = List.of("dump", "--no-lock", "--", state.id, "/state");
    restic.pipe(dump, Redirect.PIPE, Redirect.to(file.toFile()));
    return file;
  }

  /// Writes these blobs of an image into a directory. The caller verifies them.
  public void restore(SavedImage image, Collection<String> digests, Path blobs)
      throws IOException, InterruptedException {
    var arguments = new ArrayList<>(List.of("restore", "--no-lock", "--target=" + blobs));
    arguments.addAll(restic.labelFlags(blobs));
    digests.forEach(digest -> arguments.add("--include=/" + digest.replace("sha256:", "")));
    arguments.addAll(List.of("--", image.id));
    run(blobs, arguments);
  }

  /// Removes snapshots.
  ///
  /// @param prune whether to free their space too, which takes longer
  public void forget(List<String> ids, boolean prune) throws IOException, InterruptedException {
    for (var from = 0; from < ids.size(); from += IDS_PER_COMMAND) {
      var to = Math.min(ids.size(), from + IDS_PER_COMMAND);
      var arguments =
          new ArrayList<>(List.of("forget", "--prune=" + (prune && to == ids.size()), "--"));
      arguments.addAll(ids.subList(from, to));
      restic.patiently(Duration.ofMinutes(1), () -> restic.text(arguments));
    }
  }

  /// Deletes all data of removed snapshots. By default, restic leaves up to 5% in the repository.
  public void purge() throws IOException, InterruptedException {
    restic.patiently(
        BackupRun.SHORT_LOCK_PATIENCE, () -> restic.text(List.of("prune", "--max-unused=0")));
  }

  /// The id of the restic key that has opened the repository.
  public String keyId() throws IOException, InterruptedException {
    var current = CURRENT_KEY.matcher(restic.text(List.of("key", "list", "--json", "--no-lock")));
    return current.find() ? current.group(1) : "";
  }

  /// Adds the restic key that workers use.
  public void addWorkerKey(byte[] password) throws IOException, InterruptedException {
    var file = "--new-password-file=" + restic.inMemory(password);
    var arguments = List.of("key", "add", "--user=skein-workers", file);
    restic.patiently(Duration.ofMinutes(1), () -> restic.text(arguments));
  }

  /// Whether [#open] has failed because no key has that password.
  public static boolean isWrongPassword(IOException failure) {
    return String.valueOf(failure.getMessage()).contains(ResticProcess.WRONG_PASSWORD);
  }

  private void run(Path directory, List<String> arguments)
      throws IOException, InterruptedException {
    restic.patiently(
        BackupRun.SHORT_LOCK_PATIENCE,
        () -> {
          var result = restic.run(directory, arguments, out -> out.lines().count(), _ -> {});
          if (!result.unread().isEmpty()) {
            throw new IOException("restic could not read a blob: " + result.unread());
          }
        });
  }

  @Override
  public void close() {
    restic.close();
  }
}
