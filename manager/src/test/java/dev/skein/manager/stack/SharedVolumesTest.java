package dev.skein.manager.stack;

import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_COMPLETED;
import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_HEALTHY;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.plan.schedule.PlacementReasons;
import dev.skein.manager.plan.schedule.WaitReasons;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.MountSpec;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeRefusal;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Task;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Without shared volumes, the first task would go to node `a` and the second to `b`.
class SharedVolumesTest extends StackWorld {
  private MountSpec.Builder mount(String service, String volume) {
    spec(service).getTaskTemplateBuilder().setRuntime("container");
    return container(service)
        .setImage("app")
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_VOLUME)
        .setSource(volume)
        .setTarget("/" + container(service).getMountsCount());
  }

  private void pin(String service, String node) {
    spec(service).getTaskTemplateBuilder().getPlacementBuilder().addConstraints("node.id==" + node);
  }

  private void replicas(String service, int replicas) {
    spec(service).getModeBuilder().getReplicatedBuilder().setReplicas(replicas);
  }

  private List<String> nodes(String... services) {
    return Stream.of(services)
        .flatMap(name -> world.live(service(name).getId()).stream())
        .map(Task::getNodeId)
        .toList();
  }

  private String reason(String service) {
    return new WaitReasons(world.state()).explained(task(service)).getStatus().getErr();
  }

  @Test
  void aChainOfSharersGetsOneNodeInOneRound() throws Rejection {
    mount("app", "code");
    mount("web", "code").setReadOnly(true);
    mount("web", "logs");
    mount("shipper", "logs");
    pin("shipper", "b");

    assertThat(deployed().getWarningsList()).isEmpty();
    assertThat(nodes("app", "web", "shipper")).containsExactly("b", "b", "b");
  }

  @Test
  void aJobRespectsTheConstraintsOfALaterSharer() throws Rejection {
    job("fill");
    mount("fill", "site");
    mount("web", "site").setReadOnly(true);
    depend("web", "fill", DEPENDENCY_CONDITION_COMPLETED);
    pin("web", "b");
    deployed();

    assertThat(world.tasks(service("fill").getId())).map(Task::getNodeId).containsExactly("b");
  }

  @Test
  void replicasThatOnlyReadFollowACompletedJob() throws Rejection {
    job("fill");
    mount("fill", "site");
    pin("fill", "b");
    mount("web", "site").setReadOnly(true);
    replicas("web", 2);
    depend("web", "fill", DEPENDENCY_CONDITION_COMPLETED);
    deployed();
    world.changeLeader().scale(service("web").getId(), 3).work();

    assertThat(nodes("web")).containsExactly("b", "b", "b");
  }

  @Test
  void readersThatComeBeforeTheirWriterStayTogether() throws Rejection {
    mount("web", "certs").setReadOnly(true);
    replicas("web", 3);
    mount("renew", "certs");
    depend("renew", "web", DEPENDENCY_CONDITION_HEALTHY);
    deployed();

    assertThat(nodes("web", "renew")).containsExactly("a", "a", "a", "a");
  }

  @Test
  void aNewJobGoesToTheDataOfAServiceThatGetsTheVolumeAfterIt() throws Rejection {
    mount("db", "data");
    deployed();
    job("init");
    mount("init", "certs");
    mount("db", "certs");
    depend("db", "init", DEPENDENCY_CONDITION_COMPLETED);
    deployed();

    assertThat(world.tasks(service("init").getId())).map(Task::getNodeId).isEqualTo(nodes("db"));
  }

  @Test
  void theFirstTaskLeavesRoomForTheOthers() throws Rejection {
    for (var node : List.of("a", "b")) {
      world.node(
          node,
          each -> {
            each.getDescriptionBuilder()
                .getResourcesBuilder()
                .setMemoryBytes(node.equals("a") ? 1L << 30 : 2L << 30);
            return each;
          });
    }
    mount("db", "data");
    mount("backup", "data");
    World.reservations(spec("backup")).setMemoryBytes(3L << 29);
    depend("backup", "db", DEPENDENCY_CONDITION_HEALTHY);
    deployed();
    assertThat(nodes("db", "backup")).containsExactly("b", "b");

    mount("report", "data");
    World.reservations(spec("report")).setMemoryBytes(1L << 30);
    deploy();
    world.passWorking(ofSeconds(5));
    assertThat(reason("report"))
        .startsWith("waiting for node b, which has the shared volume data of ")
        .contains("insufficient resources on 1 node");
  }

  @ParameterizedTest
  @ValueSource(strings = {"db", "backup"})
  void aSharerWaitsForTheNodeWithTheDataUntilOneOfThemRoams(String roaming) throws Rejection {
    mount("db", "data");
    deployed();
    world.nodeState("a", NodeState.NODE_STATE_DOWN);
    mount("backup", "data").setReadOnly(true);
    deploy();
    world.passWorking(ofSeconds(60));

    assertThat(reason("backup"))
        .isEqualTo(
            "waiting for node a, which has the shared volume data of db (1 node not ready; a shared"
                + " volume is not on 1 node)");
    assertThat(new PlacementReasons(world.state()).refusals(task("backup")))
        .map(NodeRefusal::getFilter)
        .containsExactlyInAnyOrder("not-ready", "shared-volume");

    world.update(service(roaming).getId(), spec -> spec.setVolumeRoaming(true)).settle();
    assertThat(nodes("backup")).containsExactly("b");
  }

  @Test
  void constraintsAndOwnDataKeepSharersApartWithAWarning() throws Rejection {
    mount("one", "data");
    mount("two", "data");
    pin("one", "a");
    pin("two", "b");
    var apart = "services one, two share volumes, but their constraints or their data keep them";
    assertThat(deployed().getWarningsList()).singleElement().asString().startsWith(apart);

    spec("two").getTaskTemplateBuilder().clearPlacement();
    assertThat(deployed().getWarningsList()).singleElement().asString().startsWith(apart);
    crash("two");
    assertThat(nodes("one", "two")).containsExactly("a", "b");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"template", "server", "roaming", "readers", "replicas", "global", "limit"})
  void someVolumesAndServicesAreNotTied(String kind) throws Rejection {
    var mounts = List.of(mount("one", "data"), mount("two", "data"));
    pin("one", "a");
    depend("two", "one", DEPENDENCY_CONDITION_HEALTHY);
    switch (kind) {
      case "template" -> mounts.forEach(each -> each.setSource("data-{{.Service.Name}}"));
      case "server" ->
          mounts.forEach(each ->
              each.getVolumeOptionsBuilder()
                  .getDriverConfigBuilder()
                  .putOptions("type", "nfs")
                  .putOptions("device", "nas:/data"));
      case "roaming" -> spec("two").setVolumeRoaming(true);
      case "readers" -> mounts.forEach(each -> each.setReadOnly(true));
      case "replicas" -> {
        replicas("two", 2);
        spec("two").getTaskTemplateBuilder().getPlacementBuilder().setMaxReplicas(1);
      }
      case "global" -> spec("two").getModeBuilder().getGlobalBuilder();
      default -> {
        mounts.getLast().setReadOnly(true);
        replicas("two", 2);
        spec("two").getTaskTemplateBuilder().getPlacementBuilder().setMaxReplicas(1);
      }
    }
    deployed();

    assertThat(nodes("two")).contains("b");
  }

  @Test
  void aStackOfDockersClientRunsTogetherToo() throws Exception {
    for (var name : List.of("app", "web")) {
      mount(name, "code");
      createByHand(spec(name).clone().putLabels(Stacks.LABEL, "shop"));
    }
    world.passWorking(ofSeconds(10));

    assertThat(nodes("app", "web")).containsExactly("a", "a");
  }

  @Test
  void replicasThatWriteAreSpreadOrStayTogetherAsDeclared() throws Rejection {
    for (var name : List.of("apart", "together")) {
      mount(name, name);
      replicas(name, 2);
    }
    spec("apart").getTaskTemplateBuilder().getPlacementBuilder().setMaxReplicas(1);
    spec("together").setVolumeTogether(true);
    deployed();

    assertThat(nodes("apart")).doesNotHaveDuplicates();
    assertThat(nodes("together")).hasSize(2).containsOnly(nodes("together").getFirst());
  }
}
