package dev.skein.manager.route.state;

/// Why a route does not answer. The texts are whole sentences.
///
/// @param isStarting whether an ordinary start can still explain it, so that it is no problem yet
public record RouteFault(String cause, String repair, boolean isStarting) {
  /// The cause, followed by the repair.
  public String text() {
    return cause + (isStarting ? " It may still be starting. " : " ") + repair;
  }
}
