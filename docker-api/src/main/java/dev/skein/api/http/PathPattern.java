package dev.skein.api.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLDecoder;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// An entry of the endpoint table.
///
/// @param method `GET` also serves `HEAD`
/// @param segments of the path: a literal, `{name}` for one segment, `{name...}` for one or more
public record PathPattern(String method, List<String> segments, Handler handler) {

  /// Answers a request on its own virtual thread, and may block. {@link ErrorResponses} turns
  /// exceptions into responses.
  @FunctionalInterface
  public interface Handler {
    Response handle(Request request) throws Exception;
  }

  /// Parses an endpoint's pattern.
  ///
  /// @param pattern for example `/services/{id}/update`
  public static PathPattern of(String method, String pattern, Handler handler) {
    return new PathPattern(method, List.of(pattern.substring(1).split("/")), handler);
  }

  /// Returns the parameters if this pattern matches, else null. Segments are decoded after
  /// splitting, so that names may contain an encoded slash.
  @Nullable Map<String, String> match(List<String> path) {
    var parameters = new LinkedHashMap<String, String>();
    var at = 0;
    for (var i = 0; i < segments.size(); i++) {
      var segment = segments.get(i);
      if (segment.endsWith("...}")) {
        var end = path.size() - (segments.size() - i - 1);
        if (end <= at) {
          return null;
        }
        var name = segment.substring(1, segment.length() - 4);
        parameters.put(name, decode(String.join("/", path.subList(at, end))));
        at = end;
      } else if (at >= path.size()) {
        return null;
      } else if (segment.startsWith("{")) {
        var value = decode(path.get(at++));
        if (value.isEmpty()) {
          return null;
        }
        parameters.put(segment.substring(1, segment.length() - 1), value);
      } else if (!segment.equals(path.get(at++))) {
        return null;
      }
    }
    return at == path.size() ? parameters : null;
  }

  private static String decode(String segment) {
    // A plus means a space only in a query.
    return URLDecoder.decode(segment.replace("+", "%2B"), UTF_8);
  }
}
