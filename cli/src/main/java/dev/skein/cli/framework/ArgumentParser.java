package dev.skein.cli.framework;

import dev.skein.common.text.TypoSuggestion;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.MissingParameterException;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.UnmatchedArgumentException;

/// Parses options and arguments with picocli, by the rules of GNU and Docker: `--name value`,
/// `--name=value`, `-n value`, `-nvalue`, `-abc` for switches, and `--` to end the options.
///
/// Describes only the called command to picocli, and without annotations: describing all commands
/// at each start would take longer than the rest of the work.
public final class ArgumentParser {
  private static final String END_OF_OPTIONS = "--";

  private final List<Flag> flags;
  private final boolean interspersed;

  /// @param interspersed whether options may follow arguments
  public ArgumentParser(List<Flag> flags, boolean interspersed) {
    this.flags = flags;
    this.interspersed = interspersed;
  }

  /// Parses a command's words.
  ///
  /// @param argumentsMin how many arguments the command needs; switches leave it these
  /// @throws UsageException for an unknown option, or a missing or invalid value
  public Arguments parse(List<String> words, int argumentsMin) {
    BooleanFlagValues values =
        new BooleanFlagValues(interspersed ? 0 : Math.max(1, argumentsMin), Integer.MAX_VALUE);
    Arguments parsed = parse(words, values);
    int missing = argumentsMin - parsed.positional().size();
    if (interspersed && missing > 0 && missing <= values.taken().size()) {
      values = new BooleanFlagValues(0, values.taken().size() - missing);
      parsed = parse(words, values);
    }
    for (String taken : values.taken()) {
      parsed.warn("\"%s\" is read as %s".formatted(taken.replace('=', ' '), taken));
    }
    return parsed;
  }

  /// As above, for a command that needs no argument.
  public Arguments parse(List<String> words) {
    return parse(words, 0);
  }

  private Arguments parse(List<String> words, BooleanFlagValues values) {
    int end = interspersed ? words.indexOf(END_OF_OPTIONS) : -1;
    List<String> read = end < 0 ? words : words.subList(0, end);
    Arguments parsed = new Arguments();
    try {
      // Take words literally: no @files.
      CommandLine line = new CommandLine(spec(values)).setExpandAtFiles(false);
      CommandLine.ParseResult result = line.parseArgs(read.toArray(String[]::new));
      for (Flag flag : flags) {
        OptionSpec option = result.matchedOption(END_OF_OPTIONS + flag.name());
        if (option != null) {
          set(parsed, flag, option);
        }
      }
      List<String> arguments = interspersed ? positional(result) : result.unmatched();
      requireArgument(arguments);
      arguments.forEach(parsed::argument);
    } catch (UnmatchedArgumentException e) {
      throw unknown(e.getUnmatched().getFirst());
    } catch (MissingParameterException e) {
      ArgSpec missing = e.getMissing().isEmpty() ? e.getArgSpec() : e.getMissing().getFirst();
      throw new UsageException(
          "flag needs an argument: "
              + (missing instanceof OptionSpec option ? option.longestName() : e.getMessage()));
    } catch (ParameterException e) {
      throw new UsageException(String.valueOf(e.getMessage()));
    }
    if (end >= 0) {
      parsed.separator();
      words.subList(end + 1, words.size()).forEach(parsed::argument);
    }
    return parsed;
  }

  public CommandSpec spec() {
    return spec(new BooleanFlagValues(0, 0));
  }

  private CommandSpec spec(BooleanFlagValues values) {
    CommandSpec spec = CommandSpec.create();
    spec.parser()
        .overwrittenOptionsAllowed(true)
        .allowOptionsAsOptionParameters(true)
        .unmatchedOptionsArePositionalParams(false)
        // Words after the first argument belong to another command.
        .unmatchedArgumentsAllowed(!interspersed)
        .stopAtUnmatched(!interspersed);
    for (Flag flag : flags) {
      String name = END_OF_OPTIONS + flag.name();
      OptionSpec.Builder option =
          flag.shorthand() == 0
              ? OptionSpec.builder(name)
              : OptionSpec.builder(name, "-" + flag.shorthand());
      spec.addOption(
          flag.isSwitch()
              ? option.type(boolean.class).arity("0..1").preprocessor(values).build()
              : option
                  .type(List.class)
                  .auxiliaryTypes(String.class)
                  .arity("1")
                  .completionCandidates(flag.choices())
                  .build());
    }
    if (interspersed) {
      spec.addPositional(
          PositionalParamSpec.builder().type(List.class).auxiliaryTypes(String.class).build());
    }
    return spec;
  }

  private static List<String> positional(CommandLine.ParseResult result) {
    // The single parameter matches once per word, and each match has all words.
    return result.matchedPositionals().isEmpty()
        ? List.of()
        : result.matchedPositionals().getFirst().originalStringValues();
  }

  /// The word that stopped the parser must be an argument, not an option.
  private void requireArgument(List<String> arguments) {
    if (!interspersed && !arguments.isEmpty()) {
      String first = arguments.getFirst();
      if (first.length() > 1 && first.startsWith("-") && !first.equals(END_OF_OPTIONS)) {
        throw unknown(first);
      }
    }
  }

  private UsageException unknown(String word) {
    if (!word.startsWith(END_OF_OPTIONS)) {
      return new UsageException(
          "unknown shorthand flag: '%.1s' in %s".formatted(word.substring(1), word));
    }
    int equals = word.indexOf('=');
    String name = word.substring(2, equals < 0 ? word.length() : equals);
    String near = TypoSuggestion.nearest(name, flags.stream().map(Flag::name).toList());
    return new UsageException(
        "unknown flag: --" + name + (near == null ? "" : ". Did you mean --" + near + "?"));
  }

  private static void set(Arguments parsed, Flag flag, OptionSpec option) {
    List<String> given = option.originalStringValues();
    // For a switch without a value, picocli returns no text or an empty one.
    List<String> texts = given.isEmpty() ? List.of("") : given;
    for (String text : texts) {
      String value = flag.isSwitch() && text.isEmpty() ? "true" : text;
      try {
        parsed.option(flag, flag.reader().apply(value));
        if (flag.type().equals("uint")) {
          parsed.warnOfSign(value);
        }
      } catch (IllegalArgumentException e) {
        throw UsageException.invalid(value, flag.label(), e.getMessage());
      }
    }
  }
}
