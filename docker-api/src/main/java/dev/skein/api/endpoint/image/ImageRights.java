package dev.skein.api.endpoint.image;

import dev.skein.api.http.ApiException;
import dev.skein.api.operation.AccessLevel;
import dev.skein.model.access.Principals;
import dev.skein.model.image.ImageName;
import dev.skein.proto.v1.Blob;
import dev.skein.proto.v1.Image;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import dev.skein.state.Tenant;
import java.util.HashSet;
import java.util.Queue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Predicate;

/// The blobs and registries that the caller may use through this manager. A digest is no proof of
/// having a blob, so a deployer uploads each blob that none of its images has. Thread-safe.
final class ImageRights {
  private static final int UPLOADS_KEPT = 16_384;

  private record Upload(String user, String digest) {}

  private final Queue<Upload> uploads = new LinkedBlockingQueue<>();

  private static Tenant caller(ClusterState state) {
    return new Tenant(Principals.CURRENT.get(), state);
  }

  static boolean mayUse(ClusterState state, Image image) {
    return AccessLevel.ADMIN.isGranted() || caller(state).mayUse(image);
  }

  /// Only a share lets a deployer make the manager call its own loopback or link.
  static void requireRegistry(ClusterState state, String host) {
    if (!AccessLevel.ADMIN.isGranted()
        && (!ImageName.isValid(host + "/image") || ImageName.isOnNode(host))
        && caller(state).sharedImages().noneMatch(image -> image.host().equals(host))) {
      throw new ApiException(
          403,
          "permission denied: only an admin may use the registry %.100s, or share an image of it"
              .formatted(host));
    }
  }

  void uploaded(String digest) {
    if (!AccessLevel.ADMIN.isGranted()) {
      uploads.add(new Upload(Principals.CURRENT.get().getUser(), digest));
    }
    if (uploads.size() > UPLOADS_KEPT) {
      uploads.poll();
    }
  }

  /// The digests of the blobs that the caller may put into an image.
  Predicate<String> blobs(ClusterState state) {
    if (AccessLevel.ADMIN.isGranted()) {
      return _ -> true;
    }
    var tenant = caller(state);
    var usable = new HashSet<String>();
    state.objects(Kinds.IMAGE).values().stream()
        .filter(tenant::mayUse)
        .forEach(image -> image.getBlobsList().forEach(blob -> usable.add(blob.getDigest())));
    uploads.stream()
        .filter(upload -> upload.user.equals(tenant.principal().getUser()))
        .forEach(upload -> usable.add(upload.digest));
    return usable::contains;
  }

  void requireBlobs(ClusterState state, Image image) {
    if (!image.getBlobsList().stream().map(Blob::getDigest).allMatch(blobs(state))) {
      throw new ApiException(
          403, "permission denied: upload the blobs that none of your images has, then commit");
    }
  }
}
