package dev.skein.cli.compose.model;

import java.util.List;
import java.util.SequencedMap;

/// A value of a Compose file.
public sealed interface Value {
  /// For a value in a mapping, the line of its key.
  SourceLocation place();

  /// A text, a number or a boolean. In a [Project], numbers are decimal, and booleans are `true` or
  /// `false`.
  record Scalar(SourceLocation place, String text) implements Value {}

  /// YAML's null.
  record Empty(SourceLocation place) implements Value {}

  record Sequence(SourceLocation place, List<Value> items) implements Value {}

  record Mapping(SourceLocation place, SequencedMap<String, Value> entries) implements Value {}
}
