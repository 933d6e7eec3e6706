package dev.skein.bench.swarm;

import com.google.gson.JsonParser;
import dev.skein.bench.cluster.LocalCluster;
import dev.skein.cli.dev.DevNode;
import dev.skein.common.time.RealTime;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessStat;
import dev.skein.host.process.Programs;
import dev.skein.worker.sandbox.Server;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/// A lone node with default settings and 21 containers on an overlay network. One container is a
/// web server behind an HTTPS route, which has served 200 requests.
@RealTime
record IdleNode(DevNode node) {
  private static final int IDLE_CONTAINERS = 20;
  private static final int REQUESTS = 200;
  private static final String HOST = "bench.test";

  /// Starts the node and all that runs on it. Closing `swarm` ends them.
  static IdleNode start(SwarmUnderTest swarm) throws IOException {
    swarm.start(1, 0, "{}", "");
    var node = swarm.nodes().getFirst();
    try (var client = node.client()) {
      client.post(
          "/networks/create",
          JsonParser.parseString("{\"Name\": \"app\", \"Driver\": \"overlay\"}"));
    }
    service(swarm).create(IDLE_CONTAINERS);
    var web = service(swarm);
    web.runFirst("echo hello >/tmp/index.html && httpd -h /tmp");
    if (swarm.isDocker()) {
      web.set(
          "EndpointSpec",
          "Ports",
          "[{\"TargetPort\": 80, \"PublishedPort\": 8081, \"PublishMode\": \"host\"}]");
      startTraefik(swarm.sandbox().directory().resolve("traefik"), node);
    } else {
      web.route("{\"Host\": \"%s\", \"TargetPort\": 80}".formatted(HOST));
    }
    web.create(1);
    LocalCluster.await("the route does not answer", () -> visit(swarm, node, 1));
    if (!visit(swarm, node, REQUESTS - 1)) {
      throw new IOException("a request to the route failed");
    }
    return new IdleNode(node);
  }

  /// A file is Traefik's cheapest provider: that for Swarm would poll Docker.
  private static void startTraefik(Path directory, DevNode node) throws IOException {
    // Traefik tells a file's format by its name.
    var file = Files.createDirectory(directory).resolve("config.yaml");
    Files.createSymbolicLink(file, Path.of("config"));
    var config =
        """
        global: {checkNewVersion: false, sendAnonymousUsage: false}
        log: {level: INFO}
        entryPoints: {secure: {address: ":443"}}
        providers: {file: {filename: %s}}
        http:
          routers: {site: {rule: Host(`%s`), service: site, tls: {}}}
          services: {site: {loadBalancer: {servers: [{url: "http://%s:8081"}]}}}
        """
            .formatted(file, HOST, node.address());
    var program = Programs.require("traefik");
    Server.create(
        directory, config, "Starting provider", node.inside(), program, "--configFile=" + file);
  }

  /// Without a virtual IP, for which Docker would need IPVS.
  private static Replicas service(SwarmUnderTest swarm) throws IOException {
    var service = new Replicas(swarm, Duration.ofSeconds(5));
    service.set("TaskTemplate", "Networks", "[{\"Target\": \"app\"}]");
    service.set("EndpointSpec", "Mode", "\"dnsrr\"");
    return service;
  }

  private static boolean visit(SwarmUnderTest swarm, DevNode node, int times) {
    var curl =
        "%s curl -fsk -m 10 --fail-early --noproxy * --resolve %s:443:%s https://%2$s/?[1-%d]"
            .formatted(String.join(" ", swarm.outside()), HOST, node.address(), times);
    return Programs.succeeds(curl.split(" ", -1));
  }

  /// All processes in the node's network, except the benchmark's registry. The containers have
  /// networks of their own.
  List<ProcessStat> processes() throws IOException {
    var network = network(node.process().orElseThrow().pid());
    return ProcFs.processes().stream()
        .filter(process -> network.equals(network(process.pid())))
        .filter(process -> !ProcFs.arguments(process.pid()).contains("docker-registry"))
        .toList();
  }

  private static String network(long pid) {
    try {
      return Files.readSymbolicLink(Path.of("/proc/" + pid + "/ns/net")).toString();
    } catch (IOException ended) {
      return "";
    }
  }
}
