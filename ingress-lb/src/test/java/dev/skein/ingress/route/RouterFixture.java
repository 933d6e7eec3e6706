package dev.skein.ingress.route;

import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RoutingConfig;
import dev.skein.proto.v1.RoutingUpdate;
import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpVersion;
import java.net.InetAddress;
import java.util.List;
import org.junit.jupiter.api.AfterEach;

/// A router whose targets are the services' ids, and a clock that stands still.
abstract class RouterFixture {
  final Router<String> router = new Router<>();
  ClientState client = client("192.0.2.1");
  long nanos = -5;

  @AfterEach
  void close() {
    router.close();
  }

  static ClientState client(String address) {
    return new ClientState(InetAddress.ofLiteral(address), Runnable::run);
  }

  static Route.Builder route(String host, String path) {
    return Route.newBuilder().setHost(host).setPath(path).setAllowHttp(true);
  }

  void serve(String id, Route.Builder... routes) {
    var service = MeshService.newBuilder().setServiceId(id).setServiceName(id);
    List.of(routes).forEach(service::addRoutes);
    service.addEndpoints(MeshEndpoint.newBuilder().setTaskId("task1"));
    apply(MeshUpdate.newBuilder().addServices(service));
  }

  void apply(MeshUpdate.Builder update) {
    router.apply(update.build(), (service, _) -> service.getServiceId());
  }

  void configure(RoutingConfig.Builder config) {
    router.apply(RoutingUpdate.newBuilder().setConfig(config).build());
  }

  static HttpRequest get(String host, String target, String... headers) {
    var request = new DefaultHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.GET, target);
    request.headers().set("Host", host);
    for (var header : headers) {
      var parts = header.split(": ", 2);
      request.headers().add(parts[0], parts[1]);
    }
    return request;
  }

  RequestDecision<String> decide(HttpRequest request) {
    var decision = router.decide(request, client, nanos);
    return decision instanceof RequestDecision.Later<String> later
        ? later.decision().join()
        : decision;
  }

  RoutedRequest<String> visit(HttpRequest request) {
    return ((RequestDecision.Forward<String>) decide(request)).visit();
  }

  FullHttpResponse answer(HttpRequest request) {
    return ((RequestDecision.Answer<String>) decide(request)).response();
  }

  /// The service that gets the request, or the status of the proxy's own answer.
  String outcome(String host, String target, String... headers) {
    var decision = decide(get(host, target, headers));
    return decision instanceof RequestDecision.Answer<String> answer
        ? String.valueOf(answer.status().code())
        : ((RequestDecision.Forward<String>) decision).visit().target();
  }
}
