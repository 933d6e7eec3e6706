package dev.skein.cli.compose.model;

/// The file and the line in which a value was written.
///
/// @param file as the user would name it
/// @param line from 1; 0 for the file as a whole
public record SourceLocation(String file, int line) {
  @Override
  public String toString() {
    return line == 0 ? file : file + ":" + line;
  }
}
