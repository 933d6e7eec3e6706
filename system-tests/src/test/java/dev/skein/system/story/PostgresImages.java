package dev.skein.system.story;

import dev.skein.system.docs.Checkout;
import dev.skein.testcluster.Command;
import dev.skein.worker.sandbox.Layers;
import dev.skein.worker.sandbox.Sandbox;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Map;

/// Stand-ins for the images that `examples/postgres-*` use, from `tools/postgres-image`. They have
/// the paths, volumes, variables and stop signal of the official images.
final class PostgresImages {
  private static final String PATH = "PATH=/usr/local/bin:/usr/sbin:/usr/bin";
  private static final String ENTRYPOINT = "docker-entrypoint.sh";

  private PostgresImages() {}

  /// Puts the images into the sandbox's registry, which then stands in for Docker Hub.
  ///
  /// @return the environment variables that lead Buildah there, and to a storage in the sandbox
  static Map<String, String> serve(Sandbox sandbox) throws IOException, InterruptedException {
    var script = Checkout.root().resolve("tools/postgres-image").toString();
    var debian = Path.of(Command.run(List.of(script), Map.of(), 1800).ok().text());
    var registry = sandbox.registry();
    registry.push("library/debian", "trixie-slim", Map.of("Env", List.of(PATH)), List.of(debian));
    var layers = List.of(debian, packEntrypoint(sandbox.directory().resolve("entrypoint")));
    var home = "/var/lib/postgresql";
    registry.push("library/postgres", "17", config(17, home + "/data", home + "/data"), layers);
    registry.push("library/postgres", "18", config(18, home + "/18/docker", home), layers);

    var hosts = Files.createDirectories(sandbox.directory().resolve("certs.d/_default"));
    Files.writeString(hosts.resolve("hosts.toml"), "server = \"http://" + registry.host() + "\"\n");
    return configureBuildah(sandbox.directory().resolve("buildah"), registry.host());
  }

  private static Path packEntrypoint(Path files) throws IOException {
    Files.copy(
        Checkout.root().resolve("system-tests/src/test/resources/postgres").resolve(ENTRYPOINT),
        Files.createDirectories(files.resolve("usr/local/bin")).resolve(ENTRYPOINT),
        StandardCopyOption.COPY_ATTRIBUTES);
    Files.setAttribute(
        Files.createDirectories(files.resolve("run/postgresql")), "unix:mode", 01777);
    return Layers.pack(files);
  }

  private static Map<String, Object> config(int major, String data, String volume) {
    var variables =
        List.of(
            "%s:/usr/lib/postgresql/%d/bin".formatted(PATH, major),
            "LANG=en_US.utf8",
            "PG_MAJOR=" + major,
            "PGDATA=" + data,
            // The clients from conda-forge would look for the socket in /tmp.
            "PGHOST=/run/postgresql");
    return Map.of(
        "Entrypoint", List.of(ENTRYPOINT),
        "Cmd", List.of("postgres"),
        "Env", variables,
        "Volumes", Map.of(volume, Map.of()),
        "StopSignal", "SIGINT");
  }

  private static Map<String, String> configureBuildah(Path home, String registry)
      throws IOException {
    Files.createDirectories(home);
    var storage =
        """
        [storage]
        driver = "overlay"
        graphroot = "%1$s/graph"
        runroot = "%1$s/run"
        """
            .formatted(home);
    var registries =
        """
        unqualified-search-registries = ["docker.io"]
        [[registry]]
        prefix = "docker.io"
        location = "%s"
        insecure = true
        """
            .formatted(registry);
    return Map.of(
        "SKEIN_BUILDER", "buildah",
        // Other kinds of isolation would create a bridge and firewall rules.
        "BUILDAH_ISOLATION", "chroot",
        "XDG_CACHE_HOME", home + "/cache",
        "CONTAINERS_STORAGE_CONF", Files.writeString(home.resolve("storage"), storage) + "",
        "CONTAINERS_REGISTRIES_CONF", Files.writeString(home.resolve("hosts"), registries) + "");
  }
}
