package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.any;
import static dev.skein.system.parser.Texts.number;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.several;
import static dev.skein.system.parser.Texts.word;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.compose.read.ComposeFiles;
import dev.skein.cli.compose.read.ComposeOptions;
import dev.skein.cli.compose.read.ProjectPrinter;
import dev.skein.common.file.TextFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import net.jqwik.api.Arbitrary;

/// An input is a Compose file, then [#BETWEEN], then its `.env`, which is also an `env_file`.
class ComposePropertyTest extends ParserProperties {
  private static final String BETWEEN = "\n#env\n";

  @Override
  Arbitrary<String> wellFormed() {
    var value =
        word(
            "a yes 0440 1.10 22:22 1e3 ~ '$$A' ${A:-${B:+x}} $A '${C-{{.ID}}}' \"\\u0085\\t:\" 😀");
    var port = any(all(optional("127.0.0.1:"), number(1, 65535), ":80", optional("/udp")), "80-82");
    var mount = word("./a:/a:ro data:/data/ /b ~/c:/c:z {type:\ttmpfs,target:\t/t}");
    var variable = any("A=1", "export B='x\ny'", "C=\"$A\\n\\$\" # c", "# c", "D: ${E:-f}", "G");
    var step =
        any(
            "command: a, privileged: false",
            "volumes: !override [data:/d], secrets: [key]",
            "environment: {K: !reset null}, env_file: .env",
            "entrypoint: null, networks: !reset []");
    var triggers =
        any(
            "manual: true",
            "manual: false, schedule: ['0 3 * * *']",
            "schedule: [{cron: '@daily', timezone: UTC, concurrency: queue, missed_fires: skip}]");
    return all(
        "x-base: &base {image: a, user: me, x-any: [",
        several(value, ", ").map(ComposePropertyTest::quotedVariables),
        "]}\n",
        "services:\n  db: *base\n  web:\n    <<: *base\n    env_file: .env\n",
        optional("    extends: db\n"),
        optional("    depends_on: [db]\n"),
        optional("    build: {args: [A, H=1], ssh: [default]}\n"),
        optional("    command: sh -c 'a; b' \"\\$$x\"\n"),
        optional("    environment:\n      K: ", value, "\n"),
        optional("    ports: [", several(port, ", "), "]\n"),
        optional("    volumes: [", several(mount, ", "), "]\n"),
        optional("    extra_hosts: ['a:::1', b=10.0.0.1]\n"),
        optional("    secrets: [{source: key, mode: ", word("0440 288 '0600'"), "}]\n"),
        optional("    deploy: {resources: {limits: {cpus: .50, memory: 1.5g}}}\n"),
        optional("    healthcheck: {test: a, interval: ", number(0, 9999), "s}\n"),
        optional("    umask: ", word("027 0o77 '0' 18"), "\n"),
        optional("    networks: {default: {use_service_name_alias: ", word("true no"), "}}\n"),
        optional("    pre_start: [{", step, "}]\n"),
        optional(
            "jobs:\n  once: {<<: *base, depends_on: [db], triggers: {",
            triggers,
            "}}\n",
            optional("  again: {extends: once, depends_on: [once], profiles: !reset []}\n")),
        "volumes: {data: }\nsecrets: {key: {environment: A}}\n",
        optional("---\nservices: {web: {ports: !override [81], build: !reset }}\n"),
        BETWEEN,
        several(variable, "\n"));
  }

  /// Braces end a plain value in a list on one line.
  private static String quotedVariables(String list) {
    return list.replace("${A:-${B:+x}}", "'${A:-${B:+x}}'");
  }

  @Override
  boolean check(String input) {
    var parts = (input + BETWEEN).split(BETWEEN, 2);
    try {
      var directory = Files.createTempDirectory("skein-compose");
      try {
        var printed = printed(directory, parts[0], parts[1]);
        if (printed.isPresent() && printed.get().length() < TextFile.BYTES_MAX / 4) {
          assertThat(printed(directory, printed.get(), parts[1])).isEqualTo(printed);
        }
        return printed.isPresent();
      } finally {
        Files.deleteIfExists(directory.resolve("compose.yaml"));
        Files.deleteIfExists(directory.resolve(".env"));
        Files.delete(directory);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Optional<String> printed(Path directory, String file, String variables)
      throws IOException {
    Files.write(directory.resolve("compose.yaml"), file.getBytes(UTF_8));
    Files.write(directory.resolve(".env"), variables.getBytes(UTF_8));
    return Bounded.parse(
            () -> {
              var problems = new Diagnostics();
              var project = ComposeFiles.load(ComposeOptions.in(directory, Map.of()), problems);
              assertThat(project != null || !problems.errors().isEmpty()).isTrue();
              return Optional.ofNullable(project)
                  .filter(_ -> problems.errors().isEmpty())
                  .map(valid -> ProjectPrinter.yaml(valid, true));
            })
        .orElseThrow();
  }
}
