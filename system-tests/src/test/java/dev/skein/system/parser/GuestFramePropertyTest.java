package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.any;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.net.NumericAddress;
import dev.skein.proto.v1.CardReport;
import dev.skein.proto.v1.GuestCard;
import dev.skein.worker.vm.watch.BootMessages;
import dev.skein.worker.vm.watch.CardEvidence;
import java.time.Duration;
import net.jqwik.api.Arbitrary;

/// Each character of an input is one byte of a guest's frame, which is also read as its console.
class GuestFramePropertyTest extends ParserProperties {
  private static final GuestCard CARD =
      GuestCard.newBuilder().setMac("52:54:00:53:4b:00").setLan(true).build();

  @Override
  Arbitrary<String> wellFormed() {
    return all(
        "\377".repeat(6) + "RT\0SK\0",
        any(
            "\10\6\0\1\10\0\6\4\0\1RT\0SK\0",
            "\10\0E\0\1H\0\0\0\0@\21\0\0",
            "\206\335`\0\0\0\0\20:\377"),
        any("\12\0\1\2", "\0\0\0\0", "\376\200\0\0"),
        "\377\377\377\377\0D\0C",
        any("", "\n\033[1mShell> ", " 0x0742076107650753"));
  }

  @Override
  boolean check(String input) {
    var report = Bounded.parse(() -> read(input)).orElseThrow();
    assertThat(report.getAddressesList()).allMatch(it -> NumericAddress.parse(it).isPresent());
    return report.getSent();
  }

  private static CardReport read(String input) {
    var bytes = input.getBytes(ISO_8859_1);
    assertThat(BootMessages.ofSerialPort(bytes) + BootMessages.ofScreen(input))
        .matches("[ -~]{0,80}");
    var evidence = new CardEvidence(CARD, CardReport.getDefaultInstance());
    evidence.sent(bytes);
    return evidence.after(Duration.ZERO);
  }
}
