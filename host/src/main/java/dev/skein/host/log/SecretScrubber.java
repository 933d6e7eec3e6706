package dev.skein.host.log;

import java.util.BitSet;
import java.util.HashSet;
import java.util.Set;
import java.util.regex.Pattern;

/// Takes secrets out of free text, such as logs and error messages: the values that it has learnt,
/// and all that looks like a token, key or password. Thread-safe once it has stopped learning.
public final class SecretScrubber {
  /// Stands for a value that was taken out.
  public static final String REDACTED = "[redacted]";

  /// Shorter values, such as `true` and `8080`, occur everywhere.
  private static final int PIECE_MIN = 6;

  /// Longer values are learnt in pieces, which bounds the work for each character of a text.
  private static final int PIECE_MAX = 32;

  private static final Pattern SEPARATORS = Pattern.compile("[\\r\\n=,\"']|: ");
  private static final Pattern SUSPECT =
      Pattern.compile(
          "SWM(?:TKN|KEY)-[\\w+/=-]+|-----BEGIN [A-Z ]{0,20}PRIVATE KEY-----[^-]*"
              + "|(?<=://)[^\\s/]+(?=@)"
              + "|(?i:(?:pass|passwd|password|passphrase|secret|token|key|credential|signature)"
              + "(?:=|\": ?)|bearer |authorization: basic )"
              + "(?:\"(?:[^\"\\\\\\n]|\\\\.)*+\"?|'[^'\\n]*'?|[^\\s,&\"]+)");

  private final Set<String> pieces = new HashSet<>();
  private final Set<String> beginnings = new HashSet<>();

  /// Learns a value and its parts: lines, quoted words, and both sides of `name=value`.
  public void learn(String value) {
    learnPieces(value);
    SEPARATORS.splitAsStream(value).map(String::strip).forEach(this::learnPieces);
  }

  /// Forgets what is part of a text that is no secret.
  public void forget(String known) {
    pieces.removeIf(known::contains);
  }

  private void learnPieces(String value) {
    if (value.length() < PIECE_MIN) {
      return;
    }
    for (var at = 0; at < value.length(); at += PIECE_MAX) {
      var end = Math.min(at + PIECE_MAX, value.length());
      var piece = value.substring(Math.max(0, end - PIECE_MAX), end);
      pieces.add(piece);
      beginnings.add(piece.substring(0, PIECE_MIN));
    }
  }

  /// The text with [#REDACTED] in place of each secret.
  public String scrub(String text) {
    var hidden = new BitSet();
    SUSPECT.matcher(text).results().forEach(match -> hidden.set(match.start(), match.end()));
    for (var at = 0; at + PIECE_MIN <= text.length(); at++) {
      if (beginnings.contains(text.substring(at, at + PIECE_MIN))) {
        for (var end = at + PIECE_MIN; end <= Math.min(at + PIECE_MAX, text.length()); end++) {
          if (pieces.contains(text.substring(at, end))) {
            hidden.set(at, end);
          }
        }
      }
    }
    var clean = new StringBuilder();
    var from = 0;
    for (var at = hidden.nextSetBit(0); at >= 0; at = hidden.nextSetBit(from)) {
      clean.append(text, from, at).append(REDACTED);
      from = hidden.nextClearBit(at);
    }
    return clean.append(text, from, text.length()).toString();
  }
}
