package dev.skein.manager.session.dispatch;

import dev.skein.model.network.HostFirewalls;
import dev.skein.proto.v1.FirewallBypass;
import dev.skein.proto.v1.HostFirewall;
import dev.skein.proto.v1.HostFirewall.Chain;
import dev.skein.proto.v1.HostFirewall.Span;
import dev.skein.proto.v1.HostFirewall.Tool;
import dev.skein.proto.v1.HostFirewall.Verdict;
import java.util.List;

/// Limits what a node reports about its firewall. Admins paste a chain's name into a shell. Pure.
final class HostFirewallSanitizer {
  private static final int SPANS_MAX = 256;
  private static final String NAME = "\\w[\\w.-]{0,63}";

  private HostFirewallSanitizer() {}

  static HostFirewall sanitize(HostFirewall told) {
    var firewall = HostFirewall.newBuilder();
    if (told.getBypass() != FirewallBypass.UNRECOGNIZED) {
      firewall.setBypass(told.getBypass());
    }
    told.getChainsList().stream()
        .filter(HostFirewallSanitizer::hasValidPlace)
        .limit(HostFirewalls.CHAINS_MAX)
        .forEach(chain ->
            firewall
                .addChainsBuilder()
                .setForward(chain.getForward())
                .setTool(chain.getTool())
                .setPlace(chain.getPlace())
                .setInsert(chain.getInsert())
                .addAllPorts(spans(chain.getPortsList()))
                .addAllTargets(spans(chain.getTargetsList())));
    return firewall.build();
  }

  private static boolean hasValidPlace(Chain chain) {
    var pattern = chain.getTool() == Tool.TOOL_NFT ? "(ip|inet) %1$s %1$s" : "(%s)?";
    return chain.getTool() != Tool.UNRECOGNIZED
        && chain.getPlace().matches(pattern.formatted(NAME));
  }

  private static List<Span> spans(List<Span> told) {
    return told.stream()
        .filter(span -> span.getProtocol().matches("tcp|udp|sctp"))
        .filter(span -> span.getVerdict() != Verdict.UNRECOGNIZED)
        .limit(SPANS_MAX)
        .map(span ->
            Span.newBuilder()
                .setProtocol(span.getProtocol())
                .setFirst(span.getFirst())
                .setLast(span.getLast())
                .setVerdict(span.getVerdict())
                .build())
        .toList();
  }
}
