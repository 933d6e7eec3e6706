package dev.skein.manager.dashboard;

import dev.skein.manager.problem.state.Problems;
import java.util.Collection;

/// The texts of views.
final class ViewText {
  /// The maximum length of a text or a value in a response.
  static final int CHARACTERS_MAX = 500;

  private ViewText() {}

  static String shortened(String text) {
    return text.codePointCount(0, text.length()) <= CHARACTERS_MAX
        ? text
        : text.substring(0, text.offsetByCodePoints(0, CHARACTERS_MAX - 1)) + "…";
  }

  /// Removes the remaining seconds from a sentence, since they would make each response differ.
  static String timeless(String sentence) {
    return shortened(Problems.timeless(sentence));
  }

  static String withoutDigest(String image) {
    var digest = image.indexOf("@sha256:");
    return digest < 0 ? image : image.substring(0, digest);
  }

  /// Lists the first few names, and says how many more there are.
  static String some(Collection<String> names, int most) {
    var first = String.join(", ", names.stream().limit(most).toList());
    return names.size() <= most ? first : first + " and " + (names.size() - most) + " more";
  }

  /// Returns a key that orders names for people: ignoring case, and `web.2` before `web.10`.
  static String sortKey(String name) {
    var key = new StringBuilder();
    var digits = 0;
    for (var i = 0; i < name.length(); i++) {
      var letter = name.charAt(i);
      digits = letter >= '0' && letter <= '9' ? digits + 1 : 0;
      key.append(digits == 1 ? "0 " : "").append(Character.toLowerCase(letter));
      if (digits > 0) {
        // A number's length comes before its digits.
        key.setCharAt(key.length() - digits - 1, (char) digits);
      }
    }
    return key.append('\0').append(name).toString();
  }

  static int compare(String a, String b) {
    return sortKey(a).compareTo(sortKey(b));
  }
}
