package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.any;
import static dev.skein.system.parser.Texts.number;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.word;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.alert.send.ChannelAddress;
import dev.skein.proto.v1.AlertFormat;
import java.net.http.HttpRequest;
import net.jqwik.api.Arbitrary;

/// The URLs of alert channels.
class ChannelAddressPropertyTest extends ParserProperties {
  @Override
  Arbitrary<String> wellFormed() {
    var login = optional(word("ann:hunter2@ ann@example.com:hunter2%2F+@"));
    var server =
        all(word("localhost a.example.com 10.0.0.1 [::1]"), optional(":", number(1_024, 65_535)));
    var url =
        any(
            all(word("http:// HTTPS://"), login, server, optional(word("/ /hunter2 ?hunter2=ü"))),
            all(
                word("smtp:// smtps://"),
                login,
                server,
                "?from=a@b.c&to=hunter2@d",
                optional(",e+f@g")),
            "https://hooks.slack.com/services/T1/B1/hunter2",
            "https://discord.com/api/webhooks/1/hunter2",
            "https://api.telegram.org/bot1:hunter2/sendMessage?chat_id=-1",
            "https://ntfy.sh/hunter2");
    return all(optional(any("\uFEFF", " ")), url, optional(any("\n", "\r\n")));
  }

  @Override
  boolean check(String input) {
    var parsed = Bounded.parse(() -> parse(input), IllegalArgumentException.class);
    parsed.ifPresent(address -> {
      assertThat(address.receiver()).matches("(https?|smtps?)://[^/?@\\s]+");
      assertThat(address.uri().getRawUserInfo()).isNull();
      assertThat(ChannelAddress.parse(input, address.format())).isEqualTo(address);
      if (address.format() != AlertFormat.ALERT_FORMAT_MAIL) {
        assertThat(HttpRequest.newBuilder(address.uri()).build().uri().toString()).isASCII();
      }
    });
    return parsed.isPresent();
  }

  private static ChannelAddress parse(String input) {
    try {
      return ChannelAddress.parse(input, AlertFormat.ALERT_FORMAT_UNSPECIFIED);
    } catch (IllegalArgumentException refusal) {
      assertThat(refusal).hasNoCause().hasMessageNotContaining("hunter2");
      throw refusal;
    }
  }
}
