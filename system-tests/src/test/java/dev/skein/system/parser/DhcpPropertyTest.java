package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.any;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.several;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.overlay.dhcp.DhcpResponder;
import dev.skein.proto.v1.Guest;
import dev.skein.proto.v1.GuestCard;
import java.util.Collections;
import java.util.Optional;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Example;

/// Each character of an input is one byte of a DHCP message.
class DhcpPropertyTest extends ParserProperties {
  private static final String HEADER =
      "\1\1\6\0xid!" + "\0".repeat(20) + "RT\0SK\0" + "\0".repeat(202) + "c\202Sc";
  private static final Guest GUEST =
      Guest.newBuilder()
          .setHostname("erp")
          .addAllSearchDomains(Collections.nCopies(32, "a-long-name.example.org"))
          .addCards(
              GuestCard.newBuilder()
                  .setMac("52:54:00:53:4b:00")
                  .addAddresses("10.0.1.2/24")
                  .setGateway("10.0.1.1")
                  .setMtu(1450))
          .build();

  @Override
  Arbitrary<String> wellFormed() {
    var option = any("\0", "\62\4\12\0\1\2", "\62\1x", "\67\3\1\3\6", "\75\377" + "i".repeat(255));
    return all(
        HEADER, "\65\1", any("\1", "\3", "\10"), optional(several(option, "")), optional("\377"));
  }

  @Override
  boolean check(String input) {
    var answer = Bounded.parse(() -> answer(input)).orElseThrow();
    answer.ifPresent(text -> {
      assertThat(text.length()).isBetween(300, DhcpResponder.ANSWER_BYTES_MAX);
      assertThat(text).startsWith("\2").matches("(?s).*\377\0*");
      assertThat(text.substring(16, 20)).isIn("\12\0\1\2", "\0\0\0\0");
    });
    return answer.isPresent();
  }

  @Example
  void theAddressOfAnEarlierTaskIsRefused() {
    assertThat(answer(HEADER + "\65\1\3\62\4\12\0\1\2").orElseThrow()).contains("Sc\65\1\5");
    assertThat(answer(HEADER + "\65\1\3\62\4\12\0\1\7").orElseThrow()).contains("Sc\65\1\6");
  }

  private static Optional<String> answer(String message) {
    return DhcpResponder.answer(GUEST, message.getBytes(ISO_8859_1))
        .map(answer -> ISO_8859_1.decode(answer.message()).toString());
  }
}
