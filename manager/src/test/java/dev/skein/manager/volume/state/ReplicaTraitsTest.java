package dev.skein.manager.volume.state;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.replica.ReplicaTraits;
import dev.skein.model.replica.ReplicaTraits.MoveKind;
import dev.skein.model.replica.ReplicaTraits.Observed;
import dev.skein.model.replica.ReplicaTraits.Trait;
import dev.skein.proto.v1.AssignedTask;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.Workload;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class ReplicaTraitsTest {
  /// Builds a service from words. Those that change a mount come after the mount's word.
  private static ServiceSpec spec(String words) {
    var spec = ServiceSpec.newBuilder();
    var task = spec.getTaskTemplateBuilder();
    var container = task.getContainerSpecBuilder();
    var mount = MountSpec.newBuilder();
    for (var word : words.split(" ", -1)) {
      var value = word.substring(word.indexOf('=') + 1);
      switch (word.split("=", -1)[0]) {
        case "bind" -> mount = container.addMountsBuilder().setSource(value);
        case "volume" ->
            mount =
                container.addMountsBuilder().setType(MountType.MOUNT_TYPE_VOLUME).setSource(value);
        case "tmpfs" -> container.addMountsBuilder().setType(MountType.MOUNT_TYPE_TMPFS);
        case "image" -> container.addMountsBuilder().setType(MountType.MOUNT_TYPE_IMAGE);
        case "type", "device", "o" ->
            mount
                .getVolumeOptionsBuilder()
                .getDriverConfigBuilder()
                .putOptions(word.substring(0, word.indexOf('=')), value);
        case "subpath" -> mount.getVolumeOptionsBuilder().setSubpath(value);
        case "ro" -> mount.setReadOnly(true);
        case "replicas" ->
            spec.getModeBuilder().getReplicatedBuilder().setReplicas(Long.parseLong(value));
        case "one-per-node" -> task.getPlacementBuilder().setMaxReplicas(1);
        case "global" -> spec.getModeBuilder().getGlobalBuilder();
        case "job" -> spec.getModeBuilder().getReplicatedJobBuilder();
        case "roaming" -> spec.setVolumeRoaming(true);
        case "start-first" ->
            spec.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
        case "ip" -> task.addNetworksBuilder().setIpv4Address("10.0.0.9");
        case "ip6" -> task.addNetworksBuilder().setIpv6Address("fd00::9");
        case "mac" -> task.addNetworksBuilder().setMacAddress("02:00:00:00:00:09");
        case "vm" -> task.setRuntime("vm");
        case "system" -> container.setSystem(true);
        case "sidecar" -> container.getNamespaceOwnersBuilder().setPid("main");
        case "stateless", "singleton", "clustered" ->
            spec.setWorkload(Workload.valueOf("WORKLOAD_" + word.toUpperCase(Locale.ROOT)));
        case "plain", "claimed", "alone", "share" -> {}
        default -> throw new IllegalArgumentException(word);
      }
    }
    return spec.build();
  }

  private static ReplicaTraits traits(String words) {
    var spec = spec(words);
    var shares = words.contains("share") ? List.of("/srv", "v") : List.<String>of();
    var observed = new Observed(words.contains("claimed"), _ -> !words.contains("alone"), shares);
    return ReplicaTraits.of(spec, spec.getTaskTemplate(), observed);
  }

  @ParameterizedTest(name = "{0}")
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          plain                                                    | ''
          tmpfs image                                              | ''
          volume=                                                  | ''
          volume= claimed                                          | PINNED_DATA SOLE_WRITER
          volume= claimed replicas=3                               | PINNED_DATA SOLE_WRITER
          volume=v{{.Task.ID}}                                     | ''
          volume=v type=tmpfs device=tmpfs                         | ''
          volume=v                                                 | PINNED_DATA SOLE_WRITER
          volume=v ro                                              | PINNED_DATA
          volume=v start-first                                     | PINNED_DATA
          volume=v replicas=2                                      | PINNED_DATA
          volume=v replicas=2 one-per-node                         | PINNED_DATA SOLE_WRITER
          volume=v{{.Task.Slot}} replicas=2                        | PINNED_DATA SOLE_WRITER
          volume=v roaming                                         | LOCAL_DATA SOLE_WRITER
          volume=v global                                          | PINNED_DATA SOLE_WRITER GLOBAL
          volume=v o=bind device=/srv                              | PINNED_DATA SOLE_WRITER
          volume=v type=ext4 device=/dev/sdb                       | PINNED_DATA SOLE_WRITER
          volume= o=bind device=/srv                               | LOCAL_DATA SOLE_WRITER
          bind=/srv                                                | LOCAL_DATA SOLE_WRITER
          bind=/srv claimed                                        | PINNED_DATA SOLE_WRITER
          bind=/srv start-first                                    | LOCAL_DATA
          bind=/srv replicas=2                                     | LOCAL_DATA
          bind=/srv replicas=2 one-per-node                        | LOCAL_DATA SOLE_WRITER
          bind=/srv/{{.Task.Slot}} replicas=2                      | LOCAL_DATA SOLE_WRITER
          bind=/srv roaming                                        | SHARED_DATA SOLE_WRITER
          bind=/srv roaming replicas=2 one-per-node                | SHARED_DATA
          bind=/srv ro                                             | ''
          bind=/srv/{{.Task.ID}}                                   | ''
          bind=/var/run/docker.sock bind=/srv/a.sock bind=/dev/dri | ''
          volume=v type=nfs device=:/x                             | SHARED_DATA SOLE_WRITER
          volume= type=cifs device=//nas/x                         | SHARED_DATA SOLE_WRITER
          volume=v{{.Task.ID}} type=nfs device=:/x                 | SHARED_DATA SOLE_WRITER
          volume=v type=nfs device=:/x ro                          | ''
          volume=v type=nfs device=:/x subpath={{.Task.ID}}        | ''
          volume=v type=nfs device=:/x start-first                 | SHARED_DATA
          volume=v type=nfs device=:/x replicas=2 one-per-node     | SHARED_DATA
          volume=v type=nfs device=:/x replicas=2 alone            | SHARED_DATA SOLE_WRITER
          volume=v type=nfs device=:/{{.Task.Slot}} replicas=2     | SHARED_DATA SOLE_WRITER
          volume=v type=nfs device=:/{{.Node.ID}} replicas=2       | LOCAL_DATA SOLE_WRITER
          volume=v device=:/x subpath={{.Task.Slot}} replicas=2    | SHARED_DATA SOLE_WRITER
          volume=v type=nfs device=:/x global                      | SHARED_DATA GLOBAL
          ip                                                       | FIXED_ADDRESS
          ip6                                                      | FIXED_ADDRESS
          mac                                                      | FIXED_ADDRESS
          vm                                                       | VM
          system                                                   | SYSTEM_CONTAINER
          sidecar                                                  | SHARED_NAMESPACES
          job                                                      | JOB
          stateless bind=/srv                                      | ''
          stateless volume=v                                       | PINNED_DATA
          stateless volume=v roaming                               | ''
          stateless volume=v type=nfs device=:/x                   | SHARED_DATA
          singleton                                                | SINGLETON
          clustered volume=v                                       | PINNED_DATA SOLE_WRITER CLUSTERED
          """)
  void aSpecHasTheseTraits(String words, String expected) {
    assertThat(traits(words).all().stream().map(Trait::name).collect(Collectors.joining(" ")))
        .isEqualTo(expected);
  }

  @ParameterizedTest
  @EnumSource
  void eachTraitAllowsThis(Trait trait) {
    // Overlap, start without a leader, and then each kind of move.
    var expected =
        switch (trait) {
          case PINNED_DATA -> List.of(false, false, false, false, false, true);
          case LOCAL_DATA -> List.of(true, false, false, false, true, true);
          case SHARED_DATA -> List.of(true, false, true, true, true, true);
          case SOLE_WRITER, SINGLETON, CLUSTERED -> List.of(false, false, true, false, true, true);
          case VM -> List.of(false, false, false, true, true, true);
          case SYSTEM_CONTAINER -> List.of(false, true, false, true, true, true);
          case GLOBAL -> List.of(false, true, false, false, false, false);
          case FIXED_ADDRESS, SHARED_NAMESPACES, JOB ->
              List.of(false, false, false, false, false, false);
        };
    var only =
        traits("volume=v bind=/srv volume=n device=:/x ip vm system sidecar job")
            .and(traits("global singleton"))
            .and(traits("clustered"));
    for (var other : Trait.values()) {
      only = other == trait ? only : only.without(other);
    }

    assertThat(only.all()).containsExactly(trait);
    assertThat(
            List.of(
                only.mayOverlap(),
                only.mayStartWithoutLeader(),
                only.mayMove(MoveKind.EVACUATION),
                only.mayMove(MoveKind.AUTOMATIC_REBALANCE),
                only.mayMove(MoveKind.REQUESTED),
                only.mayMove(MoveKind.WITH_VOLUMES)))
        .isEqualTo(expected);
    assertThat(only.mustStopFirst())
        .isEqualTo(List.of(Trait.SOLE_WRITER, Trait.SINGLETON, Trait.CLUSTERED).contains(trait));
  }

  @ParameterizedTest(name = "{0} in slot {1}")
  @CsvSource({
    "plain, 1, true",
    "bind=/srv, 1, false",
    "bind=/srv ro, 1, true",
    "bind=/run/docker.sock, 1, true",
    "bind=/srv, 0, true",
    "volume=v, 0, false",
    "volume=v ro, 1, false",
    "volume=v device=:/x, 1, false",
    "ip, 1, false",
    "clustered, 1, false",
    "bind=/srv stateless, 1, true",
    "bind=/srv stateless share, 1, false",
    "volume=v stateless, 1, false"
  })
  void aNodeDecidesByTheTaskAlone(String words, int slot, boolean mayStart) {
    var assigned = AssignedTask.newBuilder().setSpec(spec(words).getTaskTemplate());
    assigned.setWorkload(spec(words).getWorkload()).getTaskBuilder().setSlot(slot);
    if (words.contains("share")) {
      assigned.addShareTargets("");
    }

    assertThat(ReplicaTraits.of(assigned.build()).mayStartWithoutLeader()).isEqualTo(mayStart);
  }

  @Test
  void aCrashCanLoseWritesToAnonymousVolumesButNotToSockets() {
    assertThat(List.of("volume=", "bind=/srv", "vm", "bind=/a.sock", "volume=v ro", "tmpfs"))
        .filteredOn(words -> ReplicaTraits.canLoseWrites(spec(words).getTaskTemplate()))
        .containsExactly("volume=", "bind=/srv", "vm");
  }
}
