package dev.skein.worker.image.registry;

import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import dev.skein.proto.v1.RegistryAuth;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;

/// The endpoint that a registry's `Bearer` challenge names, which exchanges logins for tokens.
///
/// @param scopes what the token must allow
record TokenEndpoint(
    RegistryTransport transport,
    RegistryHost host,
    URI realm,
    String service,
    List<String> scopes) {

  private static final int ANSWER_BYTES_MAX = 64 << 10;

  /// The `Authorization` header with a token for the login; "" if the login is refused.
  String authorization(RegistryAuth login) throws IOException {
    return bearer(token(ask(login)));
  }

  /// The `Authorization` header with a token; "" if it is malformed.
  static String bearer(String token) {
    return token.matches("\\p{Graph}+") ? "Bearer " + token : "";
  }

  /// The `Authorization` header with the login's password; "" if it has none.
  static String basic(RegistryAuth login) {
    var pair = (login.getUsername() + ":" + login.getPassword()).getBytes(StandardCharsets.UTF_8);
    return login.getUsername().isEmpty() ? "" : "Basic " + Base64.getEncoder().encodeToString(pair);
  }

  private RegistryResponse ask(RegistryAuth login) throws IOException {
    var fields = new ArrayList<>(List.of(field("service", service)));
    if (login.getIdentityToken().isEmpty()) {
      scopes.forEach(scope -> fields.add(field("scope", scope)));
      var query = (realm.getQuery() == null ? "?" : "&") + String.join("&", fields);
      return follow(URI.create(realm + query), basic(login), "");
    }
    if (!scopes.isEmpty()) {
      fields.add(field("scope", String.join(" ", scopes)));
    }
    fields.add("client_id=skein&grant_type=refresh_token");
    fields.add(field("refresh_token", login.getIdentityToken()));
    return follow(realm, "", String.join("&", fields));
  }

  static String field(String name, String value) {
    return name + "=" + URLEncoder.encode(value, StandardCharsets.UTF_8);
  }

  /// Follows redirects. Only the realm's own server sees the password or the form.
  private RegistryResponse follow(URI first, String password, String form) throws IOException {
    var at = first;
    var body = form;
    for (var followed = 0; ; followed++) {
      var headers = host.headersFor(at);
      if (RegistryResponse.isSameServer(realm, at) && !password.isEmpty()) {
        headers.put("Authorization", password);
      }
      var answer = transport.send(body.isEmpty() ? "GET" : "POST", at, headers, body);
      var next = answer.redirect(followed);
      if (next == null) {
        return answer;
      }
      if (answer.status() == 303) {
        body = "";
      }
      if (!body.isEmpty() && !RegistryResponse.isSameServer(realm, next)) {
        throw new IOException(
            "%s redirects the login to %s, which may not see it"
                .formatted(at.getAuthority(), next.getAuthority()));
      }
      at = next;
    }
  }

  private static String token(RegistryResponse answer) throws IOException {
    var server = answer.from().getAuthority();
    // OAuth refuses an expired refresh token with 400.
    if (answer.isDenied() || answer.status() == 400) {
      answer.discard();
      return "";
    }
    if (answer.status() != 200) {
      var message =
          "%s answered a request for a token with %d%s"
              .formatted(server, answer.status(), answer.complaint());
      var refusal = new RegistryException(answer, message);
      // A 404 here does not mean that the image is missing.
      throw refusal.isTemporary() ? refusal : new IOException(message);
    }
    var text = new String(answer.document(ANSWER_BYTES_MAX), StandardCharsets.UTF_8);
    try {
      if (JsonParser.parseString(text) instanceof JsonObject json) {
        for (var name : List.of("token", "access_token")) {
          if (json.get(name) instanceof JsonPrimitive token && !token.getAsString().isEmpty()) {
            return token.getAsString();
          }
        }
      }
    } catch (JsonParseException e) {
      // The failure is reported below.
    }
    throw new IOException(server + " answered a login with no token");
  }
}
