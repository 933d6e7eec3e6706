package dev.skein.manager.volume.query;

import static dev.skein.manager.volume.plan.VolumeWorld.stateful;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.manager.dashboard.ViewFixture;
import dev.skein.manager.plan.World;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.query.ClusterMetrics;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.manager.volume.state.VolumeBackupStates;
import dev.skein.manager.volume.state.VolumeJobs;
import dev.skein.metrics.LatencyHistogram;
import dev.skein.metrics.Metrics;
import dev.skein.proto.v1.NodeAvailability;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ProblemType;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.VolumeBackupConfig;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// What the doctor, the overview and the metrics say about volumes.
class VolumeProblemsTest {
  private final World world = VolumeWorld.create("z");

  private void addRepository() {
    var repository = Repository.newBuilder().setId("r");
    repository.getSpecBuilder().setName("nas");
    world.change(ChangeSets.create(Kinds.REPOSITORY, repository.build()));
  }

  private static ServiceSpec.Builder hourly(String name, String volume) {
    var spec = stateful(name, volume).putLabels(Stacks.LABEL, name);
    spec.getVolumeBackupBuilder().setRepository("nas").setSchedule("@hourly");
    return spec;
  }

  private void end(VolumeJobPhase phase, String message) {
    for (var job : VolumeJobs.unfinished(world.state())) {
      var ended = VolumeJobs.entering(job, phase, world.now()).setSourceDone(phase);
      world.change(
          ChangeSets.update(Kinds.VOLUME_JOB, ended.setMessage(message).clearSnapshots().build()));
    }
    world.settle();
  }

  private void fail(String message) {
    end(VolumeJobPhase.VOLUME_JOB_PHASE_FAILED, message);
  }

  private VolumeProblems problems() {
    return new VolumeProblems(world.state(), world.now());
  }

  private List<String> texts(ProblemType type) {
    return VolumeProblems.of(new Observation(world.state(), Map.of(), List.of(), world.now()))
        .stream()
        .filter(problem -> problem.getType() == type)
        .map(Problem::getText)
        .toList();
  }

  private List<String> bad() {
    return texts(ProblemType.PROBLEM_TYPE_BACKUP_FAILED);
  }

  private List<String> stuck() {
    return texts(ProblemType.PROBLEM_TYPE_VOLUME_JOB_STUCK);
  }

  private List<String> missing() {
    return problems().missingBackups(new VolumeBackupStates(world.state(), world.now()).all());
  }

  /// Those that are not 0.
  private List<String> series() {
    var series = new ArrayList<String>();
    var metrics =
        new Metrics() {
          @Override
          public void gauge(String name, String help, double value, String... labels) {
            if (name.startsWith("skein_volume_") && value != 0) {
              series.add(String.join(" ", labels) + " " + (long) value);
            }
          }

          @Override
          public void counter(String name, String help, double value, String... labels) {}

          @Override
          public void histogram(
              String name, String help, LatencyHistogram value, String... labels) {}
        };
    ClusterMetrics.report(metrics, world.state(), world.now());
    return series;
  }

  @Test
  void theAdviceForAStacksServiceNeedsNoChangeOfTheFile() {
    world
        .create(stateful("wiki_web", "docs").putLabels("com.docker.stack.namespace", "wiki"))
        .work();
    assertThat(missing().getFirst()).contains("@daily wiki_web").doesNotContain("Compose");
  }

  @Test
  void aScheduleIsMissingThenWorksThenFailsThenIsOverdue() {
    world.create(stateful("files", "docs")).work();
    assertThat(missing().getFirst()).doesNotContain("Compose");
    assertThat(missing().getFirst())
        .contains("for docs on z.", "volume repository add", "--backup-schedule @daily files");
    addRepository();
    world.create(hourly("db", "data")).work();
    assertThat(missing().getFirst()).doesNotContain("repository", "data");
    assertThat(missing().getLast()).contains("data on z", "skein volume backup data --node z");

    world.pass(ofHours(1));
    end(VolumeJobPhase.VOLUME_JOB_PHASE_DONE, "");
    var last = "service db " + world.now().getEpochSecond();
    assertThat(missing()).hasSize(1);
    assertThat(bad()).isEmpty();
    assertThat(series())
        .containsExactly("service db state ok 1", last, "service files state unscheduled 1");

    world.pass(ofHours(1));
    fail("no space");
    assertThat(bad())
        .containsExactly(
            "The backup of volume data on node z failed at 2026-01-01T02:00:00Z: no space. The last"
                + " good one is from 2026-01-01T01:00:00Z. Make one with \"skein volume backup data"
                + " --node z\".");
    assertThat(series()).startsWith("service db state failed 1", last);

    world.pass(Duration.ofMinutes(2));
    end(VolumeJobPhase.VOLUME_JOB_PHASE_DONE, "");
    assertThat(bad()).isEmpty();
    world.nodeState("z", NodeState.NODE_STATE_DOWN).pass(ofHours(1));
    assertThat(bad().getFirst()).contains("is overdue since", "volume restore --lost z");
    assertThat(series()).startsWith("service db state overdue 1");
  }

  @Test
  void aCopyOfAClusterIsNotAdvisedToMakeTheBackupsThatItRefuses() {
    addRepository();
    var copy = world.state().clusterOrEmpty().toBuilder();
    copy.getRestorationBuilder().setCopy(true);
    world.change(ChangeSets.update(Kinds.CLUSTER, copy.build()));
    world.create(hourly("db", "data")).create(stateful("files", "docs")).work();
    assertThat(missing()).containsExactly("a copy of a cluster makes none");

    world.pass(ofHours(5));

    assertThat(bad()).isEmpty();
  }

  @Test
  void aBackupIsMissingOnlyForDataThatHasBeenThereForAWhile() {
    world.create(stateful("files", "docs")).create(stateful("idle", "empty")).work();
    world.node(
        "z",
        node -> {
          node.getDescriptionBuilder().getVolumesBuilder().clearWithData().addWithData("docs");
          return node;
        });
    assertThat(texts(ProblemType.PROBLEM_TYPE_BACKUP_MISSING)).isEmpty();

    world.pass(ofMinutes(61));
    assertThat(texts(ProblemType.PROBLEM_TYPE_BACKUP_MISSING))
        .singleElement()
        .asString()
        .contains("docs on z", "@daily files", "skein alert mute backup-missing/files");
  }

  @Test
  void aFailureWithoutASettingIsReportedForADayIfItWasByHand() throws Rejection {
    addRepository();
    world.create(hourly("db", "data")).work().pass(ofHours(1));
    fail("no space");
    var service = world.service("db").toBuilder();
    service.getSpecBuilder().clearVolumeBackup();
    world.change(ChangeSets.update(Kinds.SERVICE, service.build()));
    assertThat(bad()).isEmpty();

    world.pass(ofMinutes(1));
    VolumeWorld.begin(
        world, VolumeWorld.draft("b", VolumeJobType.VOLUME_JOB_TYPE_BACKUP, ""), "z", "data");
    fail("no space");
    assertThat(bad()).hasSize(1);
    world.pass(ofHours(24));
    assertThat(bad()).isEmpty();
    assertThat(missing()).hasSize(1);
  }

  @Test
  void manyVolumesMakeFewLinesAndEachRoleSeesItsOwn() {
    addRepository();
    world.create(hourly("db", "data-{{.Task.Slot}}")).create(hourly("bank", "vault"));
    world.create(stateful("files", "docs-{{.Task.Slot}}")).scale("db", 12).scale("files", 12);
    world.work().pass(ofHours(1));
    fail("sesame ".repeat(500));
    assertThat(bad()).hasSize(2).allMatch(text -> text.length() < 1000);
    assertThat(bad().getLast()).contains("11 more");
    assertThat(missing().getFirst()).contains("and 2 more");

    try (var user = new ViewFixture(world)) {
      assertThat(user.overview().getProblemsList())
          .allMatch(problem -> problem.getText().contains("sesame"))
          .map(Problem::getName)
          .containsExactly("bank", "db");
      for (var role : List.of(UserRole.USER_ROLE_VIEWER, UserRole.USER_ROLE_DEPLOYER)) {
        user.become(role, "bank");
        assertThat(user.overview().getProblemsList())
            .map(Problem::getText)
            .containsExactly(
                "The backup of volume vault on node z failed at 2026-01-01T01:00:00Z. None has"
                    + " succeeded yet.");
      }
    }
  }

  @Test
  void aDrainWithoutATargetAndALongStopAreNamed() {
    world.create(stateful("db", "data")).work();
    world.node(
        "z",
        node -> {
          node.getSpecBuilder()
              .setAvailability(NodeAvailability.NODE_AVAILABILITY_DRAIN)
              .setMoveVolumes(true);
          return node.setDrainStartedAt(Times.timestamp(world.now()));
        });
    world.work();
    assertThat(stuck().getFirst())
        .contains("no other node is active", "skein volume move data --from z --to NODE");

    VolumeWorld.join(world, "a");
    world.work();
    var job = VolumeJobs.unfinished(world.state()).getFirst();
    var copied = job.toBuilder().setSourceDone(job.getPhase()).setTargetDone(job.getPhase());
    world.change(ChangeSets.update(Kinds.VOLUME_JOB, copied.build()));
    world.work();
    assertThat(stuck()).isEmpty();
    world.elapse(ofMinutes(11));
    assertThat(stuck().getFirst())
        .contains("have been stopped since", "skein volume cancel " + job.getId());
  }

  @Test
  void aPathWithoutABackupIsNamedUntilAScheduleIncludesIt() {
    addRepository();
    var spec = World.replicated("db", 1);
    var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder();
    container.addMountsBuilder().setSource("/srv/pg").setTarget("/data");
    container.addMountsBuilder().setSource("/var/run/docker.sock").setTarget("/docker.sock");
    world.create(spec).work().pass(Duration.ofMinutes(61));

    assertThat(texts(ProblemType.PROBLEM_TYPE_BACKUP_MISSING))
        .singleElement()
        .asString()
        .contains("in the path /srv/pg.", "--backup-schedule @daily --backup-include-add /data db");

    world.update(
        "db",
        it ->
            it.setVolumeBackup(
                VolumeBackupConfig.newBuilder().setSchedule("@daily").addInclude("/data")));
    assertThat(texts(ProblemType.PROBLEM_TYPE_BACKUP_MISSING)).isEmpty();
  }

  @Test
  void theAdvisedScheduleExcludesAPathThatAnotherServiceBacksUp() {
    addRepository();
    var saver = World.replicated("saver", 1);
    saver.getVolumeBackupBuilder().setSchedule("@daily").addInclude("/shared");
    var web = World.replicated("web", 1);
    for (var spec : List.of(saver, web)) {
      var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder();
      container.addMountsBuilder().setSource("/srv/shared").setTarget("/shared");
    }
    var container = web.getTaskTemplateBuilder().getContainerSpecBuilder();
    container.addMountsBuilder().setSource("/srv/own").setTarget("/own");
    world.create(saver).create(web).work().pass(Duration.ofMinutes(61));

    assertThat(texts(ProblemType.PROBLEM_TYPE_BACKUP_MISSING))
        .singleElement()
        .asString()
        .contains("--backup-exclude-add /shared --backup-include-add /own web");
  }
}
