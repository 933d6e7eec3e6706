package dev.skein.model.route;

import dev.skein.common.text.LetterCase;
import java.util.Objects;
import java.util.regex.Pattern;

/// Where a route's redirect leads. A part that is not given is empty.
///
/// @param path keeps a final slash
public record RedirectTarget(String scheme, String host, String port, String path) {
  private static final Pattern FORM =
      Pattern.compile(
          "(?:(?:((?i)https?)://)?([^:/*]+)(?::([1-9][0-9]{0,4}))?)?"
              + "(/(?!/)[!-~&&[^?#\\\\]]{0,1024})?");

  /// Wrong text gets an [IllegalArgumentException] that says what to write.
  public static RedirectTarget parse(String text) {
    var parts = FORM.matcher(text);
    if (text.isEmpty()
        || !parts.matches()
        || (parts.group(3) != null && Integer.parseInt(parts.group(3)) > RouteCheck.PORT_MAX)) {
      throw RouteCheck.invalid(
          "redirect",
          text,
          "write HOST[/PATH], https://HOST[:PORT][/PATH] or /PATH, without ? and #");
    }
    return new RedirectTarget(
        LetterCase.lower(Objects.requireNonNullElse(parts.group(1), "")),
        parts.group(2) == null ? "" : RouteCheck.host(parts.group(2)),
        Objects.requireNonNullElse(parts.group(3), ""),
        Objects.requireNonNullElse(parts.group(4), ""));
  }

  /// The target's path, continued by what follows the route's prefix in a request's path.
  public String pathWith(String rest) {
    return path.endsWith("/") && rest.startsWith("/") ? path + rest.substring(1) : path + rest;
  }
}
