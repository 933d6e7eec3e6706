package dev.skein.chaos.story;

import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_COPYING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.chaos.lab.LabJob;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.cli.dev.DevNode;
import dev.skein.cli.format.Json;
import dev.skein.host.process.Programs;
import dev.skein.proto.v1.MigrateTaskRequest;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.worker.volume.job.MigrationState;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/// A migration of a [WritingGuest] to the other worker, which can be held at a moment from outside.
final class HeldMigration {
  private static final Duration SOON = Duration.ofMinutes(2);

  /// Where a migration waits.
  enum Moment {
    /// The target's QEMU is stopped with a part of the disk.
    COPYING,
    /// The target's QEMU is stopped with a part of the memory. The source has not let go.
    MEMORY,
    /// The source has let go, and the target has everything, but can't reach the managers.
    UNREPORTED,
    /// As before, but the target's report waits for the managers, which are stopped.
    UNCOMMITTED,
    /// The guest runs on the target, which can't put the volume in place. The source can't reach
    /// the managers, and still has its QEMU.
    SWITCHED
  }

  final LabNode source;
  final LabNode target;
  final LabJob job;
  private final TestLab lab;
  private final List<Long> stopped = new ArrayList<>();
  private final List<LabNode> cutOff = new ArrayList<>();
  private boolean pinned;

  /// Begins a migration.
  ///
  /// @param rate in bytes a second; 0 for no limit
  HeldMigration(TestLab lab, int rate) throws IOException {
    this.lab = lab;
    var workers = lab.workers();
    var firstHasIt = Files.exists(volume(workers.getFirst()));
    source = firstHasIt ? workers.getFirst() : workers.getLast();
    target = firstHasIt ? workers.getLast() : workers.getFirst();
    var request = MigrateTaskRequest.newBuilder().setTo(target.name()).setBytesPerSecond(rate);
    job = LabJob.begin(lab, "/skein/v1/tasks/" + WritingGuest.NAME + "/migrate", request.build());
  }

  /// Begins a migration with a rate that leaves some seconds to hold it before a moment.
  static HeldMigration towards(TestLab lab, Moment moment) throws IOException {
    return new HeldMigration(
        lab, moment == Moment.COPYING ? WritingGuest.BALLAST_BYTES / 2 : 16 << 20);
  }

  private static Path volume(LabNode node) {
    return node.data().resolve("volumes").resolve(WritingGuest.NAME);
  }

  /// Lets the job go on to the moment, and no further.
  void hold(Moment moment) throws IOException {
    // Finding it takes long on a busy machine, so that comes before the moment.
    var waiting = new ArrayList<Long>();
    lab.await("the target has a QEMU", SOON, () -> waiting.addAll(WritingGuest.qemus(target)));
    var activity = moment == Moment.COPYING ? "copying disks" : "copying memory";
    lab.await(
        "the job is " + activity,
        SOON,
        () -> {
          var now = job.status();
          assertThat(now.getJob().getPhaseValue())
              .as("%s", now)
              .isLessThan(VOLUME_JOB_PHASE_SWITCHING.getNumber());
          return now.getProgress().getActivity().equals(activity);
        });
    switch (moment) {
      case COPYING, MEMORY -> {
        stop(waiting);
        assertThat(targetHasAll()).as("the target has everything").isFalse();
        requirePhase(
            moment == Moment.COPYING ? VOLUME_JOB_PHASE_COPYING : VOLUME_JOB_PHASE_FINISHING);
      }
      case UNREPORTED -> {
        cutOff(target);
        awaitHandOver();
        requirePhase(VOLUME_JOB_PHASE_FINISHING);
      }
      case UNCOMMITTED -> {
        for (var manager : lab.managers()) {
          stop(List.of(manager.daemon().orElseThrow().pid()));
        }
        awaitHandOver();
      }
      case SWITCHED -> {
        cutOff(source);
        pinned = true;
        LabJob.pinVolumes(target, true);
        awaitHandOver();
        lab.await("the target continues the guest", SOON, () -> holds(target).isEmpty());
        requirePhase(VOLUME_JOB_PHASE_SWITCHING);
      }
    }
    assertThat(WritingGuest.qemus(source)).as("the source's QEMUs").hasSize(1);
    assertThat(WritingGuest.qemus(target)).as("the target's QEMUs").hasSize(1);
  }

  private void requirePhase(VolumeJobPhase phase) throws IOException {
    assertThat(job.status().getJob().getPhase()).as("the phase of the held job").isEqualTo(phase);
  }

  private void awaitHandOver() throws IOException {
    lab.await("the target has everything", SOON, this::targetHasAll);
    assertThat(holds(source)).as("the source's holds").hasSize(1);
  }

  /// Only the target's note tells: the holds and the staged volume's mark come earlier.
  private boolean targetHasAll() throws IOException {
    for (var note : WritingGuest.directories(target, "migrations")) {
      if (Files.readString(note, StandardCharsets.ISO_8859_1)
          .contains(MigrationState.Stage.COMPLETE.name())) {
        return true;
      }
    }
    return false;
  }

  private static List<Path> holds(LabNode node) {
    return WritingGuest.directories(node, "vm/machines").stream()
        .map(machine -> machine.resolve("hold"))
        .filter(Files::exists)
        .toList();
  }

  private void stop(List<Long> processes) throws IOException {
    stopped.addAll(processes);
    DevNode.signal("STOP", processes);
  }

  /// Resets the connections, so that the kernel delivers no report of a dead daemon later.
  private void cutOff(LabNode node) throws IOException {
    cutOff.add(node);
    var managers = lab.managers().stream().map(LabNode::address).collect(Collectors.joining(", "));
    nft(
        node,
        """
        add table ip held
        add chain ip held out { type filter hook output priority 0; }
        add rule ip held out ip daddr { %s } tcp dport %d reject with tcp reset
        """
            .formatted(managers, DevNode.PORT));
  }

  private static void nft(LabNode node, String script) throws IOException {
    Programs.output(node.inside("nft", script).toArray(String[]::new));
  }

  /// Lets the job go on. Call it again after the start of a target that had lost its power.
  void release() throws IOException {
    DevNode.signal("CONT", stopped);
    stopped.clear();
    while (!cutOff.isEmpty()) {
      nft(cutOff.removeLast(), "delete table ip held");
    }
    if (pinned && Files.exists(target.data().resolve("volumes"))) {
      LabJob.pinVolumes(target, false);
      pinned = false;
    }
  }

  /// Waits until the job has ended, and the node that has not got the machine has nothing of it.
  VolumeJob awaitEnd() throws IOException {
    var ended = job.awaitEnd();
    var owner = ended.getPhase() == VolumeJobPhase.VOLUME_JOB_PHASE_DONE ? target : source;
    lab.note("%s on %s %s".formatted(ended.getPhase(), owner, ended.getMessage()));
    var other = owner.equals(source) ? target : source;
    var otherId = Json.text(lab.object("/nodes/" + other), "ID");
    lab.await(
        new ClusterCondition(
            "both nodes have cleaned up",
            _ -> {
              var left = new ArrayList<Path>();
              for (var node : lab.workers()) {
                left.addAll(List.of(job.staging(node), volume(node).resolve("seal")));
                left.addAll(holds(node));
                left.addAll(WritingGuest.directories(node, "migrations"));
              }
              left.add(volume(other));
              left.add(other.data().resolve("worker/vm/machines").resolve(ended.getTaskId()));
              left.add(Path.of("/run/skein-net", otherId, ended.getTaskId() + ".net"));
              WritingGuest.qemus(other).forEach(pid -> left.add(Path.of("/proc/" + pid)));
              left.removeIf(path -> !Files.exists(path, LinkOption.NOFOLLOW_LINKS));
              return left.isEmpty() ? Optional.empty() : Optional.of(left.toString());
            }),
        SOON);
    assertThat(volume(owner)).exists();
    return ended;
  }
}
