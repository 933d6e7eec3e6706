package dev.skein.worker.image.registry;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// One page of a repository's tags.
///
/// @param host has sent it, and has the next page
/// @param tags without the names that are no valid tags
/// @param next null on the last page
record TagPage(RegistryHostClient host, List<String> tags, @Nullable URI next) {
  private static final Pattern TAG = Pattern.compile("\\w[\\w.-]{0,127}");

  /// A link of RFC 8288 with the relation `next`.
  private static final Pattern NEXT =
      Pattern.compile("<([^<>]*+)>[^<]*?;\\s*+rel=\"?next\\b", Pattern.CASE_INSENSITIVE);

  /// Asks a host for a page.
  static TagPage read(RegistryHostClient host, URI address) throws IOException {
    var answer = host.ask("GET", address, Map.of("Accept", "application/json"));
    var text =
        new String(answer.document(RegistryClient.DOCUMENT_BYTES_MAX), StandardCharsets.UTF_8);
    return new TagPage(host, tags(text, address), next(host, answer));
  }

  private static List<String> tags(String text, URI from) throws IOException {
    try {
      // A repository whose tags were all deleted has null.
      if (JsonParser.parseString(text) instanceof JsonObject json && json.has("tags")) {
        if (json.get("tags").isJsonNull()) {
          return List.of();
        } else if (json.get("tags") instanceof JsonArray tags) {
          return tags.asList().stream()
              .filter(tag ->
                  tag instanceof JsonPrimitive name && TAG.matcher(name.getAsString()).matches())
              .map(JsonElement::getAsString)
              .toList();
        }
      }
    } catch (JsonParseException e) {
      // The failure is reported below.
    }
    throw new IOException(from.getAuthority() + " sent something other than a list of tags");
  }

  private static @Nullable URI next(RegistryHostClient host, RegistryResponse answer)
      throws IOException {
    for (var header : answer.response().getHeaders("Link")) {
      var link = NEXT.matcher(header.getValue());
      if (link.find()) {
        // URI.resolve would drop the path's last segment before a bare query.
        var path = link.group(1).startsWith("?") ? answer.from().getRawPath() : "";
        var next = answer.link(path + link.group(1), "continues its list of tags");
        // After a redirect, the pages are on the server that it led to, which gets no login.
        if (!RegistryResponse.isSameServer(host.host().api(), next)
            && !RegistryResponse.isSameServer(answer.from(), next)) {
          throw new IOException(
              "%s continues its list of tags on another server, %s"
                  .formatted(host.host().api().getAuthority(), next.getAuthority()));
        }
        return next;
      }
    }
    return null;
  }
}
