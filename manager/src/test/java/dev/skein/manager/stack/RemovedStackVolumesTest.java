package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.plan.VolumeWorld;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.VolumeAnswer;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// `stack rm --volumes` of a stack that is gone. Only the node `a` responds.
class RemovedStackVolumesTest extends StackWorld {
  /// The stack labels of the volumes of node `a`, by name.
  private final Map<String, String> disk = new HashMap<>();

  private final Set<String> mounted = new HashSet<>();
  private final VolumeQueries questions = new VolumeQueries(this::answer, ids);

  private CompletableFuture<Boolean> answer(String node, DispatcherMessage message) {
    var question = message.getVolumeQuestion();
    if (node.equals("a") && !mounted.contains(question.getSetAside())) {
      disk.remove(question.getSetAside());
    }
    var answer = VolumeAnswer.newBuilder().setId(question.getId());
    disk.forEach((name, stack) ->
        answer.getInventoryBuilder().addVolumesBuilder().setName(name).setStack(stack));
    return CompletableFuture.completedFuture(
        node.equals("a") && questions.deliver(node, answer.build()));
  }

  private DeployStackResponse remove() throws Exception {
    return new RemovedStackVolumes(world::state, questions, "shop").remove(Duration.ZERO);
  }

  @Test
  void onlyTheStacksOwnUnusedVolumesGo() throws Exception {
    var ofAnother = AnonymousVolumes.name("shop_eu_db.1", "/data");
    disk.putAll(Map.of("shop_data", "shop", AnonymousVolumes.name("shop_db.1", "/data"), ""));
    var others =
        Map.of(
            "shop_eu_data",
            "shop_eu",
            "shop_external",
            "",
            "shop_lent",
            "shop",
            "named",
            "shop",
            ofAnother,
            "");
    disk.putAll(others);
    world.create(VolumeWorld.stateful("outsider", "shop_lent"));

    var warnings = remove().getWarningsList();

    assertThat(disk).isEqualTo(others);
    assertThat(warnings).anyMatch(text -> text.contains("skein volume rm --node a " + ofAnother));
    assertThat(warnings).anyMatch(text -> text.contains("shop_lent stays"));
  }

  @Test
  void aVolumeThatTheStackHasCreatedAndLaterDeclaredExternalStays() throws Exception {
    spec("db").getTaskTemplateBuilder().setRuntime("container");
    container("db").setImage("app");
    for (var name : List.of("shop_data", "shop_precious")) {
      var mount = container("db").addMountsBuilder().setType(MountType.MOUNT_TYPE_VOLUME);
      mount.setSource(name).setTarget("/" + name);
      mount.getVolumeOptionsBuilder().putLabels(Stacks.LABEL, "shop");
      disk.put(name, "shop");
    }
    world.node(
        "a",
        node -> {
          node.getDescriptionBuilder().getVolumesBuilder().addAllWithData(disk.keySet());
          return node;
        });
    deployed();
    container("db").getMountsBuilder(1).clearVolumeOptions();
    deployed();
    commit(admission().remove(world.state(), "shop", false));
    world.passWorking(Duration.ofSeconds(30));

    assertThat(remove().getWarningsList()).singleElement().asString().contains("external");
    assertThat(disk).containsOnlyKeys("shop_precious");
  }

  @Test
  void whatIsLeftIsNamed() {
    assertThatThrownBy(this::remove).hasMessageContaining("stack shop not found");

    disk.putAll(Map.of("shop_data", "shop", "shop_busy", "shop"));
    mounted.add("shop_busy");
    world.node(
        "b",
        node -> {
          node.getDescriptionBuilder().getVolumesBuilder().addWithData("shop_files");
          return node;
        });

    assertThatThrownBy(this::remove)
        .hasMessageContainingAll("shop_busy on node a is in use", "node b: it is down");
    assertThat(disk).containsOnlyKeys("shop_busy");
  }

  @Test
  void aPresentStackOrThatOfAnotherDeployerIsNotTakenForGone() throws Exception {
    var deployer = Principal.newBuilder().setRole(UserRole.USER_ROLE_DEPLOYER).addStacks("blog");
    var admission = new StackAdmission(ids, deployer.setUser("ci").build(), world.now());
    assertThat(admission.isGone(world.state(), "blog")).isTrue();
    assertThatThrownBy(() -> admission.isGone(world.state(), "shop"))
        .hasMessageContaining("not found");

    spec("web");
    deployed();
    assertThat(admission().isGone(world.state(), "shop")).isFalse();
    commit(admission().remove(world.state(), "shop", false));
    assertThat(admission().isGone(world.state(), "shop")).isTrue();
  }
}
