package dev.skein.chaos.probe;

/// One request of a visitor. Its times are those of the monotonic clock.
///
/// @param node through which it was sent; empty for a command, and if no node was left
/// @param why what was wrong; empty if the answer was good
public record Visit(long beginNanos, long endNanos, Reply.Kind kind, String node, String why) {

  Visit withoutWait() {
    return new Visit(beginNanos, beginNanos, kind, node, why);
  }

  /// Whether the application failed to answer as expected.
  public boolean failed() {
    return kind == Reply.Kind.BAD;
  }
}
