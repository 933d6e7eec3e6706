package dev.skein.system.story;

import dev.skein.host.process.Programs;
import dev.skein.worker.sandbox.Layers;
import dev.skein.worker.sandbox.Sandbox;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/// The tutorial's images, made from Debian's programs. Like Docker Hub's images of the same names,
/// they run in the foreground and have the same ports, paths and stop signals.
final class TutorialImages {

  private static final Pattern LIBRARY = Pattern.compile("/\\S+");

  private TutorialImages() {}

  /// Puts the images into the sandbox's registry, which then stands in for all other registries.
  static void serve(Sandbox sandbox) throws IOException {
    nginx(sandbox);
    influxdb(sandbox);
    write(
        sandbox.directory().resolve("certs.d/_default/hosts.toml"),
        "server = \"http://%s\"\n".formatted(sandbox.registry().host()));
  }

  private static void nginx(Sandbox sandbox) throws IOException {
    var files = withProgram(sandbox, "/usr/sbin/nginx", "nginx");
    write(files.resolve("etc/passwd"), "root:x:0:0:::\nnobody:x:65534:65534:::\n");
    write(files.resolve("etc/group"), "root:x:0:\nnogroup:x:65534:\n");
    Files.createDirectories(files.resolve("run"));
    Files.createDirectories(files.resolve("var/lib/nginx"));
    var logs = Files.createDirectories(files.resolve("var/log/nginx"));
    Files.createSymbolicLink(logs.resolve("access.log"), Path.of("/dev/stdout"));
    var layers = List.of(Layers.pack(files));
    for (var tag : List.of("1.27", "1.28")) {
      Map<String, Object> config =
          Map.of(
              "Cmd", List.of("/usr/sbin/nginx", "-g", "daemon off;"),
              "Env", List.of("NGINX_VERSION=" + tag),
              "StopSignal", "SIGQUIT");
      sandbox.registry().push("library/nginx", tag, config, layers);
    }
  }

  private static void influxdb(Sandbox sandbox) throws IOException {
    var files = withProgram(sandbox, "/usr/bin/influxd", "influxdb");
    write(
        files.resolve("etc/influxdb/influxdb.conf"),
        """
        meta = {dir = "/var/lib/influxdb/meta"}
        data = {dir = "/var/lib/influxdb/data", wal-dir = "/var/lib/influxdb/wal"}
        """);
    Map<String, Object> config =
        Map.of(
            "Cmd", List.of("/usr/bin/influxd"), "Volumes", Map.of("/var/lib/influxdb", Map.of()));
    sandbox.registry().push("library/influxdb", "1.11", config, List.of(Layers.pack(files)));
  }

  /// A new directory with a program and its libraries.
  private static Path withProgram(Sandbox sandbox, String program, String debianPackage)
      throws IOException {
    if (!Files.isExecutable(Path.of(program))) {
      throw new IOException("there is no %s: apt-get install %s".formatted(program, debianPackage));
    }
    var files = sandbox.directory().resolve(debianPackage);
    var needed = LIBRARY.matcher(program + "\n" + Programs.output("ldd", program));
    while (needed.find()) {
      var copy = Path.of(files + needed.group());
      Files.createDirectories(copy.getParent());
      Files.copy(Path.of(needed.group()), copy);
    }
    return files;
  }

  private static void write(Path file, String text) throws IOException {
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
  }
}
