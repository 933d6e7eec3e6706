package dev.skein.model.log;

import static dev.skein.common.text.InputChecks.require;

import dev.skein.common.text.LetterCase;
import dev.skein.common.text.UserText;
import dev.skein.model.route.RouteCheck;
import dev.skein.model.route.Routes;
import dev.skein.proto.v1.LoggedRequest;
import dev.skein.proto.v1.RequestFilter;
import java.time.Duration;
import java.util.List;
import java.util.TreeSet;
import java.util.regex.Pattern;

/// Reads and applies the filters of a search in the request logs. Invalid text gets an
/// `IllegalArgumentException` with a message for the user.
public final class RequestFilters {
  /// The largest tail, which nodes and the API hold in memory.
  public static final int TAIL_MAX = 10_000;

  /// How long nodes keep requests, and so how far back a search can reach.
  public static final Duration RETENTION = Duration.ofDays(7);

  private static final int ADDRESS_CHARS_MAX = 8_192;
  private static final int ID_CHARS_MAX = 256;

  private static final Pattern ADDRESS =
      Pattern.compile(
          "(?is)(?:(?:https?|wss?)://(?:[^/?#]*@)?)?([^/?#:@]+)(?::[0-9]+)?(/[^?#]*)?(?:[?#].*)?");
  private static final Pattern STATUS = Pattern.compile("0|[1-9]([0-9]{2}|[0-9]x|xx)");

  private RequestFilters() {}

  /// Reads `HOST[/PATH]` or a URL. A port, credentials, a query and a fragment are ignored.
  public static RequestFilter.Builder parseAddress(String written) {
    var text = UserText.pasted(written);
    var address = ADDRESS.matcher(text);
    // The text is not quoted, because a URL can hold a password.
    require(
        text.length() <= ADDRESS_CHARS_MAX && address.matches(),
        "write the route as HOST[/PATH] or as a URL, such as shop.example.com/api");
    var path = address.group(2) == null ? "" : address.group(2);
    var end = path.length();
    while (end > 0 && path.charAt(end - 1) == '/') {
      end--;
    }
    require(!path.endsWith("/*"), "leave out the * at the end: a path includes all paths below it");
    return RequestFilter.newBuilder()
        .setHost(RouteCheck.host(address.group(1)))
        .setPath(path.substring(0, end));
  }

  /// Reads a list such as `404,5xx`, and returns each status that it covers.
  public static List<Integer> parseStatuses(String text) {
    var statuses = new TreeSet<Integer>();
    for (var part : text.split(",", -1)) {
      var word = LetterCase.lower(part.strip());
      require(
          STATUS.matcher(word).matches(),
          "write a status such as 404, a class such as 5xx, or a list such as 429,5xx");
      var last = Integer.parseInt(word.replace('x', '9'));
      for (var status = Integer.parseInt(word.replace('x', '0')); status <= last; status++) {
        statuses.add(status);
      }
    }
    return List.copyOf(statuses);
  }

  /// Reads a request ID.
  public static String parseId(String written) {
    var id = UserText.pasted(written);
    require(
        !id.isEmpty() && id.equals(leadingId(id)),
        "a request ID has 1 to " + ID_CHARS_MAX + " visible ASCII characters");
    return id;
  }

  /// Returns the longest beginning of a text that is valid as a request ID. It may be empty.
  public static String leadingId(String text) {
    int max = Math.min(text.length(), ID_CHARS_MAX);
    int end = 0;
    while (end < max && text.charAt(end) > ' ' && text.charAt(end) <= '~') {
      end++;
    }
    return text.substring(0, end);
  }

  /// Whether the route with this `HOST[/PATH]` can get requests with the filter's host and path.
  public static boolean mayMatch(RequestFilter filter, String route) {
    var path = path(route);
    return Routes.covers(route.substring(0, route.length() - path.length()), filter.getHost())
        && (isAtOrBelow(path, filter.getPath()) || isAtOrBelow(filter.getPath(), path));
  }

  /// Whether a request has the filter's host and path. All requests of a route count as below the
  /// route's path, however the client has encoded it.
  public static boolean matchesAddress(RequestFilter filter, LoggedRequest request) {
    return mayMatch(filter, request.getRoute())
        && (Routes.isWildcard(filter.getHost()) || filter.getHost().equals(request.getHost()))
        && (isAtOrBelow(path(request.getRoute()), filter.getPath())
            || isAtOrBelow(request.getPath(), filter.getPath()));
  }

  /// Whether the filter admits the requests of a stack, or of no stack if the name is empty.
  public static boolean matchesStack(RequestFilter filter, String stack) {
    return filter.getStacksCount() == 0
        || filter.getStacksList().stream()
            .anyMatch(own ->
                own.endsWith("*")
                    ? !stack.isEmpty() && stack.startsWith(own.substring(0, own.length() - 1))
                    : own.equals(stack));
  }

  private static String path(String route) {
    var slash = route.indexOf('/');
    return slash < 0 ? "" : route.substring(slash);
  }

  private static boolean isAtOrBelow(String path, String prefix) {
    return prefix.isEmpty()
        || (path.startsWith(prefix)
            && (path.length() == prefix.length() || path.charAt(prefix.length()) == '/'));
  }
}
