package dev.skein.worker;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.NodeBoot;
import dev.skein.proto.v1.RebootOrder;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// No test here gives an order to a [HostReboot] that has the real command.
class HostRebootTest {
  private static final Map<String, String> SERVICE = Map.of("SYSTEMD_EXEC_PID", "70");

  @TempDir Path directory;

  @Test
  void onlyTheMainProcessOfASystemServiceOfRootReboots() {
    assertThat(HostReboot.refusal("root", 70, 1, SERVICE)).isEmpty();
    assertThat(HostReboot.refusal("ann", 70, 1, SERVICE)).contains("root");
    // A local cluster whose parent has ended, one that a service has started, and a user's unit.
    assertThat(HostReboot.refusal("root", 70, 1, Map.of())).contains("skein dev");
    assertThat(HostReboot.refusal("root", 71, 1, SERVICE)).contains("skein dev");
    assertThat(HostReboot.refusal("root", 70, 900, SERVICE)).contains("not a system service");
  }

  @Test
  void aDaemonOfATestRefuses() throws Exception {
    var boot = HostReboot.ofThisMachine(() -> {}).describe();
    assertThat(boot.getRefusal()).isNotEmpty();
    assertThat(boot.getId()).hasSize(36);
  }

  @Test
  void anOrderIsFollowedOnceAndOnlyInItsBootAndItsFailureIsTold() throws Exception {
    var calls = directory.resolve("calls");
    var command =
        List.of("sh", "-c", "echo call >>$0; echo inhibited >&2; false", calls.toString());
    var failures = new Semaphore(0);
    var boot = NodeBoot.newBuilder().setId("now");
    var host = new HostReboot(boot.build(), command, failures::release);
    new HostReboot(boot.setRefusal("no").build(), command, () -> {}).follow(order("r1", "now"));
    host.follow(order("r0", "earlier"));
    for (var id : List.of("r1", "r2")) {
      host.follow(order(id, "now"));
      host.follow(order(id, "now"));
      assertThat(failures.tryAcquire(1, TimeUnit.MINUTES)).isTrue();
      assertThat(host.describe().getFailedRebootId()).isEqualTo(id);
    }
    assertThat(host.describe().getFailure()).endsWith("inhibited");
    assertThat(calls).hasContent("call\ncall");
  }

  private static RebootOrder order(String id, String bootId) {
    return RebootOrder.newBuilder().setId(id).setBootId(bootId).build();
  }
}
