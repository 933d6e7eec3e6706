package dev.skein.ingress.route;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.RouteTls;
import dev.skein.proto.v1.RoutingUpdate;
import dev.skein.proto.v1.ServedCertificate;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslProvider;
import io.netty.util.ReferenceCountUtil;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.NullSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("programs")
class TlsDecisionTest extends RouterFixture {
  @TempDir Path directory;

  private ServedCertificate.Builder certificate(String name, String kind) throws Exception {
    var command =
        "openssl req -x509 -nodes -keyout key -out chain -subj /CN=" + name + " -newkey " + kind;
    var openssl =
        new ProcessBuilder(command.split(" ", -1))
            .directory(directory.toFile())
            .redirectError(ProcessBuilder.Redirect.DISCARD);
    assertThat(openssl.start().waitFor()).isZero();
    return ServedCertificate.newBuilder()
        .setName(name)
        .setChain(Files.readString(directory.resolve("chain")))
        .setKey(Files.readString(directory.resolve("key")));
  }

  private ServedCertificate.Builder certificate(String name) throws Exception {
    return certificate(name, "ec -pkeyopt ec_paramgen_curve:P-256");
  }

  private void install(ServedCertificate.Builder certificate) {
    router.apply(RoutingUpdate.newBuilder().addCertificates(certificate).build());
  }

  private @Nullable TlsDecision<String> hello(@Nullable String name) {
    return router.hello(name, client, ByteBufAllocator.DEFAULT, nanos);
  }

  private SslHandler terminate(@Nullable String name) {
    return ((TlsDecision.Terminate<String>) Objects.requireNonNull(hello(name))).handler();
  }

  /// Shakes hands with a client that trusts only this certificate.
  private static void connect(
      SslHandler handler, ServedCertificate.Builder trusted, String protocol) throws Exception {
    var browser =
        SslContextBuilder.forClient()
            .sslProvider(SslProvider.JDK)
            .protocols(protocol)
            .endpointIdentificationAlgorithm(null)
            .trustManager(trusted.getChainBytes().newInput())
            .build()
            .newHandler(ByteBufAllocator.DEFAULT);
    var server = new EmbeddedChannel(handler);
    var peer = new EmbeddedChannel(browser);
    while (!peer.outboundMessages().isEmpty()) {
      server.writeInbound(peer.<ByteBuf>readOutbound());
      while (!server.outboundMessages().isEmpty()) {
        peer.writeInbound(server.<ByteBuf>readOutbound());
      }
    }
    assertThat(handler.handshakeFuture().isSuccess()).isTrue();
    assertThat(browser.engine().getSession().getProtocol()).isEqualTo(protocol);
    server.finishAndReleaseAll();
    peer.finishAndReleaseAll();
  }

  @ParameterizedTest
  @ValueSource(strings = {"TLSv1.2", "TLSv1.3"})
  void aNewCertificateLeavesEarlierConnectionsTheirs(String protocol) throws Exception {
    serve("web", route("a.test", ""));
    var first = certificate("a.test");
    var second = certificate("a.test", "rsa:2048");
    install(first);
    var earlier = terminate("A.test");
    install(second);
    connect(terminate("a.test"), second, protocol);
    connect(earlier, first, protocol);
  }

  @ParameterizedTest
  @NullSource
  @ValueSource(strings = {"192.0.2.1", "2001:db8::1"})
  void aHelloWithoutAHostNameServesAllHostsWhoseTlsEndsHere(@Nullable String name) {
    serve("web", route("a.test", ""), route("off.test", "").setTls(RouteTls.ROUTE_TLS_OFF));
    ReferenceCountUtil.release(terminate(name).engine());
    assertThat(List.of("a.test", "off.test", "unknown"))
        .map(host -> outcome(host, "/"))
        .containsExactly("web", "421", "404");
  }

  @Test
  void aConnectionServesOnlyTheHostsOfItsCertificate() throws Exception {
    serve("wild", route("*.test", "").setAllowHttp(false));
    serve("other", route("b.test", ""), route("off.test", "").setTls(RouteTls.ROUTE_TLS_OFF));
    serve("own", route("c.test", "").setTls(RouteTls.ROUTE_TLS_PASSTHROUGH));
    serve("closed", route("d.test", "").setTls(RouteTls.ROUTE_TLS_PASSTHROUGH).addAllow("::1"));
    var wildcard = certificate("*.test");
    install(wildcard);
    install(certificate("b.test").setKey("damaged"));
    for (var name : List.of("unknown", "b.test", "off.test", "d.test")) {
      assertThat(hello(name)).as(name).isNull();
    }
    assertThat(hello("c.test")).isEqualTo(new TlsDecision.PassThrough<>("own"));

    connect(terminate("a.test"), wildcard, "TLSv1.3");
    assertThat(List.of("a.test", "z.test", "b.test", "c.test", "off.test", "unknown"))
        .map(host -> outcome(host, "/"))
        .containsExactly("wild", "wild", "421", "421", "421", "404");
  }
}
