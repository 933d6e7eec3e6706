package dev.skein.cli.command.task;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.SequenceInputStream;
import java.util.List;
import org.junit.jupiter.api.Test;

class DetachKeysTest {
  @Test
  void onlyTheWholeSequenceDetachesHoweverTheInputIsSplit() throws IOException {
    byte[] typed = "é\020x\020\020\021lost".getBytes(UTF_8);
    for (int split = 0; split < typed.length; split++) {
      var sent = new ByteArrayOutputStream();
      DetachKeys.parse("ctrl-p,ctrl-q")
          .copy(
              new SequenceInputStream(
                  new ByteArrayInputStream(typed, 0, split),
                  new ByteArrayInputStream(typed, split, typed.length)),
              sent);
      assertThat(sent.toString(UTF_8)).isEqualTo("é\020x\020");
    }
  }

  @Test
  void keysAreWrittenAsInDocker() {
    assertThat(DetachKeys.parse("ctrl-],q,ctrl-@").codes()).isEqualTo("\035q\0");
    for (String bad : List.of("", "a,", "ctrl-", "ctrl-1", "esc", "é")) {
      assertThatIllegalArgumentException().isThrownBy(() -> DetachKeys.parse(bad));
    }
  }
}
