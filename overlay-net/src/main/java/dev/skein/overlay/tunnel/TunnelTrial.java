package dev.skein.overlay.tunnel;

import dev.skein.overlay.wiring.KernelSupport;
import dev.skein.overlay.wiring.StaticNftTable;
import dev.skein.proto.v1.Capability;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.TunnelUpdate;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Set;

/// Loads the rules of a sample tunnel in a namespace that ends with the trial.
public final class TunnelTrial {

  private static final String LINK = "skwtrial";

  private TunnelTrial() {}

  /// Makes the capability `tunnel` unavailable if the machine refuses the rules. Blocks.
  ///
  /// @param basis from [KernelSupport#tunnel]
  public static Capability of(Capability basis) {
    if (!basis.getAvailable()) {
      return basis;
    }
    var update =
        TunnelUpdate.newBuilder()
            .setComplete(true)
            .setPhase(TunnelPhase.TUNNEL_PHASE_ON)
            .setPort(2377)
            .setDataPathPort(4789);
    var peer = InetAddress.ofLiteral("192.0.2.2");
    var traffic =
        new TunnelTraffic(
            TunnelTable.OFF.with(update.build()),
            LINK,
            List.of(InetAddress.ofLiteral("192.0.2.1")),
            List.of(peer),
            new Tunnel.RpcPorts(2377, Set.of(2377), Set.of()),
            7946,
            Set.of(),
            Set.of(new InetSocketAddress(peer, 2377)),
            Set.of(80));
    var ports = List.of(PortConfig.newBuilder().setPublishedPort(20_000).build());
    var script =
        StaticNftTable.script(
                "inet trial",
                traffic.chains(1440, true, List.of(InetAddress.ofLiteral("192.0.2.3"))))
            + StaticNftTable.script(
                "inet trial_tasks", TunnelTraffic.taskChains(LINK, ports, true));
    return KernelSupport.refusal("the tunnel's rules", script)
        .map(reason -> basis.toBuilder().setAvailable(false).setReason(reason).build())
        .orElse(basis);
  }
}
