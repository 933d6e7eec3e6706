package dev.skein.worker.runtime.process;

import static java.nio.file.StandardCopyOption.COPY_ATTRIBUTES;
import static java.nio.file.StandardCopyOption.REPLACE_EXISTING;

import dev.skein.host.net.Namespace;
import dev.skein.overlay.dns.ResolverOptions;
import dev.skein.worker.runtime.StartResources.Network;
import dev.skein.worker.runtime.TaskDirectory;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;

/// Puts a task's processes into its network namespace, and into a mount namespace in which only
/// `/etc/resolv.conf` differs from the node's. Both are noted in the task's directory, so that
/// probes find them after the daemon's restart too.
final class TaskNamespaces {

  private static final String NAMESPACE = "network";
  private static final String RESOLVER = "resolv.conf";
  private static final Path NODE_RESOLVER = Path.of("/etc/resolv.conf");

  /// A bind mount needs its target. On a node without the file, a layer over `/etc` adds it, and
  /// leaves the node's own `/etc` as it is.
  private static final String MOUNT =
      """
      if [ -e /etc/resolv.conf ]; then mount -n --bind "$0" /etc/resolv.conf
      else (cd "${0%/*}" && mount -n -t overlay -o lowerdir=etc:/etc overlay /etc)
      fi && exec "$@"
      """;

  private TaskNamespaces() {}

  static void note(TaskDirectory directory, Network network) throws IOException {
    note(directory, network, NODE_RESOLVER);
  }

  /// @param ofNode the node's `resolv.conf`; a missing one counts as empty
  static void note(TaskDirectory directory, Network network, Path ofNode) throws IOException {
    var lines = new ArrayList<String>();
    if (Files.exists(ofNode)) {
      lines.addAll(Files.readAllLines(ofNode, StandardCharsets.ISO_8859_1));
    }
    lines.removeIf(line -> line.startsWith("nameserver"));
    network.nameServers().forEach(server -> lines.add("nameserver " + server));
    var resolver =
        Files.write(
            directory.path().resolve(RESOLVER),
            ResolverOptions.complete(lines, network.addresses()));
    Files.setPosixFilePermissions(resolver, PosixFilePermissions.fromString("rw-r--r--"));
    var layer = Files.createDirectories(directory.path().resolve("etc"));
    Files.setPosixFilePermissions(layer, PosixFilePermissions.fromString("rwxr-xr-x"));
    Files.copy(resolver, layer.resolve(RESOLVER), COPY_ATTRIBUTES, REPLACE_EXISTING);
    Files.writeString(directory.path().resolve(NAMESPACE), network.namespace().toString());
  }

  /// Returns the prefix that runs a command in the task's network; empty on the node's network.
  static List<String> enter(TaskDirectory directory, Path shell) throws IOException {
    var noted = directory.path().resolve(NAMESPACE);
    if (!Files.exists(noted)) {
      return List.of();
    }
    var resolver = directory.path().resolve(RESOLVER).toString();
    return new Namespace(Path.of(Files.readString(noted)))
        .command(
            "unshare", "--mount", "--propagation=slave", shell.toString(), "-c", MOUNT, resolver);
  }
}
