package dev.skein.worker.sandbox;

import dev.skein.host.file.FileTree;
import dev.skein.worker.image.registry.RegistryConfig;
import dev.skein.worker.image.service.ImageService;
import dev.skein.worker.runtime.container.ContainerRuntimeConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// All that nodes need to run containers: a registry with an image, and a containerd for each.
///
/// @param image the full name of busybox in the registry; it has no command of its own
/// @param layer that image's one layer, to build others on
public record Sandbox(Path directory, PrivateRegistry registry, String image, Path layer) {

  /// Whether this process is root's, and the packages containerd, docker-registry and
  /// busybox-static are installed.
  public static boolean isAvailable() {
    return "root".equals(System.getProperty("user.name"))
        && Stream.of("containerd", "docker-registry", "busybox")
            .allMatch(program -> Files.isExecutable(Path.of("/usr/bin", program)));
  }

  /// Starts the registry. Call [#remove] at the end, also if this fails.
  ///
  /// @param directory a short path, since sockets are made below it
  public static Sandbox create(Path directory) throws IOException {
    var registry = new PrivateRegistry(directory.resolve("registry"), false);
    var layer = Layers.busybox(directory.resolve("busybox"));
    var image = registry.push("busybox", "1", Map.of(), List.of(layer));
    return new Sandbox(directory, registry, image, layer);
  }

  /// Starts a node's containerd, and returns the variables that lead its daemon there.
  ///
  /// @param inside a command prefix that enters the node's network namespace, where the registry
  ///   then answers too; none if the node has no namespace
  public Map<String, String> add(String node, List<String> inside) throws IOException {
    var variables = new HashMap<>(add(node, inside, directory.resolve(node).resolve("root")));
    // How full the machine's disk is must make no difference.
    variables.put(ImageService.PRESSURE_VARIABLE, "100");
    return variables;
  }

  /// As the shorter form, with the images in a directory on a disk of the node's own.
  public Map<String, String> add(String node, List<String> inside, Path images) throws IOException {
    if (!inside.isEmpty()) {
      serveRegistry(node, inside);
    }
    var containerd = PrivateContainerd.create(directory.resolve(node), inside, images);
    return Map.of(
        ContainerRuntimeConfig.SOCKET_VARIABLE,
        containerd.socket().toString(),
        RegistryConfig.DIRECTORIES_VARIABLE,
        directory.resolve("certs.d").toString());
  }

  /// Lets the registry answer in a node's network namespace too.
  public void serveRegistry(String node, List<String> inside) throws IOException {
    registry.serve(registryOf(node).directory(), inside);
  }

  /// A node's containerd.
  public PrivateContainerd containerd(String node) {
    return new PrivateContainerd(new Server(directory.resolve(node)));
  }

  /// The registry's server in a node's network namespace.
  public Server registryOf(String node) {
    return new Server(directory.resolve(node + "-registry"));
  }

  /// Starts the servers of a sandbox that faults have killed, so that containers can be removed.
  public static void revive(Path directory) throws IOException {
    for (var server : servers(directory)) {
      server.start();
    }
  }

  private static List<Server> servers(Path directory) throws IOException {
    if (!Files.exists(directory)) {
      return List.of();
    }
    try (var parts = Files.list(directory)) {
      return parts.map(Server::new).filter(Server::exists).toList();
    }
  }

  /// Kills the servers of a sandbox and removes its mounts and its directory, if it exists. Remove
  /// the containers first.
  public static void remove(Path directory) throws IOException {
    for (var server : servers(directory)) {
      server.kill();
    }
    for (var mount : Files.readAllLines(Path.of("/proc/self/mounts")).reversed()) {
      var place = mount.split(" ", -1)[1];
      if (place.startsWith(directory + "/")) {
        Layers.run("umount", "--lazy", place);
      }
    }
    if (Files.exists(directory)) {
      FileTree.delete(directory);
    }
  }
}
