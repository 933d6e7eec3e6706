package dev.skein.host.net;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/// All namespaces of a machine share one table for ARP and one for NDP, of 1,024 entries by
/// default. Thirty tasks that call each other fill that, and the kernel then drops packets.
public final class NeighbourTableLimits {

  private NeighbourTableLimits() {}

  /// Raises the limits to those that Docker sets, and never lowers them. Only the machine's first
  /// namespace has these settings; in others nothing happens.
  public static void enlarge(Namespace host) throws IOException {
    for (var family : List.of("ipv4", "ipv6")) {
      var settings = Path.of("/proc/sys/net", family, "neigh/default");
      host.call(() -> raise(settings.resolve("gc_thresh3"), 65_536));
      host.call(() -> raise(settings.resolve("gc_thresh2"), 49_152));
    }
  }

  private static Path raise(Path setting, int entries) throws IOException {
    return Files.isWritable(setting)
            && Long.parseLong(Files.readAllLines(setting).getFirst()) < entries
        ? Files.writeString(setting, Integer.toString(entries))
        : setting;
  }
}
