package dev.skein.cli.yaml;

import dev.skein.common.file.TextFile;
import dev.skein.common.text.UserText;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.api.lowlevel.Compose;
import org.snakeyaml.engine.v2.api.lowlevel.Parse;
import org.snakeyaml.engine.v2.common.Anchor;
import org.snakeyaml.engine.v2.events.AliasEvent;
import org.snakeyaml.engine.v2.events.CollectionEndEvent;
import org.snakeyaml.engine.v2.events.CollectionStartEvent;
import org.snakeyaml.engine.v2.events.Event;
import org.snakeyaml.engine.v2.events.ScalarEvent;
import org.snakeyaml.engine.v2.exceptions.Mark;
import org.snakeyaml.engine.v2.exceptions.MarkedYamlEngineException;
import org.snakeyaml.engine.v2.exceptions.ReaderException;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.ScalarNode;
import org.snakeyaml.engine.v2.schema.CoreSchema;

/// Parses YAML, with anchors, aliases and merge keys, into a tree that is safe to walk: it has no
/// cycle, and its depth and size are bounded with every alias counted as the value that it names.
public final class YamlDocument {
  /// Maximum nesting of lists and mappings.
  public static final int DEPTH_MAX = 32;

  /// Maximum size: the characters of all texts, and one more for each value.
  public static final int SIZE_MAX = TextFile.BYTES_MAX;

  private YamlDocument() {}

  /// The text is not YAML, or exceeds a limit. The message has one line.
  public static final class InvalidException extends Exception {
    private final int line;

    private InvalidException(int line, String message) {
      super(UserText.oneLine(message));
      this.line = line;
    }

    /// The line of the problem, from 1.
    public int line() {
      return line;
    }
  }

  /// The root of the text's only document; null if it has nothing but comments.
  public static @Nullable Node parse(String text) throws InvalidException {
    var documents = parseAll(text);
    if (documents.size() > 1) {
      throw new InvalidException(line(documents.get(1)), "a second document begins: keep only one");
    }
    return documents.isEmpty() ? null : documents.getFirst();
  }

  /// The roots of all documents that have more than comments. The limits hold for all together.
  public static List<Node> parseAll(String text) throws InvalidException {
    var settings =
        LoadSettings.builder()
            .setSchema(new CoreSchema())
            .setMaxAliasesForCollections(SIZE_MAX)
            // With a smaller buffer, a long value takes quadratic time.
            .setBufferSize(text.length() + 2)
            .build();
    try {
      var spaced = TabNormalizer.spaced(text, settings);
      checkLimits(new Parse(settings).parseString(spaced));
      var roots = new ArrayList<Node>();
      for (var document : new Compose(settings).composeAllFromString(spaced)) {
        if (!(document instanceof ScalarNode scalar && scalar.getValue().isEmpty())) {
          roots.add(document);
        }
      }
      return roots;
    } catch (MarkedYamlEngineException e) {
      throw new InvalidException(line(e.getProblemMark()), "this is not YAML: " + e.getProblem());
    } catch (ReaderException e) {
      throw new InvalidException(
          1 + (int) text.codePoints().limit(e.getPosition()).filter(c -> c == '\n').count(),
          "YAML does not allow the character U+%04X".formatted(e.getCodePoint()));
    } catch (RuntimeException e) {
      // The library lets the JDK's exceptions through too, for example for an invalid escape.
      throw new InvalidException(1, "this is not YAML: " + e.getMessage());
    }
  }

  /// The line on which a value begins, from 1.
  public static int line(Node node) {
    return line(node.getStartMark());
  }

  private static int line(Optional<Mark> mark) {
    return mark.map(each -> each.getLine() + 1).orElse(1);
  }

  /// How much a value holds.
  private static final class Extent {
    private long size;
    private int depth;
    private boolean complete;

    Extent(long size, int depth, boolean complete) {
      this.size = size;
      this.depth = depth;
      this.complete = complete;
    }
  }

  /// Runs before the tree is built, which recurses, and expands merge keys.
  private static void checkLimits(Iterable<Event> events) throws InvalidException {
    var anchors = new HashMap<Anchor, Extent>();
    var open = new ArrayDeque<Extent>();
    var total = 0L;
    for (var event : events) {
      var line = line(event.getStartMark());
      Extent value;
      switch (event) {
        case CollectionStartEvent start -> {
          value = new Extent(1, 1, false);
          start.getAnchor().ifPresent(anchor -> anchors.put(anchor, value));
        }
        case ScalarEvent scalar -> {
          value = new Extent(1L + scalar.getValue().length(), 0, true);
          scalar.getAnchor().ifPresent(anchor -> anchors.put(anchor, value));
        }
        case AliasEvent alias -> {
          value = anchors.get(alias.getAlias());
          if (value == null || !value.complete) {
            throw new InvalidException(
                line,
                "the alias *%s names no value that ends before it".formatted(alias.getAlias()));
          }
        }
        case CollectionEndEvent _ -> {
          value = open.pop();
          value.complete = true;
          total -= value.size;
        }
        default -> {
          continue;
        }
      }
      total += value.size;
      if (total > SIZE_MAX) {
        throw new InvalidException(
            line, "more than %d characters, with aliases expanded".formatted(SIZE_MAX));
      }
      if (open.size() + value.depth > DEPTH_MAX) {
        throw new InvalidException(line, "nested deeper than %d levels".formatted(DEPTH_MAX));
      }
      var parent = open.peek();
      if (!value.complete) {
        open.push(value);
      } else if (parent != null) {
        parent.size += value.size;
        parent.depth = Math.max(parent.depth, value.depth + 1);
      }
    }
  }
}
