package dev.skein.cli.compose.convert;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.text.LetterCase;
import dev.skein.common.time.Times;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.weakpoint.WeakPoints;
import dev.skein.manager.volume.state.VolumeStandbys;
import dev.skein.model.replica.Singletons;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.AlertFormat;
import dev.skein.proto.v1.HealthState;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.WeakPoint;
import dev.skein.proto.v1.WeakPointKind;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Compose files through the real reader, admission and planners, and the weak points that result.
class WeakPointsTest {
  private static final String CHECKED = "image: a, healthcheck: {test: [CMD, ok], interval: 1s}";

  @TempDir Path directory;
  private PlannedCluster cluster = new PlannedCluster("m1", "m2", "m3");

  @Test
  void theLinesRemoveEveryWeakPointOfAFragileStack() throws Exception {
    addChannel(AlertFormat.ALERT_FORMAT_JSON);
    addRepository();
    var file =
        """
        services:
          web: {image: a, ports: ["8080:80"]}
          api.v1:
            image: a
            restart: "no"
            healthcheck: {disable: true}
            x-skein: {routes: ["a.test:81"], autoscale: {max: 1, target_cpu: 50%}}
          db:
            image: a
            ports: ["5432:5432"]
            restart: on-failure:3
            volumes: [data:/data]
            deploy: {placement: {constraints: [node.role==manager, node.hostname==m2]}}
          queue:
            image: a
            ports: ["5672:5672"]
            restart: "no"
            volumes: [jobs:/jobs]
            x-skein: {standby: true}
        volumes: {data: {}, jobs: {}}
        """;
    deploy(file);
    completeStandbys();
    assertThat(kinds())
        .containsExactly(
            "no-standby db",
            "no-failover queue",
            "no-backup db",
            "no-backup queue",
            "no-restart api-v1",
            "no-restart db",
            "no-restart queue",
            "pinned db",
            "one-replica api-v1",
            "one-replica web",
            "no-health-check api-v1",
            "no-health-check db",
            "no-health-check queue",
            "no-health-check web",
            "restart-delay db");
    assertThat(point("no-standby db").getNodesList()).containsExactly("m2");
    assertThat(point("no-standby db").getAdvice()).contains("loses the writes", "every 30s");
    var lines = lines();
    assertThat(lines)
        .contains(
            "services.web.deploy.replicas: 2",
            "services.\"api.v1\".x-skein.autoscale.min: 2",
            "services.db.deploy.placement.constraints: [\"node.role==manager\"]");

    deploy(pasted(file, points()));
    assertThat(kinds()).containsExactly("no-standby db");
    assertThat(point("no-standby db").getAdvice()).contains("no complete copy yet");
    completeStandbys();
    assertThat(kinds()).isEmpty();
    assertThat(service("db").getSpec().getTaskTemplate().getRestartPolicy().getCondition())
        .isEqualTo(RestartCondition.RESTART_CONDITION_ON_FAILURE);
  }

  /// Covers each kind that has lines. The last rows have settings that merging alone would keep.
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          no-standby        | volumes: [data:/data]
          no-failover       | volumes: [data:/data], x-skein: {standby: true}
          no-backup         | volumes: [data:/data]
          no-restart        | restart: "no"
          no-restart        | restart: "on-failure:3"
          one-replica       | deploy: {replicas: 1}
          one-replica       | x-skein: {autoscale: {max: 1, target_cpu: 50%}}
          no-health-check   | ports: ["80:80"]
          restart-delay     | volumes: [data:/data]
          slow-health-check | healthcheck: {test: [CMD, ok], interval: 15s}
          pinned            | deploy: {placement: {constraints: [node.hostname==m2]}}
          no-health-check   | ports: ["80:80"], healthcheck: {disable: true}
          """)
  void pastingTheYamlAtTheEndOfTheFileRemovesTheWeakPoint(String kind, String settings)
      throws Exception {
    addRepository();
    var file = "services: {my.app: {image: a, %s}}\nvolumes: {data: {}}\n".formatted(settings);
    deploy(file);

    var fixed = Converted.of(directory, pasted(file, List.of(point(kind + " my-app"))));
    assertThat(fixed.errors()).isEmpty();
    assertThat(fixed.warnings()).isEqualTo(Converted.of(directory, file).warnings());
    cluster.deploy(fixed);
    if (kind.equals("no-standby")) {
      completeStandbys();
    }
    assertThat(kinds()).doesNotContain(kind + " my-app");
  }

  @Test
  void adviceStatesItsConditionUnlessTheWorkloadSettlesIt() throws Exception {
    var file =
        """
        services:
          app: {%1$s, x-skein: {%2$s}}
          db: {%1$s, volumes: [data:/data], x-skein: {%2$s}}
        volumes: {data: {}}
        """;
    deploy(file.formatted(CHECKED, ""));
    assertThat(point("one-replica app").getCondition())
        .contains("shop_app", "x-skein.workload: stateless");
    assertThat(point("no-standby db").getCondition())
        .contains("shop_db", "x-skein.workload: singleton");
    assertThat(point("restart-delay db").getCondition()).isEmpty();

    deploy(file.formatted(CHECKED, "workload: stateless"));
    assertThat(lines()).anyMatch(line -> line.endsWith("app.deploy.replicas: 2"));
    assertThat(points()).allMatch(point -> point.getCondition().isEmpty());

    for (var name : List.of("m1", "m2", "m3")) {
      cluster.edit(
          name,
          node ->
              node.getDescriptionBuilder()
                  .addCapabilitiesBuilder()
                  .setName(Singletons.CAPABILITY)
                  .setAvailable(true));
    }
    deploy(file.formatted(CHECKED, "workload: singleton"));
    assertThat(kinds()).contains("restart-delay app").doesNotContain("one-replica app");
    assertThat(lines()).anyMatch(line -> line.contains("db.x-skein.standby"));
    assertThat(points()).allMatch(point -> point.getCondition().isEmpty());

    deploy(file.formatted(CHECKED, "workload: clustered"));
    assertThat(point("one-replica db").getAdvice()).contains("workload_group");
    assertThat(lines()).allMatch(line -> line.contains("restart_policy"));
  }

  @Test
  void membersOfAGroupHearOnlyOfSharedNodesAndMissingHealthChecks() throws Exception {
    addChannel(AlertFormat.ALERT_FORMAT_JSON);
    var member =
        "x-skein: {workload: clustered, workload_group: etcd}, deploy: {placement:"
            + " {constraints: [node.hostname==%s]}}";
    deploy(
        """
        services:
          etcd1: {%1$s, volumes: [a:/data], %2$s}
          etcd2: {%1$s, volumes: [b:/data], %2$s}
          etcd3: {image: a, ports: ["2379:2379"], volumes: [c:/data], %3$s}
          dump: {%1$s, volumes: ["c:/data:ro"], deploy: {replicas: 2}}
        volumes: {a: {}, b: {}, c: {}}
        """
            .formatted(CHECKED, member.replace("%s", "m1"), member.replace("%s", "m3")));

    assertThat(kinds())
        .filteredOn(kind -> !kind.startsWith("no-backup"))
        .containsExactly("shared-node etcd1", "shared-node etcd2", "no-health-check etcd3");
    assertThat(point("shared-node etcd1").getNodesList()).containsExactly("m1");
    assertThat(lines()).isEmpty();
  }

  @Test
  void aLateFirstHealthCheckGetsAStartInterval() throws Exception {
    var file =
        """
        services:
          plain: {image: a, healthcheck: {test: [CMD, ok], interval: 15s}}
          patient: {image: a, healthcheck: {test: [CMD, ok], start_period: 20m}}
          twice: {image: a, healthcheck: {test: [CMD, ok]}, deploy: {replicas: 2}}
        """;
    deploy(file);

    assertThat(point("slow-health-check plain").getText()).contains("15s after each start");
    var safe =
        points().stream()
            .filter(point -> point.getCondition().isEmpty())
            .flatMap(point -> point.getComposeList().stream())
            .toList();
    assertThat(safe).containsExactly("services.patient.healthcheck.start_interval: 1s");
    var plain = point("slow-health-check plain");
    assertThat(plain.getCondition()).contains("shop_plain", "no longer start period");
    assertThat(plain.getComposeList())
        .containsExactly(
            "services.plain.healthcheck.start_interval: 1s",
            "services.plain.healthcheck.start_period: 5m0s");
    deploy(pasted(file, List.of(plain, point("slow-health-check patient"))));
    assertThat(kinds()).noneMatch(kind -> kind.startsWith("slow-health-check"));
  }

  @Test
  void theAdviceKeepsItsWarningsForClientsThatPrintNoCondition() throws Exception {
    deploy(
        """
        services:
          db: {%1$s, volumes: [data:/data], deploy: {replicas: 2, placement: {max_replicas_per_node: 1}}}
          app: {%1$s, deploy: {placement: {constraints: [node.hostname==m1]}}}
        volumes: {data: {}}
        """
            .formatted(CHECKED));

    assertThat(point("no-standby db").getAdvice())
        .contains("Replicas that replicate their data themselves must not get a standby.");
    assertThat(point("no-standby db").getCondition())
        .contains("shop_db")
        .doesNotContain("replicate");
    assertThat(point("pinned app").getAdvice())
        .isEqualTo(
            "If the service needs node.hostname==m1, let a second node satisfy that instead.");
    assertThat(point("pinned app").getCondition())
        .contains("shop_app")
        .doesNotContain("second node");
  }

  @Test
  void jobsAndServicesThatNeedNotRunHaveNone() throws Exception {
    addChannel(AlertFormat.ALERT_FORMAT_JSON);
    deploy(
        """
        services:
          nightly: {image: a, volumes: [data:/data], x-skein: {schedule: "@daily"}}
          unused: {image: a, deploy: {replicas: 0}}
          setup: {image: a, restart: "no"}
          agent: {%1$s, volumes: [/srv:/srv], deploy: {mode: global}}
          lazy: {%1$s, ports: ["80:80"], x-skein: {autoscale: {min: 0, max: 3, target_rps: 5}}}
        volumes: {data: {}}
        """
            .formatted(CHECKED));
    assertThat(kinds()).isNotEmpty().allMatch(each -> each.endsWith(" setup"));
    var done = task("setup").getStatus().toBuilder().setState(TaskState.TASK_STATE_COMPLETE);
    cluster.change(ChangeSets.status(task("setup"), done.build()));
    assertThat(kinds()).isEmpty();
  }

  @Test
  void aServiceThatDependsOnItsHostIsPinnedAndNotDoubled() throws Exception {
    addChannel(AlertFormat.ALERT_FORMAT_JSON);
    cluster.edit(
        "m3",
        node ->
            node.getDescriptionBuilder()
                .getResourcesBuilder()
                .addGenericResourcesBuilder()
                .getDiscreteResourceSpecBuilder()
                .setKind("gpu")
                .setValue(2));
    deploy(
        """
        services:
          files: {%1$s, volumes: [/srv/files:/files]}
          guest: {%1$s, x-skein: {vm: true}}
          radio: {%1$s, devices: [/dev/ttyUSB0]}
          edge: {%1$s, ports: [{target: 80, published: 80, mode: host}]}
          share: {%1$s, volumes: [/mnt/nas:/nas], x-skein: {volume_roaming: true}}
          model:
            {%1$s, deploy: {replicas: 2, resources: {reservations: {generic_resources:
              [{discrete_resource_spec: {kind: gpu, value: 1}}]}}}}
        """
            .formatted(CHECKED));
    assertThat(kinds())
        .containsExactly(
            "pinned edge",
            "pinned files",
            "pinned model",
            "pinned radio",
            "one-replica edge",
            "one-replica share",
            "restart-delay files",
            "restart-delay guest",
            "restart-delay radio");
    assertThat(point("one-replica share").getCondition()).contains("/mnt/nas can have two writers");
    assertThat(point("pinned files").getAdvice()).contains("x-skein.volume_roaming");
    assertThat(point("pinned model").getNodesList()).containsExactly("m3");
    assertThat(point("pinned files").getNodesList()).containsExactly(task("files").getNodeId());
  }

  @Test
  void servicesThatShareAVolumeShareItsStandby() throws Exception {
    addChannel(AlertFormat.ALERT_FORMAT_JSON);
    var file =
        """
        services:
          writer: {%1$s, volumes: [site:/site], deploy: {restart_policy: {delay: 1s}}}
          reader: {%1$s, volumes: ["site:/site:ro"], deploy: {replicas: 2}}
        volumes: {site: {}}
        """
            .formatted(CHECKED);
    deploy(file);
    assertThat(kinds())
        .containsExactly("no-standby reader", "no-standby writer", "no-backup writer");
    // Without a repository, a deployment with a schedule would be refused.
    assertThat(point("no-backup writer").getComposeList()).isEmpty();
    assertThat(point("no-backup writer").getAdvice()).contains("skein volume repository add");
    deploy(pasted(file, List.of(point("no-standby writer"))));
    completeStandbys();
    assertThat(kinds()).containsExactly("no-backup writer");
  }

  @Test
  void replicasOnOneNodeAndTheClustersOwnPointsFollowTheState() throws Exception {
    cluster = new PlannedCluster("m1");
    addChannel(AlertFormat.ALERT_FORMAT_HEARTBEAT);
    deploy("services: {web: {%s, deploy: {replicas: 2}}}".formatted(CHECKED));
    assertThat(kinds()).containsExactly("one-node web", "one-manager", "no-alerts");
    assertThat(point("one-node web").getAdvice()).startsWith("Add a node");
    cluster.join("m2");
    assertThat(point("one-node web").getAdvice()).startsWith("Run \"skein service rebalance");
    assertThat(point("one-manager").getNodesList()).containsExactly("m1", "m2");
    cluster.join("m3");
    addChannel(AlertFormat.ALERT_FORMAT_JSON);
    assertThat(kinds()).containsExactly("one-node web");
    cluster.edit("m3", node -> node.getStatusBuilder().setState(NodeState.NODE_STATE_DOWN));
    assertThat(point("one-manager").getAdvice()).startsWith("Bring back");
  }

  @Test
  void aTaskShowsWhetherItsImageHasAHealthCheck() throws Exception {
    deploy(
        """
        services:
          web: {image: a}
          waiting: {image: a, deploy: {placement: {constraints: [node.hostname==gone]}}}
        """);
    assertThat(point("no-health-check waiting").getText()).contains("unless its image");
    assertThat(point("no-health-check web").getText()).doesNotContain("unless its image");
    var healthy = task("web").getStatus().toBuilder();
    healthy.getHealthBuilder().setStatus(HealthState.HEALTH_STATE_HEALTHY);
    cluster.change(ChangeSets.status(task("web"), healthy.build()));
    assertThat(kinds()).doesNotContain("no-health-check web");
  }

  @Test
  void aLabelIsEnoughForAStack() throws Exception {
    var file =
        "services: {db: {%s, volumes: [data:/data]}}\nvolumes: {data: {}}".formatted(CHECKED);
    var spec = Converted.of(directory, file).spec("db").toBuilder();
    spec.getTaskTemplateBuilder().clearNetworks();
    var service = Service.newBuilder().setId("db").setSpec(spec).setSpecVersion(1);
    cluster.change(ChangeSets.create(service.build()));
    assertThat(point("no-standby db").getAdvice()).contains("Docker's client drops x-skein");
    assertThatThrownBy(() -> WeakPoints.list(ReadScope.all(cluster.state()), "sho", cluster.now()))
        .hasMessageContaining("stack sho not found");
  }

  private void deploy(String file) throws IOException, Rejection {
    cluster.deploy(Converted.of(directory, file));
  }

  /// Leaves out the copies of images, which no node makes here. `RegistryCopiesTest` covers them.
  private List<WeakPoint> points() throws Rejection {
    return WeakPoints.list(ReadScope.all(cluster.state()), "shop", cluster.now())
        .getWeakPointsList()
        .stream()
        .filter(point -> point.getKind() != WeakPointKind.WEAK_POINT_KIND_ONE_IMAGE_COPY)
        .toList();
  }

  private List<String> lines() throws Rejection {
    return points().stream().flatMap(each -> each.getComposeList().stream()).toList();
  }

  private List<String> kinds() throws Rejection {
    return points().stream().map(WeakPointsTest::title).toList();
  }

  private WeakPoint point(String title) throws Rejection {
    assertThat(kinds()).containsOnlyOnce(title);
    return points().get(kinds().indexOf(title));
  }

  private static String title(WeakPoint point) {
    var kind = point.getKind().name().replace("WEAK_POINT_KIND_", "").replace('_', '-');
    return (LetterCase.lower(kind) + " " + point.getService().replace("shop_", "")).strip();
  }

  private Service service(String name) {
    return Objects.requireNonNull(cluster.state().serviceByName("shop_" + name));
  }

  private Task task(String service) {
    return cluster.state().tasksOfService(service(service).getId()).stream()
        .filter(TaskStates::isLive)
        .findFirst()
        .orElseThrow();
  }

  private void addChannel(AlertFormat format) {
    var channel = AlertChannel.newBuilder().setId(format.name());
    channel.getSpecBuilder().setName("c" + format.getNumber()).setFormat(format);
    cluster.change(ChangeSets.create(Kinds.ALERT_CHANNEL, channel.build()));
  }

  private void addRepository() {
    var repository = Repository.newBuilder().setId("r");
    repository.getSpecBuilder().setName("vault");
    cluster.change(ChangeSets.create(Kinds.REPOSITORY, repository.build()));
  }

  /// Reports a first round of each standby that the planners have begun.
  private void completeStandbys() {
    assertThat(VolumeStandbys.all(cluster.state())).isNotEmpty();
    for (var standby : VolumeStandbys.all(cluster.state())) {
      var copied = standby.toBuilder();
      copied.getRoundBuilder().setNumber(1).setInstant(Times.timestamp(cluster.now()));
      cluster.change(ChangeSets.update(Kinds.VOLUME_JOB, copied.build()));
    }
  }

  /// Adds the YAML of each weak point to the end of the file.
  private static String pasted(String file, List<WeakPoint> points) {
    return file + String.join("", points.stream().map(WeakPoint::getYaml).toList());
  }
}
