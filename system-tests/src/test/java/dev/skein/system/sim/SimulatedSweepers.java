package dev.skein.system.sim;

import dev.skein.manager.access.admission.TokenAdmission;
import dev.skein.manager.access.plan.OwnerSweeper;
import dev.skein.manager.image.admission.ImageAdmission;
import dev.skein.manager.image.admission.RegistryCopyReport;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.stack.StackVolumeSweeper;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.HolderState;
import dev.skein.proto.v1.HoldingReport;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.RegistryCopy;
import dev.skein.proto.v1.VolumeAnswer;
import dev.skein.state.ChangeSets;
import dev.skein.state.ObjectChange;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/// Runs the leader's sweepers, which are threads in a real manager, and plays the nodes' part in
/// cleaning up: they report their volumes, delete them when asked, and copy images.
final class SimulatedSweepers {
  private final SimulatedCluster cluster;
  private final VolumeQueries questions;

  SimulatedSweepers(SimulatedCluster cluster) {
    this.cluster = cluster;
    questions = new VolumeQueries(this::answer, cluster.ids());
    cluster.read(commit -> commit.changes().forEach(this::copyIfAsked));
  }

  void sweep() {
    cluster.workers().values().forEach(SimulatedWorker::reportVolumes);
    cluster.withStore(store -> {
      new StackVolumeSweeper(store, questions).sweep();
      new OwnerSweeper(store, questions, cluster::now).sweep();
      var removals = TokenAdmission.sweep(store.state(), cluster.now());
      if (!removals.isEmpty()) {
        store.commit(ChangeSets.of(cluster.now(), removals));
      }
    });
  }

  private CompletableFuture<Boolean> answer(String nodeId, DispatcherMessage message) {
    var worker = cluster.worker(nodeId);
    if (!worker.isUp()) {
      return CompletableFuture.completedFuture(false);
    }
    var question = message.getVolumeQuestion();
    var volumes = worker.volumes().volumes;
    volumes.remove(question.getSetAside());
    var answer = VolumeAnswer.newBuilder().setId(question.getId());
    volumes
        .keySet()
        .forEach(name -> answer.getInventoryBuilder().addVolumesBuilder().setName(name));
    return CompletableFuture.completedFuture(questions.deliver(nodeId, answer.build()));
  }

  private void copyIfAsked(ObjectChange<?> change) {
    if (change.after() instanceof Image image) {
      var report = HoldingReport.newBuilder().setDigest(image.getId()).build();
      report(image, node -> new ImageAdmission.Report(report, node, cluster.now()));
    } else if (change.after() instanceof RegistryCopy copy) {
      var report = HoldingReport.newBuilder().setDigest(copy.getId());
      report.addBlobsBuilder().setDigest(copy.getImage().getId()).setSize(1_000);
      report(copy.getImage(), node -> new RegistryCopyReport(report.build(), node, cluster.now()));
    }
  }

  private void report(Image image, Function<String, Mutation> reportOfNode) {
    for (var holder : image.getHoldersList()) {
      var node = holder.getNodeId();
      if (holder.getState() == HolderState.HOLDER_STATE_COPYING) {
        cluster
            .time()
            .after(Duration.ofSeconds(1), () -> cluster.propose(reportOfNode.apply(node)));
      }
    }
  }
}
