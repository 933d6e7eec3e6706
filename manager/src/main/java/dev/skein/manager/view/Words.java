package dev.skein.manager.view;

import java.util.Collection;
import java.util.regex.Pattern;

/// The texts of views.
final class Words {
  /// The most characters of a text or a value in an answer.
  static final int CHARACTERS_MAX = 500;

  private static final Pattern COUNTDOWN = Pattern.compile(", in \\d+ s(?=[,.])");

  private Words() {}

  static String shortened(String text) {
    return text.codePointCount(0, text.length()) <= CHARACTERS_MAX
        ? text
        : text.substring(0, text.offsetByCodePoints(0, CHARACTERS_MAX - 1)) + "…";
  }

  /// A sentence without the seconds that are left, which would make each answer differ.
  static String timeless(String sentence) {
    return shortened(COUNTDOWN.matcher(sentence).replaceAll(""));
  }

  static String withoutDigest(String image) {
    var digest = image.indexOf("@sha256:");
    return digest < 0 ? image : image.substring(0, digest);
  }

  /// The first few, and how many more there are.
  static String some(Collection<String> names, int most) {
    var first = String.join(", ", names.stream().limit(most).toList());
    return names.size() <= most ? first : first + " and " + (names.size() - most) + " more";
  }

  /// The order of names for people: in any case, and `web.2` before `web.10`.
  static int compare(String a, String b) {
    var i = 0;
    var j = 0;
    while (i < a.length() && j < b.length()) {
      var digits = digitsAt(a, i);
      var others = digitsAt(b, j);
      if (digits > 0 && others > 0 && digits != others) {
        return Integer.compare(digits, others);
      }
      for (var left = Math.max(1, Math.min(digits, others)); left > 0; left--) {
        var order = Character.toLowerCase(a.charAt(i++)) - Character.toLowerCase(b.charAt(j++));
        if (order != 0) {
          return order;
        }
      }
    }
    return a.length() == b.length() ? a.compareTo(b) : Integer.compare(a.length(), b.length());
  }

  private static int digitsAt(String text, int from) {
    var to = from;
    while (to < text.length() && text.charAt(to) >= '0' && text.charAt(to) <= '9') {
      to++;
    }
    return to - from;
  }
}
