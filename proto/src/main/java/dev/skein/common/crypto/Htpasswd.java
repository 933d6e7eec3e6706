package dev.skein.common.crypto;

import dev.skein.common.file.TextFile;
import dev.skein.common.text.UserText;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.regex.Pattern;

/// Reads password files with lines of `USER:HASH`, as `htpasswd` writes them.
public final class Htpasswd {
  /// With these, a check takes about a second.
  private static final int COST_MAX = 14;

  private static final int ROUNDS_MAX = 1_000_000;
  private static final Pattern BCRYPT =
      Pattern.compile("\\$2[aby]\\$(0[4-9]|[1-3][0-9])\\$[./A-Za-z0-9]{53}");
  private static final Pattern APR1 =
      Pattern.compile("\\$apr1\\$[./A-Za-z0-9]{1,8}\\$[./A-Za-z0-9]{22}");
  private static final Pattern SHA_CRYPT =
      Pattern.compile(
          "\\$(?:5(?=.*\\$[^$]{43}$)|6(?=.*\\$[^$]{86}$))\\$(?:rounds=([1-9][0-9]{3,8})\\$)?"
              + "[./A-Za-z0-9]{1,16}\\$[./A-Za-z0-9]+");

  private Htpasswd() {}

  /// The hash of each user; at least one.
  ///
  /// @throws IllegalArgumentException with a message for the user, which never quotes the file
  public static Map<String, String> parse(byte[] file) {
    String text;
    try {
      text = TextFile.read(new ByteArrayInputStream(file), "the password file");
    } catch (IOException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
    var hashes = new LinkedHashMap<String, String>();
    var number = 0;
    for (var each : text.lines().toList()) {
      number++;
      var line = UserText.pasted(each);
      if (line.isEmpty() || line.startsWith("#")) {
        continue;
      }
      // A third field is a comment.
      var fields = line.split(":", 3);
      if (fields.length < 2 || fields[0].isEmpty()) {
        throw invalid(number, "is not USER:HASH");
      }
      var hash = fields[1].strip();
      check(hash, number);
      if (hashes.put(fields[0].strip(), hash) != null) {
        throw invalid(number, "repeats the user of an earlier line");
      }
    }
    if (hashes.isEmpty()) {
      throw new IllegalArgumentException("the password file has no users");
    }
    return hashes;
  }

  private static void check(String hash, int line) {
    var bcrypt = BCRYPT.matcher(hash);
    var sha = SHA_CRYPT.matcher(hash);
    if (bcrypt.matches()) {
      if (Integer.parseInt(bcrypt.group(1)) > COST_MAX) {
        throw invalid(line, "has a bcrypt cost above " + COST_MAX);
      }
    } else if (sha.matches()) {
      if (sha.group(1) != null && Integer.parseInt(sha.group(1)) > ROUNDS_MAX) {
        throw invalid(line, "has more than " + ROUNDS_MAX + " rounds");
      }
    } else if (!APR1.matcher(hash).matches()) {
      throw invalid(
          line, "has no bcrypt, SHA-crypt or apr1 hash: make the line with `htpasswd -nB USER`");
    }
  }

  private static IllegalArgumentException invalid(int line, String problem) {
    return new IllegalArgumentException("line " + line + " of the password file " + problem);
  }
}
