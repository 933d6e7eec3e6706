package dev.skein.cli.command.stack;

import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import dev.skein.api.backend.ComposeReader;
import dev.skein.proto.v1.ComposeResult;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.PastedCompose;
import dev.skein.proto.v1.PastedText;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StoredImage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PastedProjectTest {
  private static final String OLD = "sha256:" + "1".repeat(64);
  private static final String NEW = "sha256:" + "2".repeat(64);

  private final List<ServiceSpec> running = new ArrayList<>();
  private final Set<String> stored = new HashSet<>();
  private final List<String> lookedUp = new ArrayList<>();
  private ComposeResult.Builder result = ComposeResult.newBuilder();
  private String digest = OLD;

  private DeployStackRequest read(String file, String variables) {
    result = ComposeResult.newBuilder();
    var target =
        new ComposeReader.Target(
            "shop",
            running,
            PastedText.getDefaultInstance(),
            List.of(),
            stored::contains,
            name -> {
              lookedUp.add(name);
              return this::lookUp;
            },
            List.of(),
            Instant.EPOCH);
    var pasted = PastedCompose.newBuilder().setFile(file).setVariables(variables);
    return new PastedProject().read(pasted.build(), target, result);
  }

  private StoredImage lookUp() throws IOException {
    if (digest.isEmpty()) {
      throw new IOException("connection refused");
    }
    return StoredImage.newBuilder().setDigest(digest).build();
  }

  private static List<ContainerSpec> containers(DeployStackRequest request) {
    return request.getContent().getServicesList().stream()
        .map(each -> each.getSpec().getTaskTemplate().getContainerSpec())
        .toList();
  }

  @Test
  void aJobIsPinnedAndAStepReadsNoFileOfTheManager() {
    var request = read("jobs: {seed: {image: $IMAGE, triggers: {manual: true}}}", "IMAGE=app");
    assertThat(containers(request).getFirst().getImage()).endsWith(OLD);
    assertThat(request.getContent().getServices(0).getSpec().hasSchedule()).isTrue();

    var _ = read("services: {a: {image: a, pre_start: [{label_file: /etc/hostname}]}}", "");
    assertThat(result.getErrorsList()).singleElement().asString().contains("a pasted file has no");
  }

  @Test
  void aRelativeFolderForDataBecomesAVolume() {
    var request = read("services: {db: {image: db, volumes: ['./data:/data']}}", "");

    assertThat(result.getErrorsList()).isEmpty();
    assertThat(containers(request).getFirst().getMounts(0).getSource()).startsWith("shop_data");
    assertThat(result.getWarningsList())
        .anyMatch(it -> it.contains("becomes the volume shop_data"));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "./data:/data:ro",
        "./nginx.conf:/etc/nginx/x",
        "./Caddyfile:/etc/caddy/Caddyfile",
        "./init:/docker-entrypoint-initdb.d",
        ".:/app",
        "./data:/a, ./data/db:/b"
      })
  void aRelativeBindThatNeedsFilesIsRefused(String binds) {
    read("services: {db: {image: db, volumes: ['%s']}}".formatted(binds.replace(", ", "', '")), "");

    assertThat(result.getErrorsList()).singleElement().asString().contains("a pasted file has no");
  }

  @Test
  void theVariablesStandForAnEnvFile() {
    var request = read("services: {db: {image: db, env_file: stack.env}}", "MODE=fast");

    assertThat(containers(request).getFirst().getEnvList()).containsExactly("MODE=fast");
    assertThat(result.getWarningsList()).isEmpty();
  }

  @Test
  void theVariablesDoNotStandForALabelFile() {
    read("services: {web: {image: web, label_file: web.labels}}", "PASSWORD=hush");

    assertThat(result.getErrorsList()).singleElement().asString().contains("a pasted file has no");
  }

  @ParameterizedTest
  @ValueSource(strings = {"web.env", "web/.env"})
  void aServiceWithItsOwnEnvFileDoesNotGetThePasswordsOfOthers(String file) {
    read(
        """
        services:
          web: {image: web, env_file: %s}
          db: {image: db, environment: [PASSWORD=$DB_PASSWORD]}
        """
            .formatted(file),
        "MODE=fast\nDB_PASSWORD=hush");

    assertThat(result.getErrorsList())
        .singleElement()
        .asString()
        .contains("compose.yaml:2: services.web.env_file", "under environment", ".env for all");
  }

  @Test
  void theVariablesAreTheOnlyEnvironmentAndTheDotEnvFile() {
    var request =
        read(
            """
            \uFEFFservices:\r
              web:\r
                image: web:${TAG}
                env_file: .env
                environment: [PATH, "WHERE=$HOME"]
                secrets: [key]
              tool: {image: tool, profiles: [tools]}
            secrets:
              key: {environment: KEY}
            """,
            "TAG=7\r\nKEY='a$b'\r\n");
    assertThat(result.getErrorsList()).isEmpty();
    assertThat(containers(request).getFirst().getImage()).isEqualTo("web:7@" + OLD);
    assertThat(containers(request).getFirst().getEnvList())
        .containsExactlyInAnyOrder("TAG=7", "KEY=a$b", "PATH", "WHERE=");
    assertThat(request.getContent().getSecrets(0).getData().toStringUtf8()).isEqualTo("a$b");
    assertThat(request.getInactiveList()).containsExactly("shop_tool");
    assertThat(result.getWarningsList())
        .anyMatch(each -> each.matches("compose.yaml:5: .*HOME is not set.*"));
  }

  @Test
  void aMovedTagIsFollowedOrNamedAsInTheCommand() {
    var file = "services: {web: {image: 'web:1'}}";
    running.add(read(file, "").getContent().getServices(0).getSpec());
    digest = NEW;

    assertThat(containers(read(file, "")).getFirst().getImage()).endsWith(OLD);
    assertThat(result.getWarningsList()).singleElement().asString().contains("has moved");

    var request = read("services: {web: {image: 'web:1', pull_policy: always}}", "");
    assertThat(containers(request).getFirst().getImage()).endsWith(NEW);
    assertThat(request.getDefaultsLevel()).isEqualTo(7);
    assertThat(result.getWarningsList()).isEmpty();
  }

  @Test
  void latestIsFollowedUnlessItsLookupFails() {
    var file = "services: {web: {image: web}}";
    running.add(read(file, "").getContent().getServices(0).getSpec());

    digest = NEW;
    assertThat(containers(read(file, "")).getFirst().getImage()).endsWith(NEW);
    assertThat(result.getWarningsList()).isEmpty();

    digest = "";
    assertThat(containers(read(file, "")).getFirst().getImage()).endsWith(OLD);
    assertThat(result.getErrorsList()).isEmpty();
    assertThat(result.getWarningsList()).singleElement().asString().contains("connection refused");
  }

  @Test
  void aMovedLatestUnderDataNeedsAPolicy() {
    var file = "{services: {db: {image: db, volumes: ['data:/data'], %s}}, volumes: {data: {}}}";
    running.add(read(file.formatted(""), "").getContent().getServices(0).getSpec());
    digest = NEW;

    read(file.formatted(""), "");
    assertThat(result.getErrorsList())
        .singleElement()
        .asString()
        .contains("pull_policy: always", "pull_policy: missing");

    var kept = read(file.formatted("pull_policy: missing"), "");
    assertThat(result.getErrorsList()).isEmpty();
    assertThat(containers(kept).getFirst().getImage()).endsWith(OLD);
  }

  /// `FILE` exists, and would do for the key. `FOLDER` holds it.
  @ParameterizedTest
  @ValueSource(
      strings = {
        "services: {web: {image: a, env_file: FILE}}",
        "services: {web: {image: a, env_file: web.env}}",
        "services: {web: {image: a, label_file: FILE}}",
        "services: {web: {extends: {file: FILE, service: a}}}",
        "include: [FILE]",
        "services: {web: {build: FOLDER}}",
        "services: {web: {image: a, build: {context: ., dockerfile: FILE}}}",
        "services: {web: {image: a, volumes: [./data:/data:ro]}}",
        "services: {web: {image: a, volumes: [..FOLDER:/data]}}",
        "services: {web: {image: a, volumes: ['${PWD}/data:/data:ro']}}",
        "services: {web: {image: a, volumes: [~/data:/data]}}",
        "services: {web: {image: a, volumes: [{type: bind, source: FOLDER, target: /a, x-relative:"
            + " true}]}}",
        "volumes: {data: {driver_opts: {o: bind, device: ./data}}}",
        "{services: {web: {image: a, secrets: [key]}}, secrets: {key: {file: FILE}}}",
        "{services: {web: {image: a, configs: [key]}}, configs: {key: {file: FILE}}}",
        "{services: {web: {image: a, configs: [key]}}, configs: {key: {file: ~/key}}}",
        "services: {web: {image: a, security_opt: [seccomp=FILE]}}",
        "services: {web: {image: a, x-skein: {runtime: vm, vm: {user_data_file: FILE}}}}",
        "services: {web: {image: a, x-skein: {runtime: vm, vm: {ssh_keys: [FILE]}}}}"
      })
  void whatNeedsAFileIsRefusedWithItsLineWhetherTheFileExistsOrNot(
      String line, @TempDir Path folder) throws IOException {
    var file = Files.writeString(folder.resolve("file"), "A=b\n");
    var text = "# A comment\n" + line.replace("FILE", "FOLDER/file").replace("FOLDER", "" + folder);
    var request = read(text, "");
    var errors = result.getErrorsList();
    assertThat(request.hasContent()).isFalse();
    assertThat(errors)
        .anyMatch(each -> each.matches("compose.yaml:2: .*a pasted file has no .*, or run .*"));
    Files.delete(file);
    read(text, "");
    assertThat(result.getErrorsList()).isEqualTo(errors);
  }

  @Test
  void variablesNameNoFile(@TempDir Path folder) throws IOException {
    var other = Files.writeString(folder.resolve("other.yaml"), "services: {other: {image: a}}");
    var request =
        read(
            "services: {web: {image: a}}",
            "COMPOSE_FILE=%1$s\nCOMPOSE_ENV_FILES=%1$s\nCOMPOSE_PROJECT_NAME=bank"
                .formatted(other));
    assertThat(result.getErrorsList()).isEmpty();
    assertThat(request.getContent().getServicesList())
        .extracting(each -> each.getSpec().getName())
        .containsExactly("shop_web");
  }

  /// A new entry must ask `LoadContext` or `ComposeProject.file` first, and needs a case above.
  @Test
  void onlyKnownMethodsOfTheReaderReachTheMachine() {
    var classes =
        new ClassFileImporter()
            .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
            .importPackages("dev.skein.cli.compose", "dev.skein.cli.option");
    var machine =
        "java\\.nio\\.file\\.Files|java\\.io\\.File.*|java\\.lang\\.(System|Runtime|Process.*)"
            + "|java\\.net\\.(Socket|URL|http.*)|dev\\.skein\\.host\\..*|.*\\.TextFile";
    var reaching =
        classes.stream()
            .flatMap(type -> type.getAllAccessesFromSelf().stream())
            .filter(access -> access.getOriginOwner().getName().startsWith("dev.skein.cli."))
            .filter(access -> access.getTargetOwner().getName().matches(machine))
            .map(access ->
                access.getOriginOwner().getSimpleName() + "." + access.getOrigin().getName())
            .distinct();
    assertThat(reaching)
        .containsExactlyInAnyOrder(
            "ComposeFiles.dotEnv",
            "ComposeFiles.first",
            "ComposeFiles.source",
            "LoadContext.read",
            "ScalarRules.path",
            "IncludeMerger.variablesOf",
            "ProjectResolver.readFiles",
            "BindLayout.<init>",
            "BindLayout.contains",
            "BindLayout.isFile",
            "RelativeBinds.kind",
            "StackBuilds.dockerfile",
            "StackBuilds.hasFiles",
            "StackFiles.content",
            "SecurityOptionTypes.profile");
  }

  @Test
  void aServiceKeepsItsDigestUnlessItsPolicyOrAPushSaysOtherwise() {
    var file =
        """
        services:
          a: {image: 'kept:1'}
          b: {image: pulled, pull_policy: always}
          c: {image: pulled, pull_policy: always}
          d: {image: 'pushed:1'}
        """;
    read(file, "").getContent().getServicesList().forEach(each -> running.add(each.getSpec()));
    digest = NEW;
    lookedUp.clear();
    stored.add("pushed:1");
    assertThat(containers(read(file, "")))
        .extracting(each -> each.getImage().split("@", -1)[1])
        .containsExactly(OLD, NEW, NEW, NEW);
    assertThat(lookedUp).containsExactly("pulled:latest", "pushed:1", "kept:1");
  }

  @Test
  void aSmallTextCannotGrowWithoutBound() {
    var large = "A=" + "x".repeat(20_000);
    var aliases =
        "x-0: &a0 [a, a, a, a]\n"
            + lines(8, i -> "x-%d: &a%1$d [*a%d, *a%2$d, *a%2$d, *a%2$d]".formatted(i + 1, i));
    var secrets =
        "services:\n web:\n  image: a\n  secrets:\n"
            + lines(500, i -> "  - s" + i)
            + "secrets:\n"
            + lines(500, i -> " s" + i + ": {environment: A}");
    var steps =
        "services:\n web:\n  image: a\n  environment: [A]\n  pre_start:\n"
            + lines(500, _ -> "  - command: a");
    var mounts =
        "services:\n web:\n  image: a\n  volumes:\n"
            + lines(500, i -> "  - /a:/" + i)
            + lines(400, i -> " s" + i + ": {image: a, volumes_from: [web]}");
    for (var file : List.of(aliases, secrets, steps, mounts)) {
      assertThat(read(file, large).hasContent()).isFalse();
      assertThat(result.getErrorsList()).anyMatch(each -> each.contains("grows too large here"));
    }
  }

  @Test
  void aValueThatOverflowsTheStackIsAnError() {
    read("services: {web: {image: a, pull_policy: every_" + "1h".repeat(45_000) + "}}", "");
    assertThat(result.getErrorsList()).isNotEmpty();
  }

  @Test
  void aLargeOrdinaryFileFits() {
    var service = ": {image: a, restart: always, volumes: [/a:/a, /b:/b], environment: [";
    var variables = lines(20, i -> "VARIABLE_" + i + "=some-value,").replace("\n", "");
    var request = read("services:\n" + lines(150, i -> " s" + i + service + variables + "]}"), "");
    assertThat(result.getErrorsList()).isEmpty();
    assertThat(containers(request)).hasSize(150);
  }

  private static String lines(int count, IntFunction<String> line) {
    return IntStream.range(0, count).mapToObj(line).collect(Collectors.joining("\n", "", "\n"));
  }
}
