package dev.skein.chaos.history;

/// An object's content.
///
/// @param stamp positive, and unique to one write of the history, which it identifies
/// @param replicas written together with the stamp
public record ObjectContent(long stamp, long replicas) {
  public ObjectContent {
    if (stamp <= 0) {
      throw new IllegalArgumentException("a stamp is positive, not " + stamp);
    }
  }
}
