package dev.skein.overlay.tunnel;

import dev.skein.host.process.Programs;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.Capability;
import dev.skein.proto.v1.TunnelPhase;
import dev.skein.proto.v1.TunnelUpdate;
import java.net.DatagramSocket;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;

/// Whether this node can take part in the tunnel. A node that can't notices when the cause is gone,
/// so installing WireGuard needs no restart. One thread at a time calls [#refresh].
public final class TunnelCapability {
  private final Supplier<Capability> support;
  private final BooleanSupplier hasTunnel;
  private Capability machine;
  private List<Boolean> installed = installed();
  private volatile Capability capability;

  /// Blocks.
  ///
  /// @param first what `support` has given most recently
  /// @param support tries the machine; see [dev.skein.overlay.wiring.KernelSupport#tunnel]
  /// @param hasTunnel whether this node has a tunnel already
  public TunnelCapability(
      Capability first, Supplier<Capability> support, BooleanSupplier hasTunnel) {
    this.support = support;
    this.hasTunnel = hasTunnel;
    machine = TunnelTrial.of(first);
    capability = exclusive(machine, hasTunnel);
  }

  /// The capability of a node that has no tunnel yet. Blocks.
  public static Capability of(Capability support) {
    return exclusive(TunnelTrial.of(support), () -> false);
  }

  public Capability get() {
    return capability;
  }

  /// Returns whether the capability has changed. Starts programs only after an installation.
  public boolean refresh() {
    var before = capability;
    if (before.getAvailable()) {
      return false;
    }
    var now = installed();
    if (!machine.getAvailable() && !now.equals(installed)) {
      machine = TunnelTrial.of(support.get());
    }
    installed = now;
    capability = exclusive(machine, hasTunnel);
    return !capability.equals(before);
  }

  /// A node that can't encrypt stays out of a preparation, which it could neither make nor undo.
  public TunnelUpdate feasible(TunnelUpdate update) {
    return update.getPhase() == TunnelPhase.TUNNEL_PHASE_PREPARING && !capability.getAvailable()
        ? update.toBuilder().setPhase(TunnelPhase.TUNNEL_PHASE_OFF).build()
        : update;
  }

  /// Two tunnels on one machine would overwrite each other's routing rules.
  private static Capability exclusive(Capability machine, BooleanSupplier hasTunnel) {
    if (!machine.getAvailable() || hasTunnel.getAsBoolean() || isFree(Tunnels.PROBE_PORT)) {
      return machine;
    }
    var reason =
        "UDP port %d is in use, probably by another Skein daemon: only one on each machine can encrypt"
            .formatted(Tunnels.PROBE_PORT);
    return machine.toBuilder().setAvailable(false).setReason(reason).build();
  }

  /// Whether nothing on this machine listens on a UDP port.
  public static boolean isFree(int port) {
    try (var _ = new DatagramSocket(port)) {
      return true;
    } catch (SocketException e) {
      return false;
    }
  }

  private static List<Boolean> installed() {
    return Stream.concat(
            Stream.of("ip", "nft", "nsenter", "wg", "wireguard-go")
                .map(program -> Programs.find(program).isPresent()),
            Stream.of("/dev/net/tun", "/sys/module/wireguard", "/sys/module/vxlan")
                .map(file -> Files.exists(Path.of(file))))
        .toList();
  }
}
