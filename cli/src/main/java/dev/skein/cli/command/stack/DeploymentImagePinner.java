package dev.skein.cli.command.stack;

import static dev.skein.cli.command.stack.DigestKeepPolicy.image;

import com.google.gson.JsonObject;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RegistryLoginStore;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.image.BindImage;
import dev.skein.cli.image.BuildSpec;
import dev.skein.cli.image.ClusterImageLookup;
import dev.skein.cli.image.ImagePublisher;
import dev.skein.cli.image.NodePlatforms;
import dev.skein.model.image.ImageName;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.task.TaskImages;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.Distribution;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackService;
import dev.skein.proto.v1.StoredImage;
import dev.skein.proto.v1.TaskSpec;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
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

  private static final int LOOKUPS_AT_ONCE = 8;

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

  /// The digests that services keep, by their names.
  private final Map<String, StoredImage> keptPins = new HashMap<>();

  private final Map<String, Duration> periods;
  private DigestKeepPolicy kept;
  private @Nullable NodePlatforms nodes;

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
    this.kept = new DigestKeepPolicy(List.of(), periods, context.now());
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

  /// Looks up the images that the project does not build. An image that can't be looked up keeps
  /// its tag, with a warning.
  void resolve() throws IOException {
    var names = new TreeSet<String>();
    for (var spec : deployed()) {
      var task = spec.getTaskTemplate();
      // The leader says what is wrong with a name.
      if (RuntimeKind.of(task).hasImage()
          && ImageName.isValid(task.getContainerSpec().getImage())) {
        names.add(task.getContainerSpec().getImage());
      }
    }
    builds.forEach(build -> names.remove(build.tags().getFirst()));
    if (arguments.is("with-registry-auth")) {
      var store = new RegistryLoginStore(context.environment());
      for (var host :
          names.stream().map(name -> ImageName.parse(name).host()).distinct().toList()) {
        logins.put(host, store.get(host));
      }
    }
    var when = arguments.text("resolve-image", arguments.text("pull", "policy"));
    if (when.equals("never")) {
      names.clear();
    } else if (!names.isEmpty()) {
      keep(names, when);
    }
    lookUp(names);
    context.err().flush();
  }

  /// Leaves only the names that some service has to look up. A tag of the cluster's own is always
  /// looked up, which needs no registry.
  private void keep(Set<String> names, String when) throws IOException {
    var running =
        StackLookup.services(client, request.getName()).stream().map(Service::getSpec).toList();
    kept = new DigestKeepPolicy(running, periods, context.now());
    if (when.equals("always") || running.isEmpty()) {
      return;
    }
    var rule =
        when.equals("policy") ? kept : new DigestKeepPolicy(running, Map.of(), context.now());
    var stored = ClusterImageLookup.find(client, names, List.of());
    var pushed =
        stored.getImagesList().stream()
            .flatMap(each -> each.getTagsList().stream())
            .map(ImageName::parse)
            .toList();
    var needed = new HashSet<String>();
    for (var spec : deployed()) {
      var isPulled = names.contains(image(spec)) && !pushed.contains(ImageName.parse(image(spec)));
      var source = isPulled ? rule.source(spec) : null;
      if (source == null) {
        needed.add(image(spec));
      } else {
        keptPins.put(spec.getName(), pinOf(source));
      }
    }
    names.retainAll(needed);
  }

  /// Starts to look up the tags whose digests [#resolve] has kept.
  MovedTagCheck checkKeptTags() {
    var all = new ArrayList<MovedTagCheck.Kept>();
    for (var spec : deployed()) {
      var pin = keptPins.get(spec.getName());
      if (pin != null) {
        all.add(new MovedTagCheck.Kept(spec.getName(), image(spec), pin.getDigest()));
      }
    }
    return new MovedTagCheck(
        all,
        tag -> {
          var own = context.client();
          return () -> lookUp(own, tag).getDigest();
        });
  }

  /// The digest and the platforms with which a service runs.
  static StoredImage pinOf(ServiceSpec running) {
    return digest(ImageName.parse(image(running)).digest()).toBuilder()
        .addAllPlatforms(running.getTaskTemplate().getPlacement().getPlatformsList())
        .build();
  }

  private void lookUp(Set<String> names) throws IOException {
    var threads =
        Executors.newFixedThreadPool(LOOKUPS_AT_ONCE, Thread.ofPlatform().daemon().factory());
    try {
      var answers = new LinkedHashMap<String, Future<StoredImage>>();
      for (var name : names) {
        var own = context.client();
        answers.put(name, threads.submit(() -> lookUp(own, name)));
      }
      for (var answer : answers.entrySet()) {
        await(answer.getKey(), answer.getValue());
      }
    } finally {
      threads.shutdownNow();
    }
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

  private void await(String name, Future<StoredImage> answer) throws IOException {
    try {
      pins.put(name, answer.get());
    } catch (ExecutionException e) {
      if (!(e.getCause() instanceof ApiException refusal)) {
        throw e.getCause() instanceof IOException cause ? cause : new IOException(e.getCause());
      }
      // The request that follows tells if this node is in no swarm.
      if (refusal.status() != 503) {
        context.warn(
            "the digest of %s could not be looked up: %s".formatted(name, refusal.getMessage()));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException();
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
    for (var build : builds) {
      var current = isForced() ? null : publisher.current(targeted(build));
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
    var targeted = new ArrayList<BuildSpec>();
    for (var build : builds) {
      targeted.add(targeted(build));
    }
    var built = publisher.buildAll(targeted, isForced());
    for (var i = 0; i < builds.size(); i++) {
      pins.put(builds.get(i).tags().getFirst(), built.get(i));
    }
    for (var spec : deployed()) {
      var image = keptPins.getOrDefault(spec.getName(), pins.getOrDefault(image(spec), digest("")));
      var placement = spec.getTaskTemplate().getPlacement();
      if (image.getPlatformsCount() + placement.getPlatformsCount() > 0) {
        nodes()
            .mismatch(spec.getName(), placement, image.getPlatformsList())
            .ifPresent(context::warn);
      }
    }
    return pinned();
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
    if (nodes == null) {
      nodes = new NodePlatforms(client.list("/nodes", Node.getDefaultInstance()));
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
      var own = keptPins.getOrDefault(wanted.getName(), pins.get(container.getImage()));
      pin(task, own);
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
