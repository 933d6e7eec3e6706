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
            "How long to retain the logs of removed tasks (initially 7d)",
            GoDuration::parseWithDays),
        Flag.of(
            "log-keep-size",
            "bytes",
            "Disk space per node for retained logs (initially 1g)",
            Quantity::bytes),
        Flag.string(
            "log-forward",
            "url",
            "Forward all logs to syslog at tcp://HOST:PORT or tls://HOST:PORT; '' to disable"),
        Flag.of(
            "log-forward-ca",
            "file",
            "Root certificate (PEM) of the syslog server; '' for the system roots",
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
