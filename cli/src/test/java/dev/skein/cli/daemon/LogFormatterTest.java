package dev.skein.cli.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import org.junit.jupiter.api.Test;

final class LogFormatterTest {
  @Test
  void neitherAMessageNorAnExceptionCanForgeAnEvent() {
    var event = new LogRecord(Level.WARNING, "task a\nforged\033[2J failed");
    event.setThrown(new IOException("b\nforged\033[2J"));
    var lines = new LogFormatter().format(event).lines().toList();
    assertThat(lines.getFirst())
        .matches("\\d{4}-\\d\\d-\\d\\dT[0-9:.]{12}[-+]\\d{4} WARNING .*")
        .endsWith("task a\\nforged\\u001b[2J failed");
    assertThat(lines.subList(1, lines.size()))
        .isNotEmpty()
        .allSatisfy(line -> assertThat(line).startsWith("  ").doesNotContain("\033"));
  }
}
