package dev.skein.node.backup;

import dev.skein.host.file.BlobStore;
import dev.skein.host.file.FileTree;
import dev.skein.manager.image.state.ImageReferences;
import dev.skein.model.image.ImageName;
import dev.skein.model.image.PullPolicy;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.Service;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ImageTags;
import dev.skein.state.Kinds;
import dev.skein.state.StoredImages;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots;
import dev.skein.worker.volume.restic.ClusterBackupSnapshots.SavedImage;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/// Brings the images of one state into a repository, unless they are there. Each passes through a
/// directory of this node, where its digests are verified. For one thread.
final class ImageBackup {
  /// The keys of the state's images that the repository has.
  final List<String> saved = new ArrayList<>();

  /// A sentence for each image that it lacks.
  final List<String> problems = new ArrayList<>();

  final String series;
  private final ClusterBackupSnapshots snapshots;
  private final BackupBlobSources sources;
  private final Path staging;
  private final Consumer<String> progress;
  private final Map<String, Image> known = new HashMap<>();

  /// Puts an image's blobs into the store, and returns the record to keep with them.
  private interface Download {
    Image to(BlobStore store) throws IOException;
  }

  ImageBackup(
      ClusterBackupSnapshots snapshots,
      String series,
      BackupBlobSources sources,
      Path staging,
      Consumer<String> progress) {
    this.snapshots = snapshots;
    this.series = series;
    this.sources = sources;
    this.staging = staging;
    this.progress = progress;
  }

  /// Returns the changes after which the state records the images of the backup: without those that
  /// only wait for their removal, and with the machines' images from registries.
  ///
  /// @param present the images that the repository has
  List<Change> run(ClusterState state, List<SavedImage> present)
      throws IOException, InterruptedException {
    present.forEach(image -> known.put(image.key(), image.record()));
    var changes = new ArrayList<Change>();
    var users = new ImageReferences(state);
    for (var image : state.objects(Kinds.IMAGE).values()) {
      var isUnused = users.of(image) == null;
      if (isUnused && ImageTags.count(image) == 0) {
        changes.add(ChangeSets.remove(Kinds.IMAGE, image.getId()));
        continue;
      }
      var problemsBefore = problems.size();
      save(StoredImages.name(image), image.getId(), store -> sources.copy(image, store));
      if (problems.size() > problemsBefore
          && isUnused
          && StoredImages.isUnderRetention(state, image)) {
        // Retention may have removed it during this backup, and a restore does not need it.
        progress.accept("leaving out the unused " + problems.removeLast());
        changes.add(ChangeSets.remove(Kinds.IMAGE, image.getId()));
      }
    }
    var bases = new LinkedHashMap<String, Image.Builder>();
    for (var service : state.services().values()) {
      var task = service.getSpec().getTaskTemplate();
      var text = task.getContainerSpec().getImage();
      if (Vms.isVm(task) && !service.getPendingDelete() && StoredImages.find(state, text) == null) {
        saveBase(service, ImageName.parse(text), state, bases);
      }
    }
    bases.values().forEach(base -> changes.add(ChangeSets.create(Kinds.IMAGE, base.build())));
    return changes;
  }

  /// A kept disk holds only the changes to its image, and a registry may delete that image.
  private void saveBase(
      Service service, ImageName name, ClusterState state, Map<String, Image.Builder> bases)
      throws IOException, InterruptedException {
    if (PullPolicy.isNever(service.getSpec().getTaskTemplate())) {
      problems.add(
          "image %s: it has pull_policy: never; store it in the cluster with \"skein image push\""
              .formatted(name.familiar()));
      return;
    }
    String digest;
    try {
      digest = name.digest().isEmpty() ? sources.resolve(service, name) : name.digest();
    } catch (IOException e) {
      problems.add("image %s: %s".formatted(name.familiar(), e.getMessage()));
      return;
    }
    if (state.objects(Kinds.IMAGE).get(digest) != null) {
      return;
    }
    // The record of an image that once was the cluster's is not in the repository.
    known.remove(ClusterBackupSnapshots.key(digest), Image.getDefaultInstance());
    save(name.familiar(), digest, store -> sources.pull(service, name.withDigest(digest), store));
    var record = known.get(ClusterBackupSnapshots.key(digest));
    if (record != null) {
      var base = bases.computeIfAbsent(digest, _ -> record.toBuilder());
      var tag = name.toString();
      if (!base.getRepositoriesList().contains(name.fullRepository())) {
        base.addRepositories(name.fullRepository());
      }
      if (name.digest().isEmpty() && !base.getTagsList().contains(tag)) {
        base.addTags(tag);
      }
    }
  }

  private void save(String name, String digest, Download download)
      throws IOException, InterruptedException {
    var key = ClusterBackupSnapshots.key(digest);
    if (!known.containsKey(key)) {
      progress.accept("saving the image " + name);
      FileTree.delete(staging);
      Image record;
      try {
        record = download.to(new BlobStore(staging));
      } catch (IOException e) {
        problems.add("image %s: %s".formatted(name, e.getMessage()));
        return;
      }
      snapshots.add(series, new SavedImage("", key, record), staging);
      known.put(key, record);
    }
    saved.add(key);
  }
}
