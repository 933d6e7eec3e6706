package dev.skein.manager.service.state;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.TextFormat;
import dev.skein.proto.v1.ServiceSpec;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TaskChangeRulesTest {
  private static final String SPEC =
      """
      name: "web"
      task_template {
        runtime: "process"
        container_spec { image: "skein/process" args: ["serve", "all"] env: ["A=1", "B=2"] }
      }
      """;

  private static ServiceSpec spec(String change) throws TextFormat.ParseException {
    var spec = ServiceSpec.newBuilder();
    TextFormat.merge(SPEC, spec);
    TextFormat.merge(change, spec);
    return spec.build();
  }

  /// What is merged into a spec, and whether its service gets a new revision by that.
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          labels { key: "team" value: "x" }                                                  | false
          mode { replicated { replicas: 5 } }                                                | false
          update_config { parallelism: 2 } rollback_config { parallelism: 2 }                | false
          max_unavailable: 1                                                                 | false
          task_template { container_spec { env: "B=2" } }                                    | false
          task_template { container_spec { env: "B=3" } }                                    | true
          task_template { container_spec { env: "C=" } }                                     | true
          task_template { container_spec { args: "more" } }                                  | true
          task_template { container_spec { command: "sh" } }                                 | true
          task_template { container_spec { dir: "/srv" } }                                   | true
          task_template { container_spec { user: "www" } }                                   | true
          task_template { container_spec { labels { key: "team" value: "x" } } }             | true
          task_template { container_spec { stop_signal: "TERM" } }                           | false
          task_template { container_spec { stop_signal: "SIGINT" } }                         | true
          task_template { container_spec { stop_grace_period { seconds: 10 } } }             | false
          task_template { container_spec { stop_grace_period { seconds: 11 } } }             | true
          task_template { container_spec { healthcheck { } } }                               | false
          task_template { container_spec { healthcheck { test: "NONE" } } }                  | false
          task_template { container_spec { healthcheck { test: ["TCP", "80"] } } }           | true
          task_template { resources { limits { } reservations { } } }                        | false
          task_template { resources { limits { pids: 9 } } }                                 | true
          task_template { resources { reservations { nano_cpus: 1000000 } } }                | true
          task_template { restart_policy { condition: RESTART_CONDITION_NONE } }             | false
          task_template { force_update: 1 }                                                  | true
          task_template { placement { constraints: "node.role==worker" } }                   | true
          endpoint_spec { mode: ENDPOINT_MODE_VIP }                                          | false
          endpoint_spec { ports { target_port: 80 } }                                        | true
          """)
  void onlyWhatTasksSeeOrWhereTheyMayBeMakesANewRevision(String change, boolean isNew)
      throws TextFormat.ParseException {
    assertThat(TaskChangeRules.isNewRevision(spec(""), spec(change))).isEqualTo(isNew);
    assertThat(TaskChangeRules.isNewRevision(spec(change), spec(""))).isEqualTo(isNew);
  }

  /// Two ways to write a task template.
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          container_spec { env: ["A=1", "B=2"] }              | container_spec { env: ["B=2", "A=1"] }               | false
          container_spec { env: ["A=1", "A=2"] }              | container_spec { env: ["A=2", "A=1"] }               | true
          runtime: "process" container_spec { command: "a" }  | runtime: "process" container_spec { args: "a" }      | false
          container_spec { image: "a" command: "a" }          | container_spec { image: "a" args: "a" }              | true
          container_spec { image: "a" }                       | runtime: "container" container_spec { image: "a" }   | false
          container_spec { image: "a" }                       | container_spec { image: "a" stop_signal: "SIGTERM" } | true
          container_spec { image: "a" }                       | container_spec { image: "b" }                        | true
          """)
  void theOrderOfVariablesAndDefaultsThatAreWrittenOutMakeNone(
      String one, String other, boolean isNew) throws TextFormat.ParseException {
    var before = ServiceSpec.newBuilder();
    TextFormat.merge("task_template { " + one + " }", before);
    var after = ServiceSpec.newBuilder();
    TextFormat.merge("task_template { " + other + " }", after);
    assertThat(TaskChangeRules.isNewRevision(before.build(), after.build())).isEqualTo(isNew);
  }

  /// Two ways to write a container, as a Compose file and Docker's client do.
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          mounts { source: "/a/" target: "/b/" }              | mounts { source: "/a" target: "/b" }                  | false
          mounts { source: "/" target: "/b" }                 | mounts { target: "/b" }                               | true
          mounts { bind_options { create_mountpoint: true } } | mounts { }                                            | false
          mounts { bind_options { non_recursive: true } }     | mounts { }                                            | true
          mounts { volume_options { } tmpfs_options { } }     | mounts { }                                            | false
          secrets { file { name: "key" } }                    | secrets { file { name: "/run/secrets/key" } }         | false
          secrets { file { name: "key" } }                    | secrets { file { name: "/key" } }                     | true
          """)
  void theSpellingOfMountsAndSecretsMakesNone(String one, String other, boolean isNew)
      throws TextFormat.ParseException {
    var form = "task_template { container_spec { %s } }";
    assertThat(
            TaskChangeRules.isNewRevision(parse(form.formatted(one)), parse(form.formatted(other))))
        .isEqualTo(isNew);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          container_spec { image: "a" }                          | false
          runtime: "process"                                     | true
          networks { target: "host" }                            | true
          container_spec { healthcheck { test: ["HTTP", "/"] } } | true
          """)
  void theOrderOfPortsCountsOnlyWhereTheFirstIsUsed(String task, boolean isNew)
      throws TextFormat.ParseException {
    var form =
        "task_template { %s } endpoint_spec { ports { target_port: %d } ports { target_port: %d }"
            + " }";
    assertThat(
            TaskChangeRules.isNewRevision(
                parse(form.formatted(task, 80, 443)), parse(form.formatted(task, 443, 80))))
        .isEqualTo(isNew);
  }

  private static ServiceSpec parse(String text) throws TextFormat.ParseException {
    return TextFormat.parse(text, ServiceSpec.class);
  }
}
