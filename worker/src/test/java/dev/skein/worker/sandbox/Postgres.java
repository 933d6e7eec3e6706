package dev.skein.worker.sandbox;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/// The machine's PostgreSQL as an image. The image has only links, so its containers need the
/// machine's `/usr` at the same place, read-only.
///
/// A container keeps its database in the image's volume [#DATA], and makes it if there is none. It
/// listens on TCP port 5432 and on a socket in [#SOCKETS], and lets the user `postgres` in without
/// a password.
public final class Postgres {
  public static final String DATA = "/data";
  public static final String SOCKETS = "/sockets";

  /// A first start that is cut short leaves no database.
  private static final String START =
      """
      set -e
      if [ ! -d /data/db ]; then
        rm -rf /data/new
        initdb --no-locale --auth=trust --username=postgres /data/new
        echo 'host all all all trust' >>/data/new/pg_hba.conf
        mv /data/new /data/db
      fi
      exec postgres -D /data/db -h '*' -k /sockets
      """;

  private Postgres() {}

  /// A program of the newest version that is installed, such as `pgbench`.
  public static Path program(String name) throws IOException {
    try (var versions = Files.list(Path.of("/usr/lib/postgresql"))) {
      return versions
          .map(version -> version.resolve("bin").resolve(name))
          .filter(Files::isExecutable)
          .max(Comparator.naturalOrder())
          .orElseThrow(
              () -> new IOException("there is no " + name + ": apt-get install postgresql"));
    }
  }

  /// Stores the image in the sandbox's registry, and returns its full name.
  public static String push(Sandbox sandbox) throws IOException {
    var files = sandbox.directory().resolve("postgres");
    for (var writable : List.of(DATA, SOCKETS)) {
      Files.setAttribute(Files.createDirectories(Path.of(files + writable)), "unix:mode", 01777);
    }
    for (var libraries : List.of("lib", "lib64")) {
      Files.createSymbolicLink(files.resolve(libraries), Path.of("usr", libraries));
    }
    Map<String, Object> config =
        Map.of(
            "User",
            "web",
            "Volumes",
            Map.of(DATA, Map.of()),
            "Env",
            List.of("PATH=/bin:" + program("postgres").getParent()),
            "Cmd",
            List.of("sh", "-c", START),
            // As in the official image: it does not wait for clients to leave.
            "StopSignal",
            "SIGINT");
    return sandbox
        .registry()
        .push("postgres", "1", config, List.of(sandbox.layer(), Layers.pack(files)));
  }
}
