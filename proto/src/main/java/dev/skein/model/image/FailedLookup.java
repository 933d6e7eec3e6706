package dev.skein.model.image;

/// A lookup of an image's digest that has failed. A service that runs the same tag then keeps its
/// digest.
///
/// @param image a valid name, as it was looked up
public record FailedLookup(String image, String reason) {
  /// Whether `image` has no digest, and `running` is the same tag with a digest.
  public static boolean isTagOf(String image, String running) {
    return running.contains("@")
        && ImageName.isValid(image)
        && ImageName.isValid(running)
        && ImageName.parse(running).withDigest("").equals(ImageName.parse(image));
  }

  /// Says that a service keeps the digest of its running image.
  public String keeps(String service, String running) {
    return "the digest of %s could not be looked up, so service %s keeps %.19s: %s"
        .formatted(image, service, ImageName.parse(running).digest(), reason);
  }

  /// Says that the name is stored as it is.
  public String warning() {
    var risk = image.contains("@") ? "" : ", so nodes may run different versions of it";
    return "the digest of %s could not be looked up%s: %s".formatted(image, risk, reason);
  }
}
