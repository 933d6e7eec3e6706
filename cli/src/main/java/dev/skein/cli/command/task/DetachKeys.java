package dev.skein.cli.command.task;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;

/// The keys that end a terminal's input.
///
/// @param names as the user wrote them
/// @param codes a character for each byte that the keys send
record DetachKeys(String names, String codes) {
  /// Reads Docker's syntax: characters and `ctrl-X`, with commas between them.
  static DetachKeys parse(String names) {
    StringBuilder codes = new StringBuilder();
    for (String key : names.split(",", -1)) {
      if (!key.matches("[!-~]|ctrl-[a-z@\\[\\\\\\]^_]")) {
        throw new IllegalArgumentException(
            "a key is one character, or ctrl- with one of a-z @ [ \\ ] ^ _");
      }
      codes.append(key.length() == 1 ? key.charAt(0) : (char) (key.charAt(5) & 0x1f));
    }
    return new DetachKeys(names, codes.toString());
  }

  /// Copies all that comes before the keys. What may be their beginning is held back.
  void copy(InputStream from, OutputStream to) throws IOException {
    String held = "";
    byte[] buffer = new byte[4096];
    for (int count = from.read(buffer); count >= 0; count = from.read(buffer)) {
      String text = held + new String(buffer, 0, count, ISO_8859_1);
      int end = text.indexOf(codes);
      if (end >= 0) {
        to.write(text.substring(0, end).getBytes(ISO_8859_1));
        return;
      }
      end = Math.max(0, text.length() - codes.length());
      while (!codes.startsWith(text.substring(end))) {
        end++;
      }
      to.write(text.substring(0, end).getBytes(ISO_8859_1));
      held = text.substring(end);
    }
    to.write(held.getBytes(ISO_8859_1));
  }
}
