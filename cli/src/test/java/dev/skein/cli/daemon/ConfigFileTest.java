package dev.skein.cli.daemon;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Flag;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class ConfigFileTest {
  @TempDir Path directory;
  private final Arguments arguments = new Arguments();

  @Test
  void theFileSetsWhatTheCommandLineLeavesOpen() throws IOException {
    arguments.option(Flag.string("socket", "path", ""), "/given");
    read("socket: /other\nhostname: 1.10\nlabel: [a=1, b=2]\n");
    assertThat(arguments.text("socket")).isEqualTo("/given");
    assertThat(arguments.text("hostname")).isEqualTo("1.10");
    assertThat(arguments.texts("label")).containsExactly("a=1", "b=2");
  }

  @Test
  void thePackagedExamplesAreValid() throws IOException {
    var packaged = Files.readString(Path.of("../dist/debian/daemon.yaml"));
    read(packaged);
    assertThat(arguments.has("label")).isFalse();
    read(packaged.replaceAll("(?m)^#(?=\\S)", ""));
    assertThat(arguments.has("label")).isTrue();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          hostnam: a | unknown setting 'hostnam'
          hostname: [a, b] | hostname needs one value
          hostname: | hostname needs one value
          label: {a: b} | label needs a list of key=value
          force-new-cluster: true | only on the command line
          purge: true             | only on the command line
          hostname=a | expected lines like
          {hostname: a, hostname: b} | duplicate key
          {[a]: b} | expected lines like
          hostname: *nothing | the alias *nothing names no value
          """)
  void aMistakeIsNamedWithItsFile(String text, String message) {
    assertThatThrownBy(() -> read(text)).hasMessageContainingAll("daemon.yaml: ", message);
  }

  private void read(String text) throws IOException {
    ConfigFile.read(
        Files.writeString(directory.resolve("daemon.yaml"), text),
        new DaemonCommand().command().flags(),
        arguments);
  }

  @Test
  void aFileFromWindowsIsReadAndAnotherEncodingIsNamed() throws IOException {
    var file = directory.resolve("daemon.yaml");
    var flags = new DaemonCommand().command().flags();
    Files.writeString(
        file, "\uFEFFhostname: &n café\r\nlabel:\r\n- *n\r\n", StandardCharsets.UTF_16LE);
    ConfigFile.read(file, flags, arguments);
    assertThat(arguments.text("hostname")).isEqualTo("café");
    assertThat(arguments.texts("label")).containsExactly("café");
    Files.writeString(file, "hostname: a\n# café\n", StandardCharsets.ISO_8859_1);
    assertThatThrownBy(() -> ConfigFile.read(file, flags, arguments))
        .hasMessage(file + ": line 2 is not UTF-8: save it as UTF-8");
  }

  @Test
  void aFileBeyondTheLimitsIsRefusedInOneLine() {
    assertThatThrownBy(() -> read("label: " + "[".repeat(3000)))
        .hasMessageEndingWith("daemon.yaml: line 1: nested deeper than 32 levels");
    assertThatThrownBy(() -> read("hostname: " + "x".repeat(5 << 20)))
        .hasMessageEndingWith("daemon.yaml is longer than 1048576 bytes");
  }
}
