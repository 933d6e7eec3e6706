package dev.skein.host.net;

import dev.skein.host.file.FileTree;
import dev.skein.host.process.KernelText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;

/// Makes a host forward IPv6 for its tasks, in the way of [IpForwarding]. Thread-safe.
///
/// The kernel forwards by the setting of `all`, but copies it to each link, where it means "this is
/// a router": the link then ignores router advertisements and loses their routes. So the links get
/// their former values back, and accept advertisements regardless in the meantime.
public final class Ipv6Forwarding {

  private static final Path LINKS = Path.of("/proc/sys/net/ipv6/conf");
  private static final Path SETTING = LINKS.resolve("all/forwarding");
  private static final String OFF = "0";
  private static final String OURS = "2";
  private static final String NAME = "skein_forward";
  private static final int NFPROTO_IPV6 = 10;
  private static final String NO_GUARD =
      "add table ip6 %1$s\ndelete table ip6 %1$s\n".formatted(NAME);

  /// With `br_netfilter` the frames within a bridge pass this hook too. Only a set can compare the
  /// two links.
  private static final String GUARD =
      """
      table ip6 %1$s {
        set within { type iface_index . iface_index; size 4096; flags dynamic,timeout; timeout 1h; }
        chain forward {
          type filter hook forward priority 0; policy accept;
          iifname "%2$s*" accept
          oifname "%2$s*" accept
          meta iifkind "bridge" update @within { iif . iif } iif . oif @within accept
          drop
        }
      }
      """
          .formatted(NAME, Firewall.TASKS);

  private Ipv6Forwarding() {}

  /// Whether a link of the host has an IPv6 address that reaches beyond that link.
  public static boolean isUseful(Namespace host) throws IOException {
    // The columns are the address, the link's number, the prefix length, the scope and the flags.
    return host.call(() -> KernelText.contents("/proc/thread-self/net/if_inet6"))
        .lines()
        .anyMatch(line -> line.matches("(\\w+ ){3}00 .*"));
  }

  /// Empty on a kernel without IPv6.
  static String setting(Namespace host) throws IOException {
    return host.call(() -> read(SETTING));
  }

  /// Turns forwarding on; cheap if it is.
  public static synchronized void require(Namespace host) throws IOException {
    if (setting(host).equals(OFF)) {
      host.nft(NO_GUARD + GUARD);
      set(host, OURS);
    }
  }

  /// Restores the table, or removes it if somebody wants a router now.
  public static synchronized void repair(Namespace host) throws IOException {
    var ours = setting(host).equals(OURS);
    if (ours != isGuarded(host)) {
      host.nft(ours ? NO_GUARD + GUARD : NO_GUARD);
    }
  }

  /// Undoes [#require]. Call it when the host has no link to a task.
  public static synchronized void release(Namespace host) throws IOException {
    if (setting(host).equals(OURS)) {
      set(host, OFF);
    }
    repair(host);
  }

  private static boolean isGuarded(Namespace host) throws IOException {
    try (var kernel = new Nftables(host)) {
      return !kernel.rules(NFPROTO_IPV6, NAME).isEmpty();
    }
  }

  private static void set(Namespace host, String value) throws IOException {
    host.call(() -> {
      var former = new LinkedHashMap<Path, String>();
      try {
        for (var link : FileTree.list(LINKS)) {
          if (!link.endsWith("all")) {
            keepRole(link, former);
          }
        }
        write(SETTING, value);
      } finally {
        for (var entry : former.entrySet()) {
          write(entry.getKey(), entry.getValue());
        }
      }
      return former;
    });
  }

  /// Notes a link's settings in the order in which they are restored.
  private static void keepRole(Path link, Map<Path, String> former) throws IOException {
    var forwarding = link.resolve("forwarding");
    var advertisements = link.resolve("accept_ra");
    former.put(forwarding, read(forwarding));
    if (read(forwarding).equals(OFF) && read(advertisements).equals("1")) {
      former.put(advertisements, "1");
      write(advertisements, "2");
    }
  }

  private static String read(Path setting) throws IOException {
    return KernelText.contents(setting.toString()).strip();
  }

  private static void write(Path setting, String value) throws IOException {
    try {
      if (!read(setting).equals(value)) {
        Files.writeString(setting, value);
      }
    } catch (NoSuchFileException e) {
      // The link has gone.
    }
  }
}
