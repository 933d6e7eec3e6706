package dev.skein.ingress.route;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.model.route.Routes;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RoutingUpdate;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.util.HashSet;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/// The pages of the routes that are in maintenance. One thread changes them while others read.
final class MaintenancePages {
  private static final int RETRY_SECONDS = 60;
  private static final byte[] BUILT_IN =
      """
      <!doctype html>
      <html lang="en">
      <meta name="viewport" content="width=device-width">
      <meta name="color-scheme" content="light dark">
      <title>Down for maintenance</title>
      <body style="font-family: system-ui, sans-serif; text-align: center; margin: 20vh 1em">
      <h1>Down for maintenance</h1>
      <p>Please try again later.</p>
      """
          .getBytes(UTF_8);

  private final Map<String, byte[]> pages = new ConcurrentHashMap<>();

  void apply(RoutingUpdate update) {
    var outdated =
        new HashSet<>(update.getComplete() ? pages.keySet() : update.getRemovedPasswordFilesList());
    for (var file : update.getPasswordFilesList()) {
      if (file.getName().startsWith(Routes.PAGE_PREFIX)) {
        pages.put(file.getName(), file.getData().toByteArray());
        outdated.remove(file.getName());
      }
    }
    outdated.forEach(pages::remove);
  }

  FullHttpResponse answer(Route route, HttpRequest request) {
    var status = HttpResponseStatus.SERVICE_UNAVAILABLE;
    var page = pages.getOrDefault(Routes.pageName(route), BUILT_IN);
    var response =
        ErrorPages.isGrpc(request)
            ? ErrorPages.error(status, request)
            : ErrorPages.page(status, "text/html; charset=utf-8", page, request);
    response.headers().set("Cache-Control", "no-store").setInt("Retry-After", RETRY_SECONDS);
    return response;
  }
}
