package dev.skein.cli.command.swarm;

import com.google.gson.JsonObject;
import dev.skein.cli.command.route.ClusterRoutingFlags;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Flag;
import dev.skein.common.text.Quantity;
import dev.skein.common.time.GoDuration;
import java.util.List;

/// The options for keeping and forwarding the tasks' logs.
final class ClusterLogFlags {
  private ClusterLogFlags() {}

  static List<Flag> all() {
    return List.of(
        Flag.of(
            "log-keep-for",
            "duration",
            "How long logs outlive their tasks; 7d at first",
            GoDuration::parseWithDays),
        Flag.of(
            "log-keep-size",
            "bytes",
            "Space for such logs on each node; 1g at first",
            Quantity::bytes),
        Flag.string(
            "log-forward",
            "url",
            "Send all logs to syslog at tcp://HOST:PORT or tls://HOST:PORT; '' to stop"),
        Flag.of(
            "log-forward-ca",
            "file",
            "Root certificate of that receiver (PEM); '' for the system's",
            ClusterRoutingFlags::readRoots));
  }

  /// Applies the options to the swarm's spec.
  static void apply(JsonObject spec, Arguments arguments) {
    if (arguments.has("log-forward")
        && !arguments.text("log-forward", "").startsWith("tls:")
        && spec.get("Logs") instanceof JsonObject logs) {
      logs.remove("ForwardCA");
    }
    arguments.copy("log-keep-for", spec, "Logs.KeepFor");
    arguments.copy("log-keep-size", spec, "Logs.KeepBytes");
    arguments.copy("log-forward", spec, "Logs.Forward");
    arguments.copy("log-forward-ca", spec, "Logs.ForwardCA");
  }
}
