package dev.skein.api.http;

import static dev.skein.api.http.ApiException.badRequest;
import static dev.skein.api.http.ApiException.notFound;

import com.google.protobuf.ByteString;
import dev.skein.model.cluster.VersionSkew;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Finds a request's endpoint, with or without a version prefix. Immutable and thread-safe.
public final class EndpointMatcher implements Responder {
  private static final Pattern VERSIONED = Pattern.compile("/v([0-9]+(?:\\.[0-9]+)?)(/.*)");
  private static final Pattern LEVEL = Pattern.compile("[0-9]{1,9}");

  private final List<PathPattern> routes;

  /// @param routes the first match wins
  public EndpointMatcher(List<PathPattern> routes) {
    this.routes = List.copyOf(routes);
  }

  /// Answers a request.
  ///
  /// @throws dev.skein.api.http.ApiException 404 without a matching route, 400 for a malformed URI
  ///   or an unsupported version of the API or of Skein's client
  @Override
  public Response answer(RequestHead head, ByteString body) throws Exception {
    refuseOldClient(head);
    var method = head.method();
    var uri = head.uri();
    var question = uri.indexOf('?');
    var fullPath = question < 0 ? uri : uri.substring(0, question);
    var version = ApiVersion.MAX;
    var path = fullPath;
    var versioned = VERSIONED.matcher(fullPath);
    if (versioned.matches()) {
      version = ApiVersion.parse(versioned.group(1));
      path = versioned.group(2);
    }
    var lookedFor = method.equals("HEAD") ? "GET" : method;
    var segments = List.of(path.substring(path.startsWith("/") ? 1 : 0).split("/", -1));
    for (var route : routes) {
      if (!route.method().equals(lookedFor)) {
        continue;
      }
      var parameters = match(route, segments);
      if (parameters != null) {
        return route
            .handler()
            .handle(
                new Request(
                    method,
                    version,
                    versioned.matches(),
                    head.header("User-Agent"),
                    head.header("Accept"),
                    parameters,
                    query(uri),
                    head.header("X-Registry-Auth"),
                    body));
      }
    }
    throw notFound("page not found");
  }

  private static void refuseOldClient(RequestHead head) {
    var level = head.header(VersionSkew.HEADER);
    if (LEVEL.matcher(level).matches()
        && VersionSkew.refuses(Integer.parseInt(level), head.uri())) {
      throw badRequest(
          "this client is too old for the daemon, and nothing was changed: use a client of the"
              + " daemon's release, which \"skein version\" shows");
    }
  }

  private static @Nullable Map<String, String> match(PathPattern route, List<String> segments) {
    try {
      return route.match(segments);
    } catch (IllegalArgumentException e) {
      throw badRequest("malformed path: a % needs two hexadecimal digits after it");
    }
  }

  private static Map<String, List<String>> query(String uri) {
    try {
      return QueryStringDecoder.builder()
          .hasPath(true)
          // Netty silently drops further parameters, so only the length of the line limits them.
          .maxParams(ApiLimits.MAX_REQUEST_LINE_BYTES)
          .build(uri)
          .parameters();
    } catch (IllegalArgumentException e) {
      throw badRequest("malformed query: " + e.getMessage());
    }
  }
}
