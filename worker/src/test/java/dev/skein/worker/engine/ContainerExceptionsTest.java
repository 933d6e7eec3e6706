package dev.skein.worker.engine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.skein.model.network.ContainerExceptions;
import dev.skein.model.network.TaskFirewallMode;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.PortBindings;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ContainerExceptionsTest {
  @Test
  void theLabelListsExceptionsAndAMisspelledOneIsRefused() {
    assertThat(ContainerExceptions.of(ContainerInfo.getDefaultInstance())).isEmpty();
    assertThat(ContainerExceptions.of(labelled("metadata, ports")))
        .containsExactly("metadata", "ports");
    ContainerExceptions.check(labelled(""));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> ContainerExceptions.check(labelled("ports,metdata")))
        .withMessageContainingAll(ContainerExceptions.LABEL, "\"metdata\"", "metadata");
  }

  @Test
  void aContainerOfAnEarlierReleaseKeepsExactlyTheAccessThatItHad() {
    var open = ContainerExceptions.upgrade(ContainerInfo.getDefaultInstance(), false);
    var blocked = ContainerExceptions.upgrade(labelled("metadata"), true);

    assertThat(ContainerExceptions.of(open)).containsExactly("metadata", "ports");
    assertThat(ContainerExceptions.of(blocked)).isEmpty();
    assertThat(open.getPredatesFirewallDefaults()).isTrue();
    assertThat(blocked.getPredatesFirewallDefaults()).isTrue();
    assertThat(ContainerExceptions.upgrade(open, true)).isEqualTo(open);
    assertThat(ContainerExceptions.upgrade(blocked, false)).isEqualTo(blocked);
  }

  @Test
  void aNewContainerGainsExceptionsOnlyDuringAnUpgrade() {
    for (var mode : TaskFirewallMode.values()) {
      var record = ContainerExceptions.created(ContainerInfo.getDefaultInstance(), mode);

      assertThat(ContainerExceptions.upgrade(record, false)).isEqualTo(record);
      assertThat(ContainerExceptions.policy(record).getAllowMetadata())
          .isEqualTo(mode == TaskFirewallMode.PENDING);
      assertThat(ContainerExceptions.of(ContainerExceptions.created(labelled("ports"), mode)))
          .containsExactly("ports");
    }
  }

  @Test
  void onlyThePortsOfANewContainerObeyTheHostFirewall() {
    var old = ContainerExceptions.upgrade(ContainerInfo.getDefaultInstance(), true);
    var created =
        ContainerExceptions.created(
            labelled("ports,host-firewall:8080"), TaskFirewallMode.ON_BY_DEFAULT);

    assertThat(ContainerExceptions.policy(old).hasHostFirewall()).isFalse();
    assertThat(ContainerExceptions.policy(created).getHostFirewall().getExceptionsList())
        .containsExactly("host-firewall:8080/tcp");
  }

  @Test
  void aNewContainersPortOnASpecificAddressIsConfined() {
    var container = publishing("127.0.0.1");

    assertThat(OneOffNetworks.policy(container).getConfinedTargetsList())
        .containsExactly("5432/tcp");
    for (var open : List.of(ContainerExceptions.upgrade(container, true), publishing(""))) {
      assertThat(OneOffNetworks.policy(open).getConfinedTargetsList()).isEmpty();
    }
  }

  @Test
  void anAdminsDecisionEndsOrKeepsTheAccessFromBeforeTheUpgradeForGood() {
    var old = ContainerExceptions.upgrade(publishing("127.0.0.1"), false);
    var fresh = ContainerExceptions.created(publishing("127.0.0.1"), TaskFirewallMode.ON);
    var closed = ContainerExceptions.settle(old, true);
    var confirmed = ContainerExceptions.settle(old, false);

    assertThat(ContainerExceptions.unconfirmed(old).orElseThrow())
        .matches(report -> report.getExempt() && report.getPublishes());
    assertThat(OneOffNetworks.policy(closed)).isEqualTo(OneOffNetworks.policy(fresh));
    assertThat(OneOffNetworks.policy(confirmed)).isEqualTo(OneOffNetworks.policy(old));
    for (var settled : List.of(closed, confirmed, fresh)) {
      assertThat(ContainerExceptions.unconfirmed(settled)).isEmpty();
      assertThat(ContainerExceptions.upgrade(settled, false)).isEqualTo(settled);
      assertThat(ContainerExceptions.settle(settled, true)).isEqualTo(settled);
    }
  }

  private static ContainerInfo publishing(String address) {
    var bindings = PortBindings.newBuilder();
    bindings.addElementsBuilder().setHostIp(address).setHostPort("15432");
    var container = ContainerInfo.newBuilder();
    container.getHostConfigBuilder().putPortBindings("5432", bindings.build());
    return container.build();
  }

  private static ContainerInfo labelled(String value) {
    var container = ContainerInfo.newBuilder();
    container.getConfigBuilder().putLabels(ContainerExceptions.LABEL, value);
    return container.build();
  }
}
