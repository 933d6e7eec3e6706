package dev.skein.manager.migration;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.stack.state.NameAuthors;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NodeVolumeNames;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.Stack;
import dev.skein.proto.v1.StackDefinition;
import dev.skein.proto.v1.User;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import dev.skein.state.Owners;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/// Objects from before feature level 9 get their owners, and DNS names their authors.
class OwnerMigrationTest {
  private static final String NAME = "marker.example.test";

  private final World world = new World().cluster(5).featureLevel(8);

  OwnerMigrationTest() {
    addDeployer("shop");
  }

  @Test
  void existingVolumesGetTheirOwnersOnce() {
    var spec = named("shop_db");
    var mount = spec.getTaskTemplateBuilder().getContainerSpecBuilder().addMountsBuilder();
    mount.setType(MountType.MOUNT_TYPE_VOLUME).setSource("shop_db_slot{{.Task.Slot}}");
    world.create(spec);
    addDeployer("shop_db");
    list("a", IntStream.range(0, 1_500).mapToObj(i -> "shop_x_" + i).toList());
    list("b", List.of("shop_db_slot7", "shop_db_data", "nobodys"));

    migrate();
    addDeployer("shop_x");

    assertThat(world.state().clusterOrEmpty().getOwnersPending()).isFalse();
    var owners = new Owners(world.state(), List.of());
    assertThat(IntStream.range(0, 1_500).mapToObj(i -> owners.ofVolume("shop_x_" + i)))
        .containsOnly(List.of("shop"));
    assertThat(owners.ofVolume("shop_db_slot7")).containsExactly("shop");
    assertThat(owners.ofVolume("shop_db_data")).containsExactly("shop_db");
    assertThat(world.state().objects(Kinds.OWNERSHIP).get("volume/nobodys")).isNull();
  }

  @Test
  void anExistingImageGetsItsOwnerOnce() {
    var repository = "docker.io/library/shop-prod-web";
    var image =
        Image.newBuilder().setId("sha256:" + "a".repeat(64)).addTags(repository + ":1").build();
    world.change(ChangeSets.create(Kinds.IMAGE, image));

    migrate();
    addDeployer("shop-prod");

    assertThat(new Owners(world.state(), List.of()).ofImage(image, repository))
        .containsExactly("shop");
  }

  @Test
  void existingNamesGetTheirAuthorsAndNoSpecChanges() {
    var web = named("shop_web").addAliases("admin.test");
    var stack = Stack.newBuilder().setId("shop");
    stack.getSpecBuilder().setName("shop");
    addRevision(stack, "uid=0", web);
    var deployers = addRevision(stack, "shop", web.addAllAliases(List.of(NAME, "db")));
    world.change(ChangeSets.create(Kinds.STACK, stack.build()));
    var network = Network.newBuilder().setId("backend");
    network.getSpecBuilder().setName("backend");
    world.change(ChangeSets.create(Kinds.NETWORK, network.build()));
    var api = named("shop_api").addAliases("api.test");
    api.getTaskTemplateBuilder().addNetworksBuilder().setTarget("backend");
    world.create(web).create(api).create(named("blog_web").addAliases("blog.test"));
    var before = world.service("shop_web");

    migrate();

    assertThat(deployersNames("shop_web")).containsExactly(NAME);
    assertThat(deployersNames("shop_api")).as("on a network of others").isEmpty();
    assertThat(deployersNames("blog_web")).as("in a stack without deployers").isEmpty();
    var after = world.service("shop_web");
    assertThat(after.getSpec()).isEqualTo(before.getSpec());
    assertThat(after.getSpecIndex()).isEqualTo(before.getSpecIndex());
    assertThat(NameAuthors.ofDeployers(world.state(), deployers))
        .as("for a rollback to a revision without a record")
        .containsExactly(NAME);
  }

  @Test
  void namesAreRecordedInSeveralChangeSets() {
    for (var i = 0; i < 30; i++) {
      world.create(named("shop_s" + i).addAliases(NAME).putLabels("large", "x".repeat(50_000)));
    }

    migrate();

    assertThat(world.state().services().values())
        .allMatch(service -> service.getDeployerNames().getNamesList().contains(NAME));
  }

  /// Computes each change set from the state alone, as a new leader does.
  private void migrate() {
    for (var sets = 0; sets < 20 && !next().isEmpty(); sets++) {
      world.store().commit(ChangeSets.of(world.now(), next()));
    }
    assertThat(next()).isEmpty();
  }

  private List<Change> next() {
    return Migration.nextChanges(world.state(), FeatureLevels.OLDEST_PEER, world.now());
  }

  /// Stores a deployer with the name of its stack, which makes the stack known.
  private void addDeployer(String stack) {
    var user = User.newBuilder().setId(stack);
    user.getSpecBuilder().setName(stack).setRole(UserRole.USER_ROLE_DEPLOYER).addStacks(stack);
    world.change(ChangeSets.create(Kinds.USER, user.build()));
  }

  private StackDefinition addRevision(Stack.Builder stack, String user, ServiceSpec.Builder spec) {
    var number = stack.getRevisionsCount() + 1;
    var definition = StackDefinition.newBuilder().setId("definition" + number);
    definition.addServicesBuilder().setSpec(spec);
    world.change(ChangeSets.create(Kinds.STACK_DEFINITION, definition.build()));
    stack
        .addRevisionsBuilder()
        .setNumber(number)
        .setState(DeploymentState.DEPLOYMENT_STATE_DEPLOYED)
        .setUser(user)
        .setDefinitionId(definition.getId());
    return definition.build();
  }

  private void list(String node, List<String> volumes) {
    var names = NodeVolumeNames.newBuilder().addAllWithData(volumes);
    world.node(node, it -> it.setDescription(it.getDescription().toBuilder().setVolumes(names)));
  }

  private List<String> deployersNames(String service) {
    assertThat(world.service(service).hasDeployerNames()).isTrue();
    return world.service(service).getDeployerNames().getNamesList();
  }

  /// A service of the stack that its name begins with.
  private static ServiceSpec.Builder named(String name) {
    return World.replicated(name, 1).putLabels(Stacks.LABEL, name.substring(0, name.indexOf('_')));
  }
}
