package dev.skein.overlay.wiring;

import com.google.protobuf.ByteString;
import dev.skein.host.net.FlowTable;
import dev.skein.host.net.NftRule;
import dev.skein.proto.v1.Guest;
import dev.skein.proto.v1.TrackedFlow;
import dev.skein.proto.v1.TrackedFlow.Tuple;
import dev.skein.proto.v1.TrackedFlows;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Chooses and checks the tracked flows that migrate with a guest. Pure.
final class GuestFlows {

  /// Each takes less than 128 bytes.
  static final int FLOWS_MAX = 65_536;

  private static final int TCP_SYN_RECV = 2;
  private static final int TCP_LAST_ACK = 6;

  private GuestFlows() {}

  /// Whether it is an open TCP connection whose way leads through this node or an earlier one. A
  /// UDP flow never ends, so it would depend on that node for ever.
  static boolean needsRelay(TrackedFlow flow) {
    return (flow.getMark() == GuestNftRules.OUTSIDE || flow.getMark() == GuestNftRules.RELAYED)
        && flow.getProtocol() == NftRule.TCP
        && isOpen(flow);
  }

  private static boolean isOpen(TrackedFlow flow) {
    return flow.getProtocol() == NftRule.UDP
        || (flow.getProtocol() == NftRule.TCP
            && flow.getTcpState() >= TCP_SYN_RECV
            && flow.getTcpState() <= TCP_LAST_ACK);
  }

  /// The flows as the target must hold them. It picks up untranslated overlay flows by itself.
  static TrackedFlows leaving(Guest guest, List<TrackedFlow> all) throws IOException {
    var own = addresses(guest);
    var leaving = TrackedFlows.newBuilder();
    for (var flow : all) {
      var outgoing = own.contains(flow.getOriginal().getSource());
      if (needsRelay(flow)) {
        // This node goes on translating them.
        var seen = outgoing ? flow.getOriginal() : FlowTable.reverse(flow.getReply());
        leaving.addFlows(
            flow.toBuilder()
                .setOriginal(seen)
                .setReply(FlowTable.reverse(seen))
                .setMark(GuestNftRules.RELAYED));
      } else if (flow.getMark() == 0
          && isOpen(flow)
          && (outgoing || own.contains(flow.getReply().getSource()))
          && !flow.getReply().equals(FlowTable.reverse(flow.getOriginal()))) {
        leaving.addFlows(flow);
      }
    }
    requireFew(leaving.getFlowsCount());
    return leaving.build();
  }

  /// Reads what another node has sent. Each flow must have the guest at one end.
  static List<TrackedFlow> arriving(Guest guest, byte[] bytes) throws IOException {
    var flows = TrackedFlows.parseFrom(bytes).getFlowsList();
    requireFew(flows.size());
    var own = addresses(guest);
    for (var flow : flows) {
      var original = flow.getOriginal();
      var size = original.getSource().size();
      if (!isOpen(flow)
          || !(own.contains(original.getSource()) || own.contains(flow.getReply().getSource()))
          || !Stream.of(original, flow.getReply()).allMatch(tuple -> isValid(tuple, size))
          || (flow.getMark() != 0 && flow.getMark() != GuestNftRules.RELAYED)) {
        throw new IOException("the source has sent a connection that is not the guest's");
      }
    }
    return flows;
  }

  private static boolean isValid(Tuple tuple, int addressBytes) {
    return tuple.getSource().size() == addressBytes
        && tuple.getDestination().size() == addressBytes
        && (tuple.getSourcePort() | tuple.getDestinationPort()) >>> 16 == 0;
  }

  private static void requireFew(int count) throws IOException {
    if (count > FLOWS_MAX) {
      throw new IOException(
          "the guest has %d translated connections; at most %d can migrate"
              .formatted(count, FLOWS_MAX));
    }
  }

  private static Set<ByteString> addresses(Guest guest) {
    return GuestNftRules.addresses(guest).stream()
        .map(address -> ByteString.copyFrom(address.getAddress()))
        .collect(Collectors.toSet());
  }
}
