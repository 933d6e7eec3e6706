package dev.skein.worker.vm.watch;

import static dev.skein.proto.v1.CardReport.State.STATE_SILENT;
import static dev.skein.proto.v1.CardReport.State.STATE_UNSPECIFIED;
import static dev.skein.proto.v1.CardReport.State.STATE_WORKS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.CardReport;
import dev.skein.proto.v1.GuestCard;
import java.net.InetAddress;
import java.time.Duration;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

class CardEvidenceTest {
  private static final String MAC = "525400534b00";
  private static final Duration SECOND = Duration.ofSeconds(1);
  private static final GuestCard LAN =
      GuestCard.newBuilder().setMac("52:54:00:53:4b:00").setLan(true).build();
  private static final GuestCard ROUTED =
      LAN.toBuilder().clearLan().addAddresses("10.0.1.2/24").setGateway("10.0.1.1").build();

  private final CardEvidence routed = new CardEvidence(ROUTED, CardReport.getDefaultInstance());
  private final CardEvidence lan = new CardEvidence(LAN, CardReport.getDefaultInstance());

  private static byte[] frame(String mac, String rest) {
    return HexFormat.of().parseHex("ffffffffffff" + mac + rest);
  }

  private static String hex(String address) {
    return HexFormat.of().formatHex(InetAddress.ofLiteral(address).getAddress());
  }

  private static byte[] arp(String mac, String source) {
    return frame(mac, "0806" + "0001080006040001" + mac + hex(source));
  }

  private static byte[] udp(String source, int port) {
    var header = "0800" + "450001480000000040110000" + hex(source) + "ffffffff";
    return frame(MAC, header + "0044%04x".formatted(port));
  }

  private static byte[] ipv6(String source) {
    return frame(MAC, "86dd" + "6000000000103aff" + hex(source));
  }

  @Test
  void aGuestThatSendsNothingOfUseIsSilentOnlyAfterTheTimeForItsBoot() {
    routed.sent(ipv6("fe80::1:2"));
    routed.sent(arp(MAC, "169.254.3.4"));

    assertThat(routed.after(Vms.BOOT_MAX.minus(SECOND)).getState()).isEqualTo(STATE_UNSPECIFIED);
    var report = routed.after(SECOND);
    assertThat(report.getState()).isEqualTo(STATE_SILENT);
    assertThat(report.getAskedDhcp()).isFalse();
    assertThat(report.getAddressesList()).isEmpty();
  }

  @Test
  void anotherAddressShortensTheWaitAndItsOwnEndsTheSilence() {
    routed.sent(arp(MAC, "192.168.1.50"));
    assertThat(routed.after(CardEvidence.OTHER_ADDRESS_MAX.minus(SECOND)).getState())
        .isEqualTo(STATE_UNSPECIFIED);
    routed.sent(udp("192.168.1.50", 53));
    assertThat(routed.after(SECOND).getState()).isEqualTo(STATE_SILENT);
    assertThat(routed.after(SECOND).getAddressesList()).containsExactly("192.168.1.50");

    routed.sent(arp(MAC, "10.0.1.2"));
    routed.sent(udp("172.17.0.2", 53));
    assertThat(routed.after(Vms.BOOT_MAX).getState()).isEqualTo(STATE_WORKS);
    assertThat(routed.after(SECOND).getAddressesList()).isEmpty();
    assertThat(routed.isSettled()).isTrue();
  }

  @Test
  void itsAddressBehindAnotherMacAddressGetsNoTraffic() {
    routed.sent(udp("0.0.0.0", 67));
    routed.sent(arp("020000000009", "10.0.1.2"));

    var report = routed.after(Vms.BOOT_MAX);
    assertThat(report.getState()).isEqualTo(STATE_SILENT);
    assertThat(report.getAskedDhcp()).isTrue();
  }

  @Test
  void aFloodOfAddressesIsCut() {
    for (var host = 0; host < 256; host++) {
      routed.sent(udp("192.168.1." + host, 53));
    }
    assertThat(routed.after(SECOND).getAddressesList()).hasSize(Vms.SEEN_ADDRESSES_MAX);
  }

  @Test
  void theNextNodeOrDaemonKeepsTheVerdict() {
    var silent = routed.after(Vms.BOOT_MAX);
    assertThat(new CardEvidence(ROUTED, silent).after(Duration.ZERO)).isEqualTo(silent);
    routed.sent(udp("10.0.1.2", 53));
    assertThat(new CardEvidence(ROUTED, routed.after(SECOND)).isSettled()).isTrue();
  }

  @Test
  void onALanAnyAddressIsRightButQemusAnnouncementIsNoSignOfLife() {
    lan.sent(frame(MAC, "8035" + "0001080006040003"));
    assertThat(lan.after(Vms.BOOT_MAX).getState()).isEqualTo(STATE_SILENT);
    lan.sent(ipv6("fe80::1:2"));
    assertThat(lan.after(SECOND).getState()).isEqualTo(STATE_WORKS);
    assertThat(lan.isSettled()).isTrue();
  }

  @Test
  void onALanARequestForDhcpNeedsItsAnswer() {
    lan.sent(udp("0.0.0.0", 67));
    assertThat(lan.after(Vms.BOOT_MAX).getState()).isEqualTo(STATE_SILENT);
    lan.sent(arp(MAC, "192.168.1.50"));
    assertThat(lan.after(SECOND).getState()).isEqualTo(STATE_WORKS);
    assertThat(lan.after(SECOND).getAddressesList()).containsExactly("192.168.1.50");
  }

  @Test
  void theQuestionComesFromTheGatewaySoThatItIsNoConflict() {
    var router = "02534b000001";
    assertThat(HexFormat.of().formatHex(routed.question(HexFormat.of().parseHex(router))))
        .startsWith(
            MAC + router + "0806" + "0001080006040001" + router + "0a000101" + MAC + "0a000102");
  }
}
