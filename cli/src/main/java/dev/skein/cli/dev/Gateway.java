package dev.skein.cli.dev;

import dev.skein.cli.client.DevClusterFinder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/// The process on the host that serves a local cluster and outlives each of its nodes. It runs the
/// [LoopbackForwarder], the [DashboardPort] and the [LabSocket].
public final class Gateway {
  private Gateway() {}

  /// The process of a cluster's gateway.
  private static BackgroundProcess process(Path root) {
    return new BackgroundProcess(root.resolve("gateway"));
  }

  /// Starts a cluster's gateway unless it runs.
  ///
  /// @param environment the variables of the nodes, and `SKEIN_LAUNCHER`
  static void start(Path root, Map<String, String> environment) throws IOException {
    process(root)
        .start(
            List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-XX:-UsePerfData",
                "-Xms8m",
                "-Xmx256m",
                "--enable-native-access=ALL-UNNAMED",
                "--sun-misc-unsafe-memory-access=allow",
                "-cp",
                System.getProperty("java.class.path"),
                Gateway.class.getName(),
                root.toString()),
            environment);
  }

  /// Whether the cluster has a gateway, running or not.
  static boolean exists(Path root) {
    return Files.isDirectory(process(root).directory());
  }

  static void remove(Path root) throws IOException {
    process(root).remove();
  }

  /// Whether the gateway runs and has opened its first ports.
  static boolean isReady(Path root) throws IOException {
    return process(root).runs() && Files.exists(DevClusterFinder.portTable(root));
  }

  /// A row for each published port: its place on the host, its service, and its state.
  static List<String> ports(Path root) throws IOException {
    return Files.readAllLines(DevClusterFinder.portTable(root));
  }

  /// Serves the cluster in a directory for as long as it exists.
  public static void main(String[] words) throws IOException, InterruptedException {
    var root = Path.of(words[0]);
    if (Files.exists(DevClusterFinder.pagePort(root))) {
      DashboardPort.open(root);
      LabSocket.listen(root);
    }
    new LoopbackForwarder(root).serve();
  }
}
