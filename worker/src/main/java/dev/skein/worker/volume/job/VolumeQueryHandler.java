package dev.skein.worker.volume.job;

import dev.skein.host.file.DiskCaches;
import dev.skein.host.file.DiskSpace;
import dev.skein.proto.v1.InventoryQuestion;
import dev.skein.proto.v1.RecoverQuestion;
import dev.skein.proto.v1.StoredVolume;
import dev.skein.proto.v1.VolumeAnswer;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.proto.v1.VolumeQuestion;
import dev.skein.worker.runtime.container.ContainerAccess;
import dev.skein.worker.volume.store.ForeignData;
import dev.skein.worker.volume.store.SeedPreviews;
import dev.skein.worker.volume.store.VolumeStaging;
import dev.skein.worker.volume.store.VolumeStore;
import java.io.IOException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Answers the leader's questions about this node's volumes. Thread-safe; calls block.
public final class VolumeQueryHandler implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(VolumeQueryHandler.class);
  private static final String STACK_LABEL = "com.docker.stack.namespace";

  private final VolumeJobExecutor site;
  private final VolumeStaging staging;
  private final BackupEngine backups;
  private final CheckpointEngine checkpoints;
  private final VolumeSizes sizes;

  public VolumeQueryHandler(VolumeJobExecutor site, VolumeJobExecutor.Parts parts) {
    this.site = site;
    staging = parts.staging();
    backups = parts.backups();
    checkpoints = parts.checkpoints();
    sizes = new VolumeSizes(staging.store().roots(), parts.clock());
  }

  public VolumeAnswer answer(VolumeQuestion question) throws InterruptedException {
    var answer = VolumeAnswer.newBuilder();
    try {
      switch (question.getQuestionCase()) {
        case INVENTORY -> answer.setInventory(inventory(question.getInventory()));
        case SNAPSHOTS -> answer.mergeFrom(backups.snapshots(question.getSnapshots()));
        case BINDS -> answer.addAllBinds(SeedPreviews.of(staging.store(), question.getBinds()));
        case CHECK -> backups.check(question.getCheck());
        case FORGET -> backups.forget(question.getForget());
        case FORGET_SERIES -> backups.forgetSeries(question.getForgetSeries());
        case DISCARD -> discard(question.getDiscard());
        case RECOVER -> recover(question.getRecover());
        case SET_ASIDE -> staging.store().setAsideUnlessUsed(question.getSetAside());
        case INSPECT -> answer.setVolume(staging.store().get(question.getInspect()));
        case REMOVE -> remove(question.getRemove());
        case RENAME -> staging.rename(question.getRename());
        case DATA ->
            answer
                .setFound(ForeignData.OF_NODE.among(question.getData()))
                .setVolumes(dev.skein.worker.volume.store.VolumeInventory.of(staging.store()));
        case QUESTION_NOT_SET -> answer.setError("this node is too old for the question");
      }
    } catch (IOException | RuntimeException e) {
      answer.setError(String.valueOf(e.getMessage()));
    }
    return answer.setId(question.getId()).build();
  }

  private void remove(String name) throws IOException {
    var users = staging.store().removeUnlessUsed(name);
    if (!users.isEmpty()) {
      throw new IOException("remove " + name + ": volume is in use - " + users);
    }
  }

  private void discard(String id) throws IOException {
    if (staging.store().checkpoints().find(id).isPresent()) {
      staging.store().checkpoints().discard(id);
    } else {
      staging.spares().discard(id, site::isOrdered);
      staging.store().disksChanged();
      site.sweep();
    }
  }

  private void recover(RecoverQuestion asked) throws IOException, InterruptedException {
    if (asked.getVolume().isEmpty()) {
      staging.store().disks().recover(asked.getId(), asked.getName(), site::isOrdered);
    } else {
      checkpoints.recover(asked);
    }
  }

  private VolumeInventory inventory(InventoryQuestion question)
      throws IOException, InterruptedException {
    var root = staging.store().directory();
    var names = staging.store().names();
    for (var name : names) {
      if (question.getMeasureList().contains(name)) {
        sizes.measure(name);
      }
    }
    if (!question.getNamesOnly()) {
      sizes.refresh(names);
    }
    var inventory = VolumeInventory.newBuilder();
    for (var name : names) {
      inventory.addVolumes(stored(name));
    }
    var room = DiskSpace.of(root);
    var caches = DiskCaches.reclaimable(root);
    return inventory
        .addAllRetired(staging.spares().list(site::isOrdered))
        .addAllCheckpoints(staging.store().checkpoints().list())
        .setFreeBytes(room.bytes().free() + caches.bytes())
        .setFreeFiles(
            Math.min(room.inodes().free(), Long.MAX_VALUE - caches.inodes()) + caches.inodes())
        .build();
  }

  private StoredVolume stored(String name) throws IOException {
    var stored = StoredVolume.newBuilder().setName(name);
    try {
      var volume = staging.store().get(name);
      stored.setAnonymous(volume.containsLabels(VolumeStore.ANONYMOUS));
      stored.setStack(volume.getLabelsOrDefault(STACK_LABEL, ""));
      stored.setExternal(volume.getOptionsCount() > 0);
    } catch (IOException e) {
      LOG.debug("volume {} is listed without its description", name, e);
    }
    var size = stored.getExternal() ? VolumeSizes.Size.UNKNOWN : sizes.of(name);
    return stored
        .setBytes(size.bytes())
        .setFiles(size.files())
        .setSealedBy(staging.store().guard().sealOf(name))
        .addAllContainers(staging.running(name).stream().filter(ContainerAccess::isOneOff).toList())
        .build();
  }

  @Override
  public void close() {
    sizes.close();
  }
}
