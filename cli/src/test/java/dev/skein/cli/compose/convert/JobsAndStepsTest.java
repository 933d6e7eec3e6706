package dev.skein.cli.compose.convert;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.compose.read.ComposeFiles;
import dev.skein.cli.compose.read.ComposeOptions;
import dev.skein.cli.compose.read.ProjectPrinter;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.Schedule;
import dev.skein.proto.v1.ScheduleConcurrency;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// The top-level `jobs`, the steps of `pre_start`, `umask` and `use_service_name_alias`.
class JobsAndStepsTest {
  @TempDir Path directory;

  /// Also checks that the printed project converts to the same stack.
  private Converted convert(String yaml) throws IOException {
    var project = Converted.read(directory, yaml);
    var converted = Converted.of(project);
    Files.deleteIfExists(directory.resolve("compose.override.yaml"));
    var printed = ProjectPrinter.yaml(project, true).replace("name: shop\n", "");
    assertThat(Converted.of(directory, printed).conversion().content().getServicesList())
        .as(printed)
        .containsExactlyInAnyOrderElementsOf(converted.conversion().content().getServicesList());
    return converted;
  }

  private List<String> errors(String yaml) throws IOException {
    Files.writeString(directory.resolve("compose.yaml"), yaml);
    var problems = new Diagnostics();
    var project = ComposeFiles.load(ComposeOptions.in(directory, Map.of()), problems);
    var _ = ConvertedStack.of(Objects.requireNonNull(project), problems);
    return problems.errors();
  }

  @Test
  void triggersBecomeSchedules() throws IOException {
    var converted =
        convert(
            """
            services: {db: {image: db}}
            jobs:
              seed: {image: a, depends_on: [db], triggers: {manual: true}}
              sweep: {image: a, triggers: {schedule: ["5 4 * * *"]}}
              bill:
                image: a
                triggers:
                  manual: false
                  schedule: [{cron: "@monthly", timezone: Asia/Tokyo, concurrency: queue, missed_fires: skip}]
            """);
    assertThat(converted.warnings()).isEmpty();
    assertThat(List.of("seed", "sweep", "bill"))
        .map(converted::spec)
        .allMatch(spec -> spec.getMode().hasReplicatedJob())
        .allMatch(spec ->
            spec.getTaskTemplate().getRestartPolicy().getCondition()
                == RestartCondition.RESTART_CONDITION_NONE)
        .map(spec -> spec.getSchedule())
        .containsExactly(
            Schedule.newBuilder().setExpression("@manual").build(),
            Schedule.newBuilder().setExpression("5 4 * * *").build(),
            Schedule.newBuilder()
                .setExpression("@monthly")
                .setTimezone("Asia/Tokyo")
                .setConcurrency(ScheduleConcurrency.SCHEDULE_CONCURRENCY_QUEUE)
                .setSkipMissed(true)
                .setScheduledOnly(true)
                .build());
    assertThat(converted.service("seed").getDependsOn(0).getService()).isEqualTo("shop_db");
  }

  @Test
  void jobsAreIncludedExtendedOverriddenBuiltAndChosenByProfile() throws IOException {
    Files.writeString(
        directory.resolve("more.yaml"),
        "jobs: {base: {image: base, user: me, triggers: {schedule: ['@daily']}}}");
    Files.writeString(
        directory.resolve("compose.override.yaml"), "jobs: {built: {environment: {B: $TOKEN}}}");
    var converted =
        convert(
            """
            include: [more.yaml]
            jobs:
              built: {build: {dockerfile_inline: FROM a}, environment: {A: a}, triggers: {manual: true}}
              child:
                extends: {file: more.yaml, service: base}
                triggers: {schedule: !override ["@weekly"]}
              inactive: {image: a, profiles: [tools], triggers: {manual: true}}
            """);
    assertThat(converted.conversion().content().getServicesList())
        .map(each -> each.getSpec().getName())
        .containsExactlyInAnyOrder("shop_base", "shop_built", "shop_child");
    assertThat(converted.container("built").getEnvList()).containsExactly("A=a", "B=hush");
    assertThat(converted.conversion().builds().getFirst().tags()).contains("shop-built:latest");
    assertThat(converted.container("child").getUser()).isEqualTo("me");
    assertThat(converted.spec("child").getSchedule().getExpression()).isEqualTo("@weekly");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          j: {image: a}                                          | jobs.j: has no trigger
          web: {image: a, triggers: {manual: true}}              | jobs.web: the service at compose.yaml:1
          j: {image: a, restart: always, triggers: {manual: true}} | jobs.j.restart: only a service has it
          j: {image: a, schedule: '@daily'}                      | jobs.j.schedule: it belongs below "triggers:"
          j: {image: a, gpus: all, triggers: {manual: true}}     | jobs.j.gpus: not supported
          j: {extends: web, image: a, triggers: {manual: true}}  | jobs.j.extends: there is no job "web"
          j: {image: a, triggers: {schedule: ['@daily', '@weekly']}} | jobs.j.triggers.schedule[1]: a job has one
          j: {image: a, triggers: {schedule: ['61 * * * *']}}    | minute
          j: {image: a, triggers: {schedule: [{cron: '@daily', timezone: Mars}]}} | Mars
          j: {image: a, triggers: {schedule: ['@daily']}, depends_on: [once]} | jobs.j.depends_on.once: a scheduled run
          j: {image: a, triggers: {manual: true}, depends_on: [j]} | jobs.j.depends_on: closes the circle
          j: {image: a, triggers: {manual: true}, x-skein: {schedule: '@daily'}} | under triggers
          j: {image: a, triggers: {manual: true}, umask: 77}     | jobs.j.umask: 77 would be a decimal number: write 077
          j: {image: a, triggers: {manual: true}, umask: 01000}  | from 0 to 0777
          """)
  void aWrongJobIsRefusedWithAdvice(String job, String error) throws IOException {
    var file =
        "services: {web: {image: a}}\njobs: {once: {image: a, triggers: {manual: true}}, "
            + job
            + "}";
    assertThat(errors(file)).singleElement().asString().contains(error);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          depends_on: [once]                   | a step of pre_start
          triggers: {manual: true}             | below "jobs:"
          pre_start: [{ports: [80]}]           | pre_start[0].ports: a step of pre_start can't have it
          pre_start: [{ipc: host}]             | pre_start[0].ipc: not supported
          pre_start: [{volumes: [lost:/a]}]    | pre_start.volumes: "lost" is not declared
          pre_start: [{pid: "service:web"}]    | closes the circle
          pre_start: [{}, {}], tmpfs: [/a:suid] | tmpfs[0]
          links: [db]                          | write db:ALIAS
          """)
  void soIsAWrongService(String keys, String error) throws IOException {
    var file =
        """
        services:
          web: {image: a, %s}
          db: {image: a, networks: {default: {use_service_name_alias: false}}}
        jobs: {once: {image: a, triggers: {manual: true}}}
        """
            .formatted(keys);
    assertThat(errors(file)).singleElement().asString().contains(error);
  }

  @ParameterizedTest
  @CsvSource({"027, 23", "'\"027\"', 23", "0o27, 23", "23, 23", "026, 22", "0, 0"})
  void aUmaskIsOctalWithALeadingZero(String written, int mask) throws IOException {
    var container = convert("services: {a: {image: a, umask: " + written + "}}").container("a");
    assertThat(container.hasUmask()).isTrue();
    assertThat(container.getUmask()).isEqualTo(mask);
  }

  @Test
  void aServiceMayGiveUpItsNameInOneNetwork() throws IOException {
    var converted =
        convert(
            """
            services:
              db: {image: a, networks: {default: , shared: {aliases: [shop-db], use_service_name_alias: false}}}
            networks: {shared: {external: true}}
            """);
    assertThat(converted.spec("db").getTaskTemplate().getNetworksList())
        .map(each -> each.getTarget() + each.getAliasesList())
        .containsExactly("shared[shop-db]", "shop_default[db]");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          data:/data     | command: migrate                        | true
          /srv/db:/data  | image: b, command: chown                | true
          data:/data     | command: migrate, entrypoint: [serve]   | false
          data:/data     | command: migrate, entrypoint: []        | false
          data:/data     | command: chown, entrypoint: !reset null | false
          data:/data     | command: check, volumes: [data:/data:ro] | false
          data:/data:ro  | command: chown, volumes: [data:/data]   | false
          /anonymous     | command: migrate                        | false
          """)
  void aStepMustChooseAnEntrypointThatCouldBeASecondWriter(
      String mount, String step, boolean isRefused) throws IOException {
    var file =
        """
        services: {db: {image: a, entrypoint: [serve], volumes: ["%s"], pre_start: [{%s}]}}
        volumes: {data: }
        """
            .formatted(mount, step);
    if (isRefused) {
      assertThat(errors(file))
          .singleElement()
          .asString()
          .contains("services.db.pre_start[0]", "/data", "entrypoint: !reset null");
    } else {
      assertThat(convert(file).errors()).isEmpty();
    }
  }

  @Test
  void aStepIsMergedOverItsServiceLikeAnOverrideFile() throws IOException {
    Files.writeString(directory.resolve("step.env"), "C=3");
    var converted =
        convert(
            """
            services:
              web:
                image: a
                entrypoint: [serve]
                command: [fast]
                hostname: www
                read_only: true
                environment: {A: "1", B: "2"}
                cap_add: [CHOWN]
                volumes: [data:/data:ro]
                networks: {default: {aliases: [site]}}
                deploy: {resources: {limits: {memory: 1g}}, placement: {constraints: [node.role==worker]}}
                pre_start:
                  - volumes: [data:/data, own:/own]
                    secrets: [key]
                    cap_add: [KILL]
                    read_only: false
                    mem_limit: 2g
                    env_file: step.env
                    environment: {B: !reset null}
                  - entrypoint: !reset null
                    volumes: !override [own:/only]
                    network_mode: none
            volumes: {data: , own: }
            secrets: {key: {environment: TOKEN}}
            """);
    assertThat(converted.warnings()).noneMatch(warning -> warning.contains("left out"));
    var first = converted.container("web-pre-1");
    assertThat(first.getMountsList())
        .extracting(MountSpec::getSource, MountSpec::getReadOnly)
        .containsExactly(tuple("shop_data", false), tuple("shop_own", false));
    assertThat(first.getEnvList()).containsExactly("A=1", "C=3");
    assertThat(first.getCapabilityAddList()).containsExactly("CAP_CHOWN", "CAP_KILL");
    assertThat(first.getSecrets(0).getSecretName()).isEqualTo("shop_key");
    assertThat(first.getCommandList()).containsExactly("serve");
    assertThat(first.getArgsList()).isEmpty();
    assertThat(first.getHostname()).isEmpty();
    assertThat(first.getReadOnly()).isFalse();
    var task = converted.spec("web-pre-1").getTaskTemplate();
    assertThat(task.getResources().getLimits().getMemoryBytes()).isEqualTo(2L << 30);
    assertThat(task.getPlacement().getConstraintsList()).hasSize(1);
    assertThat(task.getNetworks(0).getAliasesList()).isEmpty();

    var second = converted.container("web-pre-2");
    assertThat(second.getMountsList()).map(MountSpec::getTarget).containsExactly("/only");
    assertThat(second.getCommandList()).isEmpty();
    assertThat(second.getReadOnly()).isTrue();
    assertThat(converted.spec("web-pre-2").getTaskTemplate().getNetworksList())
        .map(each -> each.getTarget())
        .containsExactly("none");
    assertThat(converted.container("web").getMountsList()).hasSize(1);
    assertThat(converted.container("web").getSecretsList()).isEmpty();
  }
}
