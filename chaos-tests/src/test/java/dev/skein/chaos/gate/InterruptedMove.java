package dev.skein.chaos.gate;

import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_COPYING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_DONE;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_STOPPING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING;

import dev.skein.chaos.fault.Fault;
import dev.skein.chaos.fault.Fault.Option;
import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.fault.FaultRequirement;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.fault.Injection;
import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.chaos.lab.LabJob;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.cli.dev.DevNode;
import dev.skein.host.file.FileTree;
import dev.skein.proto.v1.ClusterVolumeList;
import dev.skein.proto.v1.MoveVolumeRequest;
import dev.skein.proto.v1.VolumeJobPhase;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;

/// A move of an [AppendingService]'s volume, during which its source, its target or the leader
/// dies. The job is held in the intended phase from outside until the node is dead.
final class InterruptedMove {

  static final Fault FAULT =
      new Fault(
          "move.die",
          "A node dies during the move of a volume",
          "The move is completed or undone. One node has the volume, with every acknowledged"
              + " write.",
          List.of(FaultRequirement.DISK),
          true,
          List.of(
              new Option("role", "source", "source|target|leader", "the node's part in the move"),
              new Option("phase", "copying", "copying|stopping|finishing|switching", "a phase"),
              new Option("by", "kill", "kill|crash|power.cut", "a fault that ends the daemon")),
          site -> new InterruptedMove(site).inject());

  private static final Duration SOON = Duration.ofMinutes(2);

  /// Leaves the fault some seconds to strike within a large line.
  private static final int SLOW_BYTES_PER_SECOND = AppendingService.LARGE_BYTES / 12;

  private final FaultTarget site;
  private final TestLab lab;
  private final LabNode victim;
  private final LabNode source;
  private final LabNode target;
  private final VolumeJobPhase phase;
  private final AppendingService appender;
  private final LabJob move;

  /// Creates the service, and begins the move.
  private InterruptedMove(FaultTarget site) throws IOException {
    this.site = site;
    lab = (TestLab) site.cluster();
    victim = (LabNode) site.member();
    var others = new ArrayList<>(lab.workers());
    others.remove(victim);
    Collections.shuffle(others, site.random());
    source = site.text("role").equals("source") ? victim : others.removeFirst();
    target = site.text("role").equals("target") ? victim : others.removeFirst();
    phase =
        VolumeJobPhase.valueOf("VOLUME_JOB_PHASE_" + site.text("phase").toUpperCase(Locale.ROOT));
    appender = AppendingService.create(lab, source);
    var copies = phase == VOLUME_JOB_PHASE_COPYING || phase == VOLUME_JOB_PHASE_FINISHING;
    var request =
        MoveVolumeRequest.newBuilder()
            .setTo(target.name())
            .setBytesPerSecond(copies ? SLOW_BYTES_PER_SECOND : 0)
            .build();
    move = LabJob.begin(lab, "/skein/v1/volumes/" + appender.name() + "/move", request);
    lab.note("   job %s moves a volume from %s to %s".formatted(move.id(), source, target));
  }

  private Injection inject() throws IOException {
    hold();
    var before = move.await("reaches " + phase, job -> job.getPhaseValue() >= phase.getNumber());
    var hasRole = !site.text("role").equals("leader") || lab.leader(SOON).equals(victim);
    var death = kill();
    var after = move.await("can be read", _ -> true);
    var seen =
        "it was %s before the node's death and %s after it"
            .formatted(before.getPhase(), after.getPhase());
    lab.note("   " + seen);
    release();
    return () -> {
      death.end();
      try {
        if (phase == VOLUME_JOB_PHASE_SWITCHING && !victim.isManager()) {
          LabJob.pinVolumes(victim, false);
        }
        check();
      } catch (IOException e) {
        throw new BrokenRow(String.valueOf(e.getMessage()));
      } finally {
        appender.remove();
      }
      // Phases never go back.
      if (before.getPhase() != phase || after.getPhase() != phase) {
        throw new BrokenRow("the fault has missed the job's phase: " + seen);
      }
      if (!hasRole) {
        throw new BrokenRow(victim + " had lost the leadership before its death");
      }
    };
  }

  /// Lets the job go on to the phase, and no further.
  private void hold() throws IOException {
    if (phase == VOLUME_JOB_PHASE_COPYING) {
      awaitCopy("incoming");
      return;
    }
    lab.await("the task is told to stop", SOON, appender::wasToldToStop);
    if (phase == VOLUME_JOB_PHASE_FINISHING) {
      appender.letStop();
      move.await("reaches " + phase, job -> job.getPhaseValue() >= phase.getNumber());
      awaitCopy("pages");
    } else if (phase != VOLUME_JOB_PHASE_STOPPING) {
      // Neither node can rename the volume's directory, and both keep trying.
      LabJob.pinVolumes(source, true);
      LabJob.pinVolumes(target, true);
      appender.letStop();
    }
  }

  /// Waits until the target's round has begun to write this part of its copy.
  private void awaitCopy(String part) throws IOException {
    var path = move.staging(target).resolve(".copy").resolve(part);
    lab.await(
        "the copy grows",
        SOON,
        () -> Files.isDirectory(path) ? !FileTree.list(path).isEmpty() : Files.exists(path));
  }

  private static void signal(String signal, List<ProcessHandle> processes) throws IOException {
    DevNode.signal(signal, processes.stream().map(ProcessHandle::pid).toList());
  }

  /// A machine that stops takes its containers along, which the catalogue's faults leave alone. Its
  /// daemon must not see them end.
  private Injection kill() throws IOException {
    var fault = FaultCatalogue.find(site.text("by")).orElseThrow();
    var there = new FaultTarget(lab, victim, Map.of(), site.deadman(), site.random());
    if (fault.name().equals("kill") || victim.isManager()) {
      return fault.inject(there);
    }
    var death = new AtomicReference<Injection>();
    victim.whileHeld(() -> {
      signal("KILL", victim.equals(source) ? appender.processes() : List.of());
      death.set(fault.inject(there));
    });
    return death.get();
  }

  /// Lets the job go on, as far as it can without the dead node.
  private void release() throws IOException {
    appender.letStop();
    for (var node : List.of(source, target)) {
      if (phase == VOLUME_JOB_PHASE_SWITCHING && !node.equals(victim)) {
        LabJob.pinVolumes(node, false);
      }
    }
  }

  private void check() throws IOException {
    var job = move.awaitEnd();
    var owner = job.getPhase() == VOLUME_JOB_PHASE_DONE ? target : source;
    lab.note("   %s on %s %s".formatted(job.getPhase(), owner, job.getMessage()));
    if (!owner.equals(target) && (phase == VOLUME_JOB_PHASE_SWITCHING || victim.isManager())) {
      throw new IOException("the move was undone: " + job.getMessage());
    }
    var holders =
        lab.nodes().stream().filter(node -> Files.exists(appender.volumeOn(node))).toList();
    if (!holders.equals(List.of(owner))) {
      throw new IOException("the volume belongs to %s, but is on %s".formatted(owner, holders));
    }
    appender.awaitWriteOn(owner);
    var writes = appender.compareOn(owner);
    if (!writes.lost().isEmpty()) {
      throw new IOException("on %s, %s".formatted(owner, writes.describe()));
    }
    lab.note("   all %d acknowledged writes are there".formatted(writes.acknowledged()));
    var claimed = List.of(owner + " [" + appender.name() + ".1]");
    lab.await(
        new ClusterCondition(
            "the managers list the volume as " + claimed,
            _ ->
                Optional.of(listed()).filter(found -> !found.equals(claimed)).map(String::valueOf)),
        SOON);
    lab.await("the staging directory is gone", SOON, () -> !Files.exists(move.staging(target)));
  }

  /// The nodes that have the volume, each with the replicas that the state ties to it there.
  private List<String> listed() throws IOException {
    var route = "/skein/v1/volumes?name=" + appender.name();
    return lab
        .ask(client -> client.get(route, ClusterVolumeList.getDefaultInstance()))
        .getVolumesList()
        .stream()
        .filter(volume -> !volume.hasRetired())
        .map(volume -> volume.getNode() + " " + volume.getReplicasList())
        .toList();
  }
}
