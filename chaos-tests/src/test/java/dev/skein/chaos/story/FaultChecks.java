package dev.skein.chaos.story;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/// For each fault, the test that sees it do what `skein chaos explain` says.
final class FaultChecks {

  /// Injects a fault into the scene, and watches it.
  record Check(String fault, Body body) {}

  interface Body {
    void run(FaultScene scene) throws Exception;
  }

  /// The checks of [FaultEffectStoryTest] with containers, by subject.
  static final Map<String, List<Check>> IN_SCENE =
      new TreeMap<>(Map.of("network", NetworkFaultChecks.ALL, "machine", MachineFaultChecks.ALL));

  /// The faults that [FaultEffectStoryTest] checks on three managers.
  static final List<String> LOG_DAMAGE = List.of("log.torn", "log.flip");

  /// Other steps of stories that watch a fault, as `CLASS#METHOD`.
  static final Map<String, String> IN_STORIES =
      Map.of(
          "lead", "FaultEffectStoryTest#aManagerLeadsOrHasItsLogDamaged",
          "disk.sync-fail",
              "FaultStory#aLeaderThatCanNotFsyncEndsAndNothingThatWasAcknowledgedIsLost",
          "upgrade", "DeadmanStory#anotherBuildTakesOverAManagersStateAndGivesItBack");

  /// The gate's rows that pass only if the fault raises a problem that names its effect.
  static final Map<String, String> IN_GATE =
      Map.of(
          "clock.offset", "the leader's clock is wrong",
          "clock.jump", "the leader's clock jumps",
          "mesh.full", "the leader's files are used up",
          "demote", "demote and promote",
          "snapshot.flip", "a flipped bit in a snapshot");

  private FaultChecks() {}

  static List<String> checkedFaults() {
    return Stream.of(
            IN_SCENE.values().stream().flatMap(List::stream).map(Check::fault),
            LOG_DAMAGE.stream(),
            IN_STORIES.keySet().stream(),
            IN_GATE.keySet().stream())
        .flatMap(names -> names)
        .toList();
  }
}
