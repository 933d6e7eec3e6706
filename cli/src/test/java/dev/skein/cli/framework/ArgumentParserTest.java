package dev.skein.cli.framework;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ArgumentParserTest {
  private static final List<Flag> SWITCHES =
      List.of(Flag.bool("detach", 'd', "Detach"), Flag.bool("process", 'p', "Run a process"));

  @Test
  void eachWordIsOneArgumentWhereverTheOptionsStand() {
    var parser = new ArgumentParser(List.of(Flag.bool("force", 'f', "Force")), true);
    assertThat(parser.parse(List.of()).positional()).isEmpty();
    assertThat(parser.parse(List.of("a", "b")).positional()).containsExactly("a", "b");
    assertThat(parser.parse(List.of("a", "--force", "b", "--", "-c")).positional())
        .containsExactly("a", "b", "-c");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          --process true | false | true | true
          -p false x | false | true | false x
          --process=false true | false | false | true
          --process true sleep 9 | false | true | sleep 9
          --process false -d nginx | true | false | nginx
          --detach true | true | false | true
          --detach true --process true | true | true | true
          -d FALSE nginx | false | false | nginx
          -pd false x | false | true | x
          """)
  void trueOrFalseIsTheValueOfASwitchUnlessItIsTheProgram(
      String line, boolean detach, boolean process, String arguments) {
    var parsed = new ArgumentParser(SWITCHES, false).parse(List.of(line.split(" ")), 1);
    assertThat(parsed.is("detach")).isEqualTo(detach);
    assertThat(parsed.is("process")).isEqualTo(process);
    assertThat(parsed.positional()).containsExactly(arguments.split(" "));
  }

  @Test
  void aSwitchLeavesTheCommandItsArguments() {
    var parser = new ArgumentParser(SWITCHES, true);
    var parsed = parser.parse(List.of("-d", "false", "-p", "false"), 1);
    assertThat(parsed.is("detach")).isFalse();
    assertThat(parsed.is("process")).isTrue();
    assertThat(parsed.positional()).containsExactly("false");
    assertThat(parser.parse(List.of("web", "-d", "false"), 1).positional()).containsExactly("web");
  }
}
