package dev.skein.overlay;

import dev.skein.host.net.Namespace;
import dev.skein.overlay.AttachRequest.Mode;
import dev.skein.proto.v1.Guest;
import dev.skein.proto.v1.NetworkAttachment;
import dev.skein.proto.v1.PortConfig;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/// A namespace in the place of a guest. As QEMU would, `socat` passes its frames from and to the
/// task's tap devices.
final class StandIn {
  final Namespace inside;
  private final List<Process> cables = new ArrayList<>();

  /// Sets up the cards `eth0`, `eth1`, … as cloud-init would, and serves as `vm`.
  StandIn(Hosts hosts, TaskAddressAndPorts task) throws IOException {
    inside = hosts.serve(hosts.namespace("guest"), "vm");
    hosts.closeLater(this::pause);
    inside.sysctl("net.ipv6.conf.default.accept_dad", "0");
    var lines = new ArrayList<String>();
    for (var i = 0; i < task.cards().size(); i++) {
      var card = task.cards().get(i);
      var name = "eth" + i;
      lines.add(
          "link add %s address %s mtu %d up type bridge mcast_snooping 0"
              .formatted(name, card.getMac(), card.getMtu()));
      card.getAddressesList().forEach(each -> lines.add("address add " + each + " dev " + name));
      card.getIpv6RoutesList()
          .forEach(each -> lines.add("route add " + each + " via fe80::1 dev " + name));
    }
    if (!task.cards().getFirst().getLan()) {
      lines.add("route add default via " + task.cards().getFirst().getGateway());
    }
    inside.ip(lines);
    resume(task);
  }

  static AttachRequest request(Mode mode, List<NetworkAttachment> joined, PortConfig... ports) {
    return new AttachRequest("vm.1", mode, joined, List.of(ports), false, List.of())
        .forGuest(Guest.newBuilder().setHostname("erp").addSearchDomains("example.org").build());
  }

  void resume(TaskAddressAndPorts task) throws IOException {
    var router = new Namespace(Objects.requireNonNull(task.namespace()));
    for (var i = 0; i < task.cards().size(); i++) {
      var card = task.cards().get(i);
      var cable = "cable" + i;
      var tap = "TUN,tun-type=tap,iff-no-pi,tun-name=";
      cables.add(
          new ProcessBuilder(router.command("socat", tap + card.getTap(), tap + cable)).start());
      Hosts.await(cable, () -> router.links().contains(cable));
      router.ip(
          List.of("link set %s mtu %d netns %s".formatted(cable, card.getMtu(), inside.file())));
      inside.ip(List.of("link set %s master eth%d up".formatted(cable, i)));
    }
  }

  void pause() {
    cables.forEach(cable -> cable.destroyForcibly().onExit().join());
    cables.clear();
  }
}
