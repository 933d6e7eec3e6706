package dev.skein.manager.stack;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.access.plan.OwnerSweeper;
import dev.skein.manager.access.write.DeployerRights;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.plan.DirtyKeys;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.NodeDescription;
import dev.skein.proto.v1.NodeVolumeNames;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.Share;
import dev.skein.proto.v1.ShareKind;
import dev.skein.proto.v1.VolumeAnswer;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/// Whose volumes are whose when the names of stacks overlap.
class VolumeOwnersTest extends OwnersWorld {
  private static final Principal SHOP_X = deployer("shop_x");
  private static final String DATA = "shop_x_data";

  /// A node without an entry is down.
  private final Map<String, VolumeInventory.Builder> disks =
      new HashMap<>(Map.of("a", VolumeInventory.newBuilder(), "b", VolumeInventory.newBuilder()));

  private final VolumeQueries questions = new VolumeQueries(this::answer, ids);

  private CompletableFuture<Boolean> answer(String node, DispatcherMessage message) {
    var disk = disks.get(node);
    var answer = VolumeAnswer.newBuilder().setId(message.getVolumeQuestion().getId());
    return CompletableFuture.completedFuture(
        disk != null && questions.deliver(node, answer.setInventory(disk).build()));
  }

  private List<String> swept() throws Exception {
    world.work();
    new OwnerSweeper(world.store(), questions, world::now).sweep();
    return records();
  }

  private void list(String node, String... volumes) {
    var names = NodeVolumeNames.newBuilder().addAllWithData(List.of(volumes));
    world.node(node, it -> it.setDescription(it.getDescription().toBuilder().setVolumes(names)));
  }

  private void mount(Principal deployer, String volume) throws Rejection {
    run(deployer, deployer.getStacks(0), "nginx", volume);
  }

  /// The check of `cp`, `vm export` and checkpoints.
  private void copy(Principal deployer, String volume) throws Rejection {
    new DeployerRights(deployer, world.state(), world.state()).requireOwnVolume(volume);
  }

  @Test
  void aRemovedStackKeepsItsVolumes() throws Exception {
    run(ADMIN, "shop_x", "nginx", DATA);
    assertThat(records()).as("admission records it").containsExactly("volume/" + DATA);
    removeStack("shop_x");

    denied(() -> mount(SHOP, DATA));
    denied(() -> mount(SHOP, "shop_{{`x_data`}}"));
    denied(() -> copy(SHOP, DATA));
    mount(SHOP, "shop_data_{{.Task.Slot}}");
    copy(SHOP_X, DATA);
    mount(SHOP_X, DATA);
  }

  private void create(Principal caller, String stack, String name) throws Rejection {
    var spec = using(stack, "postgres").setName(name);
    var request =
        CreateServiceRequest.newBuilder()
            .setSpec(stack.isEmpty() ? spec.removeLabels(Stacks.LABEL) : spec);
    ask(caller, new Mutation.CreateService(request.build(), ids.next(), world.now()));
    world.work();
  }

  private void leaveAnonymousVolume(String stack, String service) throws Rejection {
    create(ADMIN, stack, service);
    list("a", AnonymousVolumes.name(service + ".1", "/data"));
    ask(
        ADMIN,
        new Mutation.RemoveService(RemoveServiceRequest.newBuilder().setRef(service).build()));
    world.passWorking(Duration.ofMinutes(1));
    assertThat(world.state().serviceByName(service)).isNull();
  }

  @Test
  void aRemovedStackKeepsItsAnonymousVolumes() throws Exception {
    leaveAnonymousVolume("shop_x", "shop_x_db");
    swept();

    denied(() -> create(SHOP, "shop", "shop_x_db"));
    denied(() -> mount(SHOP, "shop_{{`%s`}}".formatted(AnonymousVolumes.name("x_db.1", "/data"))));
    create(SHOP_X, "shop_x", "shop_x_db");
  }

  @Test
  void aStackWithALongerNameGetsNoAnonymousVolumes() throws Exception {
    leaveAnonymousVolume("shop", "shop_x_db");

    denied(() -> create(SHOP_X, "shop_x", "shop_x_db"));
    create(SHOP, "shop", "shop_x_db");
  }

  @Test
  void theAnonymousVolumesOfAServiceWithoutAStackReserveItsNameUntilTheyAreGone() throws Exception {
    leaveAnonymousVolume("", "shop_db");
    denied(() -> create(SHOP, "shop", "shop_db"));

    list("a");
    world.passWorking(Duration.ofMinutes(5));
    assertThat(swept()).isEmpty();
    create(SHOP, "shop", "shop_db");
  }

  @Test
  void unrecordedAnonymousVolumesGoToADeployerOnlyIfTheNameFitsOneStack() throws Exception {
    list("a", AnonymousVolumes.name("shop_x_vm.1", "/"), AnonymousVolumes.name("shop_vm.1", "/"));

    denied(() -> create(SHOP, "shop", "shop_x_vm"));
    create(SHOP, "shop", "shop_vm");
  }

  @Test
  void aDeploymentsVolumesWithPlaceholdersAreRecordedForEachTask() throws Exception {
    var spec = using("shop_x", "nginx", "shop_x_{{.Task.Slot}}");
    spec.getModeBuilder().getReplicatedBuilder().setReplicas(2);
    file.setName("shop_x").getContentBuilder().addServicesBuilder().setSpec(spec);
    deploy();
    removeStack("shop_x");

    denied(() -> mount(SHOP, "shop_x_2"));
    mount(SHOP_X, "shop_x_{{.Task.Slot}}");
  }

  @Test
  void aNewStackAdoptsNoVolumeAndItsAdminMustConsent() throws Exception {
    mount(SHOP, DATA);
    list("a", DATA);
    removeStack("shop");
    denied(() -> mount(SHOP_X, DATA));

    var spec = using("shop_x", "nginx", DATA);
    var mount = spec.getTaskTemplateBuilder().getContainerSpecBuilder().getMountsBuilder(0);
    mount.getVolumeOptionsBuilder().putLabels(Stacks.LABEL, "shop_x");
    file.setName("shop_x").getContentBuilder().addServicesBuilder().setSpec(spec);
    var answer = deploy();
    assertThat(answer.getLossesList())
        .singleElement()
        .matches(it -> it.getNeedsConsent() && it.getText().contains("belongs to stack shop,"));
    world.work();
    assertThat(deploy().getLossesList()).as("the next deployment").isEmpty();
    copy(SHOP, DATA);

    commit(admission().remove(world.state(), "shop_x", true));
    assertThat(StackVolumes.of(world.state(), StackViews.stack(world.state(), "shop_x"))).isEmpty();
  }

  @Test
  void aNewStackIsWarnedOfEarlierPlaceholdersThatReachItsVolume() throws Exception {
    mount(SHOP, "shop_{{`x_data`}}");
    assertThat(run(ADMIN, "shop_x", "nginx", DATA))
        .anyMatch(it -> it.contains("stack shop mounts a volume whose placeholders"));
  }

  @Test
  void aVolumeThatWasCreatedAheadOfItsStackPassesToItAndNeverBack() throws Exception {
    assign("shop");
    list("a", DATA);
    world.work();
    copy(SHOP, DATA);

    run(ADMIN, "shop_x", "nginx");
    removeStack("shop_x");
    denied(() -> copy(SHOP, DATA));
    mount(SHOP_X, DATA);
  }

  @Test
  void anImportedVolumeBelongsToTheStackThatFirstMountsIt() throws Exception {
    assign("shop_x");
    list("a", DATA);
    world.work();
    denied(() -> mount(SHOP, DATA));

    run(ADMIN, "shop", "nginx", DATA);
    world.work();
    denied(() -> mount(SHOP_X, DATA));
    mount(SHOP, DATA);
  }

  @Test
  void aNodesOtherReportsCauseNoPassOverTheOwners() {
    assertThat(examinesOwners(it -> it.setVolumeRoom(1))).isFalse();
    assertThat(examinesOwners(it -> it.getVolumesBuilder().addWithData(DATA))).isTrue();
    assertThat(examinesOwners(it -> it.addFormerNodeIds("c"))).isTrue();
  }

  private boolean examinesOwners(Consumer<NodeDescription.Builder> report) {
    var state = world.state();
    var node = requireNonNull(state.node("a")).toBuilder();
    report.accept(node.getDescriptionBuilder());
    var set = ChangeSets.of(world.now(), List.of(ChangeSets.update(node.build())));
    var dirty = new DirtyKeys();
    state.apply(state.index() + 1, List.of(set)).changes().forEach(dirty::mark);
    return dirty.owners();
  }

  @Test
  void aGrantTransfersNoVolume() throws Exception {
    var grant = Share.newBuilder().setKind(ShareKind.SHARE_KIND_VOLUME).setName(DATA).build();
    assign("shop", grant);
    assign("shop_x");
    mount(SHOP.toBuilder().addShares(grant).build(), DATA);
    world.work();
    denied(() -> copy(SHOP, DATA));

    for (var user : world.state().objects(Kinds.USER).values()) {
      var revoked = user.toBuilder().setSpec(user.getSpec().toBuilder().clearShares());
      world.change(ChangeSets.update(Kinds.USER, revoked.build()));
    }
    world.work();
    denied(() -> copy(SHOP, DATA));
    mount(SHOP_X, DATA);
  }

  @Test
  void aRecordGoesOnlyWhenEveryNodeConfirmsThatNoCopyIsLeft() throws Exception {
    assign("pr-*");
    run(deployer("pr-*"), "pr-1", "nginx", "pr-1_data");
    assertThat(swept()).as("mounted").hasSize(1);
    removeStack("pr-1");
    copy(deployer("pr-*"), "pr-1_data");

    disks.remove("b");
    assertThat(swept()).as("a node is down").hasSize(1);
    var disk = VolumeInventory.newBuilder();
    disks.put("b", disk);
    disk.addVolumesBuilder().setName("pr-1_data");
    assertThat(swept()).as("not listed yet").hasSize(1);
    disk.clear().addRetiredBuilder().setName("pr-1_data");
    assertThat(swept()).as("a retained copy").hasSize(1);
    disk.clear().addCheckpointsBuilder().addVolumes("pr-1_data");
    assertThat(swept()).as("a checkpoint").hasSize(1);
    disk.clear();
    assertThat(swept()).isEmpty();
  }

  @Test
  void aRecordWaitsForARemovedNodeThatHadTheVolume() throws Exception {
    assign("shop_x");
    list("b", DATA);
    world.work().removeNode("b");
    assertThat(swept()).hasSize(1);

    world.node("a", it -> it.setDescription(it.getDescription().toBuilder().addFormerNodeIds("b")));
    assertThat(swept()).isEmpty();
  }
}
