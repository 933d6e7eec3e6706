package dev.skein.overlay;

import dev.skein.common.net.NumericAddress;
import dev.skein.model.tunnel.Tunnels;
import java.io.UncheckedIOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Stream;

/// Finds the address that a node advertises to the others. Wording and rules follow Docker's
/// `--advertise-addr`.
public final class NodeAddress {

  private static final String FLAG = "--advertise-addr";
  private static final int MAX_PORT = 65_535;

  private final Supplier<List<Interface>> interfaces;

  /// Uses the interfaces of this machine.
  public NodeAddress() {
    this(() -> systemInterfaces(true));
  }

  /// @param interfaces returns the interfaces that are up
  NodeAddress(Supplier<List<Interface>> interfaces) {
    this.interfaces = interfaces;
  }

  /// An interface that is up.
  ///
  /// @param name for example `eth0`
  /// @param addresses without link-local ones
  record Interface(String name, List<InetAddress> addresses) {

    /// Java adds the interface to an IPv6 address (`2001:db8::7%eth0`), which other machines don't
    /// have.
    Interface {
      addresses =
          addresses.stream().map(address -> NumericAddress.of(address.getAddress())).toList();
    }
  }

  /// Resolves `IP`, `IP:PORT`, `INTERFACE` or `INTERFACE:PORT`. Empty text selects the machine's
  /// only address. Throws an [IllegalArgumentException] that says what to do.
  ///
  /// @param text the user's value, or empty
  /// @param defaultPort the port when the text has none
  public InetSocketAddress resolve(String text, int defaultPort) {
    if (text.isEmpty()) {
      return new InetSocketAddress(detect(), defaultPort);
    }
    var whole = NumericAddress.parse(text);
    if (whole.isPresent()) {
      return new InetSocketAddress(usable(whole.get(), text), defaultPort);
    }
    var colon = text.lastIndexOf(':');
    var host = colon < 0 ? text : text.substring(0, colon);
    var port = colon < 0 ? defaultPort : port(text.substring(colon + 1), text);
    var address = NumericAddress.parse(host);
    return new InetSocketAddress(
        address.isPresent() ? usable(address.get(), text) : ofInterface(host, text), port);
  }

  /// The machine's only address that others can reach. IPv4 goes before IPv6.
  public InetAddress detect() {
    var found = new ArrayList<InetAddress>();
    var names = new ArrayList<String>();
    for (var candidate : interfaces.get()) {
      var reachable = candidate.addresses().stream().filter(a -> !a.isLoopbackAddress()).toList();
      for (var address : preferIpv4(reachable)) {
        found.add(address);
        names.add(candidate.name());
      }
    }
    if (found.isEmpty()) {
      throw new IllegalArgumentException(
          "could not find the system's IP address - specify one with " + FLAG);
    }
    if (found.size() > 1) {
      var first = found.get(0).getHostAddress();
      var second = found.get(1).getHostAddress();
      var where =
          names.get(0).equals(names.get(1))
              ? "interface %s (%s and %s)".formatted(names.get(0), first, second)
              : "different interfaces (%s on %s and %s on %s)"
                  .formatted(first, names.get(0), second, names.get(1));
      throw new IllegalArgumentException(
          "could not choose an IP address to advertise since this system has multiple addresses on "
              + where
              + " - specify one with "
              + FLAG);
    }
    return found.getFirst();
  }

  /// All addresses with their interfaces, for messages: `10.0.0.5 (eth0), 127.0.0.1 (lo)`.
  public String describeAll() {
    var found = new ArrayList<String>();
    for (var candidate : interfaces.get()) {
      for (var address : candidate.addresses()) {
        found.add(address.getHostAddress() + " (" + candidate.name() + ")");
      }
    }
    return found.isEmpty() ? "no address that is up" : String.join(", ", found);
  }

  /// This machine's addresses by the name of their interface, even if that is down or has no
  /// carrier.
  public static Map<String, List<InetAddress>> byInterface() {
    var found = new TreeMap<String, List<InetAddress>>();
    systemInterfaces(false).forEach(each -> found.put(each.name(), each.addresses()));
    return found;
  }

  private static List<InetAddress> preferIpv4(List<InetAddress> all) {
    var ipv4 = all.stream().filter(Inet4Address.class::isInstance).toList();
    return ipv4.isEmpty() ? all : ipv4;
  }

  private InetAddress ofInterface(String name, String text) {
    var named =
        interfaces.get().stream().filter(candidate -> candidate.name().equals(name)).findFirst();
    if (named.isEmpty()) {
      throw new IllegalArgumentException(
          "advertise address \""
              + text
              + "\" must be a non-zero IP address or network interface (with optional port number);"
              + " this system has no interface \""
              + name
              + "\" that is up");
    }
    var choices = preferIpv4(named.get().addresses());
    if (choices.isEmpty()) {
      throw new IllegalArgumentException("interface " + name + " has no usable IP address");
    }
    if (choices.size() > 1) {
      throw new IllegalArgumentException(
          "interface %s has more than one IP address (%s and %s) - specify one with %s"
              .formatted(
                  name, choices.get(0).getHostAddress(), choices.get(1).getHostAddress(), FLAG));
    }
    return choices.getFirst();
  }

  private static InetAddress usable(InetAddress address, String text) {
    if (address.isAnyLocalAddress() || address.isMulticastAddress()) {
      throw new IllegalArgumentException(
          "advertise address \"" + text + "\" must be a non-zero IP address or network interface");
    }
    return address;
  }

  private static int port(String digits, String text) {
    var port =
        Optional.of(digits).filter(d -> d.matches("[0-9]{1,5}")).map(Integer::parseInt).orElse(0);
    if (port < 1 || port > MAX_PORT) {
      throw new IllegalArgumentException(
          "invalid port \"" + digits + "\" in address \"" + text + "\": use 1 to 65535");
    }
    return port;
  }

  private static List<Interface> systemInterfaces(boolean onlyUp) {
    try {
      var found = new ArrayList<Interface>();
      for (var candidate : NetworkInterface.networkInterfaces().toList()) {
        // The tunnel's link only borrows addresses.
        if (!candidate.getName().startsWith(Tunnels.LINK_PREFIX) && (!onlyUp || candidate.isUp())) {
          Stream<InetAddress> addresses =
              candidate.inetAddresses().filter(address -> !address.isLinkLocalAddress());
          found.add(new Interface(candidate.getName(), addresses.toList()));
        }
      }
      return found;
    } catch (SocketException e) {
      throw new UncheckedIOException(e);
    }
  }
}
