package dev.skein.cli.image;

import com.google.gson.JsonPrimitive;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.host.oci.PackedImage;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.StoredImage;
import dev.skein.proto.v1.StoredImageList;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.Executors;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Builds and ships a project's images, and shows the progress. It is silent about those that the
/// cluster has already. Not thread-safe.
public final class ImagePublisher {
  private static final int BUILDS_AT_ONCE = 2;

  /// BuildKit's and Buildah's warnings. Both may label the result as was asked all the same.
  private static final Pattern FOREIGN_BASE =
      Pattern.compile("was pulled with platform|does not match the expected platform");

  private final CommandContext context;
  private final BuildProgress activity;
  private final ImageUploader uploads;
  private final UserCache cache;

  /// A build that has to run.
  ///
  /// @param members the equal builds that get the result
  /// @param bases the builds that it starts from, in their order, if the project has several
  ///   platforms. They run again for each, because a builder keeps one platform under a tag.
  private record Job(List<BuildSpec> members, List<BuildSpec> bases, String inputs) {
    /// The builder gets all names, because other builds may start from any of them.
    BuildSpec build() {
      var tags = members.stream().flatMap(member -> member.tags().stream()).distinct().toList();
      return members.getFirst().withTags(tags);
    }
  }

  /// What makes two builds equal. A build's own names are not among its bases, so these may differ.
  private record Recipe(BuildSpec unnamed, Set<String> bases) {}

  public ImagePublisher(CommandContext context, EngineClient client, boolean quiet) {
    this.context = context;
    activity = new BuildProgress(context, quiet);
    uploads = new ImageUploader(client, activity, context::nanoTime, true);
    cache = new UserCache(context.environment(), context.now());
  }

  /// Builds and pushes the images that the cluster lacks for their inputs: two at a time, and each
  /// after those that it starts from. Builds that differ only in their names run once.
  ///
  /// @return the images in the order of `builds`
  public List<StoredImage> buildAll(List<BuildSpec> builds, boolean force) throws IOException {
    var images = new HashMap<BuildSpec, StoredImage>();
    var waiting = new LinkedHashSet<>(builds);
    var isMixed =
        builds.stream().flatMap(build -> build.platforms().stream()).distinct().count() > 1;
    while (!waiting.isEmpty()) {
      var jobs = new ArrayList<Job>();
      for (var group : groupEqual(next(waiting))) {
        group.forEach(waiting::remove);
        var first = group.getFirst();
        var inputs = inputs(first);
        var made =
            force || first.always() ? Map.<BuildSpec, StoredImage>of() : reusedByAny(inputs, group);
        if (made.isEmpty()) {
          jobs.add(new Job(group, isMixed ? bases(first, builds) : List.of(), inputs));
        }
        images.putAll(made);
      }
      if (!jobs.isEmpty()) {
        images.putAll(run(jobs));
      }
    }
    return builds.stream().map(images::get).toList();
  }

  private static Collection<List<BuildSpec>> groupEqual(List<BuildSpec> builds) throws IOException {
    var groups = new LinkedHashMap<Recipe, List<BuildSpec>>();
    for (var build : builds) {
      var recipe = new Recipe(build.withTags(List.of()), new BuildInputs(build).bases());
      groups.computeIfAbsent(recipe, _ -> new ArrayList<>()).add(build);
    }
    return groups.values();
  }

  /// Gives each of some equal builds the cluster's image from these inputs. A build keeps its own
  /// image if it has one, so that its service isn't updated. Empty if none of them has an image.
  private Map<BuildSpec, StoredImage> reusedByAny(String inputs, List<BuildSpec> group)
      throws IOException {
    var images = new LinkedHashMap<BuildSpec, StoredImage>();
    for (var build : group) {
      var image = reused(inputs, new BuildInputs(build).tags());
      if (image != null) {
        images.put(build, image);
      }
    }
    if (!images.isEmpty()) {
      share(images.firstEntry().getValue(), inputs, group, images);
    }
    return images;
  }

  /// Gives an image the names of the builds that `images` lacks, and adds these.
  private void share(
      StoredImage image, String inputs, List<BuildSpec> group, Map<BuildSpec, StoredImage> images)
      throws IOException {
    for (var build : group) {
      if (!images.containsKey(build)) {
        var tags = new BuildInputs(build).tags();
        images.put(build, uploads.commit(image.getDigest(), tags, inputs));
      }
    }
  }

  /// The builds that need no other one's image and share no tag, or else the first.
  private static List<BuildSpec> next(Set<BuildSpec> waiting) throws IOException {
    var unbuilt = waiting.stream().flatMap(each -> new BuildInputs(each).tags().stream()).toList();
    var ready = new ArrayList<BuildSpec>();
    var taken = new ArrayList<String>();
    for (var build : waiting) {
      var inputs = new BuildInputs(build);
      if (Collections.disjoint(inputs.bases(), unbuilt)
          && Collections.disjoint(inputs.tags(), taken)) {
        ready.add(build);
        taken.addAll(inputs.tags());
      }
    }
    return ready.isEmpty() ? List.of(waiting.iterator().next()) : ready;
  }

  private static List<BuildSpec> bases(BuildSpec build, List<BuildSpec> project)
      throws IOException {
    var names = new BuildInputs(build).bases();
    var others = project.stream().filter(other -> !other.equals(build)).toList();
    var bases = new LinkedHashSet<BuildSpec>();
    for (var other : others) {
      if (!Collections.disjoint(new BuildInputs(other).tags(), names)) {
        bases.addAll(bases(other, others));
        bases.add(other);
      }
    }
    return List.copyOf(bases);
  }

  private String inputs(BuildSpec build) throws IOException {
    var inputs = new BuildInputs(build);
    var bases = uploads.find(inputs.bases(), List.of()).getImagesList();
    return inputs.digest(build.platforms(), bases, cache);
  }

  private static List<String> claims(String inputs, List<String> tags) {
    return inputs.isEmpty()
        ? List.of()
        : List.of(inputs, ImageName.parse(tags.getFirst()).confining(inputs));
  }

  /// An image from these inputs that a node can deliver: the one with the first tag, or the newest.
  private static @Nullable StoredImage madeFrom(
      StoredImageList found, String inputs, List<String> tags) {
    var claims = claims(inputs, tags);
    return found.getImagesList().stream()
        .filter(image -> !Collections.disjoint(image.getBuildInputsList(), claims))
        .filter(image -> image.getHoldersCount() > 0)
        .max(
            Comparator.comparing(
                    (StoredImage image) -> image.getTagsList().contains(tags.getFirst()))
                .thenComparingLong(image -> image.getCreatedAt().getSeconds()))
        .orElse(null);
  }

  /// Gives the tags to the cluster's image from these inputs; null if there is none. With
  /// retention, tags that exist are committed again, so that they stay until the deployment begins.
  private @Nullable StoredImage reused(String inputs, List<String> tags) throws IOException {
    var found = uploads.find(tags, claims(inputs, tags));
    var image = madeFrom(found, inputs, tags);
    return image == null || (image.getTagsList().containsAll(tags) && !found.hasImageRetention())
        ? image
        : uploads.commit(image.getDigest(), tags, inputs);
  }

  /// The first failure ends the other builds.
  private Map<BuildSpec, StoredImage> run(List<Job> jobs) throws IOException {
    // Jobs that change the platform of a base take turns.
    var atOnce = jobs.stream().allMatch(job -> job.bases.isEmpty()) ? BUILDS_AT_ONCE : 1;
    try (var threads = Executors.newFixedThreadPool(atOnce);
        var workspace = new CommandWorkspace()) {
      var builder = ImageBuilder.find(context.environment(), workspace, cache.scratch(), _ -> true);
      var results = new ExecutorCompletionService<Map<BuildSpec, StoredImage>>(threads);
      for (var job : jobs) {
        var _ = results.submit(() -> run(job, builder));
      }
      var images = new HashMap<BuildSpec, StoredImage>();
      for (var _ : jobs) {
        images.putAll(results.take().get());
      }
      return images;
    } catch (ImageBuilder.Missing e) {
      throw new FailureException(
          "cannot build %s: %s. Install a builder, as with \"apt install buildah\". On a Mac, start Docker Desktop, Colima or Podman's machine"
              .formatted(jobs.getFirst().build().tags().getFirst(), e.getMessage()));
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException cause ? cause : new IOException(e.getCause());
    } catch (InterruptedException _) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted");
    } finally {
      activity.clear();
    }
  }

  private Map<BuildSpec, StoredImage> run(Job job, ImageBuilder builder) throws IOException {
    var first = job.members.getFirst();
    var tags = new BuildInputs(first).tags();
    var name = tags.getFirst();
    builder.tool().workspace().requireOpen();
    try (var export = new BuilderExport(builder, uploads, cache)) {
      var manifests = new ArrayList<PackedImage.Manifest>();
      for (var platform : first.platforms()) {
        activity.say(
            "%s: building for %s with %s".formatted(name, platform, builder.tool().name()));
        for (var base : job.bases) {
          builder.build(base, platform, true, line -> show(name, line));
        }
        manifests.add(run(job.build(), platform, builder, export));
      }
      // Files that changed during the build may or may not be in the image.
      var inputs = inputs(first).equals(job.inputs) ? job.inputs : "";
      var image = uploads.push(name, PackedImage.of(manifests).withTags(tags), inputs);
      var images = new HashMap<>(Map.of(first, image));
      share(image, inputs, job.members, images);
      for (var other : job.members.subList(1, job.members.size())) {
        activity.say("%s: same build as %s".formatted(other.tags().getFirst(), name));
      }
      return images;
    }
  }

  /// Older versions of Buildah and Podman take the layers of another platform from their caches.
  private PackedImage.Manifest run(
      BuildSpec build, String platform, ImageBuilder builder, BuilderExport export)
      throws IOException {
    var name = build.tags().getFirst();
    for (var cached = true; ; cached = false) {
      builder.build(build, platform, cached, line -> show(name, line));
      var manifest = export.image(name).manifests().getFirst();
      var built = manifest.config().json().get("architecture");
      if (new JsonPrimitive(platform.split("/", -1)[1]).equals(built)) {
        return manifest;
      }
      if (!cached) {
        throw new FailureException(
            ("cannot build %s for %s: the result is for %s. Use a base image for that platform, or"
                    + " name the platforms in build.platforms")
                .formatted(name, platform, built));
      }
    }
  }

  private void show(String name, String line) {
    if (FOREIGN_BASE.matcher(line).find()) {
      activity.warn(
          name + " may not run, because a base image has another platform: " + line.strip());
    } else {
      activity.show(name + " | " + line);
    }
  }

  /// Returns the images that [#buildAll] would reuse. Changes nothing.
  public Map<BuildSpec, StoredImage> current(List<BuildSpec> builds) throws IOException {
    var images = new HashMap<BuildSpec, StoredImage>();
    for (var group : groupEqual(builds.stream().filter(build -> !build.always()).toList())) {
      var inputs = inputs(group.getFirst());
      for (var build : group) {
        var tags = new BuildInputs(build).tags();
        var image = madeFrom(uploads.find(tags, claims(inputs, tags)), inputs, tags);
        if (image != null) {
          images.put(build, image);
        }
      }
      group.stream()
          .filter(images::containsKey)
          .findFirst()
          .map(images::get)
          .ifPresent(image -> group.forEach(build -> images.putIfAbsent(build, image)));
    }
    return images;
  }

  /// Packs and pushes a file or directory, unless the cluster has this content.
  public StoredImage ship(BindImage bind) throws IOException {
    var files = new BindImageFiles(bind);
    var tags = List.of(ImageName.parse(bind.tag()).familiar());
    var inputs = files.inputs(cache);
    var made = reused(inputs, tags);
    if (made != null) {
      return made;
    }
    files.warnings().forEach(activity::warn);
    try (var packed = files.pack(cache.scratch())) {
      var same = new BindImageFiles(bind).inputs(cache).equals(inputs);
      return uploads.push(
          bind.source().toString(),
          BindImageFiles.image(packed).withTags(tags),
          same ? inputs : "");
    } finally {
      activity.clear();
    }
  }

  /// The digest that [#ship] would give. Changes nothing.
  public String digest(BindImage bind) throws IOException {
    try (var packed = new BindImageFiles(bind).pack(cache.scratch())) {
      return BindImageFiles.image(packed).top().digest();
    }
  }
}
