package dev.skein.cli.command;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.model.UserText;
import java.util.Map;

/// Builds the output of `--pretty`: one name and value per line, some under a heading.
final class PrettyFields {
  private static final int COLUMN = 24;

  private final StringBuilder out = new StringBuilder();

  void line(String name, String value) {
    add(name + ":" + " ".repeat(Math.max(1, COLUMN - name.length() - 1)) + value);
  }

  void lineIf(String name, String value) {
    if (!value.isEmpty()) {
      line(name, value);
    }
  }

  void heading(String name) {
    add(name + ":");
  }

  void inner(String name, String value) {
    line(" " + name, value);
  }

  void innerIf(String name, String value) {
    if (!value.isEmpty()) {
      inner(name, value);
    }
  }

  void item(String text) {
    add(" - " + text);
  }

  private void add(String line) {
    out.append(UserText.oneLine(line)).append('\n');
  }

  void map(String name, JsonObject values) {
    if (values.isEmpty()) {
      return;
    }
    heading(name);
    for (Map.Entry<String, JsonElement> entry : values.entrySet()) {
      item(entry.getKey() + "=" + entry.getValue().getAsString());
    }
  }

  @Override
  public String toString() {
    return out.toString();
  }
}
