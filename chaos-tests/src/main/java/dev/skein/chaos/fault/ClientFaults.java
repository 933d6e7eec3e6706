package dev.skein.chaos.fault;

import dev.skein.chaos.lab.ConnectionFlood;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;

/// Clients that use up a published service's connections.
final class ClientFaults {

  private ClientFaults() {}

  static List<Fault> all() {
    return List.of(
        new Fault(
                "mesh.full",
                "Clients exhaust the connections of a published port",
                "Opens as many idle connections as possible to the port on this node. The"
                    + " daemon reserves file descriptors for its own use, so it immediately"
                    + " rejects new clients of this port while other ports, the API and the Raft"
                    + " log keep working.",
                List.of(),
                true,
                List.of(
                    new Fault.Option("port", "8080", "[1-9][0-9]{0,4}", "a published port"),
                    new Fault.Option(
                        "clients", "10000", "[1-9][0-9]{0,4}", "a number of connections")),
                ClientFaults::hold)
            .leaving());
  }

  private static Injection hold(FaultTarget target) throws IOException {
    // Nothing to undo if this process dies: its connections end with it.
    var deadman = target.arm(List.of());
    var flood =
        new ConnectionFlood(
            target.cluster().outside(),
            new InetSocketAddress(target.member().address(), target.number("port")),
            target.number("clients"),
            target.deadman());
    return () -> {
      target
          .cluster()
          .note(
              "%d connections were held, and %d refused".formatted(flood.held(), flood.refused()));
      flood.close();
      deadman.fire();
    };
  }
}
