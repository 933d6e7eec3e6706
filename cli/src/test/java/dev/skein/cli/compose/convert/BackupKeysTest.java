package dev.skein.cli.compose.convert;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import dev.skein.cli.compose.read.ProjectPrinter;
import dev.skein.manager.volume.admission.VolumeBackupRules;
import dev.skein.manager.volume.plan.VolumeBackupPlanner;
import dev.skein.manager.volume.state.VolumeBackupStates;
import dev.skein.manager.volume.state.VolumeGroup;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.VolumeBackupConfig;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// The top-level `x-skein.backup`, through the real reader, admission and planners.
class BackupKeysTest {
  private static final String DAILY = "x-skein: {backup: {schedule: '@daily', keep: {daily: 7}}}\n";

  @TempDir Path directory;

  private Converted convert(String yaml) throws IOException {
    return Converted.of(directory, yaml);
  }

  private static VolumeBackupConfig backup(String text) throws IOException {
    return TextFormat.parse(text, VolumeBackupConfig.class);
  }

  @Test
  void aServiceInheritsChangesSingleSettingsOrOptsOut() throws IOException {
    var file =
        convert(
            DAILY
                + """
                services:
                  plain: {image: a, pre_start: [{command: [m], per_replica: true}]}
                  dump: {image: a, x-skein: {backup: {command: dump}}}
                  short: {image: a, x-skein: {backup: {keep: {last: 2}}}}
                  manual: {image: a, x-skein: {backup: {schedule: ""}}}
                  cache: {image: a, x-skein: {backup: false}}
                  heir: {extends: cache}
                  agent: {image: a, deploy: {mode: global}}
                """);

    assertThat(file.spec("plain").getVolumeBackup())
        .isEqualTo(backup("schedule: '@daily' keep_daily: 7 inherited: true"));
    assertThat(file.spec("dump").getVolumeBackup())
        .isEqualTo(backup("schedule: '@daily' keep_daily: 7 command: 'dump'"));
    assertThat(file.spec("short").getVolumeBackup())
        .isEqualTo(backup("schedule: '@daily' keep_last: 2"));
    assertThat(file.spec("manual").getVolumeBackup()).isEqualTo(backup("keep_daily: 7"));
    assertThat(List.of("cache", "heir", "agent"))
        .noneMatch(key -> file.spec(key).hasVolumeBackup());
    assertThat(file.warnings()).isEmpty();
  }

  @Test
  void aJobInherits() throws IOException {
    var file =
        convert(
            DAILY
                + """
                services:
                  db: {image: a, volumes: ["data:/data"]}
                jobs:
                  report: {image: a, volumes: ["out:/out"], triggers: {manual: true}}
                volumes: {data: {}, out: {}}
                """);

    assertThat(file.spec("report").getVolumeBackup()).isEqualTo(file.spec("db").getVolumeBackup());
  }

  @Test
  void aVolumeThatOnlyAStepWritesToIsReported() throws IOException {
    var services =
        """
        services:
          db:
            image: a
            volumes: ["data:/data"]
            pre_start: [{command: [dump], volumes: ["dumps:/dumps"]}]
        volumes: {data: {}, dumps: {}}
        """;

    assertThat(convert(DAILY + services).warnings())
        .filteredOn(it -> it.contains("backup"))
        .singleElement()
        .asString()
        .contains("shop_dumps");
    assertThat(convert(services).warnings()).noneMatch(it -> it.contains("backup"));
  }

  @Test
  void theListsApplyToTheServicesThatHaveSuchAMount() throws IOException {
    var file =
        convert(
            """
            x-skein: {backup: {schedule: '@daily', include: [/pg], exclude: [/media]}}
            services:
              db: {image: a, volumes: ["/srv/pg:/pg"]}
              web: {image: a, volumes: ["/srv/media:/media"]}
              other: {image: a, volumes: ["/srv/other:/pg"], x-skein: {backup: {exclude: [/pg]}}}
            """);

    var inherited = "schedule: '@daily' inherited: true ";
    assertThat(file.spec("db").getVolumeBackup()).isEqualTo(backup(inherited + "include: '/pg'"));
    assertThat(file.spec("web").getVolumeBackup())
        .isEqualTo(backup(inherited + "exclude: '/media'"));
    assertThat(file.spec("other").getVolumeBackup())
        .isEqualTo(backup(inherited + "exclude: '/pg'"));
  }

  @Test
  void overridesAndIncludesKeepTheirMeaningInThePrintedFile() throws IOException {
    Files.writeString(directory.resolve("plain.yaml"), "services: {plain: {image: a}}");
    Files.writeString(
        directory.resolve("own.yaml"),
        "x-skein: {backup: {schedule: '@weekly'}}\nservices: {own: {image: a}}");
    var yaml =
        DAILY
            + """
            include: [plain.yaml, own.yaml]
            services: {db: {image: a}}
            ---
            x-skein: {backup: {schedule: '@hourly'}}
            """;
    var printed = ProjectPrinter.yaml(Converted.read(directory, yaml), true);

    for (var file : List.of(convert(yaml), convert(printed.replace("name: shop\n", "")))) {
      assertThat(List.of(file.spec("db").getVolumeBackup(), file.spec("plain").getVolumeBackup()))
          .containsOnly(backup("schedule: '@hourly' keep_daily: 7 inherited: true"));
      assertThat(file.spec("own").getVolumeBackup())
          .isEqualTo(backup("schedule: '@weekly' inherited: true"));
    }
  }

  @Test
  void whatWouldBeLeftOutIsReported() throws IOException {
    var service = "services: {a: {image: a}}";
    assertThat(convert("x-skein: {standby: true}\n" + service).errors())
        .singleElement()
        .asString()
        .contains("x-skein.standby", "under a service");
    assertThat(convert("x-skein: {backup: true}\n" + service).errors())
        .singleElement()
        .asString()
        .contains("such as schedule");
    assertThat(convert("x-skein: {backup: {shedule: a}}\n" + service).errors())
        .singleElement()
        .asString()
        .contains("x-skein.backup.shedule: unknown key");
    var global =
        "services: {a: {image: a, volumes: ['d:/d'], deploy: {mode: global}}}\nvolumes: {d: {}}";
    assertThat(convert(DAILY + global).errors())
        .singleElement()
        .asString()
        .contains("it is global", "backup: false");
    assertThatThrownBy(() ->
            cluster().deploy(convert(DAILY + "services: {a: {image: a, volumes: ['/srv/d:/d']}}")))
        .hasMessageContaining("would omit /d");
  }

  @Test
  void aSharedVolumeIsBackedUpOnceAndAServiceWithoutDataIsUnaffected() throws Exception {
    var cluster = cluster();
    var services =
        """
        services:
          web: {image: a, restart: always}
          app: {image: a, restart: always, volumes: ["data:/data"]}
          db: {image: a, restart: always, volumes: ["data:/data"], x-skein: {backup: {command: dump}}}
        volumes: {data: {}}
        """;
    cluster.deploy(convert(DAILY + services));

    var state = cluster.state();
    var group = VolumeGroup.ofBackups(state, state.nodes().keys().iterator().next());
    assertThat(group)
        .singleElement()
        .extracting(it -> VolumeBackupStates.backupService(state, it))
        .isEqualTo(state.serviceByName("shop_db"));
    var db = Objects.requireNonNull(state.serviceByName("shop_db")).getSpec();
    assertThat(
            VolumeBackupPlanner.draft(state, group.getFirst(), db.getVolumeBackup())
                .getBackup()
                .getKeepDaily())
        .isEqualTo(7);
    var web = Objects.requireNonNull(state.serviceByName("shop_web")).getSpec();
    assertThat(VolumeBackupRules.check(state, web)).isEmpty();
    assertThat(VolumeBackupRules.conflicts(state, db)).isEmpty();
  }

  private static PlannedCluster cluster() {
    var cluster = new PlannedCluster("m1");
    var repository = Repository.newBuilder().setId("r");
    repository.getSpecBuilder().setName("vault");
    cluster.change(ChangeSets.create(Kinds.REPOSITORY, repository.build()));
    return cluster;
  }
}
