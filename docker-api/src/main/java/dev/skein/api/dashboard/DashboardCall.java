package dev.skein.api.dashboard;

import com.google.gson.JsonObject;
import com.google.gson.JsonPrimitive;
import com.google.protobuf.ByteString;
import dev.skein.api.http.ApiException;
import dev.skein.api.http.ApiLimits;
import dev.skein.api.http.ErrorResponses;
import dev.skein.api.http.RequestHead;
import dev.skein.api.http.Responder;
import dev.skein.api.http.Response;
import dev.skein.model.review.Consent;
import io.grpc.Context;
import io.netty.handler.codec.http.DefaultHttpHeaders;

/// A call that a tab has asked for.
///
/// @param everySeconds 0 unless a watch has an interval
/// @param consent the value of [Consent#HEADER], or ""
record DashboardCall(
    String method,
    String path,
    ByteString body,
    boolean isWatch,
    int everySeconds,
    String consent) {
  /// @throws ApiException 400 if the message is no call
  static DashboardCall of(JsonObject message) {
    var body = message.has("Body") && !message.get("Body").isJsonNull() ? message.get("Body") : "";
    var every = message.has("EverySeconds") ? number(message, "EverySeconds") : 0;
    var call =
        new DashboardCall(
            text(message, "Method"),
            text(message, "Path"),
            ByteString.copyFromUtf8(body.toString()),
            isSet(message, "Watch") || every > 0,
            every,
            message.has("AcceptLosses") ? text(message, "AcceptLosses") : "");
    if (!call.consent.matches("[0-9a-z,]*")) {
      throw ApiException.badRequest("AcceptLosses takes the ids of losses, or \"none\"");
    }
    if (call.path.length() > ApiLimits.MAX_REQUEST_LINE_BYTES) {
      throw new ApiException(414, "the path is too long");
    }
    if (call.isWatch && !call.isRead()) {
      throw ApiException.badRequest("only GET can be watched");
    }
    return call;
  }

  static String text(JsonObject message, String name) {
    if (message.get(name) instanceof JsonPrimitive value && value.isString()) {
      return value.getAsString();
    }
    throw ApiException.badRequest(name + " must be a string");
  }

  static int number(JsonObject message, String name) {
    var digits = String.valueOf(message.get(name));
    if (!digits.matches("[1-9][0-9]{0,8}")) {
      throw ApiException.badRequest(name + " must be a whole number from 1 to 999999999");
    }
    return Integer.parseInt(digits);
  }

  static boolean isSet(JsonObject message, String name) {
    return new JsonPrimitive(true).equals(message.get(name));
  }

  boolean isRead() {
    return method.equals("GET");
  }

  /// Makes the call as Skein's own client does, for the context's caller.
  Response askOf(Responder api, Context context) {
    var headers = new DefaultHttpHeaders().set("User-Agent", "skein").set(Consent.HEADER, consent);
    var head = new RequestHead(method, path, headers, false);
    try {
      return head.in(context).call(() -> api.answer(head, body));
    } catch (Exception e) {
      return ErrorResponses.answer(e, !isRead());
    }
  }
}
