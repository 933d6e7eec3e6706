package dev.skein.worker.sandbox;

import com.google.gson.Gson;
import dev.skein.common.crypto.Sha256;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// A registry of its own: Debian's docker-registry on a free port of this machine.
public final class PrivateRegistry implements AutoCloseable {

  private static final String MANIFEST = "application/vnd.oci.image.manifest.v1+json";
  private static final String INDEX = "application/vnd.oci.image.index.v1+json";

  /// The password of the user `skein` at a locked registry.
  public static final String PASSWORD = "open-sesame-4711";

  /// As htpasswd writes it.
  private static final String ACCOUNT =
      "skein:$2y$05$abcdefghijklmnopqrstuud2L8crwTyOxFi9P3yYYIG5bIITxThTG\n";

  private final Path directory;
  private final boolean locked;
  private final String host;
  private final HttpClient client = HttpClient.newHttpClient();
  private final Server server;

  /// @param directory for the registry's files
  /// @param locked whether it requires a login
  public PrivateRegistry(Path directory, boolean locked) throws IOException {
    this.directory = Files.createDirectories(directory);
    this.locked = locked;
    try (var socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      host = "127.0.0.1:" + socket.getLocalPort();
    }
    server = serve(directory, List.of());
  }

  /// Starts a server of this registry's images at [#host], in a network namespace.
  Server serve(Path own, List<String> inside) throws IOException {
    var auth = "";
    if (locked) {
      Files.writeString(directory.resolve("accounts"), ACCOUNT);
      auth = "auth: {htpasswd: {realm: test, path: %s}}\n".formatted(directory.resolve("accounts"));
    }
    var config =
        """
        version: 0.1
        log: {level: info}
        storage: {filesystem: {rootdirectory: %s}}
        http: {addr: %s}
        %s\
        """
            .formatted(directory.resolve("data"), host, auth);
    return Server.create(own, config, "listening on", inside, "docker-registry", "serve");
  }

  /// Starts the server again after [#stop].
  public void start() throws IOException {
    server.start();
  }

  /// Kills the server.
  public void stop() throws IOException {
    server.kill();
  }

  /// `HOST:PORT`.
  public String host() {
    return host;
  }

  private HttpRequest.Builder request(String path) {
    var to = path.startsWith("http") ? URI.create(path) : URI.create("http://" + host + path);
    var request = HttpRequest.newBuilder(to);
    if (locked) {
      request.header("Authorization", "Basic " + login());
    }
    return request;
  }

  /// `USER:PASSWORD` in base64.
  public static String login() {
    return Base64.getEncoder()
        .encodeToString(("skein:" + PASSWORD).getBytes(StandardCharsets.UTF_8));
  }

  private static String digest(byte[] bytes) {
    return "sha256:" + Sha256.hex(bytes);
  }

  /// Stores an image as `NAME:TAG` and returns its full name.
  ///
  /// @param config of its containers, as the image specification has it
  /// @param layers packed by [Layers#pack]
  public String push(String name, String tag, Map<String, Object> config, List<Path> layers)
      throws IOException {
    var digests = new ArrayList<String>();
    var packed = new ArrayList<Map<String, Object>>();
    for (var layer : layers) {
      var stored = blob(name, "application/vnd.oci.image.layer.v1.tar", Files.readAllBytes(layer));
      digests.add(String.valueOf(stored.get("digest")));
      packed.add(stored);
    }
    var image = new LinkedHashMap<String, Object>();
    image.put("architecture", System.getProperty("os.arch").equals("aarch64") ? "arm64" : "amd64");
    image.put("os", "linux");
    image.put("config", config);
    image.put("rootfs", Map.of("type", "layers", "diff_ids", digests));
    // Buildah needs an entry for each layer of a base image.
    image.put("history", layers.stream().map(_ -> Map.of("created_by", "test")).toList());
    var described =
        blob(
            name,
            "application/vnd.oci.image.config.v1+json",
            new Gson().toJson(image).getBytes(StandardCharsets.UTF_8));
    var manifest =
        manifest(name, tag + "-only", MANIFEST, Map.of("config", described, "layers", packed));
    var other = new LinkedHashMap<>(manifest);
    manifest.put("platform", Map.of("os", "linux", "architecture", image.get("architecture")));
    other.put("platform", Map.of("os", "plan9", "architecture", "vax"));
    manifest(name, tag, INDEX, Map.of("manifests", List.of(other, manifest)));
    return host + "/" + name + ":" + tag;
  }

  private Map<String, Object> manifest(
      String name, String tag, String type, Map<String, Object> content) throws IOException {
    var document = new LinkedHashMap<>(content);
    document.put("schemaVersion", 2);
    document.put("mediaType", type);
    var bytes = new Gson().toJson(document).getBytes(StandardCharsets.UTF_8);
    send(
        request("/v2/" + name + "/manifests/" + tag)
            .header("Content-Type", type)
            .PUT(BodyPublishers.ofByteArray(bytes)));
    return descriptor(type, bytes);
  }

  private Map<String, Object> blob(String name, String type, byte[] bytes) throws IOException {
    var upload =
        send(request("/v2/" + name + "/blobs/uploads/").POST(BodyPublishers.noBody()))
            .headers()
            .firstValue("Location")
            .orElseThrow();
    var descriptor = descriptor(type, bytes);
    var target = upload + "&digest=" + descriptor.get("digest");
    send(request(target).PUT(BodyPublishers.ofByteArray(bytes)));
    return descriptor;
  }

  private static Map<String, Object> descriptor(String type, byte[] bytes) {
    var descriptor = new LinkedHashMap<String, Object>();
    descriptor.put("mediaType", type);
    descriptor.put("digest", digest(bytes));
    descriptor.put("size", bytes.length);
    return descriptor;
  }

  private HttpResponse<byte[]> send(HttpRequest.Builder request) throws IOException {
    var answer = client.sendAsync(request.build(), BodyHandlers.ofByteArray()).join();
    if (answer.statusCode() / 100 != 2) {
      throw new IOException(answer + ": " + new String(answer.body(), StandardCharsets.UTF_8));
    }
    return answer;
  }

  /// What it was asked for.
  public String log() throws IOException {
    return server.log();
  }

  /// Where the registry keeps a blob.
  public Path file(String digest) {
    var hash = digest.substring("sha256:".length());
    return directory.resolve(
        "data/docker/registry/v2/blobs/sha256/" + hash.substring(0, 2) + "/" + hash + "/data");
  }

  @Override
  public void close() throws IOException {
    stop();
    client.close();
  }
}
