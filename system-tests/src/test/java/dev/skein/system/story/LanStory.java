package dev.skein.system.story;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertAll;

import dev.skein.host.process.Programs;
import dev.skein.testcluster.Await;
import dev.skein.testing.ReleaseOnly;
import dev.skein.worker.sandbox.Guest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// A container and a guest on the wire of the lab's nodes, as another host of that LAN sees them.
abstract class LanStory extends ContainerLabStory {
  private static final String CONTAINER = "10.77.0.225";
  private static final String GUEST = "10.77.0.240";

  /// The guest's address on a second LAN, which the nodes have as a bridge.
  private static final String IN_OFFICE = "198.51.100.2";

  private static String get(String host, String path) throws IOException {
    var url = "http://%s/%s".formatted(host, path);
    return lab.outside().run("curl", "-sSf", "--noproxy", "*", "-m", "30", url).strip();
  }

  private static void ip(String node, String command) throws IOException {
    Programs.output(lab.node(node).inside(("ip " + command).split(" ")));
  }

  @Test
  @Order(1)
  void anotherHostReachesAContainerAtItsOwnAddressAndAtItsPublishedPort() throws Exception {
    skein(
        "network create -d macvlan -o parent=eth0 --subnet 10.77.0.0/24 --ip-range 10.77.0.224/28"
            + " lan");
    skein(
        """
        service create -d --name neighbour --init --hostname on-the-lan --network ? -p 8010:80
          --constraint node.role==worker ? httpd -f -h /etc
        """,
        "lan,ip=" + CONTAINER,
        lab.sandbox().orElseThrow().image());

    for (var host : List.of(CONTAINER, lab.node("m1").address() + ":8010")) {
      Await.soon(host, () -> assertThat(get(host, "hostname")).isEqualTo("on-the-lan"));
    }
  }

  @Test
  @Order(2)
  @ReleaseOnly(cheaper = {"LanAsRootTest", "LanParentProblemsTest"})
  void aGuestKeepsItsStaticAddressesAndItsConnectionsInAMigration(@TempDir Path directory)
      throws Exception {
    lab.outside()
        .ip(List.of("link add office up type bridge", "address add 198.51.100.1/24 dev office"));
    for (var node : List.of("m1", "w1")) {
      ip(node, "link add br1 up type bridge");
      ip(
          node,
          "link add eth1 up master br1 type veth peer name to-%s netns %s"
              .formatted(node, lab.outside().file()));
      lab.outside().ip(List.of("link set to-%s master office up".formatted(node)));
    }
    var setup =
        "#!/bin/sh\nip address add %s/24 dev eth0\nip address add %s/24 dev eth1\n"
            .formatted(GUEST, IN_OFFICE);
    skein("network create -d lan-bridge -o parent=br1 office");
    skein("node update --availability pause m1");
    skein(
        """
        service create -d --name server --vm --memory 128m --network lan --network office
          --network bridge -p 8011:80 -p 7000:7000 --health-http /hostname --health-timeout 1m
          --health-start-period 5m --health-start-interval 1s --user-data ? ?
        """,
        Files.writeString(directory.resolve("setup"), setup).toString(),
        Guest.SMALL.push(lab.sandbox().orElseThrow()));
    Await.value(
        "the guest runs",
        Duration.ofMinutes(5),
        () -> {
          assertThat(
                  skein("service ps --no-trunc --format ? server", "{{.CurrentState}} {{.Error}}"))
              .startsWith("Running");
          return Optional.of(true);
        });
    skein("node update --availability active m1");
    Await.soon("it has its addresses", () -> assertThat(get(IN_OFFICE, "boot-id")).isNotEmpty());

    try (var onMacvlan = new Counter(lab.outside(), GUEST);
        var onBridge = new Counter(lab.outside(), IN_OFFICE);
        var published = new Counter(lab.outside(), lab.node("w1").address())) {
      skein("task migrate server --to m1");
      assertAll(onMacvlan::assertGoesOn, onBridge::assertGoesOn, published::assertGoesOn);
    }
    assertThat(skein("exec neighbour wget -qO- ?", "http://" + GUEST + "/boot-id"))
        .isEqualTo(get(GUEST, "boot-id"));

    lab.outside().ip(List.of("link set to-m1 down"));
    Await.soon(
        "the cable is missed",
        () -> assertThat(skein("alert ls")).contains("lan-down/m1", "no carrier on br1"));
    lab.outside().ip(List.of("link set to-m1 up"));
    Await.soon("it is back", () -> assertThat(skein("alert ls")).doesNotContain("lan-down"));
    assertThat(get(IN_OFFICE, "boot-id")).isNotEmpty();

    skein("service rm server");
    for (var node : List.of("m1", "w1")) {
      ip(node, "link delete eth1");
      ip(node, "link delete br1");
    }
    lab.outside().ip(List.of("link delete office"));
  }
}
