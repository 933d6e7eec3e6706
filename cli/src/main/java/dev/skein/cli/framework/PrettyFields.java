package dev.skein.cli.framework;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.model.UserText;
import java.util.Map;

/// Builds the output of `--pretty`: one name and value per line, some under a heading.
public final class PrettyFields {
  private static final int COLUMN = 24;

  private final StringBuilder out = new StringBuilder();

  public void line(String name, String value) {
    add(name + ":" + " ".repeat(Math.max(1, COLUMN - name.length() - 1)) + value);
  }

  public void lineIf(String name, String value) {
    if (!value.isEmpty()) {
      line(name, value);
    }
  }

  public void heading(String name) {
    add(name + ":");
  }

  public void inner(String name, String value) {
    line(" " + name, value);
  }

  public void innerIf(String name, String value) {
    if (!value.isEmpty()) {
      inner(name, value);
    }
  }

  public void item(String text) {
    add(" - " + text);
  }

  private void add(String line) {
    out.append(UserText.oneLine(line)).append('\n');
  }

  public void map(String name, JsonObject values) {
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
