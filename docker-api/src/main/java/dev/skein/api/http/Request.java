package dev.skein.api.http;

import static dev.skein.api.http.ApiException.badRequest;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.Strictness;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonToken;
import com.google.protobuf.ByteString;
import dev.skein.common.text.LetterCase;
import java.io.IOException;
import java.io.StringReader;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// A complete request. Immutable.
///
/// @param isVersioned whether the path had a version prefix
/// @param parameters the route's path parameters by name, decoded
/// @param query values by name; only the first of each counts
/// @param registryAuth the header `X-Registry-Auth`, or ""; a secret
public record Request(
    String method,
    ApiVersion version,
    boolean isVersioned,
    String userAgent,
    String accept,
    Map<String, String> parameters,
    Map<String, List<String>> query,
    String registryAuth,
    ByteString body) {
  private static final int MAX_NESTING = 32;
  private static final Pattern PLACE = Pattern.compile("line [0-9]+ column [0-9]+");
  private static final Set<String> FALSE_WORDS = Set.of("", "0", "no", "false", "none");

  /// A query parameter; null if absent or empty.
  public @Nullable String query(String name) {
    var values = query.get(name);
    return values == null || values.isEmpty() || values.getFirst().isEmpty()
        ? null
        : values.getFirst();
  }

  /// Whether a query parameter is true by Docker's rules: anything but absent, empty, `0`, `no`,
  /// `false` or `none`.
  public boolean flag(String name) {
    var value = query(name);
    return value != null && !FALSE_WORDS.contains(LetterCase.lower(value.strip()));
  }

  /// The body as a JSON object; an empty body is an empty object.
  ///
  /// @throws dev.skein.api.http.ApiException 400 if it is anything else
  public JsonObject json() {
    return json(body);
  }

  /// As [#json()], for any bytes.
  public static JsonObject json(ByteString body) {
    if (body.isEmpty()) {
      return new JsonObject();
    }
    if (!body.isValidUtf8()) {
      throw badRequest("invalid JSON: the body is not UTF-8");
    }
    try (var reader = new JsonReader(new StringReader(body.toStringUtf8()))) {
      reader.setStrictness(Strictness.STRICT);
      reader.setNestingLimit(MAX_NESTING);
      JsonElement json = JsonParser.parseReader(reader);
      if (reader.peek() != JsonToken.END_DOCUMENT) {
        throw badRequest("invalid JSON: something follows the object at " + reader.getPath());
      }
      if (json instanceof JsonObject object) {
        return object;
      }
      throw badRequest("invalid JSON: expected an object");
    } catch (IOException | JsonParseException | IllegalStateException e) {
      throw badRequest("invalid JSON: " + problem(e));
    }
  }

  /// Keeps only the position from the parser's message, which is meant for programmers.
  private static String problem(Exception e) {
    var message = e.getCause() == null ? e.getMessage() : e.getCause().getMessage();
    var place = PLACE.matcher(message == null ? "" : message);
    return place.find() ? "malformed at " + place.group() : "malformed";
  }
}
