package dev.skein.api.route.image;

import dev.skein.api.http.ApiException;
import dev.skein.model.ImageName;
import dev.skein.model.Principals;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.Tenant;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/// The blobs and registries that the caller may use through this manager. A digest is no proof of
/// having a blob, so a deployer uploads each blob that none of its images has. Thread-safe.
final class ImageRights {
  private static final int UPLOADS_KEPT = 16_384;

  private record Upload(String user, String digest) {}

  // Guarded by this. The latest last.
  private final SequencedSet<Upload> uploads = new LinkedHashSet<>();

  static boolean isAdmin() {
    return Principals.has(Principals.CURRENT.get(), UserRole.USER_ROLE_ADMIN);
  }

  static boolean mayUse(ClusterState state, Image image) {
    return isAdmin() || new Tenant(Principals.CURRENT.get(), state).mayUse(image);
  }

  /// Only a share lets a deployer make the manager call its own loopback or link.
  static void requireRegistry(ClusterState state, String host) {
    var shared = new Tenant(Principals.CURRENT.get(), state).sharedImages();
    if (!isAdmin()
        && (!ImageName.isValid(host + "/image") || ImageName.isOnNode(host))
        && shared.noneMatch(image -> image.host().equals(host))) {
      throw new ApiException(
          403,
          "permission denied: only an admin may use the registry %.100s, or share an image of it"
              .formatted(host));
    }
  }

  synchronized void uploaded(String digest) {
    if (!isAdmin()) {
      uploads.addLast(new Upload(Principals.CURRENT.get().getUser(), digest));
      if (uploads.size() > UPLOADS_KEPT) {
        uploads.removeFirst();
      }
    }
  }

  private synchronized boolean hasUploaded(String digest) {
    return uploads.contains(new Upload(Principals.CURRENT.get().getUser(), digest));
  }

  /// Tells by a digest whether the caller may put that blob into an image.
  Predicate<String> blobs(ClusterState state) {
    if (isAdmin()) {
      return _ -> true;
    }
    var tenant = new Tenant(Principals.CURRENT.get(), state);
    var usable =
        state.objects(Kinds.IMAGE).values().stream()
            .filter(tenant::mayUse)
            .flatMap(image -> image.getBlobsList().stream())
            .map(Blob::getDigest)
            .collect(Collectors.toSet());
    return digest -> usable.contains(digest) || hasUploaded(digest);
  }
}
