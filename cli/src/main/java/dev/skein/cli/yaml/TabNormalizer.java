package dev.skein.cli.yaml;

import java.util.regex.Pattern;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import org.snakeyaml.engine.v2.scanner.ScannerImpl;
import org.snakeyaml.engine.v2.scanner.StreamReader;
import org.snakeyaml.engine.v2.tokens.ScalarToken;

/// YAML allows tabs between the parts of a line and at its end, but the library refuses most.
final class TabNormalizer {
  /// The indentation of a line that has more than a comment.
  private static final Pattern INDENTATION = Pattern.compile("(?md)^[ \t]++(?=[^#\n])");

  private TabNormalizer() {}

  /// The text with a space for each tab that is neither indentation nor part of a value.
  static String spaced(String text, LoadSettings settings) {
    if (text.indexOf('\t') < 0) {
      return text;
    }
    var spaced = new StringBuilder(text.replace('\t', ' '));
    for (var indentation = INDENTATION.matcher(text); indentation.find(); ) {
      restore(text, indentation.start(), indentation.end(), spaced);
    }
    var scanner = new ScannerImpl(settings, new StreamReader(settings, spaced.toString()));
    // Marks count code points.
    var point = 0;
    var index = 0;
    try {
      while (scanner.hasNext()) {
        if (scanner.next() instanceof ScalarToken value) {
          var from = value.getStartMark().orElseThrow().getIndex();
          var to = value.getEndMark().orElseThrow().getIndex();
          var start = text.offsetByCodePoints(index, from - point);
          index = text.offsetByCodePoints(start, to - from);
          point = to;
          restore(text, start, index, spaced);
        }
      }
    } catch (YamlEngineException e) {
      // The parser meets the same error in the result, and reports it.
    }
    return spaced.toString();
  }

  private static void restore(String text, int from, int to, StringBuilder spaced) {
    for (var i = from; i < to; i++) {
      spaced.setCharAt(i, text.charAt(i));
    }
  }
}
