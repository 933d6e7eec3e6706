package dev.skein.overlay;

import dev.skein.proto.v1.Guest;
import dev.skein.proto.v1.NetworkAttachment;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.SandboxRecord.Link;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The network that a task or one-off container asks for.
///
/// @param networks its addresses in overlay networks; only with `OVERLAY` and `BRIDGE`
/// @param ports as the managers assigned them; `PORT` is the first
/// @param keepTargets with `HOST`: whether to keep free target ports, because the program may
///   listen on them regardless of its variables
/// @param dnsServers answer for names outside the cluster; empty for the node's name servers
/// @param bridges its links to the node's own bridge networks, without their names
/// @param linkLocal with `BRIDGE`: further addresses, each accepted by `Uplinks.isLinkLocal`
/// @param guest for a virtual machine, with only the networks and MAC addresses of its cards; else
///   null
/// @param advertisedOnly whether host-mode ports without an address answer only at the node's
///   advertised address
/// @param formerPorts what a task that starts again had before, and must get again
public record AttachRequest(
    String id,
    Mode mode,
    List<NetworkAttachment> networks,
    List<PortConfig> ports,
    boolean keepTargets,
    List<String> dnsServers,
    List<Link> bridges,
    List<String> linkLocal,
    @Nullable Guest guest,
    boolean advertisedOnly,
    List<PortConfig> formerPorts) {

  /// The kind of network.
  public enum Mode {
    /// The node's own.
    HOST,
    /// Only loopback.
    NONE,
    /// A way out, and to the node's other tasks on `bridge`.
    BRIDGE,
    /// Networks that users have created, and a way out unless all are internal.
    OVERLAY
  }

  /// Copies the lists.
  public AttachRequest {
    networks = List.copyOf(networks);
    ports = List.copyOf(ports);
    dnsServers = List.copyOf(dnsServers);
    bridges = List.copyOf(bridges);
    linkLocal = List.copyOf(linkLocal);
    formerPorts = List.copyOf(formerPorts);
  }

  /// The request of a process or a service's container.
  public AttachRequest(
      String id,
      Mode mode,
      List<NetworkAttachment> networks,
      List<PortConfig> ports,
      boolean keepTargets,
      List<String> dnsServers) {
    this(
        id,
        mode,
        networks,
        ports,
        keepTargets,
        dnsServers,
        List.of(),
        List.of(),
        null,
        false,
        List.of());
  }

  /// This request for a virtual machine.
  public AttachRequest forGuest(Guest machine) {
    return new AttachRequest(
        id,
        mode,
        networks,
        ports,
        keepTargets,
        dnsServers,
        bridges,
        linkLocal,
        machine,
        advertisedOnly,
        formerPorts);
  }

  /// This request with another value of [#advertisedOnly].
  public AttachRequest withAdvertisedOnly(boolean only) {
    return new AttachRequest(
        id,
        mode,
        networks,
        ports,
        keepTargets,
        dnsServers,
        bridges,
        linkLocal,
        guest,
        only,
        formerPorts);
  }

  /// This request with another value of [#formerPorts].
  public AttachRequest withFormerPorts(List<PortConfig> former) {
    return new AttachRequest(
        id,
        mode,
        networks,
        ports,
        keepTargets,
        dnsServers,
        bridges,
        linkLocal,
        guest,
        advertisedOnly,
        former);
  }

  /// This request of a virtual machine on the target of its migration. The task gets its ports and
  /// cards, but no part in its overlay networks before [TaskNetwork#activate].
  ///
  /// @param source the data path address of the node that it comes from
  public AttachRequest arriving(String migrationId, String source) {
    return forGuest(
        Objects.requireNonNull(guest, "only virtual machines migrate").toBuilder()
            .setStage(Guest.Stage.STAGE_ARRIVING)
            .setPrevious(Guest.Relay.newBuilder().setMigrationId(migrationId).setPeer(source))
            .build());
  }
}
