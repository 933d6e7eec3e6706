package dev.skein.model.review;

import dev.skein.common.text.LetterCase;
import dev.skein.proto.v1.LossType;
import java.util.List;
import java.util.stream.Stream;

/// The names by which users refer to the types of losses, such as `address-list`.
public final class LossTypes {
  private LossTypes() {}

  public static String name(LossType type) {
    return LetterCase.lower(type.name().replace("LOSS_TYPE_", "")).replace('_', '-');
  }

  /// Returns the names of all types.
  public static List<String> names() {
    return Stream.of(LossType.values())
        .filter(type -> type != LossType.LOSS_TYPE_UNSPECIFIED && type != LossType.UNRECOGNIZED)
        .map(LossTypes::name)
        .toList();
  }

  /// Splits the value of a flag or a label into names, without validating them.
  public static List<String> split(String text) {
    return Stream.of(text.split(",", -1)).map(String::strip).toList();
  }
}
