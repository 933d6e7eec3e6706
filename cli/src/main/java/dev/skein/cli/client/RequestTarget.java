package dev.skein.cli.client;

import com.google.gson.JsonObject;
import dev.skein.cli.format.Json;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Builds a request target from path segments and query parameters, percent-encoded.
public final class RequestTarget {

  private final StringBuilder target;
  private boolean any;

  private RequestTarget(String path) {
    target = new StringBuilder(path);
  }

  /// Starts with a path that needs no encoding.
  public static RequestTarget of(String path) {
    return new RequestTarget(path);
  }

  /// Starts with `prefix/NAME`, with the name encoded.
  public static RequestTarget of(String prefix, String name) {
    return new RequestTarget(prefix + "/" + encode(name));
  }

  /// Appends to the path.
  public RequestTarget path(String more) {
    target.append(more);
    return this;
  }

  /// Appends a parameter.
  public RequestTarget with(String name, String value) {
    target.append(any ? '&' : '?').append(name).append('=').append(encode(value));
    any = true;
    return this;
  }

  /// Appends a numeric parameter.
  public RequestTarget with(String name, long value) {
    return with(name, Long.toString(value));
  }

  /// Appends a parameter, unless its value is null.
  public RequestTarget withAny(String name, @Nullable Object value) {
    return value == null ? this : with(name, value.toString());
  }

  /// Appends a parameter with the value 1 if it is on.
  public RequestTarget withSwitch(String name, boolean isOn) {
    return isOn ? with(name, 1) : this;
  }

  /// Appends the version of an object as it was read: the daemon refuses to change another one.
  public RequestTarget version(JsonObject read) {
    return with("version", Json.number(read, "Version.Index", 0));
  }

  /// The whole target, with a single filter.
  public String filter(String key, String value) {
    return filters(Map.of(key, List.of(value))).toString();
  }

  /// Appends `filters` unless empty.
  public RequestTarget filters(Map<String, List<String>> filters) {
    if (filters.isEmpty()) {
      return this;
    }
    JsonObject all = new JsonObject();
    filters.forEach((key, values) -> all.add(key, Json.strings(values)));
    return with("filters", Json.write(all));
  }

  /// Percent-encodes a path segment or a value.
  static String encode(String text) {
    return URLEncoder.encode(text, StandardCharsets.UTF_8).replace("+", "%20");
  }

  /// The whole target.
  @Override
  public String toString() {
    return target.toString();
  }
}
