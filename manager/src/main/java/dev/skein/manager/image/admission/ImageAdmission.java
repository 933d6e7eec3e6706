package dev.skein.manager.image.admission;

import static dev.skein.manager.rpc.Rejection.invalid;

import dev.skein.common.time.Times;
import dev.skein.manager.image.state.ImageLimits;
import dev.skein.manager.image.state.ImageReferences;
import dev.skein.manager.mutation.AdmissionResult;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.HolderState;
import dev.skein.proto.v1.HoldingReport;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.ImageRef;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.ClusterState;
import dev.skein.state.ImageTags;
import dev.skein.state.Kinds;
import dev.skein.state.Owners;
import dev.skein.state.StateLimits;
import dev.skein.state.StoredImages;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The changes to the cluster's images that users and holders ask for.
public final class ImageAdmission {
  private static final int REPOSITORIES_MAX = 100;
  private static final int BUILD_INPUTS_KEPT = 8;
  private static final int TEXT_CHARACTERS_MAX = 256;

  private ImageAdmission() {}

  /// Records an image and moves its tags to it. Changes nothing if the state already matches,
  /// except that a deployment's tags become the newest.
  ///
  /// @param asked without blobs, only its tags, their origin and its build inputs count
  /// @param nodeId the node that has its blobs
  public record Commit(Image asked, String nodeId, Instant now) implements Mutation.ForDeployers {
    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var before = state.objects(Kinds.IMAGE).get(asked.getId());
      var tags = tags(asked.getTagsList());
      var image =
          tagged(state, (before == null ? fresh(state) : before.toBuilder()).build(), tags)
              .clearUnusedSince();
      addRepositories(image);
      addBuildInputs(image);
      if (asked.getBlobsCount() > 0) {
        setHolder(image, nodeId, "", now);
      }
      requireRoom(state, before, image.build());
      var changes = new ArrayList<Change>();
      var hasTag = ImageTags.hasAnyOf(tags);
      for (var other : state.objects(Kinds.IMAGE).values()) {
        if (!other.getId().equals(asked.getId()) && hasTag.test(other)) {
          changes.add(untagged(other, tags));
        }
      }
      if (before == null) {
        changes.add(ChangeSets.create(Kinds.IMAGE, image.build()));
      } else if (!before.equals(image.build())) {
        changes.add(ChangeSets.update(Kinds.IMAGE, image.build()));
      }
      return new AdmissionResult(asked.getId(), changes, List.of());
    }

    /// A user's push makes a tag permanent, and no deployment undoes that, even if it moves the
    /// tag.
    private Image.Builder tagged(ClusterState state, Image image, Set<String> tags) {
      var deployed = new LinkedHashSet<String>();
      var push = 1L;
      if (asked.getForDeployment()) {
        deployed.addAll(tags);
        for (var other : state.objects(Kinds.IMAGE).values()) {
          other.getTagsList().forEach(deployed::remove);
          for (var group : other.getDeploymentTagsList()) {
            push = Math.max(push, Collections.max(group.getPushesList()) + 1);
          }
        }
      }
      var permanent = new LinkedHashSet<>(image.getTagsList());
      tags.stream().filter(tag -> !deployed.contains(tag)).forEach(permanent::add);
      var tagged = ImageTags.without(image, tags).clearTags().addAllTags(permanent);
      for (var tag : deployed) {
        ImageTags.add(tagged, tag, push);
      }
      if (!deployed.isEmpty()) {
        tagged.addAwaitedPushesBuilder().setPush(push).setSince(Times.timestamp(now));
      }
      return tagged;
    }

    private static void requireRoom(ClusterState state, @Nullable Image before, Image image)
        throws Rejection {
      var limit = ImageLimits.tags(image);
      var count = ImageTags.count(image);
      if (count > limit && (before == null || count > ImageTags.count(before))) {
        throw Rejection.exhausted(
            "the image %s can have %d tags: %s",
            StoredImages.name(image), limit, ImageLimits.fewerTags(state, image));
      }
    }

    private Image.Builder fresh(ClusterState state) throws Rejection {
      if (asked.getBlobsCount() == 0) {
        throw Rejection.notFound("No such image: %s", asked.getId());
      }
      if (state.objects(Kinds.IMAGE).size() >= StateLimits.IMAGES) {
        throw Rejection.exhausted(
            "the cluster has its limit of %d images: %s",
            StateLimits.IMAGES, ImageLimits.fewerImages(state));
      }
      return asked.toBuilder()
          .clearTags()
          .clearDeploymentTags()
          .clearAwaitedPushes()
          .clearForDeployment()
          .clearRepositories()
          .clearBuildInputs()
          .clearHolders()
          .clearDiskBase()
          .clearUnusedSince();
    }

    private static void addRepositories(Image.Builder image) {
      var all = new LinkedHashSet<>(image.getRepositoriesList());
      all.addAll(Owners.repositories(image.build()));
      image.clearRepositories().addAllRepositories(all.stream().limit(REPOSITORIES_MAX).toList());
    }

    private void addBuildInputs(Image.Builder image) throws Rejection {
      var inputs = new LinkedHashSet<>(image.getBuildInputsList());
      for (var each : asked.getBuildInputsList()) {
        if (each.length() > TEXT_CHARACTERS_MAX) {
          throw invalid("BuildInputs is longer than %d characters", TEXT_CHARACTERS_MAX);
        }
        inputs.add(each);
      }
      while (inputs.size() > BUILD_INPUTS_KEPT) {
        inputs.removeFirst();
      }
      image.clearBuildInputs().addAllBuildInputs(inputs);
    }
  }

  /// The full forms of names with tags.
  private static Set<String> tags(List<String> names) throws Rejection {
    var tags = new LinkedHashSet<String>();
    for (var name : names) {
      if (!ImageName.isValid(name) || name.contains("@")) {
        throw invalid("invalid tag '%s': use NAME[:TAG], with the name in lower case", name);
      }
      tags.add(ImageName.parse(name).toString());
    }
    return tags;
  }

  /// The change that takes these tags from the image.
  public static Change untagged(Image image, Collection<String> tags) {
    return ChangeSets.update(Kinds.IMAGE, ImageTags.without(image, tags).build());
  }

  /// Removes a tag, and the image with its last tag. An image that is referenced by digest only
  /// loses its tags, even by force: its tasks could not start again without it.
  public record Remove(ImageRef request) implements Mutation.WithRules {
    @Override
    public AdmissionResult decide(ClusterState state) throws Rejection {
      var ref = request.getRef();
      var image = StoredImages.find(state, ref);
      if (image == null) {
        throw Rejection.notFound("No such image: %s", ref);
      }
      var users = new ImageReferences(state);
      var tag = ImageName.parse(ref).toString();
      if (ImageTags.count(image) > 1 && ImageTags.has(image, tag)) {
        requireUnused(users.of(tag));
        return AdmissionResult.of(image.getId(), untagged(image, List.of(tag)));
      }
      requireUnused(users.of(image));
      if (ImageTags.count(image) > 1 && !request.getForce()) {
        throw conflict("(must be forced): it has several tags");
      }
      var user = users.of(image.getId());
      if (user != null && ImageTags.count(image) == 0) {
        throw conflict("(cannot be forced): " + user + " names it");
      }
      return AdmissionResult.of(
          image.getId(), user == null ? removal(image) : untagged(image, ImageTags.all(image)));
    }

    private void requireUnused(@Nullable String user) throws Rejection {
      if (user != null && !request.getForce()) {
        throw conflict("(must be forced): " + user + " names it");
      }
    }

    private Rejection conflict(String why) {
      return Rejection.alreadyExists("conflict: unable to remove %s %s", request.getRef(), why);
    }
  }

  /// Removes those of the images that are unreferenced.
  public record Prune(List<String> digests) implements Mutation.WithRules {
    @Override
    public AdmissionResult decide(ClusterState state) {
      var users = new ImageReferences(state);
      var changes =
          digests.stream()
              .distinct()
              .flatMap(digest -> Stream.ofNullable(state.objects(Kinds.IMAGE).get(digest)))
              .filter(image -> users.of(image) == null)
              .map(ImageAdmission::removal);
      return new AdmissionResult("", changes.toList(), List.of());
    }
  }

  private static Change removal(Image image) {
    return ChangeSets.remove(Kinds.IMAGE, image.getId(), image.getVersion());
  }

  /// Records that a node has all blobs of an image, or lacks some. The report of a node that was
  /// not asked to hold the image counts only if the image would otherwise be lost.
  public record Report(HoldingReport report, String nodeId, Instant now)
      implements Mutation.WithRules {
    @Override
    public UserRole role() {
      return UserRole.USER_ROLE_UNSPECIFIED;
    }

    @Override
    public AdmissionResult decide(ClusterState state) {
      var image = state.objects(Kinds.IMAGE).get(report.getDigest());
      if (image == null
          || !isNews(image, nodeId, report, StoredImages.holders(state, image).isEmpty())) {
        return new AdmissionResult(report.getDigest(), List.of(), List.of());
      }
      var changed = image.toBuilder();
      setHolder(changed, nodeId, report.getError(), now);
      return AdmissionResult.of(image.getId(), ChangeSets.update(Kinds.IMAGE, changed.build()));
    }
  }

  /// @param acceptsUnasked whether a node that was not asked to hold the image may become a holder
  static boolean isNews(Image image, String nodeId, HoldingReport report, boolean acceptsUnasked) {
    var hasAll = report.getError().isEmpty();
    return switch (StoredImages.holder(image, nodeId).getState()) {
      case HOLDER_STATE_COPYING -> true;
      case HOLDER_STATE_COMPLETE -> !hasAll;
      case HOLDER_STATE_FAILED -> hasAll;
      case HOLDER_STATE_UNSPECIFIED, UNRECOGNIZED -> hasAll && acceptsUnasked;
    };
  }

  /// @param error empty if the node has all blobs
  static void setHolder(Image.Builder image, String nodeId, String error, Instant now) {
    var holder =
        image.getHoldersBuilderList().stream()
            .filter(each -> each.getNodeId().equals(nodeId))
            .findFirst()
            .orElseGet(() -> image.addHoldersBuilder().setNodeId(nodeId));
    if (!error.isEmpty()) {
      holder
          .setState(HolderState.HOLDER_STATE_FAILED)
          .setSince(Times.timestamp(now))
          .setFailures(holder.getFailures() + 1)
          .setError(error.substring(0, Math.min(error.length(), TEXT_CHARACTERS_MAX)));
    } else if (holder.getState() != HolderState.HOLDER_STATE_COMPLETE) {
      holder
          .setState(HolderState.HOLDER_STATE_COMPLETE)
          .setSince(Times.timestamp(now))
          .clearFailures()
          .clearError();
    }
  }
}
