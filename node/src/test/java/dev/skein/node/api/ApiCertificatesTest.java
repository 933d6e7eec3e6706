package dev.skein.node.api;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.member.ca.InternalRouteCa;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Cluster;
import dev.skein.state.ChangeSets;
import dev.skein.state.InMemoryStore;
import io.netty.buffer.ByteBufAllocator;
import java.nio.ByteBuffer;
import java.security.SecureRandom;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.Test;

class ApiCertificatesTest {
  private final SecureRandom random = new SecureRandom();
  private final Instant now = Instant.parse("2026-01-01T01:00:00Z");
  private final InMemoryStore store = new InMemoryStore();
  private final ApiCertificates certificates = new ApiCertificates();

  /// The certificate with which the server answers a hello at that time.
  private X509Certificate shownAt(Instant time) throws Exception {
    assertThat(
            certificates.update(store.state(), List.of("M1", "büro", "fd00:0:0:0:0:0:0:1"), time))
        .containsExactly("m1", "fd00::1", "lb.test", "localhost", "127.0.0.1");
    var client = SSLContext.getDefault().createSSLEngine();
    client.setUseClientMode(true);
    var hello = ByteBuffer.allocate(1 << 16);
    client.wrap(ByteBuffer.allocate(0), hello);
    var server = certificates.forHello(null).newEngine(ByteBufAllocator.DEFAULT);
    server.unwrap(hello.flip(), ByteBuffer.allocate(1 << 16));
    server.getDelegatedTask().run();
    return (X509Certificate) server.getHandshakeSession().getLocalCertificates()[0];
  }

  @Test
  void aManagerRenewsItsCertificateAtTwoThirdsAndWhenTheClockGoesBack() throws Exception {
    var cluster = Cluster.newBuilder().setId("c").setFeatureLevel(FeatureLevels.PROGRAM);
    cluster.setRouteAuthority(InternalRouteCa.create("c", now, random));
    cluster.getSpecBuilder().getApiBuilder().setPort(7443).addNames("lb.test");
    store.commit(ChangeSets.of(now, ChangeSets.create(cluster.build())));

    var first = shownAt(now);
    assertThat(shownAt(now.plus(Duration.ofDays(59)))).isEqualTo(first);
    assertThat(shownAt(now.plus(Duration.ofDays(60))).getNotAfter()).isAfter(first.getNotAfter());
    assertThat(shownAt(now).getNotAfter()).isEqualTo(first.getNotAfter());
  }
}
