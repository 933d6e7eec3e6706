package dev.skein.cli.command.stack;

import static dev.skein.cli.command.stack.DigestKeepPolicy.image;

import dev.skein.model.image.FailedLookup;
import dev.skein.model.image.ImageName;
import dev.skein.model.image.PullPolicy;
import dev.skein.model.service.RuntimeKind;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.model.volume.DataMount;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StoredImage;
import dev.skein.proto.v1.VolumeClaim;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Chooses the digests of a deployment's services, for the command and for pasted files alike.
final class ServiceDigests {
  /// Looks up images in the cluster, and then in their registries.
  interface Lookups {
    TagLookups of(Collection<String> names) throws IOException;
  }

  /// Lists the volume claims of all nodes.
  interface Claims {
    List<VolumeClaim> all() throws IOException;
  }

  private final DigestKeepPolicy policy;
  private final Predicate<String> isStored;
  private final Claims claims;
  private final Map<String, StoredImage> pins = new HashMap<>();
  private final List<MovedTagCheck.Kept> unchecked = new ArrayList<>();
  private final Set<String> warnings = new LinkedHashSet<>();
  private final List<String> refusals = new ArrayList<>();

  /// @param isStored whether the cluster has an image of this name
  ServiceDigests(DigestKeepPolicy policy, Predicate<String> isStored, Claims claims) {
    this.policy = policy;
    this.isStored = isStored;
    this.claims = claims;
  }

  /// Whether a service has an image that can be looked up. The leader rejects an invalid name.
  static boolean hasImage(ServiceSpec spec) {
    return RuntimeKind.of(spec.getTaskTemplate()).hasImage() && ImageName.isValid(image(spec));
  }

  /// Chooses the digests of services that [#hasImage]. A cluster image is always looked up.
  void choose(List<ServiceSpec> services, Lookups lookups) throws IOException {
    var open = new ArrayList<ServiceSpec>();
    for (var spec : services) {
      if (isStored.test(image(spec))) {
        open.add(spec);
      } else if (!PullPolicy.isNever(spec.getTaskTemplate())) {
        var source = policy.source(spec);
        if (source == null) {
          open.add(spec);
        } else {
          var pin = pinOf(source);
          pins.put(spec.getName(), pin);
          unchecked.add(new MovedTagCheck.Kept(spec.getName(), image(spec), pin.getDigest()));
        }
      }
    }
    var results = lookups.of(new TreeSet<>(open.stream().map(DigestKeepPolicy::image).toList()));
    for (var spec : open) {
      var found = results.found().get(image(spec));
      if (found == null) {
        keep(spec, Objects.requireNonNull(results.failed().get(image(spec))));
      } else {
        follow(spec, found);
      }
    }
  }

  private void keep(ServiceSpec spec, FailedLookup failure) {
    var source = policy.pinnedToTag(spec);
    if (source == null) {
      warnings.add(failure.warning());
    } else if (policy.mustPull(spec)) {
      refusals.add(
          ("service %s must check %s for a new image, but the lookup failed: %s. To keep the"
                  + " running image, deploy with --pull missing, or set pull_policy: missing")
              .formatted(spec.getName(), failure.image(), failure.reason()));
    } else {
      pins.put(spec.getName(), pinOf(source));
      warnings.add(failure.keeps(spec.getName(), image(source)));
    }
  }

  private void follow(ServiceSpec spec, StoredImage found) throws IOException {
    pins.put(spec.getName(), found);
    var running = policy.pinnedToTag(spec);
    if (running == null
        || !running.getName().equals(spec.getName())
        || !policy.followsByDefault(spec)
        || isStored.test(image(spec))) {
      return;
    }
    var present = pinOf(running);
    if (present.getDigest().equals(found.getDigest())) {
      pins.put(spec.getName(), present);
      return;
    }
    var data = data(running);
    if (data != null) {
      refusals.add(
          ("the tag %s has moved from %.19s to %.19s, and service %s has data in its %s, which"
                  + " the new image may convert or fail to read. To take the new image, set"
                  + " pull_policy: always, or deploy with --pull always. To keep the running"
                  + " image, set pull_policy: missing, or deploy with --pull missing")
              .formatted(
                  image(spec), present.getDigest(), found.getDigest(), spec.getName(), data));
    }
  }

  /// Where a service has data; null if it has none. Only a claim shows an image's own `VOLUME`.
  private @Nullable String data(ServiceSpec running) throws IOException {
    var written = DataMount.written(running.getTaskTemplate());
    if (!written.isEmpty()) {
      return written.getFirst().describe();
    }
    var hasAnonymous =
        claims.all().stream()
            .filter(claim -> claim.getService().equals(running.getName()))
            .anyMatch(claim -> AnonymousVolumes.isName(claim.getVolume()));
    return hasAnonymous ? "anonymous volume" : null;
  }

  /// The digest and the platforms with which a service runs.
  private static StoredImage pinOf(ServiceSpec running) {
    return StoredImage.newBuilder()
        .setDigest(ImageName.parse(image(running)).digest())
        .addAllPlatforms(running.getTaskTemplate().getPlacement().getPlatformsList())
        .build();
  }

  /// The digests by the names of their services. Other services get their image as it is written.
  Map<String, StoredImage> pins() {
    return pins;
  }

  /// The services that keep their digests without a lookup.
  List<MovedTagCheck.Kept> unchecked() {
    return unchecked;
  }

  Collection<String> warnings() {
    return warnings;
  }

  /// Why the deployment must not begin; empty if it may.
  List<String> refusals() {
    return refusals;
  }
}
