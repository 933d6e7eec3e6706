package dev.skein.bench.https;

import dev.skein.bench.cluster.LocalCluster;
import dev.skein.common.time.RealTime;
import dev.skein.host.net.Namespace;
import dev.skein.host.process.Programs;
import dev.skein.host.process.Subprocess;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/// A cluster with one service: nginx behind a route with a certificate from a secret. The peers
/// lead the same host to the same nginx.
@RealTime
final class HttpsTestbed implements AutoCloseable {
  static final String HOST = "bench.test";
  static final String BODY = "hello";

  /// Its port 443 serves only clients that have not resumed a session.
  static final Proxy WITNESS = new Proxy("the backend", "127.0.0.2", List.of());

  private static final int PROCESSORS = Runtime.getRuntime().availableProcessors();

  /// The proxies take turns on the last processor. The load and the backend have the others.
  static final String PROXY_PROCESSOR = Integer.toString(PROCESSORS - 1);

  static final String LOAD_PROCESSORS = "0-" + Math.max(0, PROCESSORS - 2);
  static final String ALL_PROCESSORS = "0-" + PROXY_PROCESSOR;
  private static final int BULK_BYTES = 4 << 20;

  /// The peers' programs with their arguments.
  static final Map<String, String> PEERS =
      Map.of(
          "haproxy", "-db -f DIRECTORY/haproxy.cfg",
          "nginx", "-e stderr -c DIRECTORY/nginx.conf",
          "caddy", "run --config DIRECTORY/Caddyfile",
          "traefik", "--configFile DIRECTORY/traefik.yaml");

  final LocalCluster cluster;
  private final Path directory;
  private final List<Process> peers = new ArrayList<>();
  private final Thread onExit = new Thread(() -> peers.forEach(Process::destroy));

  HttpsTestbed(int nodes) throws IOException {
    cluster = LocalCluster.start(nodes, 0);
    // The cluster's removal takes it along.
    directory = Files.createDirectory(cluster.nodes().getFirst().directory().resolve("site"));
    Runtime.getRuntime().addShutdownHook(onExit);
  }

  /// Creates the service, and waits until the first node serves it. The proxy inherits its
  /// processors from the daemon, and sizes itself for them.
  Proxy startSkein(String processors) throws IOException {
    run(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=SITE"
            + " -addext subjectAltName=DNS:SITE -keyout DIRECTORY/key -out DIRECTORY/certificate");
    Files.writeString(directory.resolve("both.pem"), read("certificate") + read("key"));
    Files.write(directory.resolve("bulk"), new byte[BULK_BYTES]);
    configure("", "");
    var node = cluster.nodes().getFirst();
    var daemon = node.process().orElseThrow();
    run("taskset -apc " + processors + " " + daemon.pid());
    skein("secret create site DIRECTORY/both.pem");
    skein(
        "service create --detach --name site --route host=SITE,port=80,certificate=site,allow-http"
            + " --process -- sh DIRECTORY/backend.sh %s %s"
                .formatted(LOAD_PROCESSORS, Programs.require("nginx")));
    var proxy = await("skein", node.address());
    run("taskset -apc " + ALL_PROCESSORS + " " + daemon.pid());
    return proxy;
  }

  /// Adds a route for a path to Skein's service, and returns the proxy as seen through that route.
  ///
  /// @param options each with a comma before it
  Proxy addRoute(Proxy skein, String name, String path, String options) throws IOException {
    var route = "host=SITE,path=%s,port=80,certificate=site,allow-http%s".formatted(path, options);
    skein("service update --quiet --route-add " + route + " site");
    return new Proxy(name, skein.address(), path, skein.processes());
  }

  /// Starts a peer after Skein, and waits until it serves.
  Proxy start(String peer) throws IOException {
    var address = "127.0.1." + (peers.size() + 1);
    configure(address, read("listen.conf").replaceAll("listen|[ ;\n]", ""));
    var command =
        "taskset -c %s %s %s".formatted(PROXY_PROCESSOR, Programs.require(peer), PEERS.get(peer));
    peers.add(
        Subprocess.of(fill(command).split(" "))
            .mergeErrors()
            .stdout(Redirect.to(directory.resolve(peer + ".log").toFile()))
            .clearEnv()
            .env("HOME", directory.toString())
            .start());
    return await(peer, address);
  }

  /// Copies the files of `bench/https`, and replaces their words in capitals.
  private void configure(String address, String backend) throws IOException {
    try (var files = Files.newDirectoryStream(Path.of("bench/https"))) {
      for (var file : files) {
        var text =
            fill(Files.readString(file)).replace("ADDRESS", address).replace("BACKEND", backend);
        Files.writeString(directory.resolve(file.getFileName()), text);
      }
    }
  }

  private Proxy await(String name, String address) throws IOException {
    var visitor = visitor();
    LocalCluster.await(
        name + " does not serve; SKEIN_BENCH_KEEP=1 keeps the logs in " + directory,
        () ->
            visitor.isServed(address, HOST, "/", true)
                && visitor.isServed(address, HOST, "/", false));
    var daemon = cluster.nodes().getFirst().process().orElseThrow();
    var listeners = run("ss -ltnp src " + address + ":443");
    var processes =
        Pattern.compile("pid=(\\d+)")
            .matcher(listeners)
            .results()
            .map(pid -> ProcessHandle.of(Long.parseLong(pid.group(1))).orElseThrow())
            .filter(process -> !process.equals(daemon))
            .distinct()
            .toList();
    return new Proxy(name, address, processes);
  }

  /// A client that trusts the site's certificate.
  HttpsClient visitor() throws IOException {
    return new HttpsClient(read("certificate"));
  }

  String skein(String words) throws IOException {
    var host = cluster.nodes().getFirst().host();
    var command = new ArrayList<>(List.of(LocalCluster.launcher(), "--host", host));
    command.addAll(List.of(fill(words).split(" ")));
    return Programs.output(command);
  }

  /// Runs a command with the words in capitals replaced, and returns its output.
  String run(String words) throws IOException {
    return Namespace.HOST.run(fill(words).split(" "));
  }

  private String read(String name) throws IOException {
    return Files.readString(directory.resolve(name));
  }

  private String fill(String text) {
    return text.replace("SITE", HOST).replace("DIRECTORY", directory.toString());
  }

  @Override
  public void close() {
    Runtime.getRuntime().removeShutdownHook(onExit);
    peers.forEach(Process::destroy);
    peers.forEach(peer -> peer.onExit().join());
    cluster.close();
  }
}
