package dev.skein.manager.stack;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.skein.manager.access.write.DeployerRights;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.admission.Specs;
import dev.skein.manager.member.ca.InternalRouteCa;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.query.ObjectLookup;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.route.RouteText;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.proto.v1.RouteTls;
import dev.skein.proto.v1.ShareKind;
import dev.skein.proto.v1.UpdateClusterRequest;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.Kinds;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/// The secrets of routes, changed by hand and by a stack.
class RouteSecretsTest extends StackWorld {

  private static final String USERS = "ann:$apr1$salt$" + "a".repeat(22);
  private static final String OWN = "a.example.com:80,certificate=key";

  private final SecureRandom random = new SecureRandom();
  private final InternalRouteCa issuer =
      new InternalRouteCa(InternalRouteCa.create("other", world.now(), random), random);

  private String pem(String host, int daysAgo) {
    var issued =
        issuer
            .issue(host, world.now().minus(Duration.ofDays(daysAgo)))
            .issued(RouteTls.ROUTE_TLS_SECRET, "");
    return issued.getChain() + issued.getKey();
  }

  private static Config.Builder key(String data) {
    var secret = Config.newBuilder();
    secret.getSpecBuilder().setName("key").setData(ByteString.copyFromUtf8(data));
    return secret;
  }

  private void create(Config.Builder secret) throws Rejection {
    var request = CreateObjectRequest.newBuilder().setObject(Kinds.SECRET.wrap(secret.build()));
    admit(new Mutation.CreateObject(request.build(), ids.next()));
  }

  private void rotate(String data) throws Rejection {
    var request =
        UpdateObjectRequest.newBuilder()
            .setRef("key")
            .setObject(Kinds.SECRET.wrap(key(data).build()));
    admit(new Mutation.UpdateObject(request.build(), ids.next(), world.now()));
  }

  private void remove() throws Rejection {
    var request = RemoveObjectRequest.newBuilder().setKindValue(Kinds.SECRET.number());
    admit(new Mutation.RemoveObject(request.setRef("key").build()));
  }

  private List<String> warnings(String route) throws Rejection {
    var spec = Specs.named("trial").toBuilder().addRoutes(RouteText.parse(route));
    var request = CreateServiceRequest.newBuilder().setSpec(spec).build();
    return new TrialState(world.state(), world.now())
        .admit(new Mutation.CreateService(request, ids.next(), world.now()));
  }

  private void byHand(String route) throws Rejection {
    createByHand(Specs.named("own").toBuilder().addRoutes(RouteText.parse(route)));
    world.passWorking(Duration.ofSeconds(10));
  }

  @Test
  void onlyHtmlIsPublishedAsAMaintenancePage() throws Rejection {
    var route = "a.test:80,maintenance=key";
    create(key("hunter2"));
    assertThatThrownBy(() -> warnings(route))
        .hasMessageContaining("is no maintenance page")
        .hasMessageNotContaining("hunter2");
    rotate("\n<!DOCTYPE html><h1>Later</h1>");
    assertThat(warnings(route)).anyMatch(each -> each.contains("a.test is in maintenance"));

    byHand(route);
    assertThatThrownBy(() -> rotate("<html>" + " ".repeat(128 * 1024)))
        .hasMessageContaining("128 KiB");
    assertThatThrownBy(this::remove).hasMessageContaining("own");
  }

  @Test
  void theSecretMustExistAndCoverTheHost() throws Rejection {
    assertThatThrownBy(() -> warnings(OWN)).hasMessageStartingWith("secret not found: key");
    assertThatThrownBy(() -> warnings("a.test:80,basic-auth=key"))
        .hasMessageStartingWith("secret not found: key");
    create(key(pem("*.example.com", 0)));

    assertThat(warnings(OWN)).isEmpty();
    assertThat(warnings("*.example.com:80,certificate=key")).isEmpty();
    assertThatThrownBy(() -> warnings("a.example.com:80,certificate=KEY"))
        .hasMessageEndingWith("write it as key");
    for (var host : List.of("example.com", "a.b.example.com", "*.b.example.com")) {
      assertThatThrownBy(() -> warnings(host + ":80,certificate=key"))
          .hasMessage(
              "route %1$s: secret key has a certificate for *.example.com, not for %1$s", host);
    }
  }

  private void zones(String... zones) throws Rejection {
    var spec = ObjectLookup.cluster(world.state()).getSpec().toBuilder();
    spec.getRoutingBuilder().getAcmeBuilder().clearDnsZones().addAllDnsZones(List.of(zones));
    var request = UpdateClusterRequest.newBuilder().setSpec(spec).build();
    admit(new Mutation.UpdateCluster(request, world.now()));
  }

  @Test
  void aWildcardNeedsAZoneAndTheZoneASuitableSecret() throws Rejection {
    var zone = "example.com,webhook=https://dns.test,secret=key";
    assertThatThrownBy(() -> warnings("*.example.com:80")).hasMessageContaining("--acme-dns-add");
    assertThatThrownBy(() -> zones(zone)).hasMessageStartingWith("secret not found: key");
    create(key("hunter2"));
    assertThatThrownBy(() -> zones(zone))
        .hasMessage("zone example.com: secret key: it must hold USER:PASSWORD");
    rotate("ann:hunter2\n");
    assertThatThrownBy(() -> zones("example.com")).hasMessageStartingWith("acme-dns-add: write");
    zones(zone);
    var spec = ObjectLookup.cluster(world.state()).getSpec();
    assertThatThrownBy(() -> Admission.requireValid(spec)).hasMessageContaining("afterwards");
    byHand("*.example.com:80");

    assertThatThrownBy(() -> rotate("hunter2")).hasMessageEndingWith("USER:PASSWORD");
    assertThatThrownBy(this::remove).hasMessage("secret 'key' is in use by the DNS challenges");
    var deployer =
        Principal.newBuilder().setUser("ci").setRole(UserRole.USER_ROLE_DEPLOYER).addStacks("shop");
    deployer.addSharesBuilder().setKind(ShareKind.SHARE_KIND_SECRET).setName("key");
    var reader = Specs.named("shop_web").toBuilder();
    var container = reader.getTaskTemplateBuilder().clear().getContainerSpecBuilder();
    container.addSecretsBuilder().setSecretName("key").getFileBuilder().setName("key");
    var rights = new DeployerRights(deployer.build(), world.state(), world.state());
    assertThatThrownBy(() -> rights.checkAsked(reader.build()))
        .hasMessageContaining("opens a DNS zone");
    assertThatThrownBy(this::zones).hasMessageStartingWith("the wildcard *.example.com needs");
  }

  @Test
  void anUnusableSecretIsRefusedWithoutBeingQuoted() throws Rejection {
    create(key("ann:hunter2"));
    assertThatThrownBy(() -> warnings(OWN))
        .hasMessage(
            "route a.example.com: secret key has neither a certificate nor a private key in PEM");
    assertThatThrownBy(() -> warnings("a.test:80,basic-auth=key"))
        .hasMessageStartingWith("route a.test: secret key: line 1 ")
        .hasMessageNotContaining("hunter2");

    remove();
    var template = key(USERS);
    template.getSpecBuilder().getTemplatingBuilder().setName("golang");
    create(template);
    assertThatThrownBy(() -> warnings("a.test:80,basic-auth=key"))
        .hasMessageContaining("is a template");
  }

  @Test
  void whatClientsWillRefuseGetsAWarning() throws Rejection {
    create(key(pem("a.example.com", 100)));

    assertThat(warnings(OWN)).singleElement().asString().contains("in secret key expired at 20");
    assertThat(warnings("*.localhost:80")).singleElement().asString().endsWith("*.app.localhost");
    assertThat(warnings("*.app.localhost:80")).isEmpty();
  }

  @Test
  void aNewVersionMustSuitTheRoutesAndRestartsNoTask() throws Rejection {
    create(key(pem("a.example.com", 0)));
    byHand(OWN);
    var service = service("own");
    var task = task("own");

    assertThatThrownBy(() -> rotate(USERS)).hasMessageContaining("neither a certificate");
    assertThatThrownBy(() -> rotate(pem("b.example.com", 0))).hasMessageContaining("not for a.");
    assertThatThrownBy(() -> rotate(pem("a.example.com", 100))).hasMessageContaining("expired");
    assertThatThrownBy(() -> rotate(pem("a.example.com", -1))).hasMessageContaining("not valid");
    rotate(pem("*.example.com", 0));
    world.passWorking(Duration.ofSeconds(10));

    assertThat(service("own")).isEqualTo(service);
    assertThat(task("own")).isEqualTo(task);
  }

  @Test
  void aSecretStaysWhileARouteUsesItAndARollbackNeedsIt() throws Rejection {
    create(key(USERS));
    byHand("a.test:80,basic-auth=key");
    assertThatThrownBy(() -> rotate("# nobody")).hasMessageEndingWith("has no users");
    assertThatThrownBy(this::remove)
        .hasMessage("secret 'key' is in use by the following service: own");

    var update = UpdateServiceRequest.newBuilder().setRef("own");
    admit(new Mutation.UpdateService(update.setSpec(Specs.named("own")).build(), world.now()));
    world.passWorking(Duration.ofMinutes(1));
    remove();

    var rollback = new Mutation.UpdateService(update.setRollback(true).build(), world.now());
    assertThatThrownBy(() -> admit(rollback)).hasMessageStartingWith("secret not found: key");
  }

  @Test
  void aStackRotatesItsCertificateAloneOrWithItsHosts() throws Rejection {
    secret(pem("a.example.com", 0));
    spec("web").addRoutes(RouteText.parse(OWN));
    deployed();
    var task = task("web").getId();

    secret(pem("a.example.com", 1));
    assertThat(lines(deployed())).contains("UPDATE key");
    assertThat(task("web").getId()).isEqualTo(task);

    var other = pem("b.example.com", 0);
    secret(other);
    assertThatThrownBy(this::dryRun).hasMessageContaining("not for a.example.com");
    spec("web").getRoutesBuilder(0).setHost("b.example.com");
    deployed();
    assertThat(requireNonNull(world.state().byName(Kinds.SECRET, "key")).getSpec().getData())
        .isEqualTo(ByteString.copyFromUtf8(other));
  }

  @Test
  void aStackDoesNotSpoilTheSecretOfAnotherRoute() throws Rejection {
    secret(USERS);
    entry("web");
    deployed();
    byHand("a.test:80,basic-auth=key");

    secret("hunter2");
    assertThatThrownBy(this::dryRun).hasMessageContaining("route a.test: secret key: line 1");
  }
}
