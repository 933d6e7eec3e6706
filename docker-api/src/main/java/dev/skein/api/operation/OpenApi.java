package dev.skein.api.operation;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import com.google.protobuf.Message;
import dev.skein.api.json.JsonSchemas;
import dev.skein.common.text.LetterCase;
import dev.skein.proto.v1.ApiError;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;

/// Describes operations in an OpenAPI 3.1 document.
public final class OpenApi {
  private static final Pattern PATH_PARAMETER = Pattern.compile("\\{(\\w+)");
  private static final Map<String, String> TEXT = Map.of("type", "string");

  private final JsonSchemas schemas = new JsonSchemas();

  private OpenApi() {}

  /// The document, with all keys sorted, so that equal tables give equal bytes.
  ///
  /// @param version of this program
  public static JsonElement of(List<Operation<?, ?>> operations, String version) {
    var api = new OpenApi();
    var paths = new TreeMap<String, Map<String, Object>>();
    for (var operation : operations) {
      var signature = operation.declaration().signature();
      paths
          .computeIfAbsent(signature.path().replace("...}", "}"), _ -> new TreeMap<>())
          .put(LetterCase.lower(signature.method()), api.operation(operation));
    }
    var failure =
        Map.of(
            "description",
            "A failure.",
            "content",
            Map.of(ReplyFormat.JSON, api.json(ApiError.class)));
    return sorted(
        Map.of(
            "openapi",
            "3.1.0",
            "info",
            Map.of("title", "Skein", "version", version),
            "paths",
            paths,
            "components",
            Map.of("schemas", api.schemas.components(), "responses", Map.of("Failure", failure))));
  }

  private Map<String, Object> operation(Operation<?, ?> operation) {
    var signature = operation.declaration().signature();
    var parameters = new ArrayList<Map<String, ?>>();
    for (var match : PATH_PARAMETER.matcher(signature.path()).results().toList()) {
      parameters.add(
          Map.of("name", match.group(1), "in", "path", "required", true, "schema", TEXT));
    }
    for (var name : signature.query()) {
      parameters.add(Map.of("name", name, "in", "query", "schema", TEXT));
    }
    var responses = new TreeMap<String, Object>();
    responses.put("default", Map.of("$ref", "#/components/responses/Failure"));
    for (var status : operation.reply().statuses()) {
      responses.put(status.toString(), response(operation.reply()));
    }
    var json = new TreeMap<String, Object>();
    json.put("operationId", signature.action());
    json.put("x-skein-access", LetterCase.lower(signature.access().name()));
    json.put("parameters", parameters);
    json.put("responses", responses);
    var body = operation.declaration().body();
    if (!body.mediaType().isEmpty()) {
      var content = body.mediaType().equals(ReplyFormat.JSON) ? json(body.type()) : Map.of();
      json.put("requestBody", Map.of("content", Map.of(body.mediaType(), content)));
    }
    return json;
  }

  private Map<String, ?> response(ReplyFormat<?> reply) {
    return switch (reply.form()) {
      case NOTHING -> Map.of("description", "No body.");
      case MESSAGE -> response("One JSON value.", reply, json(reply.type()));
      case LINES ->
          response("A stream with one such value in each line.", reply, json(reply.type()));
      case LIST ->
          response(
              "A list.",
              reply,
              Map.of("schema", Map.of("type", "array", "items", schema(reply.type()))));
      case BYTES -> response("Text or bytes.", reply, Map.of());
    };
  }

  private static Map<String, ?> response(
      String description, ReplyFormat<?> reply, Map<String, ?> media) {
    var content = new TreeMap<String, Object>();
    reply.mediaTypes().forEach(type -> content.put(type, media));
    return Map.of("description", description, "content", content);
  }

  private Map<String, ?> json(Class<? extends Message> type) {
    return Map.of("schema", schema(type));
  }

  private Map<String, ?> schema(Class<? extends Message> type) {
    return schemas.of(ApiRequest.prototype(type).getDescriptorForType());
  }

  private static JsonElement sorted(Object value) {
    return switch (value) {
      case Map<?, ?> map -> {
        var json = new JsonObject();
        new TreeMap<Object, Object>(map)
            .forEach((key, each) -> json.add((String) key, sorted(each)));
        yield json;
      }
      case List<?> list -> {
        var json = new JsonArray();
        list.forEach(each -> json.add(sorted(each)));
        yield json;
      }
      case Boolean flag -> new JsonPrimitive(flag);
      default -> new JsonPrimitive((String) value);
    };
  }
}
