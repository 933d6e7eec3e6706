package dev.skein.manager.problem.state;

import dev.skein.model.UserText;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import java.util.Locale;

/// Makes problems. A cause and a repair are whole sentences, and the repair names a command.
public final class Problems {
  /// The maximum length of a cause, and of a repair.
  private static final int CHARACTERS_MAX = 500;

  private Problems() {}

  /// Describes something that does not work now.
  public static Problem.Builder failing(
      ProblemType type, String kind, String name, String cause, String repair) {
    return degraded(type, kind, name, cause, repair).setCondition(Condition.CONDITION_FAILING);
  }

  /// Describes something that works only in part, or that will stop working.
  public static Problem.Builder degraded(
      ProblemType type, String kind, String name, String cause, String repair) {
    return Problem.newBuilder()
        .setId(id(type, name))
        .setType(type)
        .setKind(kind)
        .setName(name)
        .setCondition(Condition.CONDITION_DEGRADED)
        .setCause(sentence(cause))
        .setRepair(sentence(repair))
        .setText(sentence(cause) + " " + sentence(repair));
  }

  /// Returns the id of an object's problem, such as `node-down/w1`.
  public static String id(ProblemType type, String name) {
    return word(type) + "/" + name;
  }

  /// Returns the type as the API writes it, such as `node-down`.
  public static String word(ProblemType type) {
    var name = type.name().substring("PROBLEM_TYPE_".length());
    return name.toLowerCase(Locale.ROOT).replace('_', '-');
  }

  private static String sentence(String text) {
    var line = UserText.oneLine(text);
    return line.codePointCount(0, line.length()) <= CHARACTERS_MAX
        ? line
        : line.substring(0, line.offsetByCodePoints(0, CHARACTERS_MAX - 1)) + "…";
  }
}
