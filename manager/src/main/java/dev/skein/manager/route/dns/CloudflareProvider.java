package dev.skein.manager.route.dns;

import static dev.skein.common.text.InputChecks.require;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import com.google.gson.JsonParser;
import dev.skein.manager.alert.send.ChannelSender;
import dev.skein.model.route.DnsZone;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.util.Map;

/// Calls version 4 of Cloudflare's API with an API token.
record CloudflareProvider(DnsZone zone, String token, ChannelSender http) implements DnsProvider {
  CloudflareProvider {
    require(token.matches("[\\w.-]{20,256}"), "it must hold only an API token of Cloudflare");
  }

  @Override
  public void set(String name, String value, boolean isPresent)
      throws IOException, InterruptedException {
    var zones = call("GET", "/zones?name=" + zone.name(), "").getAsJsonArray();
    if (zones.isEmpty()) {
      throw new IOException("the token sees no zone " + zone.name() + " at Cloudflare");
    }
    var records = "/zones/" + text(zones.get(0), "id") + "/dns_records";
    for (var each : call("GET", records + "?type=TXT&name=" + name, "").getAsJsonArray()) {
      if (text(each, "content").replace("\"", "").equals(value)) {
        if (isPresent) {
          return;
        }
        call("DELETE", records + "/" + text(each, "id"), "");
      }
    }
    if (isPresent) {
      var record = Map.of("type", "TXT", "name", name, "content", '"' + value + '"', "ttl", 120);
      call("POST", records, new Gson().toJson(record));
    }
  }

  private JsonElement call(String method, String path, String body)
      throws IOException, InterruptedException {
    var request =
        HttpRequest.newBuilder(URI.create(zone.address() + path))
            .headers("Authorization", "Bearer " + token, "Content-Type", "application/json")
            .method(method, BodyPublishers.ofString(body));
    var answer = http.exchange(request.build(), _ -> true);
    if (answer.statusCode() / 100 != 2) {
      throw new IOException(
          "Cloudflare answers with HTTP %d: %s"
              .formatted(answer.statusCode(), answer.text().replace(token, "TOKEN")));
    }
    return JsonParser.parseString(answer.text()).getAsJsonObject().get("result");
  }

  private static String text(JsonElement object, String field) {
    return object.getAsJsonObject().get(field).getAsString();
  }
}
