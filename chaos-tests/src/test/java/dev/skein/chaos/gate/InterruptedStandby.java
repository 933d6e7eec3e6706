package dev.skein.chaos.gate;

import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_COPYING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_DONE;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_SWITCHING;

import dev.skein.chaos.fault.Fault;
import dev.skein.chaos.fault.Fault.Option;
import dev.skein.chaos.fault.FaultRequirement;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.fault.Injection;
import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.chaos.lab.LabJob;
import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.MoveVolumeRequest;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/// A [StandbyScene] whose owner, standby or leader is hit in one [StandbyPhase]. A standby that has
/// been through a fault is then proved by a failover to it.
final class InterruptedStandby implements Closeable {
  static final String NAME = "standby.die";

  static final Fault FAULT =
      new Fault(
          NAME,
          "A node fails during a standby's round, a failover or a move to the standby",
          "The databases are whole, two copies never serve at once, and a failover loses no row"
              + " that is older than its instant.",
          List.of(FaultRequirement.DISK, FaultRequirement.FILTER, FaultRequirement.CLOCK),
          true,
          List.of(
              new Option("role", "owner", "owner|standby|leader|managers", "the node's part"),
              new Option("phase", "freeze", "[a-z-]+", "a phase"),
              new Option("by", "pause", "power.cut|pause|partition|kill", "a fault"),
              new Option(
                  "clocks",
                  "true",
                  "true|ahead|behind|jumping",
                  "the owner's clock; that of the standby's node is wrong the other way")),
          InterruptedStandby::inject);

  private static final Duration SOON = Duration.ofMinutes(2);

  private final FaultTarget site;
  private final TestLab lab;
  private final StandbyPhase phase;
  private final LabNode victim;
  private final LabNode owner;
  private final LabNode standby;

  /// The nodes that are hit now, in the order of their faults.
  private final Map<LabNode, Injection> hit = new LinkedHashMap<>();

  private final List<Injection> clocks = new ArrayList<>();
  private StandbyScene scene;
  private LabJob move;
  private long ownerLostNanos;

  private InterruptedStandby(FaultTarget site) {
    this.site = site;
    lab = (TestLab) site.cluster();
    phase = StandbyPhase.of(site.text("phase"));
    victim = (LabNode) site.member();
    var others = new ArrayList<>(lab.workers());
    others.remove(victim);
    Collections.shuffle(others, site.random());
    owner = hits("owner") ? victim : others.removeFirst();
    standby = hits("standby") ? victim : others.removeFirst();
  }

  private boolean hits(String role) {
    return site.text("role").equals(role);
  }

  private static Injection inject(FaultTarget site) throws IOException {
    var fault = new InterruptedStandby(site);
    if (fault.hits("managers") && !fault.victim.equals(fault.lab.managers().getFirst())) {
      // The gate injects a row of all managers once for each, and the first takes all down.
      return () -> {};
    }
    try {
      fault.begin();
    } catch (IOException e) {
      fault.close();
      return () -> {
        throw new BrokenRow("the fault can't be injected: " + e.getMessage());
      };
    }
    return () -> {
      try (fault) {
        fault.finish();
      } catch (IOException e) {
        throw new BrokenRow(String.valueOf(e.getMessage()));
      }
    };
  }

  private void begin() throws IOException {
    setClocks();
    scene = new StandbyScene(lab, owner, standby, phase == StandbyPhase.LAST_ROUND);
    scene.awaitRound();
    if (hits("leader") && !lab.leader(SOON).equals(victim)) {
      new WholeHost(site, victim).inject("lead", Map.of()).end();
    }
    if (phase == StandbyPhase.WAIT || phase == StandbyPhase.SWITCH) {
      hitInFailover();
      return;
    }
    var moment = new RoundMoment(site, owner, standby, scene);
    if (phase == StandbyPhase.LAST_ROUND) {
      var request = MoveVolumeRequest.newBuilder().setTo(standby.name()).build();
      move = LabJob.begin(lab, "/skein/v1/volumes/" + scene.replica().name() + "/move", request);
    }
    var held = moment.hold(phase);
    try {
      if (move != null && move.status().getJob().getPhase() != VOLUME_JOB_PHASE_FINISHING) {
        throw new IOException("the move's last round was missed: " + move.status());
      }
      for (var node : hits("managers") ? lab.managers() : List.of(victim)) {
        hit(node, site.text("by"));
      }
    } finally {
      if (!hit.containsKey(held) || !site.text("by").equals("pause")) {
        RoundMoment.release(held);
      }
    }
  }

  private void setClocks() throws IOException {
    var how = site.text("clocks");
    for (var node : how.equals("true") ? List.<LabNode>of() : List.of(owner, standby)) {
      var host = new WholeHost(site, node);
      var offset = how.equals("ahead") == node.equals(owner) ? "+1h" : "-1h";
      clocks.add(
          how.equals("jumping")
              ? host.inject("clock.jump", Map.of())
              : host.inject("clock.offset", Map.of("by", offset)));
    }
  }

  private void hit(LabNode node, String by) throws IOException {
    if (node.equals(owner)) {
      ownerLostNanos = System.nanoTime();
    }
    hit.put(node, new WholeHost(site, node).inject(by, Map.of()));
  }

  private void mend(LabNode node) throws IOException {
    var injection = hit.remove(node);
    if (injection != null) {
      injection.end();
    }
  }

  /// A failover needs a lost owner. If the owner is the victim, it returns in the phase.
  private void hitInFailover() throws IOException {
    var waits = phase == StandbyPhase.WAIT;
    // The new owner can't put its copy in place, and keeps trying.
    LabJob.pinVolumes(standby, !waits);
    hit(owner, hits("owner") ? site.text("by") : "partition");
    var wanted = waits ? VOLUME_JOB_PHASE_COPYING : VOLUME_JOB_PHASE_SWITCHING;
    lab.await(
        "a failover is in " + wanted,
        SOON,
        () -> scene.replica().failover().filter(job -> job.getPhase() == wanted).isPresent());
    if (!hits("owner")) {
      hit(victim, site.text("by"));
    }
  }

  private void finish() throws IOException {
    if (phase == StandbyPhase.WAIT || phase == StandbyPhase.SWITCH) {
      finishFailover();
    } else if (phase == StandbyPhase.LAST_ROUND) {
      finishMove();
    } else if (hits("owner")) {
      awaitTakeover();
    } else {
      finishRound();
    }
  }

  /// Neither the standby's node nor the managers alone may stop the databases.
  private void finishRound() throws IOException {
    scene.awaitServingAfter(StandbySettings.LEASE);
    if (hits("managers")) {
      for (var manager : lab.managers()) {
        manager.launch();
      }
      mendAll();
      scene.awaitRound();
      scene.checkNothingLost(owner);
      return;
    }
    if (hits("standby")) {
      scene.awaitProblem("standby-behind");
    }
    // Before the standby's node is back, since a further round could mend what the fault has left.
    hit(owner, "partition");
    mend(victim);
    awaitTakeover();
  }

  private void finishFailover() throws IOException {
    if (!hits("leader")) {
      mend(victim);
    }
    if (hits("owner")) {
      lab.await(ClusterCondition.ready(), SOON);
    }
    LabJob.pinVolumes(standby, false);
    if (hits("owner") && completedFailover().isEmpty()) {
      scene.awaitRound();
      scene.checkNothingLost(owner);
    } else {
      awaitTakeover();
    }
  }

  /// The move is completed or undone, unless a failover has overtaken it.
  private void finishMove() throws IOException {
    mendAll();
    var ended = move.awaitEnd();
    lab.note("   the move is %s %s".formatted(ended.getPhase(), ended.getMessage()));
    if (ended.getPhase() == VOLUME_JOB_PHASE_DONE) {
      scene.checkNothingLost(standby);
      return;
    }
    if (completedFailover().isEmpty()) {
      scene.checkNothingLost(owner);
      hit(owner, "partition");
    }
    awaitTakeover();
  }

  /// Waits for the end of the latest failover, if there is one, and returns it unless it has
  /// failed.
  private Optional<LabJob> completedFailover() throws IOException {
    var latest = scene.replica().failover().map(job -> new LabJob(lab, job.getId()));
    if (latest.isEmpty()) {
      return latest;
    }
    var ended = latest.get().awaitEnd();
    lab.note("   the failover is %s %s".formatted(ended.getPhase(), ended.getMessage()));
    return latest.filter(_ -> ended.getPhase() == VOLUME_JOB_PHASE_DONE);
  }

  /// The owner stays away until the standby's node serves.
  private void awaitTakeover() throws IOException {
    scene.awaitServing(standby);
    scene.noteTakeover(ownerLostNanos);
    mendAll();
    scene.checkFailover(
        completedFailover().orElseThrow(() -> new IOException("no failover was completed")));
  }

  private void mendAll() throws IOException {
    for (var node : List.copyOf(hit.keySet())) {
      mend(node);
    }
    lab.await(ClusterCondition.ready(), SOON);
  }

  @Override
  public void close() throws IOException {
    for (var clock : clocks) {
      clock.end();
    }
    mendAll();
    if (scene != null) {
      LabJob.pinVolumes(standby, false);
      scene.close();
    }
  }
}
