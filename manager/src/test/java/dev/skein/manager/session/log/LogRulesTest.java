package dev.skein.manager.session.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.skein.model.log.LogSearches;
import dev.skein.model.log.LogSettingRules;
import dev.skein.proto.v1.LogPattern;
import dev.skein.proto.v1.LogSettings;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
final class LogRulesTest {

  private static boolean matches(String pattern, String line) {
    return LogSearches.compile(LogPattern.newBuilder().setText(pattern).build())
        .matcher(line)
        .find();
  }

  private static void check(String receiver, String ca) {
    LogSettingRules.check(LogSettings.newBuilder().setForward(receiver).setForwardCa(ca).build());
  }

  @Test
  void usualPatternsAreAcceptedAndNoneBacktracks() {
    assertThat(matches("(\\d{1,3}\\.){3}\\d{1,3} [0-9a-f]{64}", "10.0.0.1 " + "a".repeat(64)))
        .isTrue();
    assertThat(matches("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "no id")).isFalse();
    assertThat(matches("^(a+)+$", "a".repeat(10_000) + "b")).isFalse();
    assertThat(matches("a".repeat(1_000), "a")).isFalse();
    assertThat(matches("(".repeat(400) + "a" + ")".repeat(400), "a")).isTrue();
  }

  @Test
  void aBadPatternIsRefusedWithItsCause() {
    Map.of(
            "(a",
            "missing closing )",
            "a(?=b)",
            "no RE2 expression",
            "((a{999}){999}){999}",
            "repeats too much",
            "((a{999,}){1,999}){0,999}",
            "repeats too much",
            "a{999}\\Q\\E{999}\\Q\\E{999}",
            "repeats too much",
            ".{999}a.{999}b.{999}",
            "repeats too much",
            "a".repeat(1_001),
            "the limit is 1000")
        .forEach((pattern, cause) ->
            assertThatIllegalArgumentException()
                .as(pattern)
                .isThrownBy(() -> matches(pattern, ""))
                .withMessageContaining(cause));
  }

  @Test
  @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void lettersWhoseCaseTheLibraryFoldsForEverAreRefused() {
    for (var text : List.of("ᲀ", "\\x{01c88}", "[\\x{80}-\\x{ffff}]", "[a-一]", "[a-\\一]")) {
      var ignoring = LogPattern.newBuilder().setText(text).setIgnoreCase(true).build();
      assertThatIllegalArgumentException()
          .isThrownBy(() -> LogSearches.compile(ignoring))
          .withMessageContaining("can't ignore case");
      assertThatIllegalArgumentException()
          .isThrownBy(() -> matches("(?si:" + text + ")", ""))
          .withMessageContaining("can't ignore case");
    }
    assertThat(matches("[\\x{80}-\\x{ffff}]", "ᲀ")).isTrue();
    assertThat(matches("(?i)error-错[一-龥][а-я]", "ERROR-错误Я")).isTrue();
  }

  @Test
  void aReceiverHasAProtocolAHostAndAPort() {
    for (var good :
        List.of("", "tcp://10.0.0.1:514", "tls://logs.example.com:6514", "tls://[::1]:1")) {
      check(good, "");
    }
    for (var bad :
        List.of(
            "logs:514",
            "udp://logs:514",
            "tcp://logs",
            "tcp://logs:0",
            "tcp://logs:65536",
            "tcp://a..b:1",
            "tls://me:secret@logs:1")) {
      assertThatIllegalArgumentException()
          .as(bad)
          .isThrownBy(() -> check(bad, ""))
          .withMessageContaining("tcp://HOST:PORT")
          .withMessageNotContaining("secret");
    }
  }

  @Test
  void aCaMustBeCertificatesForATlsReceiver() {
    assertThatIllegalArgumentException()
        .isThrownBy(() -> check("tcp://logs:1", "text"))
        .withMessageContaining("tls://");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> check("tls://logs:1", "text"))
        .withMessageContaining("no certificate");
    assertThatIllegalArgumentException()
        .isThrownBy(() -> check("tls://logs:1", "-----BEGIN PRIVATE KEY-----"))
        .withMessageContaining("private key");
  }
}
