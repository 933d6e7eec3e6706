package dev.skein.host.net;

import java.io.IOException;

/// Makes a host forward IPv4 for tasks and the mesh, without making it a router for its neighbours.
/// Thread-safe.
///
/// The kernel forwards at any `ip_forward` but 0. We write 2, so the value tells every daemon of
/// the host, also after a crash, that only Skein wants forwarding; a table then drops all other
/// routed traffic. If another program writes 1, before or after Skein, the host routes freely.
public final class IpForwarding {

  /// The names of the links to local clusters begin with this prefix.
  public static final String LOCAL_CLUSTER = "skd";

  static final String SETTING = "net.ipv4.ip_forward";
  private static final String OFF = "0";
  private static final String OURS = "2";
  private static final String TABLE = "table ip skein_forward";
  private static final String NO_GUARD = "add %1$s\ndelete %1$s\n".formatted(TABLE);

  /// With `br_netfilter` the frames within a bridge pass this hook too.
  private static final String GUARD =
      """
      {
        chain forward {
          type filter hook forward priority 0; policy accept;
          ct status dnat accept
          iifname "sk*" accept
          oifname "sk*" accept
          meta iifkind "bridge" meta oifkind "bridge" accept
          drop
        }
      }
      """;

  private IpForwarding() {}

  /// Turns forwarding on; cheap if it is. Call it after making the link that needs it.
  public static synchronized void require(Namespace host) throws IOException {
    if (host.setting(SETTING).equals(OFF)) {
      turnOn(host);
    }
  }

  /// Like [#require], and restores the table, or removes it if somebody wants a router now.
  public static synchronized void repair(Namespace host) throws IOException {
    var guarded = isGuarded(host);
    var setting = host.setting(SETTING);
    if (setting.equals(OFF) || (setting.equals(OURS) && !guarded)) {
      turnOn(host);
    } else if (!setting.equals(OURS) && guarded) {
      host.nft(NO_GUARD);
    }
  }

  /// Undoes [#require], unless a link of any node on this host still needs it.
  public static synchronized void release(Namespace host) throws IOException {
    if (isNeeded(host)) {
      return;
    }
    var ours = host.setting(SETTING).equals(OURS);
    if (ours) {
      host.sysctl(SETTING, OFF);
    }
    host.nft(NO_GUARD);
    // Another daemon may have made a link meanwhile.
    if (ours && isNeeded(host)) {
      turnOn(host);
    }
  }

  private static void turnOn(Namespace host) throws IOException {
    host.nft(NO_GUARD + TABLE + " " + GUARD);
    host.sysctl(SETTING, OURS);
  }

  private static boolean isNeeded(Namespace host) throws IOException {
    return host.links().stream()
        .anyMatch(link ->
            link.startsWith("skt")
                || link.startsWith("skw")
                || link.startsWith(LOCAL_CLUSTER)
                || link.equals("skmesh"));
  }

  private static boolean isGuarded(Namespace host) {
    try {
      return host.run("nft", "list " + TABLE).contains("drop");
    } catch (IOException e) {
      // The table is gone. Any other cause makes the next write fail too.
      return false;
    }
  }
}
