package dev.skein.host.net;

import java.io.IOException;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Sets up links in one namespace by rtnetlink(7). It has only the requests that are made often,
/// where a process for each would cost too much; all else goes through [Namespace#ip]. The
/// constants have the names of the kernel's headers. Not thread-safe.
public final class Netlink implements AutoCloseable {

  private static final int NLM_F_REPLACE = 0x100;
  private static final int NLM_F_EXCL = 0x200;
  private static final int NLM_F_CREATE = 0x400;
  private static final int AF_INET = 2;
  private static final int AF_INET6 = 10;

  private static final int RTM_NEWLINK = 16;
  private static final int RTM_GETLINK = 18;
  private static final int IFF_UP = 1;
  private static final int IFLA_ADDRESS = 1;
  private static final int IFLA_IFNAME = 3;
  private static final int IFLA_MTU = 4;
  private static final int IFLA_MASTER = 10;
  private static final int IFLA_LINKINFO = 18;
  private static final int IFLA_GROUP = 27;
  private static final int IFLA_NET_NS_FD = 28;
  private static final int IFLA_INFO_KIND = 1;
  private static final int IFLA_INFO_DATA = 2;
  private static final int VETH_INFO_PEER = 1;

  private static final int RTM_NEWADDR = 20;
  private static final int RTM_DELADDR = 21;
  private static final int IFA_LOCAL = 2;
  private static final int IFA_BROADCAST = 4;
  private static final int IFA_CACHEINFO = 6;
  private static final int IFA_F_NODAD = 2;

  private static final int RTM_NEWROUTE = 24;
  private static final int RT_TABLE_MAIN = 254;
  private static final int RTPROT_BOOT = 3;
  private static final int RT_SCOPE_UNIVERSE = 0;
  private static final int RT_SCOPE_LINK = 253;
  private static final int RTN_UNICAST = 1;
  private static final int RTNH_F_ONLINK = 4;
  private static final int RTA_DST = 1;
  private static final int RTA_OIF = 4;
  private static final int RTA_GATEWAY = 5;
  private static final int RTA_PREFSRC = 7;
  private static final int RTA_TABLE = 15;

  private static final int RTM_NEWRULE = 32;
  private static final int FR_ACT_TO_TBL = 1;
  private static final int FRA_PRIORITY = 6;
  private static final int FRA_FWMARK = 10;
  private static final int FRA_TABLE = 15;
  private static final int EEXIST = 17;

  /// The last before the main table's rule. Rules that are added without a priority come earlier.
  private static final int RULE_PRIORITY = 32_765;

  private final NetlinkSocket socket;

  /// Opens a socket, which keeps the namespace alive until [#close].
  public Netlink(Namespace namespace) throws IOException {
    socket = new NetlinkSocket(namespace, NetlinkSocket.NETLINK_ROUTE);
  }

  /// Whether a link has this name.
  public boolean has(String link) throws IOException {
    return socket.exchange(new NetlinkBuffer().message(RTM_GETLINK, 0, link(link, 0))).errno() == 0;
  }

  /// Makes a veth pair, with both ends down.
  ///
  /// @param mac of the end in this namespace, such as `02:42:0a:00:01:02`
  /// @param there the namespace of the peer
  public void addVeth(String link, String mac, int mtu, String peer, Namespace there)
      throws IOException {
    var descriptor = SystemCalls.open(there.file());
    try {
      var far = link(peer, 0).with(IFLA_MTU, mtu).with(IFLA_NET_NS_FD, descriptor);
      var data = new NetlinkBuffer().with(VETH_INFO_PEER, far.bytes());
      var kind =
          new NetlinkBuffer().with(IFLA_INFO_KIND, "veth").with(IFLA_INFO_DATA, data.bytes());
      var near =
          link(link, 0)
              .with(IFLA_MTU, mtu)
              .with(IFLA_ADDRESS, HexFormat.ofDelimiter(":").parseHex(mac))
              .with(IFLA_LINKINFO, kind.bytes());
      ask("add link " + link, RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL, near);
    } finally {
      SystemCalls.close(descriptor);
    }
  }

  /// Brings a link up.
  public void raise(String link) throws IOException {
    ask("bring up " + link, RTM_NEWLINK, 0, link(link, IFF_UP));
  }

  /// Makes a link a port of a bridge.
  public void setMaster(String link, String bridge) throws IOException {
    var body = link(link, 0).with(IFLA_MASTER, index(bridge));
    ask("add " + link + " to " + bridge, RTM_NEWLINK, 0, body);
  }

  /// Puts a link into a link group.
  public void setGroup(String link, int group) throws IOException {
    ask("set the group of " + link, RTM_NEWLINK, 0, link(link, 0).with(IFLA_GROUP, group));
  }

  /// Adds or replaces an address, which is usable at once.
  public void address(String link, InetAddress address, int prefixLength) throws IOException {
    var ipv4 = address instanceof Inet4Address;
    var body =
        new NetlinkBuffer()
            .octets(family(address), prefixLength, ipv4 ? 0 : IFA_F_NODAD, RT_SCOPE_UNIVERSE)
            .word(index(link))
            .with(IFA_LOCAL, address.getAddress());
    if (ipv4 && prefixLength < 31) {
      var last = ByteBuffer.wrap(address.getAddress());
      body.with(IFA_BROADCAST, last.putInt(0, last.getInt(0) | (-1 >>> prefixLength)).array());
    }
    ask("add an address to " + link, RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE, body);
  }

  /// Adds or renews an IPv4 address without a subnet, which the kernel removes after its lifetime.
  /// On `lo` it gets the scope of a link, or links without an address would send from it.
  public void lease(String link, InetAddress address, int seconds) throws IOException {
    var lifetimes = new NetlinkBuffer().word(seconds).word(seconds).word(0).word(0);
    var body = single(link, address).with(IFA_CACHEINFO, lifetimes.bytes());
    ask("add an address to " + link, RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE, body);
  }

  /// Removes an address of [#lease].
  public void release(String link, InetAddress address) throws IOException {
    ask("remove an address from " + link, RTM_DELADDR, 0, single(link, address));
  }

  private NetlinkBuffer single(String link, InetAddress address) throws IOException {
    return new NetlinkBuffer()
        .octets(AF_INET, Integer.SIZE, 0, link.equals("lo") ? RT_SCOPE_LINK : RT_SCOPE_UNIVERSE)
        .word(index(link))
        .with(IFA_LOCAL, address.getAddress());
  }

  /// Adds or replaces a route.
  ///
  /// @param gateway a neighbour on the link, in whatever subnet; null if the target is one itself
  public void route(String link, InetAddress to, int prefixLength, @Nullable InetAddress gateway)
      throws IOException {
    route(RT_TABLE_MAIN, link, to, prefixLength, gateway, null);
  }

  /// Adds or replaces the default route of a family, with the address from which it sends.
  public void routeAll(String link, InetAddress gateway, InetAddress source) throws IOException {
    var all = InetAddress.getByAddress(new byte[gateway.getAddress().length]);
    route(RT_TABLE_MAIN, link, all, 0, gateway, source);
  }

  /// Sends all IPv4 packets with a mark to a gateway, by the routing table of the same number.
  public void routeMarked(int mark, String link, InetAddress gateway) throws IOException {
    route(mark, link, InetAddress.ofLiteral("0.0.0.0"), 0, gateway, null);
    var rule =
        new NetlinkBuffer()
            .octets(AF_INET, 0, 0, 0, 0, 0, 0, FR_ACT_TO_TBL)
            .word(0)
            .with(FRA_PRIORITY, RULE_PRIORITY)
            .with(FRA_FWMARK, mark)
            .with(FRA_TABLE, mark);
    var answer =
        socket.exchange(new NetlinkBuffer().message(RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL, rule));
    if (answer.errno() != EEXIST) {
      answer.orFail("add a routing rule");
    }
  }

  private void route(
      int table,
      String link,
      InetAddress to,
      int prefixLength,
      @Nullable InetAddress gateway,
      @Nullable InetAddress source)
      throws IOException {
    var scope = gateway == null ? RT_SCOPE_LINK : RT_SCOPE_UNIVERSE;
    var body =
        new NetlinkBuffer()
            .octets(family(to), prefixLength, 0, 0, 0, RTPROT_BOOT, scope, RTN_UNICAST)
            .word(gateway == null ? 0 : RTNH_F_ONLINK)
            .with(RTA_TABLE, table)
            .with(RTA_DST, to.getAddress())
            .with(RTA_OIF, index(link));
    if (gateway != null) {
      body.with(RTA_GATEWAY, gateway.getAddress());
    }
    if (source != null) {
      body.with(RTA_PREFSRC, source.getAddress());
    }
    ask("add a route to " + link, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, body);
  }

  /// A link's number.
  public int index(String link) throws IOException {
    return ask("find " + link, RTM_GETLINK, 0, link(link, 0)).getFirst().getInt(Integer.BYTES);
  }

  /// An `ifinfomsg` that sets these flags and leaves the others.
  private static NetlinkBuffer link(String name, int flags) {
    return new NetlinkBuffer().word(0).word(0).word(flags).word(flags).with(IFLA_IFNAME, name);
  }

  private static int family(InetAddress address) {
    return address instanceof Inet4Address ? AF_INET : AF_INET6;
  }

  private List<ByteBuffer> ask(String what, int type, int flags, NetlinkBuffer body)
      throws IOException {
    return socket.exchange(new NetlinkBuffer().message(type, flags, body)).orFail(what);
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
