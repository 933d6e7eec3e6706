package dev.skein.worker.vm.guest;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.GuestCard;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.VmIdentity;
import dev.skein.proto.v1.VmSpec;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class CloudInitDiskTest {
  private static String image(
      String task, String keptDisk, Map<String, String> env, GuestCard... cards) throws Exception {
    var spec = ContainerSpec.newBuilder().setHostname("erp");
    if (!keptDisk.isEmpty()) {
      spec.addMounts(MountSpec.newBuilder().setTarget("/").setSource(keptDisk));
    }
    var seed =
        new CloudInitDisk(
            task,
            spec.build(),
            VmSpec.getDefaultInstance(),
            env,
            List.of(),
            List.of(cards),
            VmIdentity.newBuilder().addPlugged(0).build());
    return new String(seed.image(""), UTF_8);
  }

  @Test
  void aKeptDiskIsTheSameInstanceInEveryTask() throws Exception {
    assertThat(image("one", "disk", Map.of()))
        .isEqualTo(image("two", "disk", Map.of()))
        .isNotEqualTo(image("one", "other", Map.of()));
    assertThat(image("one", "", Map.of())).contains("\"instance-id\":\"skein-one\"");
  }

  @Test
  void aCardOnALanAsksForItsAddressByItsMacAddress() throws Exception {
    var card = GuestCard.newBuilder().setMac("02:00:00:00:00:01").setMtu(1500);
    assertThat(image("one", "", Map.of(), card.build())).doesNotContain("dhcp-identifier");
    assertThat(image("one", "", Map.of(), card.setLan(true).build()))
        .contains("\"dhcp-identifier\":\"mac\",\"dhcp4\":true");
  }

  @Test
  void aVariableThatAShellCannotHaveIsRefused() {
    assertThatThrownBy(() -> image("one", "", Map.of("a.b", "hidden")))
        .hasMessageContaining("\"a.b\"")
        .hasMessageNotContaining("hidden");
  }
}
