package dev.skein.cli.value;

import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import dev.skein.model.LetterCase;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Reads values of a container's options into the API's JSON. Each method throws
/// [IllegalArgumentException] with the form that it wants.
public final class ContainerValues {

  private ContainerValues() {}

  /// `NAME:ADDRESS` or `NAME=ADDRESS`, as a line of `/etc/hosts`.
  public static JsonPrimitive host(String text) {
    Matcher host = match("([^:=\\s]+)[:=]\\[?([^\\]\\s]+)]?", text, "NAME:ADDRESS");
    return new JsonPrimitive(host.group(2) + " " + host.group(1));
  }

  /// `NAME=SOFT[:HARD]`.
  public static JsonObject ulimit(String text) {
    Matcher parts = match("(\\w+)=(-1|\\d{1,18})(?::(-1|\\d{1,18}))?", text, "NAME=SOFT[:HARD]");
    JsonObject limit = new JsonObject();
    limit.addProperty("Name", parts.group(1));
    limit.addProperty("Soft", Long.parseLong(parts.group(2)));
    limit.addProperty("Hard", Long.parseLong(parts.group(parts.group(3) == null ? 2 : 3)));
    return limit;
  }

  /// `PATH[:PATH_IN_CONTAINER][:PERMISSIONS]`.
  public static JsonObject device(String text) {
    Matcher parts = match("(/[^:]+)(?::(/[^:]+))?(?::([rwm]+))?", text, "/PATH[:/PATH][:rwm]");
    JsonObject device = new JsonObject();
    device.addProperty("PathOnHost", parts.group(1));
    device.addProperty("PathInContainer", parts.group(parts.group(2) == null ? 1 : 2));
    device.addProperty("CgroupPermissions", parts.group(3) == null ? "rwm" : parts.group(3));
    return device;
  }

  /// A capability's full name, or `ALL` or `RESET`.
  public static String capability(String text) {
    String name = LetterCase.upper(text);
    return name.matches("ALL|RESET|CAP_.*") ? name : "CAP_" + name;
  }

  /// The value of `--oom-score-adj`.
  public static Long oomScore(String text) {
    return Long.valueOf(match("-?\\d{1,4}", text, "a number from -1000 to 1000").group());
  }

  private static Matcher match(String pattern, String text, String form) {
    Matcher matcher = Pattern.compile(pattern).matcher(text);
    if (!matcher.matches()) {
      throw new IllegalArgumentException("want " + form);
    }
    return matcher;
  }
}
