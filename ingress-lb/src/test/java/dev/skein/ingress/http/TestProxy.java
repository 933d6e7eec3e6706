package dev.skein.ingress.http;

import static dev.skein.ingress.http.Replicas.LOOPBACK;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.ingress.Await;
import dev.skein.ingress.MeshConfig;
import dev.skein.ingress.requestlog.RequestLine;
import dev.skein.ingress.socket.StreamServer;
import dev.skein.proto.v1.HttpCounters;
import dev.skein.proto.v1.MeshEndpoint;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.MeshUpdate;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.ProxyUpdate;
import dev.skein.proto.v1.Route;
import dev.skein.proto.v1.RoutingConfig;
import dev.skein.proto.v1.RoutingUpdate;
import dev.skein.proto.v1.ServedCertificate;
import java.io.IOException;
import java.io.StringWriter;
import java.math.BigInteger;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.security.KeyPairGenerator;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Date;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.cert.jcajce.JcaX509CertificateConverter;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.openssl.jcajce.JcaPEMWriter;
import org.bouncycastle.openssl.jcajce.JcaPKCS8Generator;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;

/// A proxy on loopback with the ports of the routes and one for `app=http`. Closing it checks that
/// it has released everything.
final class TestProxy implements HttpProxy.Listener {
  static final String HOST = "localhost";

  final Queue<String> drained = new ConcurrentLinkedQueue<>();
  final Queue<String> waiting = new ConcurrentLinkedQueue<>();
  final Queue<String> log = new ConcurrentLinkedQueue<>();
  final HttpProxy proxy;
  final int http;
  final int https;
  final int port;
  private final AtomicLong skippedNanos = new AtomicLong();
  private final KeyStore roots = KeyStore.getInstance("JKS");
  private final KeyStore identity = KeyStore.getInstance("JKS");

  TestProxy() throws Exception {
    this(1_024);
  }

  /// @param heldMax how many requests may wait for a replica
  TestProxy(int heldMax) throws Exception {
    var config =
        MeshConfig.defaults(LOOPBACK)
            .withEventLoopThreads(1)
            .withTcp(
                new MeshConfig.Tcp(
                    Duration.ofHours(1),
                    Duration.ofHours(1),
                    65_536,
                    heldMax,
                    Duration.ofSeconds(10)));
    proxy =
        new HttpProxy(
            config, InstantSource.system(), () -> System.nanoTime() + skippedNanos.get(), this);
    roots.load(null, null);
    identity.load(null, null);
    http = listen();
    https = listen();
    port = listen();
    configure(RoutingConfig.newBuilder());
  }

  /// Replaces the cluster's settings, but for the ports.
  void configure(RoutingConfig.Builder settings) {
    var ports = settings.setHttpPort(http).setHttpsPort(https);
    proxy.apply(
        ProxyUpdate.newBuilder().setRouting(RoutingUpdate.newBuilder().setConfig(ports)).build());
  }

  private int listen() throws IOException {
    var server = StreamServer.listen(new InetSocketAddress(LOOPBACK, 0), 128);
    proxy.listen(server.fd().intValue());
    return server.localAddress().getPort();
  }

  static Route.Builder route() {
    return Route.newBuilder().setHost(HOST).setTargetPort(80).setAllowHttp(true);
  }

  static MeshEndpoint endpoint(String task, int at) {
    return MeshEndpoint.newBuilder()
        .setTaskId(task)
        .setAddr("127.0.0.1")
        .addPorts(PortConfig.newBuilder().setTargetPort(80).setPublishedPort(at))
        .build();
  }

  static MeshEndpoint draining(MeshEndpoint endpoint) {
    return endpoint.toBuilder().setDraining(true).build();
  }

  static MeshService.Builder service(MeshEndpoint... endpoints) {
    return MeshService.newBuilder().setServiceId("web").addAllEndpoints(List.of(endpoints));
  }

  void serve(Route.Builder route, MeshEndpoint... endpoints) {
    apply(service(endpoints).addRoutes(route));
  }

  /// Replaces the whole table.
  void apply(MeshService.Builder... services) {
    var mesh = MeshUpdate.newBuilder().setComplete(true);
    List.of(services).forEach(mesh::addServices);
    proxy.apply(ProxyUpdate.newBuilder().setMesh(mesh).build());
  }

  /// Gives the host a new certificate, which later clients trust.
  X509Certificate certify(String host) throws Exception {
    var keys = KeyPairGenerator.getInstance("EC").generateKeyPair();
    var name = new X500Name("CN=" + host);
    var holder =
        new JcaX509v3CertificateBuilder(
                name,
                BigInteger.valueOf(roots.size() + 1),
                Date.from(Instant.EPOCH),
                Date.from(Instant.parse("2099-01-01T00:00:00Z")),
                name,
                keys.getPublic())
            .build(new JcaContentSignerBuilder("SHA256withECDSA").build(keys.getPrivate()));
    var served =
        ServedCertificate.newBuilder()
            .setName(host)
            .setChain(pem(holder))
            .setKey(pem(new JcaPKCS8Generator(keys.getPrivate(), null)));
    proxy.apply(
        ProxyUpdate.newBuilder()
            .setRouting(RoutingUpdate.newBuilder().addCertificates(served))
            .build());
    var certificate = new JcaX509CertificateConverter().getCertificate(holder);
    roots.setCertificateEntry("root" + roots.size(), certificate);
    identity.setKeyEntry("own", keys.getPrivate(), new char[0], new Certificate[] {certificate});
    return certificate;
  }

  /// The latest certificate with its key, for a replica that speaks TLS.
  KeyManager[] keys() throws Exception {
    var keys = KeyManagerFactory.getInstance("SunX509");
    keys.init(identity, new char[0]);
    return keys.getKeyManagers();
  }

  private static String pem(Object value) throws IOException {
    var text = new StringWriter();
    try (var writer = new JcaPEMWriter(text)) {
      writer.writeObject(value);
    }
    return text.toString();
  }

  TrustManagerFactory trust() throws Exception {
    var trust = TrustManagerFactory.getInstance("PKIX");
    trust.init(roots);
    return trust;
  }

  SSLContext tls() throws Exception {
    var context = SSLContext.getInstance("TLS");
    context.init(null, trust().getTrustManagers(), null);
    return context;
  }

  SSLSocket connect(SSLContext context, String name) throws IOException {
    var socket = (SSLSocket) context.getSocketFactory().createSocket(LOOPBACK, https);
    var parameters = socket.getSSLParameters();
    parameters.setServerNames(List.of(new SNIHostName(name)));
    socket.setSSLParameters(parameters);
    socket.setSoTimeout(60_000);
    return socket;
  }

  HttpClient client(HttpClient.Version version) throws Exception {
    return HttpClient.newBuilder()
        .version(version)
        .sslContext(tls())
        .proxy(HttpClient.Builder.NO_PROXY)
        .build();
  }

  URI uri(String path) {
    return URI.create("https://" + HOST + ":" + https + path);
  }

  HttpCounters counters() {
    return proxy.stats().getCountersList().stream()
        .findFirst()
        .orElse(HttpCounters.getDefaultInstance());
  }

  void skip(Duration time) {
    skippedNanos.addAndGet(time.toNanos());
  }

  /// Skips the time, and returns when the proxy has checked its time limits.
  void pass(Duration time) {
    skip(time);
    proxy.sweep();
  }

  /// Lets the proxy's time run fast until the condition holds.
  void hurryUntil(String what, BooleanSupplier condition) {
    hurryUntil(what, Duration.ofMillis(200), condition);
  }

  void hurryUntil(String what, Duration step, BooleanSupplier condition) {
    Await.until(
        what,
        () -> {
          skip(step);
          return condition.getAsBoolean();
        });
  }

  @Override
  public void drained(String taskId) {
    drained.add(taskId);
  }

  @Override
  public void waiting(String serviceId) {
    waiting.add(serviceId);
  }

  @Override
  public void logRequest(RequestLine line) {
    log.add(line.toString());
  }

  void close() {
    try (proxy) {
      var retired = proxy.retire();
      hurryUntil("all is released", () -> retired.isDone() && proxy.buffersInUse() <= 1);
      assertThat(proxy.stats().getCountersList())
          .allMatch(each -> each.getActive() + each.getHeld() + each.getOpenConnections() == 0);
    }
  }
}
