package dev.skein.cli.framework;

import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import dev.skein.common.text.UserText;
import java.util.function.LongFunction;

/// Builds the output of `--pretty`: one name and value per line, some under a heading.
public final class PrettyFields {
  private static final int COLUMN = 24;

  private final StringBuilder out = new StringBuilder();

  /// The heading of a [#section] that has no line yet; else empty.
  private String pending = "";

  public void line(String name, String value) {
    pending = "";
    add(aligned(name, value));
  }

  private static String aligned(String name, String value) {
    return name + ":" + " ".repeat(Math.max(1, COLUMN - name.length() - 1)) + value;
  }

  public void lineIf(String name, String value) {
    if (!value.isEmpty()) {
      line(name, value);
    }
  }

  public void heading(String name) {
    pending = "";
    add(name + ":");
  }

  /// A heading that is left out unless an inner line or an item follows.
  public void section(String name) {
    pending = name;
  }

  public void inner(String name, String value) {
    add(aligned(" " + name, value));
  }

  public void innerIf(String name, String value) {
    if (!value.isEmpty()) {
      inner(name, value);
    }
  }

  /// An inner line, unless the amount is 0.
  public void innerIf(String name, long amount, LongFunction<String> text) {
    innerIf(name, amount > 0 ? text.apply(amount) : "");
  }

  public void item(String text) {
    add(" - " + text);
  }

  private void add(String line) {
    if (!pending.isEmpty()) {
      heading(pending);
    }
    out.append(UserText.oneLine(line)).append('\n');
  }

  /// A section with the members of the object at a path.
  public void map(String name, JsonObject root, String path) {
    section(name);
    Json.pairs(root, path).forEach(this::item);
    pending = "";
  }

  @Override
  public String toString() {
    return out.toString();
  }
}
