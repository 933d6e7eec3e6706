package dev.skein.chaos.drill;

import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.FailureException;
import java.io.IOException;
import java.util.List;

/// A single point of failure of a stack, as the managers report it.
///
/// @param kind such as `one-replica`
/// @param service empty for a weak point of the cluster
/// @param compose the lines that remove it, each `PATH: VALUE`
/// @param advice a caveat on those lines, or what to do in their place
public record WeakPoint(
    String kind, String service, String text, List<String> compose, String advice) {

  /// The stack's weak points now, the most serious first.
  public static List<WeakPoint> of(ChaosCluster cluster, String stack) throws IOException {
    var target = RequestTarget.of("/skein/v1/stacks", stack).path("/weak-points").toString();
    return FailureException.ifUnknownRoute(
            "This daemon is too old for `skein chaos drill`: upgrade the cluster.",
            () -> cluster.list(target))
        .asList()
        .stream()
        .map(
            json ->
                new WeakPoint(
                    Json.text(json, "Kind"),
                    Json.text(json, "Service"),
                    Json.text(json, "Text"),
                    Json.texts(json, "Compose"),
                    Json.text(json, "Advice")))
        .toList();
  }
}
