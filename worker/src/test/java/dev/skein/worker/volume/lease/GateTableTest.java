package dev.skein.worker.volume.lease;

import static dev.skein.worker.runtime.container.ContainerLab.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.host.net.ArpSocket;
import dev.skein.host.net.Namespace;
import dev.skein.host.net.Netlink;
import dev.skein.host.net.Nftables;
import dev.skein.host.process.ProcFs;
import dev.skein.model.network.Lans;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// A task's namespace answers ARP on one link, which leads to a namespace of the test.
@Tag("root")
class GateTableTest {
  private static final long PEER_MAC = 0x0200_0000_0002L;
  private static final int TASK_ADDRESS = 0xc000_0201;

  @TempDir Path directory;

  @ParameterizedTest
  @ValueSource(strings = {"eth0", "skguest0"})
  void framesPassOnlyUntilTheDeadline(String link) throws Exception {
    assumeTrue("root".equals(System.getProperty("user.name")), "namespaces need root");
    var task = Namespace.create(directory.resolve("task.net"));
    var peer = Namespace.create(directory.resolve("peer.net"));
    try (var kernel = new Nftables(task)) {
      task.ip(
          List.of(
              "link add %s group %d up type veth peer name peer netns %s"
                  .formatted(link, Lans.LINK_GROUP, peer.file()),
              "address add 192.0.2.1/24 dev " + link));
      peer.ip(List.of("link set dev peer address 02:00:00:00:00:02 up"));
      var gate = GateTable.ofLans(task);

      gate.passUntil(kernel, task, ProcFs.uptimeMillis() + 3_600_000);
      await(() -> answers(peer));
      gate.passUntil(kernel, task, ProcFs.uptimeMillis() + 100);
      await(() -> !answers(peer));
      gate.passUntil(kernel, task, ProcFs.uptimeMillis() + 3_600_000);
      await(() -> answers(peer));

      task.nft("flush ruleset");
      gate.passUntil(kernel, task, 0);
      assertThat(answers(peer)).isFalse();
      // Only links to a LAN have this gate.
      task.ip(List.of("link set dev %s group default".formatted(link)));
      await(() -> answers(peer));
      gate.remove(kernel);
      assertThat(task.run("nft", "list", "ruleset")).isEmpty();
    } finally {
      task.delete();
      peer.delete();
    }
  }

  private static boolean answers(Namespace peer) throws IOException {
    try (var netlink = new Netlink(peer);
        var socket = new ArpSocket(peer, netlink.index("peer"))) {
      socket.send(new ArpSocket.Packet(PEER_MAC, 0, 0, TASK_ADDRESS));
      return socket.receive(100).isPresent();
    }
  }
}
