package dev.skein.cli.compose.read;

import dev.skein.common.text.LetterCase;
import java.util.regex.Pattern;

/// Recognizes `x-skein` and its misspellings, which would pass for the extensions of other tools.
final class SkeinExtension {
  private static final Pattern SPELLINGS =
      Pattern.compile(
          "x[-_. ]*(?:"
              // The letters in any order.
              + "(?=.*s)(?=.*k)(?=.*e)(?=.*i)(?=.*n).{5}"
              // One letter is wrong or missing.
              + "|.?kein|s.?ein|sk.?in|ske.?n|skei.?"
              // One letter too many.
              + "|.skein|s.kein|sk.ein|ske.in|skei.n|skein."
              // A path, as the manual writes it.
              + "|skein[.:].*)");

  private SkeinExtension() {}

  static boolean resembles(String key) {
    return SPELLINGS.matcher(LetterCase.lower(key)).matches();
  }
}
