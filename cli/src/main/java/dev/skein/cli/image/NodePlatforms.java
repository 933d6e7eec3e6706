package dev.skein.cli.image;

import dev.skein.cli.client.ClientSystem;
import dev.skein.cli.framework.FailureException;
import dev.skein.manager.plan.schedule.Constraint;
import dev.skein.manager.plan.schedule.ConstraintException;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Placement;
import dev.skein.proto.v1.Platform;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/// Decides which platforms images need. The client's own platform plays no part.
///
/// @param nodes also those that are down, or the loss of one could replace all tasks
public record NodePlatforms(List<Node> nodes) {
  /// The build for the platforms that it names, or else for those on which its services may run.
  ///
  /// @param users the placements of the services that use the image
  public BuildSpec target(BuildSpec build, List<Placement> users) throws FailureException {
    var named =
        build.platforms().stream()
            .filter(name -> !name.equals("linux"))
            .map(name -> ClientSystem.withImageNames(name.contains("/") ? name : "linux/" + name));
    var platforms = named.distinct().toList();
    if (platforms.isEmpty()) {
      var placements = users.isEmpty() ? List.of(Placement.getDefaultInstance()) : users;
      platforms = placements.stream().flatMap(this::needed).distinct().sorted().toList();
    }
    if (platforms.isEmpty()) {
      throw new FailureException("no node has reported its platform yet: try again in a moment");
    }
    return build.withPlatforms(platforms);
  }

  private Stream<String> needed(Placement placement) {
    var own = names(placement.getPlatformsList());
    return (own.isEmpty() ? allowedBy(placement) : own).stream();
  }

  /// A warning if no node that a service may use has both its platform and that of its image.
  public Optional<String> mismatch(String service, Placement placement, List<Platform> image) {
    var left = new ArrayList<>(allowedBy(placement));
    for (var wanted : List.of(names(placement.getPlatformsList()), names(image))) {
      if (wanted.isEmpty() || left.isEmpty()) {
        continue;
      }
      if (Collections.disjoint(left, wanted)) {
        return Optional.of(
            "%1$s is for %2$s, but its nodes are %3$s: build its image for %3$s, or correct its platform"
                .formatted(service, String.join(",", wanted), String.join(",", left)));
      }
      left.retainAll(wanted);
    }
    return Optional.empty();
  }

  /// If no node meets the constraints yet, any node may get the missing label later.
  private List<String> allowedBy(Placement placement) {
    var allowed = of(nodes.stream().filter(node -> meets(node, placement)));
    return allowed.isEmpty() ? of(nodes.stream()) : allowed;
  }

  private static boolean meets(Node node, Placement placement) {
    try {
      return Constraint.parseAll(placement.getConstraintsList()).stream()
          .allMatch(constraint -> constraint.isSatisfiedBy(node));
    } catch (ConstraintException _) {
      // The leader says what is wrong with it.
      return true;
    }
  }

  private static List<String> of(Stream<Node> nodes) {
    return names(nodes.map(node -> node.getDescription().getPlatform()).toList());
  }

  private static List<String> names(List<Platform> platforms) {
    return platforms.stream()
        .filter(platform -> !platform.getArchitecture().isEmpty())
        .map(each -> ClientSystem.withImageNames(each.getOs() + "/" + each.getArchitecture()))
        .distinct()
        .sorted()
        .toList();
  }
}
