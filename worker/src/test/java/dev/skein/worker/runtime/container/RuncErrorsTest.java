package dev.skein.worker.runtime.container;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Test;

class RuncErrorsTest {
  @Test
  void onlyTheDenialByAnOuterAppArmorProfileNamesTheHostsUpdate() {
    var sysctl =
        "error during container init: open sysctl net.ipv4.ip_unprivileged_port_start file: ";
    var denied = new IOException(sysctl + "reopen fd 8: permission denied");
    var other = new IOException(sysctl + "no such file or directory");

    assertThat(RuncErrors.explain(denied))
        .hasMessageContainingAll("LXC", "lxc-pve 6.0.5-2", "Incus 6.19", denied.getMessage());
    assertThat(RuncErrors.explain(other)).isSameAs(other);
  }
}
