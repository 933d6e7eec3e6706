package dev.skein.manager.stack.copy;

import dev.skein.common.text.UserText;
import dev.skein.manager.stack.copy.TargetGroups.Group;
import dev.skein.manager.stack.copy.TargetGroups.Use;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.VolumeClaim;
import dev.skein.state.ClusterState;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Pairs the volumes of a copy with those of its source, by their keys in the Compose file. A
/// volume with a name of its own is paired by the service and the path at which it is mounted.
public final class VolumeMatcher {
  private static final int NAMES_SHOWN = 10;

  private final ClusterState state;
  private final StackKeys keys;
  private final List<ServiceSpec> specs;
  private final List<SourceVolume> sources;
  private final List<Group> groups;
  private final List<Match> matches = new ArrayList<>();

  /// A volume of the copy, and the volume that it gets its data from.
  record Match(Group group, String name, SourceVolume source) {
    List<Use> uses() {
      return usesOf(group, name);
    }
  }

  /// @param specs the services of the copy
  public VolumeMatcher(
      ClusterState state, StackKeys keys, List<ServiceSpec> specs, List<SourceVolume> sources) {
    this.state = state;
    this.keys = keys;
    this.specs = specs;
    this.sources = sources;
    this.groups = new TargetGroups(state, keys, sources).of(specs);
    match(this::ofSameReplica);
    // The two stacks may use different slots, or mount a volume in different services.
    match(this::unused);
  }

  private void match(Function<Use, Stream<SourceVolume>> candidates) {
    for (var group : groups) {
      for (var name : group.volumes()) {
        if (!isMatched(group, name)) {
          usesOf(group, name).stream()
              .flatMap(candidates)
              // Both stacks may read one external volume, which must never be replaced.
              .filter(_ -> sources.stream().noneMatch(each -> each.name().equals(name)))
              .filter(source ->
                  matches.stream()
                      .noneMatch(it -> it.group.equals(group) && it.source.equals(source)))
              .findFirst()
              .ifPresent(source -> matches.add(new Match(group, name, source)));
        }
      }
    }
  }

  private static List<Use> usesOf(Group group, String name) {
    return group.uses().stream().filter(use -> use.name().equals(name)).toList();
  }

  private boolean isMatched(Group group, String name) {
    return matches.stream().anyMatch(each -> each.name.equals(name) && each.group.equals(group));
  }

  private Stream<SourceVolume> ofSameReplica(Use use) {
    var service = keys.inSource(use.spec().getName());
    return withClaim(
        use,
        claim -> claim.getService().equals(service) && claim.getSlotsList().contains(use.slot()));
  }

  private Stream<SourceVolume> unused(Use use) {
    var service = keys.inSource(use.spec().getName());
    return withClaim(
            use, claim -> !use.source().contains(".Service") || claim.getService().equals(service))
        .filter(source -> matches.stream().noneMatch(each -> each.source.equals(source)));
  }

  private Stream<SourceVolume> withClaim(Use use, Predicate<VolumeClaim> fits) {
    var counterpart = counterpart(use);
    return sources.stream()
        .filter(source ->
            source.claims().stream()
                .anyMatch(it -> it.getVolume().equals(counterpart) && fits.test(it)));
  }

  /// Returns the source of the mount that corresponds to a use, as the source's claims have it.
  private @Nullable String counterpart(Use use) {
    var byKey = keys.inSource(use.source());
    var isKnown =
        sources.stream()
            .flatMap(source -> source.claims().stream())
            .anyMatch(claim -> claim.getVolume().equals(byKey));
    var original = keys.sourceService(state, use.spec());
    if (isKnown || original == null) {
      return byKey;
    }
    var paths =
        mounts(use.spec())
            .filter(mount -> mount.getSource().equals(use.source()))
            .map(MountSpec::getTarget)
            .toList();
    return mounts(original)
        .filter(mount -> paths.contains(mount.getTarget()))
        .map(MountSpec::getSource)
        // If both names follow from keys, the keys differ.
        .filter(source -> byKey.equals(use.source()) || !source.startsWith(keys.source() + "_"))
        .findFirst()
        .orElse(null);
  }

  private static Stream<MountSpec> mounts(ServiceSpec spec) {
    return spec.getTaskTemplate().getContainerSpec().getMountsList().stream();
  }

  List<Match> matches() {
    return matches;
  }

  /// Returns the source's volumes that are copied.
  public List<SourceVolume> copied() {
    return matches.stream().map(Match::source).distinct().toList();
  }

  /// Returns the names of the volumes that get a copy.
  public List<String> filled() {
    return matches.stream().map(Match::name).distinct().toList();
  }

  /// Returns the copy's services that mount a copied volume.
  public List<ServiceSpec> mounting() {
    return matches.stream()
        .flatMap(each -> each.uses().stream())
        .map(Use::spec)
        .distinct()
        .toList();
  }

  /// Returns warnings that name the data on either side which has no counterpart.
  public List<String> notes() {
    var unfilled = new TreeSet<String>();
    for (var group : groups) {
      group.volumes().stream().filter(name -> !isMatched(group, name)).forEach(unfilled::add);
    }
    var handled = groups.stream().flatMap(it -> it.uses().stream()).map(Use::source).toList();
    unfilled.addAll(otherData(specs, handled));
    var copied = copied();
    var skipped = new TreeSet<String>();
    var sourceSpecs = keys.sourceSpecs(state);
    sources.stream()
        .filter(source -> !copied.contains(source))
        .filter(source -> !isShipped(source, sourceSpecs))
        .forEach(source -> skipped.add(source.name()));
    var claimed = sources.stream().flatMap(it -> it.claims().stream()).map(VolumeClaim::getVolume);
    skipped.addAll(otherData(sourceSpecs, claimed.toList()));
    var notes = new ArrayList<String>();
    if (!unfilled.isEmpty()) {
      notes.add(
          "without a counterpart in stack %s, and left as it is or empty: %s"
              .formatted(keys.source(), UserText.some(unfilled, NAMES_SHOWN)));
    }
    if (!skipped.isEmpty()) {
      notes.add(
          "not copied from stack %s: %s"
              .formatted(keys.source(), UserText.some(skipped, NAMES_SHOWN)));
    }
    return notes;
  }

  private static boolean isShipped(SourceVolume volume, List<ServiceSpec> specs) {
    var own =
        specs.stream()
            .flatMap(VolumeMatcher::mounts)
            .filter(it -> it.getSource().equals(volume.name()))
            .toList();
    return !own.isEmpty()
        && own.stream()
            .allMatch(it -> it.getReadOnly() && !it.getVolumeOptions().getSeedImage().isEmpty());
  }

  /// The bind mounts, shares and volumes of global services that the services write to.
  private static List<String> otherData(List<ServiceSpec> specs, List<String> handled) {
    return specs.stream()
        .flatMap(spec -> DataMount.written(spec.getTaskTemplate()).stream())
        .map(DataMount::source)
        .filter(source -> !handled.contains(source))
        .toList();
  }
}
