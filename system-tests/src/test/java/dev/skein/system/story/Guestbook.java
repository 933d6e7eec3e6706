package dev.skein.system.story;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.lab.LabNode;
import dev.skein.chaos.lab.TestLab;
import dev.skein.testcluster.Command;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.Outcome;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/// A copy of `examples/guestbook`, and a user who works in its folder. The user's machine reaches a
/// lab's nodes and nothing else, so Debian's programs stand in for the base images. Needs root.
final class Guestbook {
  private static final Pattern LIBRARY = Pattern.compile("(/\\S+) \\(0x");

  private final TestLab lab;
  private final Path home;
  private final Path folder;
  private final String password;
  private final Map<String, String> environment;

  /// @param home an empty directory, which also gets Buildah's storage
  Guestbook(TestLab lab, Path home) throws IOException, InterruptedException {
    this.lab = lab;
    this.home = home;
    folder = Files.createDirectory(home.resolve("guestbook"));
    // Unlike overlay, vfs works on any file system and leaves no mounts.
    var storage =
        Files.writeString(
            home.resolve("storage.conf"),
            """
            [storage]
            driver = "vfs"
            graphroot = "%1$s/graph"
            runroot = "%1$s/run"
            """
                .formatted(home));
    environment =
        Map.of(
            "PATH", System.getenv("PATH"),
            "HOME", home.toString(),
            "TMPDIR", home.toString(),
            "SKEIN_NO_BUILD", "1",
            "SKEIN_BUILDER", "buildah",
            "CONTAINERS_STORAGE_CONF", storage.toString());
    ok("cp -r ? .", Launcher.script().resolveSibling("examples/guestbook") + "/.");
    password = Files.readString(folder.resolve("redis_password.txt")).strip();
  }

  /// Replaces a text in a file of the project.
  void edit(String file, String before, String after) throws IOException {
    var text = Files.readString(folder.resolve(file));
    assertThat(text).contains(before);
    Files.writeString(folder.resolve(file), text.replace(before, after));
  }

  /// Runs `./skein` against a node. Fails if it prints the project's secret.
  ///
  /// @param variables those that differ from the user's usual ones
  Outcome skein(LabNode node, Map<String, String> variables, String... words)
      throws IOException, InterruptedException {
    var all = new HashMap<>(variables);
    all.put("SKEIN_HOST", "unix://" + node.socket());
    var line = new ArrayList<>(List.of(words));
    line.addFirst(Launcher.script().toString());
    var outcome = run(all, line);
    System.out.println(outcome);
    assertThat(outcome.out() + outcome.err()).doesNotContain(password);
    return outcome;
  }

  /// The page, through a node's published port.
  String page(LabNode node) throws IOException, InterruptedException {
    return ok("curl -fsS -m 30 ?", url(node));
  }

  /// The page, through a node's route.
  ///
  /// @param root the only certificate that the client trusts, PEM
  String securePage(LabNode node, String root) throws IOException, InterruptedException {
    return ok(
        "curl -fsS -m 30 --cacert ? --resolve ? https://guestbook.localhost/",
        Files.writeString(home.resolve("root.pem"), root).toString(),
        "guestbook.localhost:443:" + node.address());
  }

  /// Sends an entry through a node's published port, and tells whether it was acknowledged.
  boolean sign(LabNode node, String entry) throws IOException, InterruptedException {
    var line = words("curl -s -m 10 -w %{http_code} -d ? ?", "entry=" + entry, url(node));
    return run(Map.of(), List.of(line)).text().equals("303");
  }

  private static String url(LabNode node) {
    return "http://" + node.address() + ":8000/";
  }

  /// Puts the Dockerfile's base image into Buildah's storage.
  void providePython() throws IOException, InterruptedException {
    var files = filesWith("python", "/usr/bin/python3");
    var library =
        ok("/usr/bin/python3 -c ?", "import sysconfig; print(sysconfig.get_path('stdlib'))");
    ok("tar -rhf ? --exclude=config-* --exclude=test ?", files, library);
    var container = ok("buildah from scratch");
    ok("buildah add ? ? /", container, files);
    ok("buildah commit --rm ? docker.io/library/python:3-slim", container);
  }

  /// A tar file with the files of `redis:7`.
  String redisFiles() throws IOException, InterruptedException {
    // Debian's checker is the server under another name.
    return filesWith("redis", "/usr/bin/redis-cli", "/usr/bin/redis-check-rdb");
  }

  /// A tar file with busybox, these programs and their libraries.
  private String filesWith(String name, String... programs)
      throws IOException, InterruptedException {
    var files = Files.copy(lab.sandbox().orElseThrow().layer(), home.resolve(name + ".tar"));
    var tar =
        new ArrayList<>(
            List.of(
                words("tar -rhf ? --transform=s/redis-check-rdb/redis-server/", files.toString())));
    tar.addAll(List.of(programs));
    LIBRARY
        .matcher(ok("ldd " + String.join(" ", programs)))
        .results()
        .map(found -> found.group(1))
        .distinct()
        .forEach(tar::add);
    run(Map.of(), tar).ok();
    return files.toString();
  }

  private String ok(String line, String... values) throws IOException, InterruptedException {
    return run(Map.of(), List.of(words(line, values))).ok().text();
  }

  /// Variables of the test's own environment, such as `PORT`, would override `.env`.
  private Outcome run(Map<String, String> variables, List<String> words)
      throws IOException, InterruptedException {
    var line = new ArrayList<>(List.of("nsenter", "--net=" + lab.network().orElseThrow()));
    line.addAll(List.of("env", "-i", "-C", folder.toString()));
    var all = new HashMap<>(environment);
    all.putAll(variables);
    all.forEach((name, value) -> line.add(name + "=" + value));
    line.addAll(words);
    var outcome = Command.run(line, Map.of());
    return new Outcome(
        String.join(" ", words), outcome.code(), outcome.out(), outcome.err(), outcome.millis());
  }
}
