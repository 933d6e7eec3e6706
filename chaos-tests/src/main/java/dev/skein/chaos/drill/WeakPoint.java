package dev.skein.chaos.drill;

import com.google.gson.JsonElement;
import dev.skein.chaos.experiment.FaultCost.Fix;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.Json;
import java.io.IOException;
import java.util.List;

/// A single point of failure of a stack, as the managers report it.
///
/// @param kind such as `one-replica`
/// @param service empty for a weak point of the cluster
/// @param compose the lines that remove it, each `PATH: VALUE`
/// @param advice a caveat on those lines, or what to do in their place
/// @param condition what must be true for the fix to be safe; empty if it always is
public record WeakPoint(
    String kind,
    String service,
    String text,
    List<String> compose,
    String advice,
    String condition) {

  /// The stack's weak points now, the most serious first.
  public static List<WeakPoint> of(ChaosCluster cluster, String stack) throws IOException {
    var target = RequestTarget.of("/skein/v1/stacks", stack).path("/weak-points").toString();
    return cluster.list(target).asList().stream().map(WeakPoint::of).toList();
  }

  static WeakPoint of(JsonElement json) {
    return new WeakPoint(
        Json.text(json, "Kind"),
        Json.text(json, "Service"),
        Json.text(json, "Text"),
        Json.texts(json, "Compose"),
        Json.text(json, "Advice"),
        Json.text(json, "Condition"));
  }

  /// The same weak point with a further condition, which may be empty.
  WeakPoint provided(String further) {
    return new WeakPoint(kind, service, text, compose, advice, (further + " " + condition).strip());
  }

  Fix fix() {
    return new Fix(service, compose, condition);
  }
}
