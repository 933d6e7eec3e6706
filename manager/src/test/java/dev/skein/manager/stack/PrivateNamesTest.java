package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.session.network.NetworkFeed;
import dev.skein.manager.session.network.NetworkMembers;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.NetworkDelta;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TableVersion;
import dev.skein.state.ChangeSets;
import dev.skein.state.Commit;
import dev.skein.state.Kinds;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/// Which DNS names the leader tells the nodes to keep within the stack.
class PrivateNamesTest extends DeployerWorld {
  private static final String WEB = "shop_web";
  private static final String NAME = "marker.example.test";

  PrivateNamesTest() {
    file.getContentBuilder().addNetworksBuilder().setName("shop_default");
    entry(WEB).setSpec(joined(WEB, "shop_default"));
  }

  private static ServiceSpec.Builder joined(String name, String network) {
    var spec = named(name);
    spec.getTaskTemplateBuilder().addNetworksBuilder().setTarget(network);
    return spec;
  }

  private List<String> privateNames() {
    var network = Objects.requireNonNull(world.state().byName(Kinds.NETWORK, "shop_default"));
    return privateNames(NetworkMembers.detail(world.state(), network.getId(), _ -> true));
  }

  private static List<String> privateNames(NetworkDelta network) {
    return Stream.concat(
            network.getServicesList().stream().flatMap(it -> it.getPrivateNamesList().stream()),
            network.getEndpointsList().stream().flatMap(it -> it.getPrivateNamesList().stream()))
        .toList();
  }

  @Test
  void aDeployersDottedAndForeignNamesArePrivateEvenIfTheOtherStackComesLater() throws Rejection {
    spec(WEB).addAllAliases(List.of("Marker.Example.Test", "db", "my_db", "shop_my_db"));
    spec(WEB).getTaskTemplateBuilder().getNetworksBuilder(0).addAliases("BLOG_db");
    container(WEB).setHostname("blog_{{.Task.Slot}}");
    deployed();
    create(joined("shop_x_db", "shop_default"));
    assertThat(privateNames()).containsExactly(NAME);

    isAdmin = true;
    create(joined("blog_web", "shop_default"));
    create(named("shop_x_web").putLabels(Stacks.LABEL, "shop_x"));
    assertThat(privateNames()).containsExactlyInAnyOrder(NAME, "blog_db", "blog_1", "shop_x_db");
  }

  @Test
  void nodesLearnTheStackOfEachServiceAndTask() throws Rejection {
    deployed();
    isAdmin = true;
    create(joined("blog_db", "shop_default"));
    world.work();

    var network = Objects.requireNonNull(world.state().byName(Kinds.NETWORK, "shop_default"));
    var members = NetworkMembers.detail(world.state(), network.getId(), _ -> true);
    assertThat(members.getServicesList())
        .map(each -> each.getOwnStack())
        .containsExactlyInAnyOrder("shop", "blog");
    assertThat(members.getEndpointsList())
        .map(each -> each.getOwnStack())
        .containsExactlyInAnyOrder("shop", "blog");
  }

  @Test
  void theNodesLearnThatANewStackHasMadeNamesPrivate() throws Rejection {
    spec(WEB).addAliases("blog_db");
    container(WEB).setHostname("blog_cache");
    deployed();
    var before = world.state();
    var sent = new ArrayList<NetworkDelta>();
    var feed =
        new NetworkFeed(before, (_, update) -> sent.addAll(update.getNetworks().getNetworksList()));
    var node = Objects.requireNonNull(before.node(task(WEB).getNodeId()));
    feed.subscribe(node.getId(), node.getDescription(), TableVersion.getDefaultInstance());
    assertThat(privateNames(sent.getLast())).isEmpty();

    var blog =
        Service.newBuilder().setId("blog").setSpec(named("blog_web")).setSpecVersion(1).build();
    var applied =
        before.apply(
            before.index() + 1,
            List.of(ChangeSets.of(world.now(), List.of(ChangeSets.create(blog)))));
    feed.committed(new Commit(before.index() + 1, before, applied.state(), applied.changes()));
    feed.flush(world.now());
    assertThat(privateNames(sent.getLast())).containsExactly("blog_db", "blog_cache");
    assertThat(sent.getLast().getServices(0).getStack()).isEqualTo("shop");
    assertThat(sent.getLast().getEndpoints(0).getStack()).isEqualTo("shop");
    // An older node knows only these, and must still resolve them for the stack itself.
    assertThat(sent.getLast().getServices(0).getNamesList()).contains("blog_db");
  }

  @Test
  void stacksShareTheirPrivateNamesWhileTheyHaveTheSameDeployers() throws Rejection {
    var alice = Objects.requireNonNull(world.state().byName(Kinds.USER, "alice")).toBuilder();
    alice.getSpecBuilder().addStacks("wiki*");
    world.change(ChangeSets.update(Kinds.USER, alice.build()));
    spec(WEB).addAliases(NAME);
    deployed();
    create(joined("wiki_web", "shop_default"));
    isAdmin = true;
    create(joined("blog_web", "shop_default"));
    world.passWorking(Duration.ofSeconds(10));
    var before = world.state();
    var scopes = new HashMap<String, String>();
    var feed =
        new NetworkFeed(
            before,
            (_, update) -> {
              for (var network : update.getNetworks().getNetworksList()) {
                network
                    .getServicesList()
                    .forEach(it -> scopes.put(it.getServiceId(), it.getStack()));
                network.getEndpointsList().forEach(it -> scopes.put(it.getId(), it.getStack()));
              }
            });
    var node = Objects.requireNonNull(before.node(task(WEB).getNodeId()));
    feed.subscribe(node.getId(), node.getDescription(), TableVersion.getDefaultInstance());
    var members = List.of(service(WEB).getId(), task("wiki_web").getId(), task("blog_web").getId());
    assertThat(members).map(scopes::get).containsExactly("shop", "shop", "blog");

    var bob = alice.build().toBuilder().setId("bob").clearVersion();
    bob.getSpecBuilder().setName("bob").clearStacks().addStacks("shop");
    var set = ChangeSets.of(world.now(), ChangeSets.create(Kinds.USER, bob.build()));
    var applied = before.apply(before.index() + 1, List.of(set));
    feed.committed(new Commit(before.index() + 1, before, applied.state(), applied.changes()));
    feed.flush(world.now());
    assertThat(members).map(scopes::get).containsExactly("shop", "wiki", "blog");
  }

  @Test
  void anAdminsUpdatesAndRollbacksKeepANamePrivate() throws Rejection {
    spec(WEB).addAliases(NAME);
    deployed();
    isAdmin = true;
    scale(WEB, 2);
    deployed();
    assertThat(privateNames()).containsExactly(NAME);

    update(WEB, ServiceSpec.Builder::clearAliases);
    rollBackService(WEB);
    assertThat(privateNames()).containsExactly(NAME);

    spec(WEB).getModeBuilder().getGlobalBuilder();
    deployed();
    assertThat(privateNames()).as("created again for another mode").containsExactly(NAME);

    removeByHand(WEB);
    deployed();
    assertThat(privateNames()).as("removed and deployed again").containsExactly(NAME);

    spec(WEB).clearAliases();
    deployed();
    rollBack(1);
    finish();
    assertThat(privateNames()).containsExactly(NAME);
  }

  @Test
  void anAdminsNameStaysPublicThroughADeployersUpdatesAndRollbacks() throws Rejection {
    isAdmin = true;
    spec(WEB).addAliases("admin.test");
    deployed();
    isAdmin = false;
    spec(WEB).addAliases(NAME);
    deployed();
    update(WEB, ServiceSpec.Builder::clearAliases);
    rollBackService(WEB);
    assertThat(privateNames()).containsExactly(NAME);

    spec(WEB).clearAliases();
    deployed();
    rollBack(2);
    finish();
    assertThat(privateNames()).containsExactly(NAME);
  }

  @Test
  void anAdminPublishesANameByRemovingAndAddingIt() throws Rejection {
    deployed();
    update(WEB, spec -> spec.addAliases(NAME));
    assertThat(privateNames()).containsExactly(NAME);
    isAdmin = true;
    update(WEB, ServiceSpec.Builder::clearAliases);
    update(WEB, spec -> spec.addAliases(NAME));
    assertThat(privateNames()).isEmpty();
  }
}
