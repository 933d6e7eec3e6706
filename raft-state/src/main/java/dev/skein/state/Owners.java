package dev.skein.state;

import dev.skein.common.text.LetterCase;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.Ownership;
import dev.skein.proto.v1.UserRole;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// The stacks that volumes and pushed images belong to. An [Ownership] record decides. Without one,
/// [StackPrefixes] decides among the known stacks. Made for one state; not thread-safe.
public final class Owners {
  /// The id of a volume's record is this prefix and the volume's name.
  public static final String VOLUME = "volume/";

  /// The id of an image's record starts with this prefix.
  public static final String IMAGE = "image/";

  /// The names without a registry and an organization.
  static final String LIBRARY = "docker.io/library/";

  private final ClusterState state;
  private final Set<String> known;
  private final StackPrefixes volumes;
  private @Nullable StackPrefixes images;
  private @Nullable Map<String, Set<String>> byRepository;

  /// @param more stacks that count as known although the state may lack them
  public Owners(ClusterState state, Collection<String> more) {
    this.state = state;
    known = new HashSet<>(more);
    for (var service : state.services().values()) {
      known.add(service.getSpec().getLabelsOrDefault(Tenant.LABEL, ""));
    }
    state.objects(Kinds.STACK).values().forEach(stack -> known.add(stack.getSpec().getName()));
    state.objects(Kinds.USER).values().forEach(it -> known.addAll(it.getSpec().getStacksList()));
    known.remove("");
    volumes = new StackPrefixes(known, LetterCase::lower);
  }

  /// The stacks that have a service, a history or a user.
  Set<String> knownStacks() {
    return known;
  }

  /// Whether a stack's name or a pattern includes the stack.
  public static boolean covers(String given, String stack) {
    return given.endsWith("*")
        ? stack.startsWith(StackPrefixes.prefix(given))
        : given.equals(stack);
  }

  /// Those of the stacks that fit the name of an object or volume best.
  public static List<String> fitting(String name, Collection<String> stacks) {
    return new StackPrefixes(stacks, LetterCase::lower).longest(name);
  }

  /// Those of the stacks that fit an image's repository best.
  public static List<String> fittingImage(String repository, Collection<String> stacks) {
    return new StackPrefixes(stacks, Tenant::slug).longest(inLibrary(repository));
  }

  /// The id of the record for one of an image's full repository names.
  public static String id(Image image, String repository) {
    return IMAGE + repository + "@" + image.getId();
  }

  /// The full names of the repositories in which the image has, or has had, a tag.
  public static List<String> repositories(Image image) {
    var all = new LinkedHashSet<String>();
    for (var tag : image.getTagsList()) {
      if (ImageName.isValid(tag)) {
        all.add(ImageName.parse(tag).fullRepository());
      }
    }
    image.getDeploymentTagsList().forEach(group -> all.add(group.getRepository()));
    all.addAll(image.getRepositoriesList());
    return List.copyOf(all);
  }

  /// The name of the volume that a record is about.
  public static String volume(Ownership record) {
    return record.getId().substring(VOLUME.length());
  }

  public List<String> ofVolume(String name) {
    var record = state.objects(Kinds.OWNERSHIP).get(VOLUME + name);
    if (record == null) {
      return volumes.longest(name);
    }
    var stacks = record.getStacksList();
    return record.getProvisional() ? volumes.longest(name, stacks) : stacks;
  }

  /// The owners of an image under one of its full repository names.
  public List<String> ofImage(Image image, String repository) {
    var record = state.objects(Kinds.OWNERSHIP).get(id(image, repository));
    return record == null || record.getProvisional()
        ? ofRepository(repository)
        : record.getStacksList();
  }

  /// The owners that a new image gets: `shop-web` and `shop_web` are `shop`'s. A removed stack
  /// counts as long as it has an image in the repository. Images are recorded singly, so that no
  /// deployer gets the later images of another stack by pushing to its repository first.
  public List<String> ofRepository(String repository) {
    return images()
        .longest(inLibrary(repository), byRepository().getOrDefault(repository, Set.of()));
  }

  /// Returns "", which fits no stack, for a name with a registry or an organization.
  private static String inLibrary(String repository) {
    return repository.startsWith(LIBRARY) ? repository.substring(LIBRARY.length()) : "";
  }

  private Map<String, Set<String>> byRepository() {
    if (byRepository == null) {
      var all = new HashMap<String, Set<String>>();
      for (var image : state.objects(Kinds.IMAGE).values()) {
        for (var repository : repositories(image)) {
          var record = state.objects(Kinds.OWNERSHIP).get(id(image, repository));
          if (record != null) {
            all.computeIfAbsent(repository, _ -> new HashSet<>()).addAll(record.getStacksList());
          }
        }
      }
      byRepository = all;
    }
    return byRepository;
  }

  /// A deployer's pattern stands in for the stacks that no deployer has by name. It could otherwise
  /// take the image `shop-web-api` from the stack `shop` by deploying a stack `shop-web`.
  private StackPrefixes images() {
    if (images == null) {
      var given =
          state.objects(Kinds.USER).values().stream()
              .filter(user -> user.getSpec().getRole() == UserRole.USER_ROLE_DEPLOYER)
              .flatMap(user -> user.getSpec().getStacksList().stream())
              .toList();
      var all = new HashSet<>(known);
      all.removeIf(stack -> given.stream().anyMatch(each -> covers(each, stack)));
      all.addAll(given);
      images = new StackPrefixes(all, Tenant::slug);
    }
    return images;
  }
}
