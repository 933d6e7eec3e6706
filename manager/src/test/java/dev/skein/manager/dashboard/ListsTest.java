package dev.skein.manager.dashboard;

import static dev.skein.manager.dashboard.ViewFixture.query;
import static dev.skein.manager.dashboard.ViewFixture.ref;
import static dev.skein.manager.plan.World.replicated;
import static dev.skein.proto.v1.Condition.CONDITION_IDLE;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_DEPLOYED;
import static dev.skein.proto.v1.DeploymentState.DEPLOYMENT_STATE_FAILED;
import static java.time.Duration.ofMinutes;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Message;
import dev.skein.manager.plan.World;
import dev.skein.manager.stack.StackViews;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.ServiceRow;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.TaskRow;
import dev.skein.proto.v1.TaskState;
import dev.skein.proto.v1.UserRole;
import dev.skein.proto.v1.ViewQuery;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/// How lists are searched, sorted, paged and narrowed to their caller.
final class ListsTest {
  private final World world = new World().cluster(5).nodes("a", "b");
  @AutoClose private final ViewFixture user = new ViewFixture(world);

  ListsTest() {
    var cluster = requireNonNull(world.state().cluster()).toBuilder();
    world.change(ChangeSets.update(cluster.setFeatureLevel(FeatureLevels.PROGRAM).build()));
  }

  private static ServiceSpec.Builder member(String stack, String name) {
    return replicated(name, 1).putLabels(Stacks.LABEL, stack);
  }

  private List<String> services(ViewQuery.Builder query) {
    return user.ask(user.views::listServices, query).getRowsList().stream()
        .map(ServiceRow::getName)
        .toList();
  }

  @Test
  void rowsAreFilteredAndPagedInTheOrderOfTheirNumbers() {
    world
        .create(replicated("web", 12))
        .create(replicated("Idle", 0))
        .create(replicated("db", 1))
        .work();

    var tasks = user.ask(user.views::listTasks, query().setService("web").setOffset(8).setLimit(3));
    assertThat(tasks.getRowsList())
        .extracting(TaskRow::getName)
        .containsExactly("web.9", "web.10", "web.11");
    assertThat(tasks.getTotal()).isEqualTo(12);
    assertThat(services(query())).containsExactly("db", "Idle", "web");
    assertThat(services(query().setSort("-name"))).containsExactly("web", "Idle", "db");
    assertThat(services(query().setSort("-condition"))).containsExactly("Idle", "db", "web");
    assertThat(services(query().setSearch("iD"))).containsExactly("Idle");
    assertThat(services(query().setOffset(-1))).isEmpty();
    var idle = user.ask(user.views::listServices, query().addConditions(CONDITION_IDLE));
    assertThat(List.of(idle.getTotal(), idle.getTally().getTotal())).containsExactly(1, 3);
  }

  @Test
  void endedTasksAreListedOnRequest() {
    world.create(replicated("web", 1)).work().fail(world.slot("web", 1)).passWorking(ofMinutes(1));
    world.fail(world.slot("web", 1)).passWorking(ofMinutes(5));

    assertThat(user.ask(user.views::listTasks, query()).getTotal()).isEqualTo(1);
    assertThat(user.ask(user.views::listTasks, query().setAll(true)).getRowsList())
        .extracting(TaskRow::getMessage)
        .containsExactly("", "exit code 1", "exit code 1");
  }

  @Test
  void loadsAreSummedAndSorted() {
    world.removeNode("b").create(replicated("db", 1)).create(replicated("web", 2)).work();
    var report = NodeStats.newBuilder();
    for (var task : world.state().tasks().values()) {
      report.addTasksBuilder().setTaskId(task.getId()).setMemoryBytes(100);
    }
    user.stats.measured("a", report.build(), world.now());

    assertThat(services(query().setSort("memory"))).containsExactly("web", "db");
    assertThat(user.service("web").getService().getLoad().getMemoryBytes()).isEqualTo(200);
    world.pass(ofMinutes(1));
    assertThat(user.service("web").getService().hasLoad()).isFalse();
  }

  @Test
  void theOrderOfNamesIsTotal() {
    var random = new Random(1);
    var names = new ArrayList<String>();
    for (var i = 0; i < 80; i++) {
      var name = new StringBuilder();
      random.ints(random.nextInt(5), 0, 7).forEach(each -> name.append("019aA._".charAt(each)));
      names.add(name.toString());
    }
    names.sort(ViewText::compare);
    for (var i = 0; i < names.size(); i++) {
      for (var later : names.subList(i, names.size())) {
        assertThat(Integer.signum(ViewText.compare(names.get(i), later)))
            .as(names.get(i) + " " + later)
            .isEqualTo(later.equals(names.get(i)) ? 0 : -1);
      }
    }
  }

  private String everything(String service, String stack) {
    var answers = new ArrayList<Message>(List.of(user.overview(), user.service(service)));
    answers.add(user.ask(user.views::listStacks, query()));
    answers.add(user.ask(user.views::getStack, ref(stack)));
    answers.add(user.ask(user.views::listServices, query()));
    answers.add(user.ask(user.views::listTasks, query().setAll(true)));
    answers.add(user.ask(user.views::listNodes, query()));
    answers.add(user.ask(user.views::getNode, ref("a")));
    answers.add(user.ask(user.views::getNode, ref("b")));
    for (var kind : List.of("networks", "volumes", "configs", "secrets")) {
      answers.add(user.ask(user.views::listResources, ref(kind)));
    }
    return answers.toString();
  }

  @Test
  void aDeployerSeesNothingOfOtherStacks() {
    var foreign = member("bank", "bank_db");
    foreign
        .getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_VOLUME)
        .setSource("bank_data");
    var config = Config.newBuilder().setId("c");
    config.getSpecBuilder().setName("bank_config").putLabels(Stacks.LABEL, "bank");
    world.change(ChangeSets.create(Kinds.CONFIG, config.build()));
    world
        .create(member("shop", "shop_web"))
        .create(foreign)
        .create(replicated("bankless", 1))
        .work();
    world.fail(world.slot("bankless", 1)).work();
    assertThat(everything("shop_web", "shop"))
        .contains("bank_db", "bank_data", "bank_config", "bankless");

    user.become(UserRole.USER_ROLE_DEPLOYER, "shop");

    assertThat(everything("shop_web", "shop")).contains("shop_web").doesNotContain("bank");
    assertThat(user.overview().getWantedTasks()).isEqualTo(1);
    assertThatThrownBy(() -> user.service("bank_db")).hasMessageContaining("not found");
    assertThatThrownBy(() -> user.ask(user.views::getStack, ref("bank")))
        .hasMessageContaining("not found");
    assertThatThrownBy(() -> user.ask(user.views::listTasks, query().setService("bank_db")))
        .hasMessageContaining("not found");
    assertThatThrownBy(() -> user.ask(user.views::previewDrain, ref("a")))
        .hasMessageContaining("admin");
  }

  @Test
  void aViewerNeitherSeesNorFindsAValue() {
    var spec = member("shop", "shop_web").putLabels("note", "hunter2-label");
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().addEnv("COLOUR=hunter2-variable");
    world.create(spec).work().newArgs("shop_web", "hunter2-program").passWorking(ofMinutes(1));
    world
        .report(world.slot("shop_web", 1), TaskState.TASK_STATE_FAILED, "bad: hunter2-variable")
        .work();
    assertThat(everything("shop_web", "shop"))
        .contains("hunter2-label", "COLOUR: hunter2-variable", "hunter2-program");
    assertThat(services(query().setSearch("hunter2-label"))).hasSize(1);

    user.become(UserRole.USER_ROLE_VIEWER);

    assertThat(everything("shop_web", "shop"))
        .contains("COLOUR: <hidden>")
        .doesNotContain("hunter2");
    assertThat(services(query().setSearch("hunter2"))).isEmpty();
  }

  @Test
  void factsAreTheSettingsThatDifferFromTheirDefaults() {
    var spec = replicated("web", 2).putLabels("a.b[c]", "d");
    var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder().addEnv("DB_PASSWORD=x");
    container.putLabels("a.b[c]", "e");
    container.addMountsBuilder().setSource("data").setTarget("/data").setReadOnly(true);
    spec.getUpdateConfigBuilder().setParallelism(2);
    World.reservations(spec).setMemoryBytes(1 << 20);
    world.create(spec);

    assertThat(user.service("web").getFactsList())
        .extracting(fact -> fact.getName() + " | " + String.join(" | ", fact.getValuesList()))
        .containsExactly(
            "ID | web",
            "Created | 2026-01-01T00:00:00Z",
            "Container labels | a.b[c]: e",
            "Env | DB_PASSWORD: (hidden)",
            "Labels | a.b[c]: d",
            "Mounts | /data: read only true, source data",
            "Resources | reservations memory 1MiB",
            "Runtime | process",
            "Update config | parallelism 2");
  }

  @Test
  void keysWithDotsBracketsAndSlashesStayWholeInTheFacts() {
    var spec = replicated("web", 1).putLabels("x.Placement.Platforms", "].y[");
    var container = spec.getTaskTemplateBuilder().getContainerSpecBuilder().addEnv("PASS[0]=x");
    var data = container.addMountsBuilder().setSource("shop_data").setTarget("/data");
    data.getVolumeOptionsBuilder().putLabels("com.docker.stack.namespace", "shop");
    var odd = container.addMountsBuilder().setSource("odd").setTarget("/a].Source[b");
    odd.getVolumeOptionsBuilder().putLabels("k[0].x/y", "[v].w");
    container.addMountsBuilder().setSource("/same").setTarget("/same");
    world.create(spec);

    assertThat(user.service("web").getFactsList())
        .flatExtracting(fact -> fact.getValuesList())
        .contains(
            "PASS[0]: (hidden)",
            "x.Placement.Platforms: ].y[",
            "/data: source shop_data, volume options labels com.docker.stack.namespace=shop",
            "/a].Source[b: source odd, volume options labels k[0].x/y=[v].w",
            "/same: source /same");
  }

  @Test
  void aServiceCanRollBackOnlyToOtherSettings() {
    world.create(replicated("web", 1)).work().update("web", spec -> spec).work();
    assertThat(user.service("web").getCanRollBack()).isFalse();
    world.newArgs("web", "other");
    assertThat(user.service("web").getCanRollBack()).isTrue();
  }

  @Test
  void aStackCanRollBackOnlyToASuccessfulRevisionThatItHasLeft() {
    var stack = Stack.newBuilder();
    stack.addRevisionsBuilder().setNumber(1).setState(DEPLOYMENT_STATE_FAILED);
    stack.addRevisionsBuilder().setNumber(2).setState(DEPLOYMENT_STATE_DEPLOYED);
    assertThat(StackViews.rollbackRevision(stack.build())).isZero();
    stack.addRevisionsBuilder().setNumber(3).setState(DEPLOYMENT_STATE_FAILED);
    assertThat(StackViews.rollbackRevision(stack.build())).isEqualTo(2);
    stack.addRevisionsBuilder().setNumber(4).setRestores(2).setState(DEPLOYMENT_STATE_DEPLOYED);
    assertThat(StackViews.rollbackRevision(stack.build())).isZero();
  }
}
