package dev.skein.cli.command.cluster;

import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.FailureMessages;
import dev.skein.common.crypto.Sha256;
import dev.skein.model.cluster.ReleaseInfo;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.DigestInputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Finds the Debian packages for new nodes: in files of the client, or on a node.
final class Packages implements AutoCloseable {
  private static final Pattern NAME = Pattern.compile("skein_([\\w.+~-]+)_([a-z0-9]+)\\.deb");
  private static final Duration PACK_LIMIT = Duration.ofMinutes(30);

  private final List<Path> files = new ArrayList<>();
  private final List<Path> temporary = new ArrayList<>();

  /// @param digest SHA-256 in hexadecimal
  record Deb(Path file, String digest) {}

  /// @param given the value of `--package`, or null
  Packages(@Nullable String given) throws IOException {
    var home = ReleaseInfo.home();
    var checkout = home.endsWith("cli/target") ? home.resolveSibling("../dist/target") : home;
    var own = Files.isDirectory(home.resolve("packages")) ? home.resolve("packages") : checkout;
    var place = given == null ? own.normalize() : Path.of(given);
    if (Files.isDirectory(place)) {
      try (var all = Files.list(place)) {
        all.sorted().forEach(files::add);
      }
    } else if (Files.exists(place)) {
      files.add(place);
    }
    files.removeIf(file -> !NAME.matcher(file.getFileName().toString()).matches());
    if (given != null && files.isEmpty()) {
      throw new FailureException(
          "--package " + given + " has no file skein_VERSION_ARCHITECTURE.deb");
    }
  }

  /// The version for a new cluster.
  String version() throws IOException {
    var versions =
        files.stream()
            .map(file -> NAME.matcher(file.getFileName().toString()).replaceFirst("$1"))
            .distinct()
            .toList();
    if (versions.size() != 1) {
      throw new FailureException(
          versions.isEmpty()
              ? "This client has no package for the nodes: name one with --package."
              : "There are packages of several versions: choose one with --package.");
    }
    return versions.getFirst();
  }

  /// Returns the client's file, or else packs the installation of one of the nodes.
  Deb find(String version, String architecture, List<Machine> nodes, MachineProgress progress)
      throws IOException {
    var name = "skein_" + version + "_" + architecture + ".deb";
    if (!NAME.matcher(name).matches()) {
      throw new FailureException("no package can have the cluster's version \"" + version + "\"");
    }
    for (var file : files) {
      if (file.endsWith(name)) {
        return new Deb(file, digest(file));
      }
    }
    var failures = new StringBuilder();
    for (var node : nodes) {
      progress.show(architecture, "the package comes from " + node.name());
      try (var run = node.start(PACK_LIMIT, "pack", version, architecture)) {
        return download(run);
      } catch (IOException e) {
        failures.append("\n  ").append(node.name()).append(": ").append(FailureMessages.message(e));
      }
    }
    throw new FailureException(
        "There is no package %s for the machines with %s: name that file with --package.%s"
            .formatted(name, architecture, failures));
  }

  private Deb download(ScriptRun run) throws IOException {
    var file = Files.createTempFile("skein", ".deb");
    // For ^C. The program's ordinary end skips this.
    file.toFile().deleteOnExit();
    temporary.add(file);
    String digest;
    try (var out = Files.newOutputStream(file)) {
      ScriptRun.Listener writer =
          (key, value) ->
              out.write(key.equals("data") ? Base64.getMimeDecoder().decode(value) : new byte[0]);
      digest = run.finish(writer).getOrDefault("digest", "");
    }
    if (!digest.equals(digest(file))) {
      throw new FailureException("the package was damaged on its way");
    }
    return new Deb(file, digest);
  }

  private static String digest(Path file) throws IOException {
    try (var in = new DigestInputStream(Files.newInputStream(file), Sha256.create())) {
      in.transferTo(OutputStream.nullOutputStream());
      return HexFormat.of().formatHex(in.getMessageDigest().digest());
    }
  }

  @Override
  public void close() throws IOException {
    for (var file : temporary) {
      Files.deleteIfExists(file);
    }
  }
}
