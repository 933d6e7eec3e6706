package dev.skein.cli.framework;

import dev.skein.common.text.LetterCase;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Stack;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/// Decides whether `true` or `false` after a switch is the switch's value, as in `--detach true`,
/// or an argument, as in `--process true`: both words are also programs. Serves one parse.
final class BooleanFlagValues implements CommandLine.IParameterPreprocessor {
  private final int wordsLeft;
  private final int takenMax;
  private final List<String> taken = new ArrayList<>();

  /// @param wordsLeft how many words at the end are arguments in any case
  /// @param takenMax how many words may become values; later ones are arguments
  BooleanFlagValues(int wordsLeft, int takenMax) {
    this.wordsLeft = wordsLeft;
    this.takenMax = takenMax;
  }

  /// The switches that took the next word, as `--name=value`.
  List<String> taken() {
    return taken;
  }

  /// Picocli takes the next word if that is `true` or `false`. Gives it another word instead where
  /// the next one is an argument.
  @Override
  public boolean preprocess(
      Stack<String> words, CommandSpec command, ArgSpec option, Map<String, Object> place) {
    if (" ".equals(place.get("separator"))) {
      String name = ((OptionSpec) option).longestName();
      if (isValue(name, words.reversed())) {
        words.push(LetterCase.lower(words.pop()));
        taken.add(name + "=" + words.peek());
      } else {
        words.push("true");
      }
    }
    return false;
  }

  private boolean isValue(String name, List<String> rest) {
    if (rest.size() <= wordsLeft || taken.size() >= takenMax) {
      return false;
    }
    return switch (LetterCase.lower(rest.getFirst())) {
      case "true" -> true;
      // `--process false ARG` names a program.
      case "false" -> !name.equals("--process") || (rest.size() > 1 && rest.get(1).startsWith("-"));
      default -> false;
    };
  }
}
