package dev.skein.manager.capacity.pack;

import dev.skein.manager.plan.MeasuredDemand;
import dev.skein.proto.v1.Image;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.StoredImages;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.StringJoiner;

/// Describes what would be lost by switching off an emptied node.
///
/// @param off all nodes that the plan lets be switched off
record ShutdownWarnings(ClusterState state, MeasuredDemand demand, Set<Bin> off) {
  /// A node's own load, without tasks, above which it is more than an idle host with a daemon.
  private static final double OWN_CPUS = 0.5;

  private static final double OWN_BYTES = 2L << 30;

  /// Returns the warnings for a node, or an empty string if there are none.
  String on(Bin bin) {
    var notes = new StringJoiner("; ");
    if (!bin.leftVolumes.isEmpty()) {
      notes.add(
          (bin.leftVolumes.size() == 1
                  ? "volume %s stays on it: move it first if you need it"
                  : "volumes %s stay on it: move them first if you need them")
              .formatted(BinPacking.some(List.copyOf(bin.leftVolumes))));
    }
    if (bin.disk == null) {
      notes.add("it has not listed its volumes: look at them first");
    }
    var images =
        state.objects(Kinds.IMAGE).values().stream()
            .filter(image -> isLost(image, bin))
            .map(StoredImages::name)
            .toList();
    if (!images.isEmpty()) {
      notes.add(
          "no node that stays has image %s: switch off one node at a time, and only while another has a copy"
              .formatted(BinPacking.some(images)));
    }
    var own = LoadProfile.of(demand.steps(), demand.ownLoads().get(bin.id()), 1, 0, 0).peak();
    if (own.getCpus() > OWN_CPUS || own.getMemoryBytes() > OWN_BYTES) {
      notes.add(
          String.format(
              Locale.ROOT,
              "other programs use up to %.1f CPUs and %d MiB on it",
              own.getCpus(),
              (long) own.getMemoryBytes() >> 20));
    }
    return notes.toString();
  }

  private boolean isLost(Image image, Bin bin) {
    var holders = StoredImages.holders(state, image);
    return holders.contains(bin.node)
        && holders.stream().allMatch(node -> off.stream().anyMatch(each -> each.node.equals(node)));
  }
}
