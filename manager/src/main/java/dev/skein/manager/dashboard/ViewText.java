package dev.skein.manager.dashboard;

import dev.skein.common.text.UserText;
import dev.skein.manager.problem.state.Problems;

/// The texts of views.
final class ViewText {
  /// The maximum length of a text or a value in a response.
  static final int CHARACTERS_MAX = 500;

  private ViewText() {}

  static String shortened(String text) {
    return UserText.shortened(text, CHARACTERS_MAX);
  }

  /// Removes the remaining seconds from a sentence, since they would make each response differ.
  static String timeless(String sentence) {
    return shortened(Problems.timeless(sentence));
  }

  static String withoutDigest(String image) {
    var digest = image.indexOf("@sha256:");
    return digest < 0 ? image : image.substring(0, digest);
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
