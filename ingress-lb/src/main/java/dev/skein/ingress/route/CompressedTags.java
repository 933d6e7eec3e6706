package dev.skein.ingress.route;

import io.netty.handler.codec.http.HttpHeaders;
import java.util.List;
import java.util.regex.Pattern;

/// The `ETag` of a compressed response. It is weak, so that no client continues the compressed
/// bytes with a range of plain ones. It also has a mark, by which a client's conditions get the
/// replica's own tag back: a weak tag never satisfies `If-Match`.
public final class CompressedTags {
  private static final String MARK = "-skein-gzip";
  private static final Pattern MARKED = Pattern.compile("W/(\"[^\"]*)" + MARK + "\"");

  private CompressedTags() {}

  /// Returns the tag for the compressed form of a response with a strong tag.
  public static String of(String tag) {
    return tag.length() > 1 && tag.startsWith("\"") && tag.endsWith("\"")
        ? "W/" + tag.substring(0, tag.length() - 1) + MARK + "\""
        : "W/" + tag;
  }

  static void restore(HttpHeaders request) {
    for (var name : List.of("If-Match", "If-None-Match")) {
      var values = request.getAll(name);
      if (values.stream().anyMatch(value -> value.contains(MARK))) {
        request.set(
            name, values.stream().map(value -> MARKED.matcher(value).replaceAll("$1\"")).toList());
      }
    }
  }
}
