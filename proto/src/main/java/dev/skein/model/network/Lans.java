package dev.skein.model.network;

import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.NodeDescription;
import java.util.Locale;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// What the drivers and options of LAN networks mean. A task in such a network has a MAC address of
/// its own on a link of its node.
public final class Lans {
  /// The driver whose tasks get macvlan links on the parent.
  public static final String MACVLAN = "macvlan";

  /// The driver whose tasks get ports of the parent, a bridge that the admin has made.
  public static final String BRIDGE = "lan-bridge";

  /// The option that names the nodes' interface. `parent.HOSTNAME` overrides it for one node.
  public static final String PARENT_OPTION = "parent";

  /// The most interfaces that a node reports.
  public static final int INTERFACES_MAX = 64;

  /// Why a container can't join a LAN network, whose name completes the text.
  public static final String NO_SUBNET =
      "LAN network %s has no subnet, so only virtual machines can join it: create it with --subnet";

  /// The link group of a task's links to LANs, and of their tap devices.
  public static final int LINK_GROUP = 0x534b03;

  private static final int VLAN_MAX = 4_094;
  private static final Pattern PARENT = Pattern.compile("(\\w[\\w-]{0,14})(?:\\.([1-9]\\d{0,3}))?");
  private static final Pattern MAC = Pattern.compile("\\p{XDigit}{2}([:-]\\p{XDigit}{2}){5}");

  /// The interface of a node on which a LAN network lies.
  ///
  /// @param link the interface's name without the VLAN, such as `eth0`
  /// @param vlan the 802.1Q id from 1 to 4094, or 0 for untagged frames
  public record Parent(String link, int vlan) {
    /// Reads `eth0` or `eth0.20`.
    ///
    /// @throws IllegalArgumentException with a message for the user
    public static Parent parse(String text) {
      var parts = PARENT.matcher(text);
      var vlan = parts.matches() && parts.group(2) != null ? Integer.parseInt(parts.group(2)) : 0;
      if (!parts.matches() || vlan > VLAN_MAX) {
        throw new IllegalArgumentException(
            "invalid parent '%s': name an interface, such as eth0, or eth0.20 for a VLAN from 1 to %d"
                .formatted(text, VLAN_MAX));
      }
      return new Parent(parts.group(1), vlan);
    }

    /// As the user wrote it. With a VLAN, it may be longer than the kernel's 15 characters.
    @Override
    public String toString() {
      return vlan == 0 ? link : link + "." + vlan;
    }
  }

  private Lans() {}

  public static boolean isLan(NetworkSpec spec) {
    return spec.getDriver().equals(MACVLAN) || isBridge(spec);
  }

  /// Whether the parent must be a bridge.
  public static boolean isBridge(NetworkSpec spec) {
    return spec.getDriver().equals(BRIDGE);
  }

  /// The parent of an admitted LAN network on the node with this host name.
  public static Parent parent(NetworkSpec spec, String hostname) {
    var common = spec.getOptionsOrDefault(PARENT_OPTION, "");
    return Parent.parse(spec.getOptionsOrDefault(PARENT_OPTION + "." + hostname, common));
  }

  /// Whether the option names the parent, on all nodes or on one.
  public static boolean isParentOption(String key) {
    return key.equals(PARENT_OPTION) || key.startsWith(PARENT_OPTION + ".");
  }

  /// Why a node can't run tasks of an admitted LAN network, as a clause; null if it can.
  public static @Nullable String lack(NetworkSpec spec, NodeDescription node) {
    var parent = parent(spec, node.getHostname());
    var found =
        node.getInterfacesList().stream()
            .filter(each ->
                each.getName().equals(parent.link()) || each.getName().equals(parent.toString()))
            .toList();
    if (found.isEmpty()) {
      return "it reports no usable interface " + parent.link();
    }
    if (isBridge(spec) && found.stream().noneMatch(each -> each.getBridge())) {
      return "it has no bridge named " + parent.link();
    }
    return found.stream().allMatch(each -> each.getNoCarrier())
        ? "it has no carrier on " + parent.link()
        : null;
  }

  /// Returns a network card's MAC address in lower case and with colons.
  ///
  /// @throws IllegalArgumentException with a message for the user
  public static String mac(String text) {
    var mac = text.toLowerCase(Locale.ROOT).replace('-', ':');
    if (!MAC.matcher(mac).matches() || mac.equals("00:00:00:00:00:00")) {
      throw new IllegalArgumentException(
          "invalid MAC address '%s': use one like 02:00:00:12:34:5f".formatted(text));
    }
    if (Character.digit(mac.charAt(1), 16) % 2 == 1) {
      throw new IllegalArgumentException(
          "invalid MAC address '%s': its first byte is odd, which means multicast".formatted(text));
    }
    return mac;
  }
}
