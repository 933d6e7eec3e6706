package dev.skein.manager.alert.send;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.skein.proto.v1.AlertFormat;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ChannelAddressTest {
  private static AlertFormat format(String word) {
    return AlertFormat.valueOf("ALERT_FORMAT_" + word.toUpperCase(Locale.ROOT));
  }

  private static MailSettings mail(String url) {
    var address = ChannelAddress.parse(url, format("unspecified"));
    return MailSettings.of(address.uri(), address.login(), address.options());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          https://hooks.slack.com/services/T1/B1/hunter2               | slack     | https://hooks.slack.com
          HTTPS://Discord.com/api/webhooks/1/hunter2?thread_id=2       | discord   | https://discord.com
          https://api.telegram.org/bot1:hunter2/sendMessage?chat_id=-1 | telegram  | https://api.telegram.org
          https://:tk_hunter2@ntfy.sh/hunter2                          | ntfy      | https://ntfy.sh
          https://hc-ping.com/hunter2                                  | heartbeat | https://hc-ping.com
          http://ann:hunter2@[::1]:8080?key=hunter2                    | json      | http://[::1]
          smtps://ann:hunter2@mail.example.com?from=a@b.c&to=d@e.f     | mail      | smtps://mail.example.com
          """)
  void theUrlDecidesTheFormat(String url, String format, String receiver) {
    var address = ChannelAddress.parse("\uFEFF " + url + "\r\n", format("unspecified"));

    assertThat(address.format()).isEqualTo(format(format));
    assertThat(address).hasToString(receiver);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          ''                                                    | unspecified | empty
          ntfy.sh/hunter2                                       | unspecified | must begin with
          "https://ntfy.sh/hunter2"                             | unspecified | must begin with
          https://a/hunter2 https://b/hunter2                   | unspecified | give one URL
          https://ann:hunter2#1@host/                           | unspecified | has a #
          https://ann:hunter2/1@host/                           | unspecified | host or port
          https://ann:hunter2%@host/                            | unspecified | stray %
          https://ann:hunter2%0d%0a@host/                       | unspecified | control character
          https://host:99999/hunter2                            | unspecified | host or port
          https:///hunter2                                      | unspecified | host or port
          https://host/{hunter2}                                | unspecified | percent-encoded
          https://hooks.slack.com/services/T1/B1/hunter2        | discord     | takes the format slack, not discord
          http://hooks.slack.com/services/T1/B1/hunter2         | unspecified | needs https://
          https://hooks.slack.com/triggers/T1/1/hunter2         | unspecified | incoming webhook
          https://discord.com/channels/1/hunter2                | unspecified | needs a webhook
          https://api.telegram.org/bot1:hunter2/sendMessage     | unspecified | chat_id=CHAT
          https://a/bot1:hunter2/sendMessage?chat_id=1&parse_mode=HTML | telegram | no other option
          https://ann:hunter2@ntfy.sh                           | unspecified | needs a topic
          https://host/hunter2                                  | mail        | needs smtp://
          smtp://ann:hunter2@host?from=a@b&to=c@d               | slack       | takes the format mail
          smtp://ann:hunter2@host?from=a@b                      | unspecified | in quotes for the shell
          smtp://ann:hunter2@host?from=a@b&to=c@d&to=e@f        | unspecified | an option twice
          smtp://ann:hunter2@host?from=a@b&to=c@d;e@f           | unspecified | to must be
          smtp://ann:hunter2@host?from=a..b@c&to=c@d            | unspecified | from must be
          smtp://hunter2@host?from=a@b&to=c@d                   | unspecified | USER:PASSWORD
          smtp://ann:hunter2@host?from=a@b&to=c@d&starttls=off  | unspecified | in the clear
          smtp://ann:hunter2@host:465?from=a@b&to=c@d           | unspecified | needs smtps://
          smtps://ann:hunter2@host:587?from=a@b&to=c@d          | unspecified | need smtp://
          """)
  void aMistakeIsNamedAndNotQuoted(String url, String format, String reason) {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> ChannelAddress.parse(url, format(format)))
        .withMessageContaining(reason)
        .withMessageNotContaining("hunter2")
        .withNoCause();
  }

  @Test
  void aLoginMayHaveTheCharactersThatPeopleUse() {
    var settings = mail("smtp://ann@example.com:p@ss+w:%2F%C3%BC@host/?from=a+b@c.d&to=e@f,g%40h");

    assertThat(settings.login()).isEqualTo("ann@example.com:p@ss+w:/ü");
    assertThat(settings.from()).isEqualTo("a+b@c.d");
    assertThat(settings.to()).isEqualTo(List.of("e@f", "g@h"));
    assertThat(settings).hasToString("host");
  }

  @ParameterizedTest
  @CsvSource({
    "smtp://a:b@host?, 587, STARTTLS",
    "smtp://a:b@localhost.example.com?, 587, STARTTLS",
    "smtp://host?, 25, STARTTLS_IF_OFFERED",
    "smtp://host:26?starttls=off&, 26, NONE",
    "smtp://a:b@[::1]?, 587, STARTTLS_IF_OFFERED",
    "smtp://localhost?, 25, NONE",
    "smtps://host?, 465, IMPLICIT"
  })
  void aPasswordLeavesTheMachineOnlyOverTls(String start, int port, MailSettings.Tls tls) {
    var settings = mail(start + "from=a@b&to=c@d");

    assertThat(settings.port()).isEqualTo(port);
    assertThat(settings.tls()).isEqualTo(tls);
  }
}
