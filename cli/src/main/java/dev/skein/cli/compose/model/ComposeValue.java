package dev.skein.cli.compose.model;

import java.util.List;
import java.util.SequencedMap;

/// A value of a Compose file.
public sealed interface ComposeValue {
  /// For a value in a mapping, the line of its key.
  SourceLocation place();

  /// A text, a number or a boolean. In a [ComposeProject], numbers are decimal, and booleans are
  /// `true` or `false`.
  record Scalar(SourceLocation place, String text) implements ComposeValue {}

  /// YAML's null.
  record Empty(SourceLocation place) implements ComposeValue {}

  record Sequence(SourceLocation place, List<ComposeValue> items) implements ComposeValue {}

  record Mapping(SourceLocation place, SequencedMap<String, ComposeValue> entries)
      implements ComposeValue {}
}
