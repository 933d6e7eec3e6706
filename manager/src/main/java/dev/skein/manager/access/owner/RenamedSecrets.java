package dev.skein.manager.access.owner;

import dev.skein.common.time.Times;
import dev.skein.manager.stack.state.GeneratedSecrets;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.access.Principals;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.Tenant;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/// Lets generated secrets follow their stack's volumes when those are renamed into another stack.
/// Pure.
public final class RenamedSecrets {
  private RenamedSecrets() {}

  /// Records the new name in the generated secrets that the volume's data may need.
  public static List<Change> follow(ClusterState state, String from, String to, Instant now) {
    var changes = new ArrayList<Change>();
    var volumes = StackData.listVolumes(state).toList();
    for (var secret : generated(state).toList()) {
      if (!secret.getRenamedVolumesList().contains(to) && StackData.of(state, secret).owns(from)) {
        var earlier = secret.getRenamedVolumesList().stream().filter(volumes::contains).toList();
        var next = secret.toBuilder().clearRenamedVolumes().addAllRenamedVolumes(earlier);
        if (earlier.isEmpty()) {
          next.setRenamedAt(Times.timestamp(now));
        }
        changes.add(ChangeSets.update(Kinds.SECRET, next.addRenamedVolumes(to).build()));
      }
    }
    return changes;
  }

  /// Returns the request in which generated secrets have the values of those with the same key in
  /// the stack that its volumes come from. The user needs the rights to that stack too.
  ///
  /// @param notes gets a sentence for each secret whose data comes from another stack
  public static DeployStackRequest inherit(
      ClusterState state, Principal user, DeployStackRequest request, List<String> notes) {
    var stack = request.getName();
    var specs = request.getContent().getServicesList().stream().map(StackService::getSpec).toList();
    var sources =
        generated(state)
            .filter(it -> !owner(it).equals(stack) && mountsAny(specs.stream(), it))
            .filter(it ->
                Principals.has(user, UserRole.USER_ROLE_ADMIN)
                    || new Tenant(user, state).hasStack(owner(it)))
            .toList();
    if (sources.isEmpty()) {
      return request;
    }
    var changed = request.toBuilder();
    for (var secret : changed.getContentBuilder().getSecretsBuilderList()) {
      var name = secret.getName();
      var source =
          sources.stream()
              .filter(it -> key(owner(it), it.getSpec().getName()).equals(key(stack, name)))
              .max(Comparator.comparing(Config::getCreatedAt, Times::compare))
              .orElse(null);
      if (source == null || !secret.getGenerate() || !secret.getData().isEmpty()) {
        continue;
      }
      var value = source.getSpec().getData();
      var own = GeneratedSecrets.findVersion(state, stack, name);
      if (own == null || isLeftover(state, stack, own, source)) {
        secret.setData(value);
        notes.add(
            "secret %s gets the value of %s, because it has the renamed volumes of stack %s"
                .formatted(name, source.getSpec().getName(), owner(source)));
      } else if (isOlder(own, source)
          && !own.getSpec().getData().equals(value)
          && !mountsAny(runningSpecs(state, stack), source)) {
        notes.add(
            "secret %s keeps its value, but the renamed volumes of stack %s may need that of %s"
                .formatted(name, owner(source), source.getSpec().getName()));
      }
    }
    return changed.build();
  }

  /// Whether a removed stack left the secret behind, and has only the renamed volumes now.
  private static boolean isLeftover(ClusterState state, String stack, Config own, Config source) {
    var data = new StackData(state, stack);
    return isOlder(own, source)
        && !own.getOutsideData()
        && state.byName(Kinds.STACK, stack) == null
        && runningSpecs(state, stack).findAny().isEmpty()
        && state.nodes().values().stream()
            .flatMap(node -> node.getDescription().getVolumes().getWithDataList().stream())
            .filter(data::owns)
            .allMatch(source.getRenamedVolumesList()::contains);
  }

  private static boolean isOlder(Config own, Config source) {
    return Times.compare(own.getCreatedAt(), source.getRenamedAt()) < 0;
  }

  private static boolean mountsAny(Stream<ServiceSpec> specs, Config secret) {
    return specs.anyMatch(
        spec -> secret.getRenamedVolumesList().stream().anyMatch(name -> mounts(spec, name)));
  }

  private static boolean mounts(ServiceSpec spec, String volume) {
    return AnonymousVolumes.isOf(volume, spec.getName())
        || VolumeName.in(spec).stream().anyMatch(it -> it.covers(new VolumeName(volume, false)));
  }

  private static Stream<ServiceSpec> runningSpecs(ClusterState state, String stack) {
    return Stacks.members(state, Kinds.SERVICE, stack).values().stream().map(it -> it.getSpec());
  }

  private static Stream<Config> generated(ClusterState state) {
    return state.objects(Kinds.SECRET).values().stream()
        .filter(it -> it.getSpec().getGenerate() && !it.getSuperseded() && !owner(it).isEmpty());
  }

  private static String owner(Config secret) {
    return Stacks.owner(Kinds.SECRET, secret);
  }

  private static String key(String stack, String name) {
    return name.startsWith(stack + "_") ? name.substring(stack.length()) : name;
  }
}
