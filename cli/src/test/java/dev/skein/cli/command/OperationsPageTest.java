package dev.skein.cli.command;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.framework.ArgumentParser;
import dev.skein.cli.framework.Command;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

class OperationsPageTest {
  private static final Pattern COMMAND = Pattern.compile("`skein ([^`]+)`");

  @Test
  void everyCommandOnThePageIsValid() throws IOException {
    var lines =
        COMMAND
            .matcher(Files.readString(Path.of("../docs/guides/operations.md")))
            .results()
            .map(match -> match.group(1))
            .toList();
    assertThat(lines).isNotEmpty().allSatisfy(OperationsPageTest::parse);
  }

  private static void parse(String line) {
    var words = new ArrayList<>(List.of(line.split("\\s+")));
    Command command = CommandTree.root();
    while (command instanceof Command.Group group) {
      command = requireNonNull(Program.find(group, words.removeFirst()), line).command().get();
    }
    var leaf = (Command.Leaf) command;
    assertThat(new ArgumentParser(leaf.flags(), leaf.interspersed()).parse(words).positional())
        .hasSizeBetween(leaf.argumentsMin(), leaf.argumentsMax());
  }
}
