package dev.skein.manager.stack;

import static java.time.Duration.ofSeconds;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.review.Consent;
import dev.skein.model.task.TaskStates;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.CreateRunRequest;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Task;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UpdateOrder;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.Workload;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Data that has one writer never gets a second one. The cluster has the nodes `a` and `b`.
class SecondWritersTest extends WriterWorld {
  @Test
  void severalReplicasOnANamedVolumeMustChoose() {
    assertThatThrownBy(() -> create(writer("web", 2, "data")))
        .hasMessageContainingAll(
            "volume data",
            "add --replicas-max-per-node 1",
            "add --volume-together (with the Docker client, the label skein.volume-together=true)");
    assertThatThrownBy(
            () -> create(writer("web", 2, "data").setWorkload(Workload.WORKLOAD_STATELESS)))
        .hasMessageContaining("--volume-together");
  }

  @ParameterizedTest
  @ValueSource(strings = {"data", "bind", "nfs"})
  void aSingleWriterIsNotScaledUp(String kind) throws Rejection {
    create(writer("db", 1, kind));

    var advice = "\"skein service update --volume-together db\"";
    assertThatThrownBy(() -> update("db", replicas(2))).hasMessageContaining(advice);
    assertThatThrownBy(
            () -> update("db", spec -> spec.getAutoscaleBuilder().setMax(3).setTargetCpu(50)))
        .hasMessageContaining(advice);
    update("db", replicas(0));
    assertThatThrownBy(() -> update("db", replicas(2))).hasMessageContaining(advice);
  }

  @Test
  void aPathsSingleWriterIsNotCreatedAgainWithMoreReplicas() throws Rejection {
    create(writer("db", 1, "bind"));
    removeByHand("db");
    world.passWorking(ofSeconds(10));

    assertThatThrownBy(() -> create(writer("db", 2, "bind")))
        .hasMessageContaining("path /srv/data");
  }

  @Test
  void placementDoesNotSeparateTheWritersOfAShare() throws Rejection {
    create(spread(writer("db", 1, "nfs")));

    assertThatThrownBy(() -> update("db", replicas(2))).hasMessageContaining("{{.Task.Slot}}");
  }

  @ParameterizedTest
  @ValueSource(strings = {"bind", "nfs"})
  void replicasThatStartOutOnAPathOrShareScaleFreely(String kind) throws Rejection {
    create(writer("web", 2, kind));
    update("web", replicas(0));
    update("web", replicas(3));

    assertThat(nodes("web")).hasSize(3);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void replicasThatShareAVolumeStayOnItsNode(boolean byLabel) throws Rejection {
    var spec = writer("web", 2, "data");
    create(
        byLabel ? spec.putLabels("skein.volume-together", "true") : spec.setVolumeTogether(true));
    update("web", replicas(4));

    assertThat(nodes("web")).containsExactly("a", "a", "a", "a");
    assertThatThrownBy(() -> update("web", it -> it.clearLabels().clearVolumeTogether()))
        .hasMessageContaining("must say whether they share it");
  }

  @Test
  void webReplicasAndTheirWorkerGetOneVolumeOrARefusal() throws Rejection {
    spec("web").mergeFrom(writer("web", 2, "uploads").build());
    spec("worker").mergeFrom(writer("worker", 1, "uploads").build());
    assertThatThrownBy(this::deploy)
        .hasMessageContainingAll("max_replicas_per_node: 1", "x-skein.volume_together: true");

    spec("web").setVolumeTogether(true);
    deployed();
    assertThat(nodes("web", "worker")).containsExactly("a", "a", "a");
  }

  @ParameterizedTest
  @ValueSource(strings = {"data", "bind", "data-{{.Node.Hostname}}"})
  void aReplicaWithItsOwnDataWaitsForANodeOfItsOwn(String kind) throws Rejection {
    create(spread(writer("db", 3, kind)));

    assertThat(nodes("db")).containsExactlyInAnyOrder("a", "b");
    assertThat(reason("db", 3))
        .contains("data of another replica on 2 nodes", "\"skein service scale db=2\"");
    restart("db");
    assertThat(nodes("db")).containsExactlyInAnyOrder("a", "b");
  }

  @Test
  void aNewReplicaDoesNotTakeTheVolumeOfOneThatIsDown() throws Rejection {
    create(onA(spread(writer("db", 1, "data"))));
    world.fail(task("db")).scale(service("db").getId(), 2).passWorking(ofSeconds(60));

    assertThat(world.running(service("db").getId())).map(Task::getSlot).containsExactly(1);
  }

  @ParameterizedTest
  @ValueSource(strings = {"data", "bind", "data-{{.Node.Hostname}}"})
  void membersOfAClusterNeverMeet(String kind) throws Rejection {
    create(writer("kv", 2, kind).setWorkload(Workload.WORKLOAD_CLUSTERED));
    update("kv", spec -> spec.setVolumeRoaming(true));
    world.drain("b").passWorking(ofSeconds(60));

    assertThat(nodes("kv")).containsOnlyOnce("a");
  }

  @ParameterizedTest
  @ValueSource(strings = {"data", "bind", "data-{{.Task.Slot}}"})
  void theServicesOfAGroupGetAVolumeEach(String kind) throws Rejection {
    for (var name : List.of("one", "two", "three")) {
      spec(name).mergeFrom(writer(name, 1, kind).build());
      spec(name).setWorkload(Workload.WORKLOAD_CLUSTERED).setWorkloadGroup("kv");
      deploy();
      world.passWorking(ofSeconds(60));
    }

    assertThat(nodes("one", "two", "three")).containsExactlyInAnyOrder("a", "b");
    assertThat(reason("three", 1)).contains("data of another replica on 2 nodes", "add a node");
  }

  @Test
  void membersCannotUseOneShare() throws Rejection {
    var member = writer("one", 2, "nfs").setWorkload(Workload.WORKLOAD_CLUSTERED);
    assertThatThrownBy(() -> create(member)).hasMessageContaining("{{.Task.Slot}}");

    replicas(1).accept(member.setWorkloadGroup("kv"));
    create(member);
    assertThatThrownBy(() -> create(member.setName("two")))
        .hasMessageContaining("give each its own path");
  }

  @ParameterizedTest
  @ValueSource(strings = {"data", "bind", "nfs", "roaming"})
  void aNewWriterWaitsForTheStoppingTaskOfAnotherService(String kind) throws Rejection {
    for (var next : List.of("db", "renamed")) {
      var spec = onA(writer("db", 1, kind)).setVolumeRoaming(kind.equals("roaming"));
      if (next.equals("db")) {
        create(spec);
      }
      var old = task("db");
      if (next.equals("db")) {
        removeByHand("db");
      } else {
        world.scale(old.getServiceId(), 0);
      }
      submit(spec.setName(next));
      world.workExcept(task -> !TaskStates.wantsToRun(task));

      assertThat(requireNonNull(world.state().task(old.getId())).getStatus().getState())
          .isEqualTo(TaskState.TASK_STATE_RUNNING);
      assertThat(nodes(next)).isEmpty();
      assertThat(reason(next, 1)).containsAnyOf("still stopping", "task db.1 to stop on node a");
      world.passWorking(ofSeconds(5));
      assertThat(nodes(next)).containsExactly("a");
    }
  }

  @Test
  void dockersClientIsToldOfTheLabel() throws Rejection {
    create(writer("web", 1, "data"));
    var request = UpdateServiceRequest.newBuilder().setRef("web").setSpec(writer("web", 2, "data"));

    assertThatThrownBy(() ->
            submit(
                new Mutation.UpdateService(request.setKeepBeyondDocker(true).build(), world.now())))
        .hasMessageContainingAll(
            "\"docker service update --replicas-max-per-node 1 web\"",
            "\"docker service update --label-add skein.volume-together=true web\"");
  }

  @ParameterizedTest
  @ValueSource(strings = {"data", "bind", "nfs"})
  void startFirstForASingleWriterNeedsConsentOnce(String kind) throws Rejection {
    var refusal = "--accept-losses second-writer";
    assertThatThrownBy(() -> create(startFirst(writer("db", 1, kind))))
        .hasMessageContaining(refusal);
    create(writer("db", 1, kind));
    assertThatThrownBy(() -> update("db", SecondWritersTest::startFirst))
        .hasMessageContaining(refusal);

    consent = Consent.parse("second-writer");
    update("db", SecondWritersTest::startFirst);
    consent = Consent.parse("none");
    restart("db");
    create(startFirst(writer("web", 2, kind)).setVolumeTogether(true));
  }

  @Test
  void startFirstNeedsConsentOnceAnImagesVolumeHasData() throws Rejection {
    var spec = startFirst(writer("db", 1, "data"));
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().clearMounts();
    create(spec);
    restart("db");
    world.node(
        task("db").getNodeId(),
        node -> {
          var volumes = node.getDescriptionBuilder().getVolumesBuilder();
          volumes.addWithData(AnonymousVolumes.name("db.1", "/data"));
          return node;
        });
    world.work();

    update("db", it -> it.putLabels("team", "shop"));
    assertThatThrownBy(() -> restart("db")).hasMessageContaining("--accept-losses second-writer");
    consent = Consent.parse("second-writer");
    restart("db");
    consent = Consent.parse("none");
    restart("db");
  }

  @Test
  void aRenameThatLeavesTheOldWriterRunningNeedsConsent() throws Rejection {
    var spec = writer("db", 1, "data").putLabels(Stacks.LABEL, "blog");
    create(spec);
    assertThatThrownBy(() -> create(spec.setName("postgres")))
        .hasMessageContaining("skein.accept-losses=second-writer");

    var worker = spec.clone().setName("worker");
    worker.getTaskTemplateBuilder().getContainerSpecBuilder().addArgs("work");
    create(worker);
    removeByHand("db");
    create(spec);
  }

  @ParameterizedTest
  @ValueSource(strings = {"data", "bind"})
  void statelessReplicasMayShareANodesCache(String kind) throws Rejection {
    var spec = spread(writer("web", 4, kind)).setWorkload(Workload.WORKLOAD_STATELESS);
    create(spec.setVolumeRoaming(kind.equals("data")));

    assertThat(nodes("web")).containsExactlyInAnyOrder("a", "a", "b", "b");
  }

  @Test
  void newReplicasDoNotGetTheSingleWritersMountWhileACanaryHolds() throws Rejection {
    var spec = writer("db", 1, "nfs");
    spec.getUpdateConfigBuilder().setCanary(1);
    create(spec);
    consent = Consent.parse("advisory,data");
    update(
        "db",
        it -> {
          var mount = it.getTaskTemplateBuilder().getContainerSpecBuilder().getMountsBuilder(0);
          mount.getVolumeOptionsBuilder().setSubpath("{{.Task.Slot}}");
          replicas(3).accept(it);
        });

    assertThat(world.at(service("db").getId(), 1)).allMatch(task -> task.getSlot() == 1);
  }

  @Test
  void theClaimsOnAPathShowHowManyWritersItHad() throws Rejection {
    create(writer("web", 3, "bind"));
    update("web", replicas(0));
    restart("web");
    update("web", replicas(3));

    removeByHand("web");
    var path = mount("bind").toBuilder().setSource("/srv/db").build();
    var spec = writer("db", 1, "bind");
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().setMounts(0, path);
    create(spec);
    consent = Consent.parse("advisory,data");
    update("db", it -> it.getTaskTemplateBuilder().getContainerSpecBuilder().clearMounts());
    update("db", replicas(3));
    assertThatThrownBy(() ->
            update(
                "db", it -> it.getTaskTemplateBuilder().getContainerSpecBuilder().addMounts(path)))
        .hasMessageContaining("must say whether they share it");
  }

  @Test
  void aOneOffRunDoesNotStartASecondServer() throws Rejection {
    spec("db").mergeFrom(writer("db", 1, "data").build());
    deployed();
    var admin = Principal.newBuilder().setRole(UserRole.USER_ROLE_ADMIN).build();
    var request = CreateRunRequest.newBuilder().setProject(file).setService("db");

    assertThatThrownBy(
            () -> StackRuns.create(world.state(), admin, request.build(), ids, world.now()))
        .hasMessageContainingAll("skein stack exec", "skein service stop db");
    request.getOverridesBuilder().addArgs("psql");
    assertThat(StackRuns.create(world.state(), admin, request.build(), ids, world.now()).changes())
        .isNotEmpty();
  }

  @Test
  void aGlobalServiceMayCallItsPathAShare() throws Rejection {
    var spec = writer("agent", 1, "bind");
    spec.getModeBuilder().getGlobalBuilder();
    create(spec);
    update("agent", it -> it.setVolumeRoaming(true));

    assertThat(nodes("agent")).containsExactlyInAnyOrder("a", "b");
  }

  private static ServiceSpec.Builder startFirst(ServiceSpec.Builder spec) {
    spec.getUpdateConfigBuilder().setOrder(UpdateOrder.UPDATE_ORDER_START_FIRST);
    return spec;
  }

  @Test
  void servicesThatShareAVolumeDoNotWaitForEachOther() throws Rejection {
    create(writer("web", 1, "nfs"));
    var old = task("web");
    world.newArgs(old.getServiceId(), "next");
    submit(writer("worker", 1, "nfs"));
    world.workExcept(task -> task.getId().equals(old.getId()));

    assertThat(nodes("worker")).hasSize(1);
  }
}
