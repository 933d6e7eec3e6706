package dev.skein.state;

import dev.skein.common.text.LetterCase;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.Share;
import dev.skein.proto.v1.ShareKind;
import dev.skein.proto.v1.UserRole;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.ToIntFunction;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The names that are a user's by its stacks or its shares. A name belongs to the longest stack
/// that it begins with: `shop_db_data` is `shop`'s only while no stack `shop_db` is known. A user's
/// pattern, such as `pr-*`, counts as a stack with the names that begin with `pr-`. Made for one
/// request; not thread-safe.
public final class Tenant {
  /// Says which stack an object belongs to.
  public static final String LABEL = "com.docker.stack.namespace";

  /// The names without a registry and an organization.
  private static final String LIBRARY = "docker.io/library/";

  private final Principal principal;
  private final ClusterState state;
  private @Nullable Set<String> known;
  private @Nullable Set<String> imageOwners;

  public Tenant(Principal principal, ClusterState state) {
    this.principal = principal;
    this.state = state;
  }

  public Principal principal() {
    return principal;
  }

  public ClusterState state() {
    return state;
  }

  public boolean hasStack(String name) {
    return !name.isEmpty() && principal.getStacksList().stream().anyMatch(own -> covers(own, name));
  }

  private static boolean covers(String given, String stack) {
    return given.endsWith("*") ? stack.startsWith(prefix(given)) : given.equals(stack);
  }

  /// What the names of a stack's objects begin with.
  private static String prefix(String stack) {
    return stack.endsWith("*") ? stack.substring(0, stack.length() - 1) : stack + "_";
  }

  public Stream<String> shares(ShareKind kind) {
    return principal.getSharesList().stream()
        .filter(share -> share.getKind() == kind)
        .map(Share::getName);
  }

  public boolean isShared(ShareKind kind, String name) {
    return shares(kind).anyMatch(name::equals);
  }

  /// The stacks that have a service, a history or a user.
  public Set<String> knownStacks() {
    if (known == null) {
      var all = new HashSet<>(principal.getStacksList());
      state.services().values().stream()
          .map(service -> service.getSpec().getLabelsOrDefault(LABEL, ""))
          .forEach(all::add);
      state.objects(Kinds.STACK).values().forEach(stack -> all.add(stack.getSpec().getName()));
      state
          .objects(Kinds.USER)
          .values()
          .forEach(user -> all.addAll(user.getSpec().getStacksList()));
      all.remove("");
      known = all;
    }
    return known;
  }

  /// The stacks that the name of an object or volume belongs to: none, one, or several that differ
  /// only in case.
  public List<String> owners(String name, Collection<String> stacks) {
    return longest(name, stacks, LetterCase::lower);
  }

  /// Whether the name of an object or volume belongs to one of the user's stacks, and to no other.
  public boolean owns(String name) {
    return areOwn(owners(name, knownStacks()));
  }

  public boolean areOwn(List<String> stacks) {
    return !stacks.isEmpty() && stacks.stream().allMatch(this::hasStack);
  }

  private static List<String> longest(
      String name, Collection<String> stacks, UnaryOperator<String> spelling) {
    var spelt = spelling.apply(name);
    var fitting =
        stacks.stream().filter(each -> spelt.startsWith(spelling.apply(prefix(each)))).toList();
    // `shop` and `shop-*` begin images' names alike. The stack then keeps its images.
    ToIntFunction<String> rank =
        each -> 2 * spelling.apply(prefix(each)).length() - (each.endsWith("*") ? 1 : 0);
    var most = fitting.stream().mapToInt(rank).max().orElse(0);
    return fitting.stream().filter(each -> rank.applyAsInt(each) == most).toList();
  }

  // ---- Images

  /// How a stack's name is written in the names of its images.
  public static String slug(String text) {
    return LetterCase.lower(text).replaceAll("[^a-z0-9]+", "-");
  }

  /// Whether the image is one of Docker's official ones, if the cluster has none of its name.
  public static boolean isInLibrary(ImageName name) {
    return name.fullRepository().startsWith(LIBRARY);
  }

  /// The stacks that an image's name belongs to: `shop-web` and `shop_web` are `shop`'s.
  public List<String> owners(ImageName name) {
    return isInLibrary(name)
        ? longest(name.fullRepository().substring(LIBRARY.length()), imageOwners(), Tenant::slug)
        : List.of();
  }

  /// A deployer's pattern stands in for the stacks that no deployer has by name. It could otherwise
  /// take the image `shop-web-api` from the stack `shop` by deploying a stack `shop-web`.
  private Set<String> imageOwners() {
    if (imageOwners == null) {
      var given =
          state.objects(Kinds.USER).values().stream()
              .filter(user -> user.getSpec().getRole() == UserRole.USER_ROLE_DEPLOYER)
              .flatMap(user -> user.getSpec().getStacksList().stream())
              .toList();
      var all = new HashSet<>(knownStacks());
      all.removeIf(stack -> given.stream().anyMatch(each -> covers(each, stack)));
      all.addAll(given);
      imageOwners = all;
    }
    return imageOwners;
  }

  /// Whether the image's name begins with the stack's, and belongs to no other stack.
  public boolean isNamedAfter(ImageName name, String stack) {
    return slug(name.familiar()).startsWith(slug(prefix(stack)))
        && !owners(name).isEmpty()
        && owners(name).stream().allMatch(each -> covers(each, stack));
  }

  /// The shared images. A share holds for all tags.
  public Stream<ImageName> sharedImages() {
    return shares(ShareKind.SHARE_KIND_IMAGE).filter(ImageName::isValid).map(ImageName::parse);
  }

  /// Whether the name is the user's own, or shared.
  public boolean mayUse(ImageName name) {
    return areOwn(owners(name))
        || sharedImages().anyMatch(each -> each.fullRepository().equals(name.fullRepository()));
  }

  /// Whether the image has ever had a name that the user may use.
  public boolean mayUse(Image image) {
    return Stream.concat(image.getTagsList().stream(), image.getRepositoriesList().stream())
        .filter(ImageName::isValid)
        .map(ImageName::parse)
        .anyMatch(this::mayUse);
  }
}
