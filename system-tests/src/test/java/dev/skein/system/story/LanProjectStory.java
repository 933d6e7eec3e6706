package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.process.Programs;
import dev.skein.testcluster.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Containers on w1 are hosts of the lab's LAN, and m1 visits them as any other host would.
abstract class LanProjectStory extends ContainerLabStory {
  private static final Duration SOON = Duration.ofMinutes(2);
  private static final String MAC = "02:00:00:12:34:5f";

  private static final String PROJECT =
      """
      services:
        dns:
          image: IMAGE
          hostname: pihole
          command: httpd -f -h /etc
          stop_signal: SIGKILL
          mac_address: 02:00:00:12:34:5F
          ports: ["8083:80"]
          deploy: {placement: {constraints: [node.role==worker]}, update_config: {monitor: 1ms}}
          networks: {lan: {ipv4_address: LAN.153}}
      networks:
        lan:
          driver: macvlan
          attachable: true
          driver_opts: {parent: absent0, parent.w1: eth0}
          ipam: {config: [{subnet: LAN.0/24, gateway: LAN.254, ip_range: LAN.224/28}]}
      """;

  @TempDir static Path directory;

  private static String onLan(String text) {
    return text.replace("LAN", lab.node("m1").address().replaceFirst("\\.\\d+$", ""))
        .replace("IMAGE", lab.sandbox().orElseThrow().image());
  }

  private static String onManager(String... words) throws IOException {
    return Programs.output(lab.node("m1").inside(words));
  }

  private static void awaitVisit(String host, String answer) throws Exception {
    var url = onLan("http://%s/hostname".formatted(host));
    Await.until(
        url + " answers",
        SOON,
        () ->
            assertThat(onManager("curl", "-sSf", "--noproxy", "*", "-m", "5", url))
                .contains(answer));
  }

  private static String docker(String node, String line) throws IOException {
    var command =
        "docker --config %s -H unix://%s %s 2>&1 || echo failed"
            .formatted(directory, lab.node(node).socket(), onLan(line));
    return Programs.output(List.of("sh", "-c", command));
  }

  @Test
  @Order(1)
  void aComposeFileGivesItsServiceAFixedPlaceOnTheLan() throws Exception {
    // An earlier story may have left a network with the LAN's subnet.
    skein("network prune --force");
    var file = Files.writeString(directory.resolve("compose.yaml"), onLan(PROJECT));
    skein("stack deploy -c ? home", file.toString());
    awaitVisit("LAN.153", "pihole");
    assertThat(onManager("ip", "neigh", "show", onLan("LAN.153"))).contains(MAC);
    awaitVisit(lab.node("m1").address() + ":8083", "pihole");

    var task = skein("service ps -q home_dns");
    Files.writeString(file, skein("stack export home"));
    skein("stack deploy -c ? home", file.toString());
    assertThat(skein("service ps -q home_dns")).isEqualTo(task);
  }

  @Test
  @Order(2)
  void flagsChangeTheAddressesAndDockersClientKeepsThem() throws Exception {
    skein(
        "service update --network-rm home_lan --network-add ? home_dns",
        onLan("home_lan,ip=LAN.154,mac-address=02:00:00:12:34:60"));
    awaitVisit("LAN.154", "pihole");
    assertThat(onManager("ip", "neigh", "show", onLan("LAN.154"))).contains("12:34:60");

    assertThat(docker("m1", "service update -d --label-add a=b home_dns")).doesNotContain("failed");
    assertThat(skein("service inspect --pretty home_dns")).contains(onLan("LAN.154"), "12:34:60");
  }

  @Test
  @Order(3)
  void aOneOffContainerJoinsOnANodeThatHasTheParent() throws Exception {
    assertThat(docker("m1", "run --rm --network home_lan IMAGE true"))
        .contains("no usable interface absent0");
    docker("w1", "run -d --name own -h visitor --network home_lan IMAGE httpd -f -h /etc");
    var address = docker("w1", "inspect -f '{{.NetworkSettings.Networks.home_lan.IPAddress}}' own");
    awaitVisit(address.strip(), "visitor");
    assertThat(docker("w1", "exec own wget -qO- http://home_dns/hostname")).contains("pihole");

    docker("w1", "rm -f own");
    skein("stack rm home");
    assertThat(skein("network ls")).doesNotContain("home_lan");
  }
}
