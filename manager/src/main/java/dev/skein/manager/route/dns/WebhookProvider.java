package dev.skein.manager.route.dns;

import static dev.skein.common.text.InputChecks.require;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import dev.skein.manager.alert.send.ChannelSender;
import dev.skein.model.route.DnsZone;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.util.Base64;
import java.util.Map;

/// Speaks the default mode of lego's `httpreq` protocol.
record WebhookProvider(DnsZone zone, String login, ChannelSender http) implements DnsProvider {
  WebhookProvider {
    require(zone.secret().isEmpty() || login.matches("[^:\\n]+:.*"), "it must hold USER:PASSWORD");
  }

  @Override
  public void set(String name, String value, boolean isPresent)
      throws IOException, InterruptedException {
    var body = new Gson().toJson(Map.of("fqdn", name + ".", "value", value));
    var request =
        HttpRequest.newBuilder(URI.create(zone.address() + (isPresent ? "/present" : "/cleanup")))
            .header("Content-Type", "application/json")
            .POST(BodyPublishers.ofString(body));
    if (!login.isEmpty()) {
      var encoded = Base64.getEncoder().encodeToString(login.getBytes(UTF_8));
      request.header("Authorization", "Basic " + encoded);
    }
    // The answer's body may quote the login.
    var status = http.exchange(request.build(), _ -> false).statusCode();
    if (status / 100 != 2) {
      throw new IOException("the webhook answers with HTTP " + status);
    }
  }
}
