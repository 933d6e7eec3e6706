package dev.skein.cli.command.stack;

import static dev.skein.cli.command.stack.DigestKeepPolicy.image;

import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RegistryLoginStore;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.image.BindImage;
import dev.skein.cli.image.BuildSpec;
import dev.skein.cli.image.ClusterImageLookup;
import dev.skein.cli.image.ImagePublisher;
import dev.skein.cli.image.NodePlatforms;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.image.ImageName;
import dev.skein.model.image.PullPolicy;
import dev.skein.model.node.NodeStates;
import dev.skein.model.task.TaskImages;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.Distribution;
import dev.skein.proto.v1.Feature;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.StoredImage;
import dev.skein.proto.v1.TaskSpec;
import dev.skein.proto.v1.VolumeClaim;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;

/// Pins the images of a deployment to digests: those that it builds, those that hold its shipped
/// files, and those of registries.
final class DeploymentImagePinner {
  /// Stands for the digest of an image that has not been made yet.
  static final String UNKNOWN = "sha256:" + "0".repeat(64);

  static final List<Flag> FLAGS =
      List.of(
          Flag.choice(
                  "pull",
                  "When to check the registry for updated image tags",
                  "policy",
                  "always",
                  "missing",
                  "never")
              .byDefault("policy"),
          Flag.choice(
              "resolve-image",
              "Equivalent of --pull for Docker compatibility",
              "always",
              "changed",
              "never"),
          Flag.bool("with-registry-auth", "Pass your registry credentials to the services"));

  private final CommandContext context;
  private final Arguments arguments;
  private final EngineClient client;
  private final DeployStackRequest request;
  private final ImagePublisher publisher;
  private final List<BuildSpec> builds;
  private final List<BindImage> binds;

  /// By the names that the file gives the images.
  private final Map<String, StoredImage> pins = new HashMap<>();

  private final Map<String, JsonObject> logins = new HashMap<>();

  /// The digests of the images that the project does not build, by the names of their services.
  private final Map<String, StoredImage> servicePins = new HashMap<>();

  private final List<MovedTagCheck.Kept> unchecked = new ArrayList<>();
  private final Map<String, Duration> periods;
  private DigestKeepPolicy kept;
  private @Nullable List<Node> nodes;

  DeploymentImagePinner(
      CommandContext context,
      Arguments arguments,
      EngineClient client,
      ConvertedStack conversion,
      DeployStackRequest request) {
    this.context = context;
    this.arguments = arguments;
    this.client = client;
    this.request = request;
    this.periods = conversion.pullPeriods();
    this.kept = new DigestKeepPolicy(List.of(), periods, null, context.now());
    this.publisher = new ImagePublisher(context, client, arguments.is("quiet"));
    var used = new HashSet<String>();
    for (var spec : deployed()) {
      used.addAll(TaskImages.of(spec.getTaskTemplate()));
    }
    this.builds =
        conversion.builds().stream()
            .filter(build -> request.getOnlyCount() == 0 || used.contains(build.tags().getFirst()))
            .toList();
    this.binds = conversion.binds().stream().filter(each -> used.contains(each.tag())).toList();
  }

  private List<ServiceSpec> deployed() {
    return request.getContent().getServicesList().stream()
        .map(StackService::getSpec)
        .filter(
            spec -> request.getOnlyCount() == 0 || request.getOnlyList().contains(spec.getName()))
        .toList();
  }

  /// Chooses the digests of the images that the project does not build.
  ///
  /// @throws FailureException if the deployment must not begin
  void resolve() throws IOException {
    resolve("policy");
  }

  /// As [#resolve()], but keeps the deployed digests unless a flag says otherwise.
  void resolveAsDeployed() throws IOException {
    resolve("missing");
  }

  private void resolve(String byDefault) throws IOException {
    var built = builds.stream().map(build -> build.tags().getFirst()).toList();
    var services =
        deployed().stream()
            .filter(spec -> ServiceDigests.hasImage(spec) && !built.contains(image(spec)))
            .toList();
    var names = new TreeSet<>(services.stream().map(DigestKeepPolicy::image).toList());
    if (arguments.is("with-registry-auth")) {
      var store = new RegistryLoginStore(context.environment());
      for (var host :
          names.stream().map(name -> ImageName.parse(name).host()).distinct().toList()) {
        logins.put(host, store.get(host));
      }
    }
    var hasLocal = services.stream().anyMatch(spec -> PullPolicy.isNever(spec.getTaskTemplate()));
    if (hasLocal) {
      requireUpgradedNodes();
    }
    var when = arguments.text("resolve-image", arguments.text("pull", byDefault));
    if (when.equals("never") || services.isEmpty()) {
      return;
    }
    var running =
        StackLookup.services(client, request.getName()).stream().map(Service::getSpec).toList();
    var override =
        switch (when) {
          case "policy" -> null;
          case "always" -> Duration.ZERO;
          default -> ConvertedStack.FOREVER;
        };
    kept = new DigestKeepPolicy(running, periods, override, context.now());
    // Where every name is looked up, it makes no difference which ones the cluster has.
    var looksUpAll = !hasLocal && (running.isEmpty() || when.equals("always"));
    var stored = looksUpAll ? List.<ImageName>of() : clusterImages(names);
    var digests =
        new ServiceDigests(kept, name -> stored.contains(ImageName.parse(name)), this::claims);
    digests.choose(services, open -> TagLookups.run(open, this::lookUp, context::printError));
    if (!digests.refusals().isEmpty()) {
      throw new FailureException(String.join("\n", digests.refusals()));
    }
    digests.warnings().forEach(context::warn);
    context.err().flush();
    unchecked.addAll(digests.unchecked());
    servicePins.putAll(digests.pins());
    // A mount of a service's image gets the same digest.
    for (var spec : services) {
      pins.computeIfAbsent(image(spec), _ -> servicePins.get(spec.getName()));
    }
  }

  /// A node of the previous release would pull the image, and as the leader would let others.
  private void requireUpgradedNodes() throws IOException {
    for (var node : listNodes()) {
      if (node.hasDescription()
          && !NodeStates.isDown(node)
          && FeatureLevels.level(node) < Feature.FEATURE_SAFE_DEFAULTS.getNumber()) {
        throw new FailureException(
            ("node %s runs a release that ignores pull_policy: never. Upgrade the cluster with"
                    + " \"skein swarm upgrade\", or set pull_policy: missing to allow pulls")
                .formatted(node.getDescription().getHostname()));
      }
    }
  }

  private List<ImageName> clusterImages(Set<String> names) throws IOException {
    return ClusterImageLookup.find(client, names, List.of()).getImagesList().stream()
        .flatMap(each -> each.getTagsList().stream())
        .map(ImageName::parse)
        .toList();
  }

  private List<VolumeClaim> claims() throws IOException {
    return listNodes().stream().flatMap(node -> node.getVolumeClaimsList().stream()).toList();
  }

  /// Starts to look up the tags whose digests [#resolve()] has kept without a lookup.
  MovedTagCheck checkKeptTags() {
    return new MovedTagCheck(unchecked, this::lookUp);
  }

  private Callable<StoredImage> lookUp(String name) {
    var own = context.client();
    return () -> lookUp(own, name);
  }

  private StoredImage lookUp(EngineClient own, String name) throws IOException {
    try (own) {
      var login = logins.get(ImageName.parse(name).host());
      if (login != null) {
        own.useRegistryAuth(login);
      }
      var found = own.get("/distribution/" + name + "/json", Distribution.getDefaultInstance());
      var image = StoredImage.newBuilder().setDigest(found.getManifest().getDigest());
      for (var platform : found.getPlatformsList()) {
        image
            .addPlatformsBuilder()
            .setArchitecture(platform.getArchitecture())
            .setOs(platform.getOs());
      }
      return image.build();
    }
  }

  /// The shipments of the services that are deployed.
  List<BindImage> binds() {
    return binds;
  }

  /// Whether [#published] may change the cluster's images.
  boolean needPublishing() {
    return !builds.isEmpty() || !binds.isEmpty();
  }

  /// The request with [#UNKNOWN] for all images that the project makes.
  DeployStackRequest.Builder unpublished() {
    builds.forEach(build -> pins.put(build.tags().getFirst(), digest(UNKNOWN)));
    binds.forEach(bind -> pins.put(bind.tag(), digest(UNKNOWN)));
    return pinned();
  }

  /// The request that [#published] would give, as far as that is known without building.
  DeployStackRequest.Builder asTheyWouldBe() throws IOException {
    var reusable = isForced() ? List.<BuildSpec>of() : targetedBuilds();
    var stored = publisher.current(reusable);
    for (var build : isForced() ? builds : reusable) {
      var current = stored.get(build);
      pins.put(build.tags().getFirst(), current == null ? unbuilt(build) : current);
    }
    for (var bind : binds) {
      pins.put(bind.tag(), digest(publisher.digest(bind)));
    }
    return pinned();
  }

  /// A new build will be for the platforms of the image that runs.
  private StoredImage unbuilt(BuildSpec build) throws IOException {
    var users =
        deployed().stream()
            .filter(spec -> image(spec).equals(build.tags().getFirst()))
            .map(ServiceSpec::getName)
            .toList();
    return StackLookup.services(client, request.getName()).stream()
        .map(Service::getSpec)
        .filter(spec -> users.contains(spec.getName()))
        .map(spec -> spec.getTaskTemplate().getPlacement().getPlatformsList())
        .map(platforms -> digest(UNKNOWN).toBuilder().addAllPlatforms(platforms).build())
        .findFirst()
        .orElse(digest(UNKNOWN));
  }

  /// Builds and pushes what the cluster lacks, and returns the request.
  DeployStackRequest.Builder published() throws IOException {
    // First, because a shipment that is too large is refused quickly.
    for (var bind : binds) {
      pins.put(bind.tag(), publisher.ship(bind));
    }
    var built = publisher.buildAll(targetedBuilds(), isForced());
    for (var i = 0; i < builds.size(); i++) {
      pins.put(builds.get(i).tags().getFirst(), built.get(i));
    }
    for (var spec : deployed()) {
      var image = Objects.requireNonNullElse(pinOf(spec), digest(""));
      var placement = spec.getTaskTemplate().getPlacement();
      if (image.getPlatformsCount() + placement.getPlatformsCount() > 0) {
        nodes()
            .mismatch(spec.getName(), placement, image.getPlatformsList())
            .ifPresent(context::warn);
      }
    }
    return pinned();
  }

  private List<BuildSpec> targetedBuilds() throws IOException {
    var targeted = new ArrayList<BuildSpec>();
    for (var build : builds) {
      targeted.add(targeted(build));
    }
    return targeted;
  }

  /// Services that are not deployed now count too, so that the image is the same with `--service`.
  private BuildSpec targeted(BuildSpec build) throws IOException {
    var users =
        request.getContent().getServicesList().stream()
            .map(service -> service.getSpec().getTaskTemplate())
            .filter(task -> TaskImages.of(task).contains(build.tags().getFirst()))
            .map(TaskSpec::getPlacement);
    return nodes().target(build, users.toList());
  }

  private NodePlatforms nodes() throws IOException {
    return new NodePlatforms(listNodes());
  }

  private List<Node> listNodes() throws IOException {
    if (nodes == null) {
      nodes = client.list("/nodes", Node.getDefaultInstance());
    }
    return nodes;
  }

  private boolean isForced() {
    return arguments.is("build");
  }

  private static StoredImage digest(String digest) {
    return StoredImage.newBuilder().setDigest(digest).build();
  }

  private DeployStackRequest.Builder pinned() {
    var pinned = request.toBuilder();
    for (var service : pinned.getContentBuilder().getServicesBuilderList()) {
      var task = service.getSpecBuilder().getTaskTemplateBuilder();
      var container = task.getContainerSpecBuilder();
      var wanted = service.getSpec();
      pin(task, pinOf(wanted));
      kept.stamp(wanted, service.getSpecBuilder());
      for (var mount : container.getMountsBuilderList()) {
        if (mount.getType() == MountType.MOUNT_TYPE_IMAGE) {
          mount.setSource(pinned(mount.getSource()));
        } else if (!mount.getVolumeOptions().getSeedImage().isEmpty()) {
          mount
              .getVolumeOptionsBuilder()
              .setSeedImage(pinned(mount.getVolumeOptions().getSeedImage()));
        }
      }
    }
    logins.forEach((host, login) -> {
      if (!login.isEmpty()) {
        pinned.putRegistryAuths(host, RegistryLoginStore.auth(login));
      }
    });
    return pinned;
  }

  /// A service that is never pulled doesn't take the digest that a registry gave for another one.
  private @Nullable StoredImage pinOf(ServiceSpec spec) {
    var shared = PullPolicy.isNever(spec.getTaskTemplate()) ? null : pins.get(image(spec));
    return servicePins.getOrDefault(spec.getName(), shared);
  }

  /// Gives a task an image's digest, and its platforms unless the task names some.
  static void pin(TaskSpec.Builder task, @Nullable StoredImage image) {
    if (image != null
        && image.getPlatformsCount() > 0
        && task.getPlacement().getPlatformsCount() == 0) {
      task.getPlacementBuilder().addAllPlatforms(image.getPlatformsList());
    }
    task.getContainerSpecBuilder().setImage(pinned(task.getContainerSpec().getImage(), image));
  }

  private String pinned(String name) {
    return pinned(name, pins.get(name));
  }

  private static String pinned(String name, @Nullable StoredImage image) {
    return image == null || image.getDigest().isEmpty()
        ? name
        : ImageName.parse(name).withDigest(image.getDigest()).familiar();
  }
}
