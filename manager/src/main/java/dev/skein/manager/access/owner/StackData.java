package dev.skein.manager.access.owner;

import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.Owners;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/// Finds the data of a stack, present or removed, which its generated secrets must outlive. Made
/// for one state; not thread-safe.
public final class StackData {
  private final ClusterState state;
  private final String stack;
  private final Owners owners;
  private final List<String> renamed;

  public StackData(ClusterState state, String stack) {
    this(state, stack, List.of());
  }

  private StackData(ClusterState state, String stack, List<String> renamed) {
    this.renamed = renamed;
    this.state = state;
    this.stack = stack;
    this.owners = new Owners(state, List.of(stack));
  }

  /// Returns the data of a generated secret's stack, with the volumes that a rename took from it.
  public static StackData of(ClusterState state, Config secret) {
    return new StackData(state, Stacks.owner(Kinds.SECRET, secret), secret.getRenamedVolumesList());
  }

  /// Describes some data that may need a generated secret; empty if the state shows none.
  public static Optional<String> needing(ClusterState state, Config secret) {
    var stack = Stacks.owner(Kinds.SECRET, secret);
    return of(state, secret)
        .findVolume()
        .map(name -> "the data of volume " + name)
        .or(() ->
            secret.getOutsideData()
                ? Optional.of("the backups or external data of stack " + stack)
                : Optional.empty());
  }

  /// Whether the service writes to a place that doesn't go with its stack's volumes: a path of the
  /// node, a network share, or a volume that is external or not named after the stack.
  public static boolean writesOutside(ServiceSpec spec) {
    var prefix = Stacks.owner(spec) + "_";
    return DataMount.written(spec.getTaskTemplate()).stream()
        .map(DataMount::spec)
        .anyMatch(mount ->
            !VolumeName.of(spec, mount.getSource()).start().startsWith(prefix)
                || !mount.getVolumeOptions().containsLabels(Stacks.LABEL)
                || mount.getVolumeOptions().getDriverConfig().getOptionsCount() > 0);
  }

  /// Whether a named or anonymous volume is the stack's.
  public boolean owns(String volume) {
    if (renamed.contains(volume)) {
      return true;
    }
    var replica = AnonymousVolumes.parse(volume);
    return replica != null
        ? ServiceNames.isOwn(state, replica.service(), stack)
        : owners.ofVolume(volume).stream().anyMatch(owner -> Owners.covers(owner, stack));
  }

  private Optional<String> findVolume() {
    return listVolumes(state).filter(this::owns).min(String::compareTo);
  }

  /// The record of a volume stays while it has retained copies or checkpoints, or is on a removed
  /// node.
  static Stream<String> listVolumes(ClusterState state) {
    var recorded = VolumeName.ANY.records(state).stream().map(Owners::volume);
    var listed =
        state.nodes().values().stream()
            .flatMap(node -> node.getDescription().getVolumes().getWithDataList().stream());
    return Stream.concat(recorded, listed);
  }
}
