package dev.skein.host.net;

import static dev.skein.host.net.NftExpressions.compare;
import static dev.skein.host.net.NftExpressions.load;
import static dev.skein.host.net.NftExpressions.payload;

import dev.skein.common.net.Cidr;
import dev.skein.host.net.NftBatch.Column;
import dev.skein.proto.v1.Protocol;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.IntStream;

/// An nftables rule. Each method returns a longer rule, and its comment says the same in the words
/// of `nft`. Collections must not be empty, and a rule's addresses are of one family. Immutable.
public final class NftRule {

  /// Matches every packet; all rules begin here.
  public static final NftRule ANY = new NftRule(List.of());

  /// Numbers for [#protocol].
  public static final int ICMP = 1;

  public static final int TCP = 6;
  public static final int UDP = 17;
  public static final int SCTP = 132;

  private static final int NFT_META_NFPROTO = 15;
  private static final int NFT_META_L4PROTO = 16;
  private static final int NETWORK_HEADER = 1;
  private static final int TRANSPORT_HEADER = 2;
  private static final int IPV4_SOURCE = 12;
  private static final int IPV4_DESTINATION = 16;
  private static final int IPV6_DESTINATION = 24;
  private static final int NFPROTO_IPV4 = 2;
  private static final int NFPROTO_IPV6 = 10;
  private static final int RTN_LOCAL = 2;
  private static final int TYPE_IPADDR = 7;
  private static final int TYPE_IP6ADDR = 8;
  private static final int TYPE_INET_SERVICE = 13;
  private static final int TYPE_BITS = 6;
  private static final int ESTABLISHED_OR_RELATED = 0b110;
  private static final int DSCP_MAX = 0b111111;

  private final List<Function<NftBatch, NetlinkBuffer>> expressions;

  private NftRule(List<Function<NftBatch, NetlinkBuffer>> expressions) {
    this.expressions = expressions;
  }

  /// The number of a port's protocol, for [#protocol].
  ///
  /// @throws IllegalArgumentException if this program does not know the protocol
  public static int number(Protocol protocol) {
    return switch (protocol) {
      case PROTOCOL_UNSPECIFIED, PROTOCOL_TCP -> TCP;
      case PROTOCOL_UDP -> UDP;
      case PROTOCOL_SCTP -> SCTP;
      case UNRECOGNIZED -> throw new IllegalArgumentException("a port has an unknown protocol");
    };
  }

  /// `meta l4proto NUMBER`
  public NftRule protocol(int number) {
    return then(NftExpressions.meta(NFT_META_L4PROTO)).is((byte) number);
  }

  /// `meta l4proto != NUMBER`
  public NftRule notProtocol(int number) {
    return then(NftExpressions.meta(NFT_META_L4PROTO))
        .then(compare(false, new byte[] {(byte) number}));
  }

  /// `th dport PORT`
  public NftRule toPort(int port) {
    return header(2, port(port));
  }

  /// `@th,OFFSET,LENGTH VALUE`, but with the offset in bytes
  public NftRule header(int offset, byte... value) {
    return then(payload(TRANSPORT_HEADER, offset, value.length)).is(value);
  }

  /// `ip saddr ADDRESS`
  public NftRule from(Inet4Address address) {
    return source().is(address.getAddress());
  }

  /// `ip saddr RANGE`, for IPv4
  public NftRule from(Cidr range) {
    return source().isIn(range);
  }

  /// `ip saddr { ADDRESSES }`, for IPv4
  public NftRule fromAny(Collection<InetAddress> addresses) {
    return source().lookUp(addresses(addresses), Column.NONE);
  }

  /// `ip daddr RANGE`, for IPv4
  public NftRule to(Cidr range) {
    return destination(range.network()).isIn(range);
  }

  /// `ip daddr ADDRESS`
  public NftRule to(InetAddress address) {
    return destination(address).is(address.getAddress());
  }

  /// `ip daddr { ADDRESSES }`
  public NftRule toAny(Collection<InetAddress> addresses) {
    return destination(addresses.iterator().next()).lookUp(addresses(addresses), Column.NONE);
  }

  /// The same in a table of the family `ip`, which `nft` can't list if a rule tests the family
  public NftRule toAnyInIpTable(Collection<InetAddress> addresses) {
    return then(payload(NETWORK_HEADER, IPV4_DESTINATION, 4))
        .lookUp(addresses(addresses), Column.NONE);
  }

  /// `meta nfproto ipv4 fib daddr type local`
  public NftRule toThisHost() {
    return only(NFPROTO_IPV4).then(NftExpressions.destinationType()).is(word(RTN_LOCAL));
  }

  /// `ip daddr != 127.0.0.0/8`, in a rule for IPv4
  public NftRule notToLoopback() {
    return then(payload(NETWORK_HEADER, IPV4_DESTINATION, 1))
        .then(compare(false, new byte[] {127}));
  }

  /// `ct direction original`
  public NftRule originalDirection() {
    return then(NftExpressions.connection(NftExpressions.NFT_CT_DIRECTION))
        .is(NftExpressions.IP_CT_DIR_ORIGINAL);
  }

  /// `ct original ip daddr ADDRESS`, for IPv4
  public NftRule originallyTo(InetAddress address) {
    return then(NftExpressions.originalDestination()).is(address.getAddress());
  }

  /// `ct state established,related`
  public NftRule established() {
    return then(NftExpressions.connection(NftExpressions.NFT_CT_STATE))
        .then(NftExpressions.and(word(ESTABLISHED_OR_RELATED)))
        .then(compare(false, word(0)));
  }

  /// `ct mark { MARKS }`
  public NftRule connectionMarkedAny(List<Integer> marks) {
    return then(NftExpressions.connection(NftExpressions.NFT_CT_MARK))
        .lookUp(words(marks), Column.NONE);
  }

  /// `ip dscp VALUE`, or `ip6` if `like` is of that family
  public NftRule dscp(InetAddress like, int value) {
    return only(like instanceof Inet4Address ? NFPROTO_IPV4 : NFPROTO_IPV6)
        .then(payload(NETWORK_HEADER, 0, 2))
        .then(NftExpressions.and(port(dscpBits(like, DSCP_MAX))))
        .is(port(dscpBits(like, value)));
  }

  /// `ip dscp set VALUE`, in a rule for the family of `like`
  public NftRule setDscp(InetAddress like, int value) {
    return then(payload(NETWORK_HEADER, 0, 2))
        .then(NftExpressions.bitwise(port(~dscpBits(like, DSCP_MAX)), port(dscpBits(like, value))))
        .then(NftExpressions.setPayload(NETWORK_HEADER, 0, 2, like instanceof Inet4Address, false));
  }

  /// `ip daddr set ADDRESS`, in a rule for its family
  public NftRule setDestination(InetAddress address) {
    return then(load(address.getAddress())).writeDestination(address);
  }

  /// `ip daddr set ct mark`, in a rule for the family of `like`. IPv6 keeps its first 96 bits.
  public NftRule setDestinationFromMark(InetAddress like) {
    // Newer kernels write only whole addresses.
    var lastWord = like.getAddress().length / Integer.BYTES - 1;
    return destination(like).then(NftExpressions.markInto(lastWord)).writeDestination(like);
  }

  /// `ct mark set numgen inc mod N map { MARKS }`
  public NftRule markConnectionInTurn(List<Integer> marks) {
    return then(NftExpressions.count(marks.size()))
        .lookUp(words(IntStream.range(0, marks.size()).boxed().toList()), words(marks))
        .then(NftExpressions.setMark());
  }

  /// `meta mark set MARK`
  public NftRule mark(int mark) {
    return then(load(word(mark))).then(NftExpressions.setPacketMark());
  }

  /// `ct mark set MARK`
  public NftRule markConnection(int mark) {
    return then(load(word(mark))).then(NftExpressions.setMark());
  }

  /// `ct original zone set ZONE`, 0 to 65535
  public NftRule zone(int zone) {
    return then(load(half(zone))).then(NftExpressions.setZone());
  }

  /// `ct original zone set ip daddr map { ZONES }`
  public NftRule zoneByDestination(Map<InetAddress, Integer> zones) {
    var values = new Column(Column.INTEGER, zones.values().stream().map(NftRule::half).toList());
    return destination(zones.keySet().iterator().next())
        .lookUp(addresses(zones.keySet()), values)
        .then(NftExpressions.setZone());
  }

  /// `dnat to TARGET`. Port 0 keeps the packet's port; IPv6 targets must have that.
  public NftRule dnat(InetSocketAddress target) {
    var rule = then(load(target.getAddress().getAddress()));
    if (target.getPort() != 0) {
      rule = rule.then(NftExpressions.loadPort(port(target.getPort())));
    }
    return rule.translateLike(target);
  }

  /// `dnat to numgen inc mod N map { TARGETS }`. All ports are 0, as for [#dnat], or none.
  public NftRule dnatInTurn(List<InetSocketAddress> targets) {
    var turns = IntStream.range(0, targets.size()).mapToObj(NftRule::word).toList();
    return then(NftExpressions.count(targets.size()))
        .dnatBy(new Column(Column.INTEGER, turns), targets);
  }

  /// `dnat to ip saddr & 0.0.0.255 map { TARGETS }`, with 256 targets, in a rule for IPv4
  public NftRule dnatByClient(List<InetSocketAddress> targets) {
    var ends = IntStream.range(0, targets.size()).mapToObj(i -> new byte[] {0, 0, 0, (byte) i});
    return then(payload(NETWORK_HEADER, IPV4_SOURCE, 4))
        .then(NftExpressions.and(new byte[] {0, 0, 0, -1}))
        .dnatBy(new Column(TYPE_IPADDR, ends.toList()), targets);
  }

  /// `masquerade`
  public NftRule masquerade() {
    return then(NftExpressions.masquerade());
  }

  /// `goto CHAIN`
  public NftRule goTo(String chain) {
    return then(NftExpressions.decide(NftExpressions.goTo(chain)));
  }

  /// `accept`
  public NftRule accept() {
    return then(NftExpressions.decide(NftExpressions.accept()));
  }

  /// `drop`
  public NftRule drop() {
    return then(NftExpressions.decide(NftExpressions.drop()));
  }

  /// `meta l4proto tcp reject with tcp reset`
  public NftRule reset() {
    return protocol(TCP).then(NftExpressions.reset());
  }

  /// `reject`, in a table of the family `inet`
  public NftRule reject() {
    return then(NftExpressions.reject());
  }

  /// Adds the rule's sets to the batch, and returns its expressions.
  NetlinkBuffer encode(NftBatch batch) {
    var list = new NetlinkBuffer();
    expressions.forEach(each -> list.with(NftBatch.NFTA_LIST_ELEM, each.apply(batch)));
    return list;
  }

  private NftRule dnatBy(Column keys, List<InetSocketAddress> targets) {
    var values =
        targets.getFirst().getPort() == 0
            ? addresses(targets.stream().map(InetSocketAddress::getAddress).toList())
            : new Column(
                TYPE_IPADDR << TYPE_BITS | TYPE_INET_SERVICE,
                targets.stream().map(NftRule::withPort).toList());
    return lookUp(keys, values).translateLike(targets.getFirst());
  }

  private NftRule translateLike(InetSocketAddress target) {
    var family = target.getAddress() instanceof Inet4Address ? NFPROTO_IPV4 : NFPROTO_IPV6;
    return then(NftExpressions.dnat(family, target.getPort() != 0));
  }

  private NftRule writeDestination(InetAddress like) {
    var isIpv4 = like instanceof Inet4Address;
    var offset = isIpv4 ? IPV4_DESTINATION : IPV6_DESTINATION;
    return then(
        NftExpressions.setPayload(NETWORK_HEADER, offset, like.getAddress().length, isIpv4, true));
  }

  /// A DSCP at its place in the first 16 bits of the header.
  private static int dscpBits(InetAddress like, int value) {
    return value << (like instanceof Inet4Address ? 2 : 6);
  }

  private static Column words(List<Integer> values) {
    return new Column(Column.INTEGER, values.stream().map(NftRule::word).toList());
  }

  private NftRule source() {
    return only(NFPROTO_IPV4).then(payload(NETWORK_HEADER, IPV4_SOURCE, 4));
  }

  private NftRule isIn(Cidr range) {
    var mask = ByteBuffer.allocate(4).putInt((int) (-1L << (Integer.SIZE - range.prefixLength())));
    return then(NftExpressions.and(mask.array())).is(range.network().getAddress());
  }

  private NftRule destination(InetAddress like) {
    return like instanceof Inet4Address
        ? only(NFPROTO_IPV4).then(payload(NETWORK_HEADER, IPV4_DESTINATION, 4))
        : only(NFPROTO_IPV6).then(payload(NETWORK_HEADER, IPV6_DESTINATION, 16));
  }

  private NftRule only(int family) {
    return then(NftExpressions.meta(NFT_META_NFPROTO)).is((byte) family);
  }

  private NftRule is(byte... value) {
    return then(compare(true, value));
  }

  private NftRule lookUp(Column keys, Column values) {
    return then(batch ->
        NftExpressions.lookUp(batch.addAnonymous(keys, values), !values.cells().isEmpty()));
  }

  private NftRule then(NetlinkBuffer expression) {
    return then(_ -> expression);
  }

  private NftRule then(Function<NftBatch, NetlinkBuffer> expression) {
    var longer = new ArrayList<>(expressions);
    longer.add(expression);
    return new NftRule(longer);
  }

  private static Column addresses(Collection<InetAddress> addresses) {
    return new Column(
        addresses.iterator().next() instanceof Inet4Address ? TYPE_IPADDR : TYPE_IP6ADDR,
        addresses.stream().map(InetAddress::getAddress).toList());
  }

  private static byte[] withPort(InetSocketAddress target) {
    return new NetlinkBuffer()
        .padded(target.getAddress().getAddress())
        .padded(port(target.getPort()))
        .bytes();
  }

  private static byte[] port(int port) {
    return new byte[] {(byte) (port >> 8), (byte) port};
  }

  private static byte[] half(int value) {
    return new NetlinkBuffer().half(value).bytes();
  }

  private static byte[] word(int value) {
    return new NetlinkBuffer().word(value).bytes();
  }
}
