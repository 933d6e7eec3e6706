package dev.skein.common.text;

import java.util.Locale;
import java.util.regex.Pattern;

/// Changes the case of a text that may come from anybody, in linear time.
///
/// [String]'s own methods take quadratic time: they copy the result for each letter that grows (`ß`
/// to `SS`), and search the whole word for each `Σ`.
public final class LetterCase {
  private static final int PIECE_CHARS = 16;
  private static final Pattern FINAL_SIGMA =
      Pattern.compile("Σ(?<=[\\p{L}\\p{M}]Σ)(?!\\p{M}*+\\p{L})");

  private LetterCase() {}

  /// The text in lower case, in no locale.
  public static String lower(String text) {
    var withoutSigma =
        text.contains("Σ") ? FINAL_SIGMA.matcher(text).replaceAll("ς").replace('Σ', 'σ') : text;
    return withoutSigma.replace("İ", "İ".toLowerCase(Locale.ROOT)).toLowerCase(Locale.ROOT);
  }

  /// The text in upper case, in no locale.
  public static String upper(String text) {
    var result = new StringBuilder(text.length());
    for (int from = 0; from < text.length(); ) {
      int to = Math.min(text.length(), from + PIECE_CHARS);
      if (to < text.length() && Character.isLowSurrogate(text.charAt(to))) {
        to++;
      }
      result.append(text.substring(from, to).toUpperCase(Locale.ROOT));
      from = to;
    }
    return result.toString();
  }
}
