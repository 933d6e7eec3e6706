package dev.skein.manager.stack.copy;

import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.state.VolumeClaimHolders;
import dev.skein.model.network.Networks;
import dev.skein.model.volume.DataMount;
import dev.skein.model.volume.Mounts;
import dev.skein.model.volume.NodePaths;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VolumeSnapshot;
import dev.skein.state.ClusterState;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.stream.Stream;

/// Finds the settings through which a copy would reach its source, and that it can't leave out.

public final class SharedStorage {
  private final ClusterState state;
  private final StackKeys keys;
  private final List<Place> places = new ArrayList<>();

  /// A volume name, a path or a share that one of the source's services uses.
  private record Place(String location, boolean isWritten, String service) {}

  /// @param snapshots the source's backups, which tell the volumes of a removed source
  private SharedStorage(ClusterState state, StackKeys keys, List<VolumeSnapshot> snapshots) {
    this.state = state;
    this.keys = keys;
    for (var spec : keys.sourceSpecs(state)) {
      for (var mount : DataMount.of(spec.getTaskTemplate())) {
        for (var location : locations(spec, mount)) {
          places.add(new Place(location, !mount.spec().getReadOnly(), spec.getName()));
        }
      }
    }
    Stream.concat(
            VolumeClaimHolders.of(state).stream().flatMap(it -> it.getVolumeClaimsList().stream()),
            snapshots.stream().flatMap(it -> it.getClaimsList().stream()))
        .filter(claim -> state.serviceByName(claim.getService()) == null)
        .filter(claim -> keys.isSourceService(state, claim.getService()))
        .distinct()
        .forEach(claim -> {
          var spec = ServiceSpec.newBuilder().setName(claim.getService()).build();
          places.add(new Place(StackKeys.expand(spec, claim.getVolume(), 1), true, spec.getName()));
        });
  }

  /// Adds a problem for each conflict with the source, and with the stacks that its data came from.
  ///
  /// @param specs the services to deploy
  /// @param getsData whether the copy gets new data; otherwise, what already runs may stay
  public static void report(
      ClusterState state,
      StackKeys keys,
      List<VolumeSnapshot> snapshots,
      List<ServiceSpec> specs,
      boolean getsData,
      BiConsumer<String, String> problems) {
    for (var each : keys.lineage(state)) {
      var shared = new SharedStorage(state, each, snapshots);
      for (var spec : specs) {
        var conflicts = shared.conflicts(spec);
        var running = state.serviceByName(spec.getName());
        if (!getsData && running != null) {
          conflicts.removeAll(shared.conflicts(running.getSpec()));
        }
        conflicts.forEach(conflict -> problems.accept("service " + spec.getName(), conflict));
      }
    }
  }

  /// Adds a problem for each new writable path or share, if the source is removed. Nothing tells
  /// which ones it had, so a temporary copy may write to none.
  public static void reportUnknown(
      ClusterState state,
      StackKeys keys,
      List<ServiceSpec> specs,
      BiConsumer<String, String> problems) {
    if (!keys.sourceSpecs(state).isEmpty()) {
      return;
    }
    for (var spec : specs) {
      var running = state.serviceByName(spec.getName());
      var present = running == null ? ServiceSpec.getDefaultInstance() : running.getSpec();
      for (var mount : DataMount.written(spec.getTaskTemplate())) {
        var isPlain =
            mount.storage() == DataMount.Storage.NODE_VOLUME
                && !SourceVolumes.hasDriverOptions(spec, mount.source());
        if (!isPlain
            && DataMount.written(present.getTaskTemplate()).stream().noneMatch(mount::isSameAs)) {
          problems.accept(
              "service " + spec.getName(),
              "it writes to %s, which may belong to the removed stack %s: for an expiring copy, make the mount at %s read-only or remove it"
                  .formatted(mount.files(), keys.source(), mount.spec().getTarget()));
        }
      }
    }
  }

  /// A volume with driver options is the same as another by its name, or by its device.
  private static List<String> locations(ServiceSpec spec, DataMount mount) {
    var whole = mount.spec();
    if (!whole.getVolumeOptions().getDriverConfig().containsOptions("device")) {
      return mount.source().isEmpty() ? List.of() : List.of(normalize(spec, mount.source()));
    }
    return Stream.of(whole.getSource(), mount.files())
        .filter(each -> !each.isEmpty())
        .map(each -> normalize(spec, each))
        .toList();
  }

  private static String normalize(ServiceSpec spec, String location) {
    var expanded = StackKeys.expand(spec, location, 1);
    return expanded.indexOf(0) < 0 ? Path.of(expanded).normalize().toString() : expanded;
  }

  /// Returns a sentence for each conflict of one of the copy's services.
  private List<String> conflicts(ServiceSpec spec) {
    var conflicts = new ArrayList<String>();
    for (var mount : DataMount.of(spec.getTaskTemplate())) {
      var isBind = Mounts.type(mount.spec()) == MountType.MOUNT_TYPE_BIND;
      var writes = !mount.spec().getReadOnly();
      locations(spec, mount).stream()
          .flatMap(location ->
              places.stream().filter(place -> NodePaths.overlap(place.location, location)))
          .filter(place -> writes || (place.isWritten && !isBind))
          .findFirst()
          .ifPresent(place -> conflicts.add(describe(mount.spec(), place)));
    }
    for (var mount : spec.getTaskTemplate().getContainerSpec().getMountsList()) {
      // A system directory such as /var holds no data of its own, but may contain the source's.
      var path = mount.getSource();
      if (NodePaths.isPath(path) && !NodePaths.mayHoldData(path) && !mount.getReadOnly()) {
        var parent = normalize(spec, path).replaceFirst("/$", "") + "/";
        places.stream()
            .filter(place -> place.location.startsWith(parent))
            .findFirst()
            .ifPresent(place -> conflicts.add(describe(mount, place)));
      }
    }
    if (sharesHostNetwork(spec)) {
      conflicts.add(
          "it would listen on the same ports as %s: remove \"network_mode: host\" for the copy"
              .formatted(keys.inSource(spec.getName())));
    }
    return conflicts;
  }

  private boolean sharesHostNetwork(ServiceSpec spec) {
    var source = keys.sourceService(state, spec);
    var running = state.serviceByName(spec.getName());
    return Networks.joins(spec.getTaskTemplate(), Networks.HOST)
        && source != null
        && Networks.joins(source.getTaskTemplate(), Networks.HOST)
        && (running == null || !Networks.joins(running.getSpec().getTaskTemplate(), Networks.HOST));
  }

  private String describe(MountSpec mount, Place place) {
    var device = mount.getVolumeOptions().getDriverConfig().getOptionsOrDefault("device", "");
    String advice;
    if (Mounts.type(mount) == MountType.MOUNT_TYPE_BIND) {
      advice =
          "change the path in \"%s:%s\" under \"volumes:\", or make it read-only"
              .formatted(mount.getSource(), mount.getTarget());
    } else if (place.location.equals(mount.getSource()) || device.isEmpty()) {
      advice =
          mount.getVolumeOptions().containsLabels(Stacks.LABEL)
              ? "remove \"name: %s\" from the volume, or change it".formatted(mount.getSource())
              : "remove \"external: true\" and \"name:\" from the volume";
    } else {
      advice = "change \"device: %s\" in the volume's driver_opts".formatted(device);
    }
    return "its mount at %s leads to %s, which %s of stack %s uses. For the copy, %s"
        .formatted(mount.getTarget(), place.location, place.service, keys.source(), advice);
  }
}
