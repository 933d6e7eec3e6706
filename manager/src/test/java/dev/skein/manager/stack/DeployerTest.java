package dev.skein.manager.stack;

import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.google.protobuf.ByteString;
import com.google.protobuf.TextFormat;
import dev.skein.common.text.LetterCase;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.access.write.DeployerRights;
import dev.skein.manager.admission.Admission;
import dev.skein.manager.image.admission.ImageAdmission;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.query.ExecTarget;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.service.state.TemplateExpander;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.CreateObjectRequest;
import dev.skein.proto.v1.DependencyCondition;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.Image;
import dev.skein.proto.v1.Network;
import dev.skein.proto.v1.NetworkSpec;
import dev.skein.proto.v1.Object;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.ShareKind;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.proto.v1.UpdateServiceRequest;
import dev.skein.proto.v1.User;
import dev.skein.proto.v1.UserRole;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kind;
import dev.skein.state.Kinds;
import io.grpc.Status;
import java.security.SecureRandom;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// What alice, a deployer of the stack `shop`, may change.
class DeployerTest extends StackWorld {
  private static final Principal ADMIN =
      Principal.newBuilder().setUser("root").setRole(UserRole.USER_ROLE_ADMIN).build();
  private static final String BIND = "mounts { type: MOUNT_TYPE_BIND source: '/etc' target: '/e' }";

  private final Principal.Builder alice =
      Principal.newBuilder()
          .setUser("alice")
          .setRole(UserRole.USER_ROLE_DEPLOYER)
          .addStacks("shop");
  private boolean isAdmin;

  private Principal caller() {
    return isAdmin ? ADMIN : alice.build();
  }

  @Override
  StackAdmission admission() {
    return new StackAdmission(ids, caller(), world.now());
  }

  @Override
  void admit(Mutation mutation) throws Rejection {
    var admission = new Admission(List::of, new SecureRandom());
    admission.admit(world.state(), caller(), mutation).changes().forEach(world::change);
  }

  private void asAdmin(Executable work) throws Throwable {
    isAdmin = true;
    work.execute();
    isAdmin = false;
  }

  private void share(String text) {
    var parts = text.split(":", 2);
    alice
        .addSharesBuilder()
        .setKind(ShareKind.valueOf("SHARE_KIND_" + LetterCase.upper(parts[0])))
        .setName(parts[1]);
  }

  private static String denied(Executable request) {
    var refusal = assertThrows(Rejection.class, request);
    assertThat(refusal.code()).as(refusal.getMessage()).isEqualTo(Status.Code.PERMISSION_DENIED);
    return refusal.getMessage();
  }

  private static void notFound(Executable request) {
    assertThat(assertThrows(Rejection.class, request).code()).isEqualTo(Status.Code.NOT_FOUND);
  }

  /// A container of the stack that its name begins with.
  private static ServiceSpec.Builder of(String name, String text) throws TextFormat.ParseException {
    var spec = ServiceSpec.newBuilder().setName(name);
    spec.putLabels(Stacks.LABEL, name.substring(0, name.lastIndexOf('_')));
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().setImage("nginx");
    TextFormat.merge(text, spec);
    return spec;
  }

  private static String inContainer(String text) {
    return "task_template { container_spec { " + text + " } }";
  }

  private void update(String name, Consumer<ServiceSpec.Builder> edit) throws Rejection {
    var spec = service(name).getSpec().toBuilder();
    edit.accept(spec);
    update(UpdateServiceRequest.newBuilder().setRef(name).setSpec(spec));
  }

  private void update(UpdateServiceRequest.Builder request) throws Rejection {
    admit(new Mutation.UpdateService(request.build(), world.now()));
  }

  private static Consumer<ServiceSpec.Builder> image(String image) {
    return spec -> spec.getTaskTemplateBuilder().getContainerSpecBuilder().setImage(image);
  }

  private void create(Object object) throws Rejection {
    admit(
        new Mutation.CreateObject(
            CreateObjectRequest.newBuilder().setObject(object).build(), ids.next()));
  }

  private static Object network(String name, String stack, String text)
      throws TextFormat.ParseException {
    var spec = NetworkSpec.newBuilder().setName(name).putLabels(Stacks.LABEL, stack);
    TextFormat.merge(text, spec);
    return Kinds.NETWORK.wrap(Network.newBuilder().setSpec(spec).build());
  }

  private static Object secret(String name, String stack, String data) {
    var spec = ConfigSpec.newBuilder().setName(name).putLabels(Stacks.LABEL, stack);
    return Kinds.SECRET.wrap(
        Config.newBuilder().setSpec(spec.setData(ByteString.copyFromUtf8(data))).build());
  }

  private void rotate(String name, String stack) throws Rejection {
    var request =
        UpdateObjectRequest.newBuilder().setRef(name).setObject(secret(name, stack, ids.next()));
    admit(new Mutation.UpdateObject(request.build(), ids.next(), world.now()));
  }

  private void remove(Kind<?> kind, String ref) throws Rejection {
    admit(
        new Mutation.RemoveObject(
            RemoveObjectRequest.newBuilder().setKindValue(kind.number()).setRef(ref).build()));
  }

  private String mounting(String secret) {
    var id = Objects.requireNonNull(world.state().byName(Kinds.SECRET, secret)).getId();
    return inContainer(
        "secrets { secret_id: '%s' secret_name: '%s' file { name: 'k' } }".formatted(id, secret));
  }

  private String push(char digit, String tag) throws Rejection {
    var digest = "sha256:" + String.valueOf(digit).repeat(64);
    var image = Image.newBuilder().setId(digest).addTags(tag);
    image.addBlobsBuilder().setDigest(digest).setSize(1);
    admit(new ImageAdmission.Commit(image.build(), "a", world.now()));
    return digest;
  }

  private void inFile(String name, String text) throws TextFormat.ParseException {
    entry(name).setSpec(of(name, text));
  }

  // ---- Specs

  @Test
  void aDeployerMaySetAUmaskAndEveryTriggerOfAJob() throws Throwable {
    var job = of("shop_job", inContainer("umask: 23"));
    job.getModeBuilder().getReplicatedJobBuilder();
    job.getScheduleBuilder().setExpression("@daily").setSkipMissed(true).setScheduledOnly(true);
    createByHand(job);
    var stored = Objects.requireNonNull(world.state().serviceByName("shop_job"));
    assertThat(stored.getSpec().getSchedule()).isEqualTo(job.getSchedule());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          mounts { source: '/' target: '/h' }                          | MountSpec.type to bind
          mounts { type: MOUNT_TYPE_BIND source: '/' target: '/h' }    | MountSpec.type to bind
          mounts { type: MOUNT_TYPE_VOLUME target: '/h' volume_options { driver_config { options { key: 'o' value: 'bind' } } } } | VolumeOptions.driver_config.options
          capability_add: 'SYS_ADMIN'                                  | ContainerSpec.capability_add
          devices { path_on_host: '/dev/sda' }                         | ContainerSpec.devices
          privileged: true                                             | ContainerSpec.privileged
          host_pid: true                                               | ContainerSpec.host_pid
          oom_score_adj: -1                                            | ContainerSpec.oom_score_adj to -1
          sysctls { key: 'net.ipv4.ip_forward' value: '1' }            | ContainerSpec.sysctls to net.ipv4.ip_forward
          ulimits { name: 'rtprio' soft: 1 hard: 1 }                   | Ulimit.name to rtprio
          privileges { seccomp { mode: 'unconfined' } }                | SeccompOptions.mode to unconfined
          privileges { app_armor { mode: 'disabled' } }                | AppArmorOptions.mode to disabled
          } runtime: 'process' placement {                             | TaskSpec.runtime to process
          } runtime: 'vm' vm { arguments: '-S'                         | VmSpec.arguments
          } runtime: 'vm' vm { pci_devices: '0000:01:00.0'             | VmSpec.pci_devices
          } networks { target: 'host'                                  | the network to host
          } resources { reservations { generic_resources { } }         | Resources.generic_resources
          """)
  void whatReachesANodeIsRefusedOnEveryPath(String text, String words) throws Throwable {
    var expected = "service shop_web: only an admin may set " + words;
    var spec = of("shop_web", inContainer(text));
    assertThat(denied(() -> createByHand(spec))).contains(expected);
    inFile("shop_web", inContainer(text));
    assertThat(denied(this::dryRun)).contains(expected);
    createByHand(of("shop_web", ""));
    assertThat(
            denied(
                () -> update(UpdateServiceRequest.newBuilder().setRef("shop_web").setSpec(spec))))
        .contains(expected);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          task_template { networks { target: 'proxy' } }                                   | network:proxy
          task_template { container_spec { image: 'blog-web' } }                           | image:blog-web
          task_template { container_spec { image: 'tool:1' } }                             | image:tool
          task_template { container_spec { image: '127.1:5000/x' } }                       | image:127.1:5000/x
          task_template { container_spec { mounts { type: MOUNT_TYPE_IMAGE source: 'tool:1' target: '/t' } } } | image:tool
          task_template { container_spec { mounts { type: MOUNT_TYPE_VOLUME source: 'blog_data' target: '/t' } } } | volume:blog_data
          task_template { container_spec { mounts { type: MOUNT_TYPE_VOLUME source: 'shop_db_data' target: '/t' } } } | volume:shop_db_data
          task_template { container_spec { mounts { type: MOUNT_TYPE_VOLUME source: 'shop_{{.Task.ID}}' target: '/t' } } } | volume:shop_{{.Task.ID}}
          endpoint_spec { ports { target_port: 80 published_port: 22 } }                   | port:22
          endpoint_spec { ports { target_port: 80 published_port: 2377 } }                 | port:2377
          endpoint_spec { ports { target_port: 80 published_port: 8080 host_addr: '127.0.0.1' } } | port:8080
          endpoint_spec { ports { target_port: 80 published_port: 8080 publish_mode: PUBLISH_MODE_HOST } } | port:8080
          routes { host: 'blog.test' path: '/login' target_port: 80 }                      | host:blog.test
          labels { key: 'skein.route' value: 'blog.test/login:80' }                        | host:blog.test
          routes { host: 'auth.test' target_port: 80 }                                     | host:auth.test
          routes { host: 'x.blog.test' target_port: 80 }                                   | host:x.blog.test
          routes { host: '*.test.test' target_port: 80 }                                   | host:*.test.test
          """)
  void whatIsOfOthersNeedsTheShareThatTheRefusalNames(String text, String share) throws Throwable {
    asAdmin(() -> {
      create(network("proxy", "", ""));
      createByHand(
          of(
              "blog_web",
              "routes { host: 'blog.test' target_port: 80 } routes { host: '*.blog.test'"
                  + " target_port: 80 forward_auth { address: 'auth.test/check' } }"));
      createByHand(of("shop_db_main", ""));
      push('a', "tool:1");
    });
    var spec = of("shop_web", text);
    assertThat(denied(() -> createByHand(spec)))
        .contains("skein user update alice --share-add " + share + "\"");
    share(share);
    createByHand(spec);
    update("shop_web", each -> each.putLabels("a", "b"));
  }

  @Test
  void theManagersNamesNeedAShare() throws Throwable {
    var cluster = Objects.requireNonNull(world.state().cluster()).toBuilder();
    cluster.getSpecBuilder().getApiBuilder().addNames("api.test");
    world.change(ChangeSets.update(cluster.build()));
    assertThat(
            denied(
                () -> createByHand(of("shop_web", "routes { host: 'api.test' target_port: 80 }"))))
        .contains("a name of the managers");
  }

  @Test
  void aSecretIsJudgedByItsIdAndNotByTheNameBesideIt() throws Throwable {
    asAdmin(() -> create(secret("blog_key", "blog", "x")));
    create(secret("shop_key", "shop", "y"));
    denied(
        () -> createByHand(of("shop_web", mounting("blog_key").replace("blog_key", "shop_key"))));
    denied(() ->
        createByHand(
            of(
                "shop_web",
                "routes { host: 'a.test' target_port: 80 basic_auth_secret: 'blog_key' }")));
    notFound(() -> rotate("blog_key", "shop"));
    share("secret:blog_key");
    createByHand(of("shop_web", mounting("blog_key")));
    denied(() -> rotate("blog_key", "blog"));
    denied(() -> remove(Kinds.SECRET, "blog_key"));
  }

  @Test
  void aSecretVariableNeedsTheSameRightsAsAFile() throws Throwable {
    asAdmin(() -> create(secret("blog_key", "blog", "x")));
    create(secret("shop_key", "shop", "y"));
    var foreign = asVariable("blog_key");
    denied(() -> createByHand(of("shop_web", foreign)));
    denied(() -> createByHand(of("shop_web", foreign.replace("blog_key", "shop_key"))));
    createByHand(of("shop_web", asVariable("shop_key")));
    rotate("shop_key", "shop");
    asAdmin(() -> createByHand(of("blog_web", asVariable("shop_key"))));
    denied(() -> rotate("shop_key", "shop"));
  }

  private String asVariable(String secret) {
    return mounting(secret)
        .replace("secrets {", "secret_env {")
        .replace("file { name: 'k' }", "name: 'K'");
  }

  // ---- Ownership

  @Test
  void objectsStayInTheirStacksAndForeignOnesAreNotFound() throws Throwable {
    asAdmin(() -> createByHand(of("shop_db_main", "")));
    denied(() -> createByHand(of("blog_web", "")));
    denied(() -> createByHand(of("shop_web", "").clearLabels()));
    denied(() -> createByHand(of("blog_web", "").putLabels(Stacks.LABEL, "shop")));
    denied(() -> createByHand(of("shop_db_next", "").putLabels(Stacks.LABEL, "shop")));
    denied(() -> create(secret("key", "shop", "x")));
    denied(() -> create(network("shop_in", "shop", "ingress: true")));
    denied(() -> create(network("shop_all", "shop", "ipam { config { subnet: '10.0.0.0/8' } }")));
    denied(() -> remove(Kinds.NETWORK, "ingress"));
    denied(() -> remove(Kinds.USER, "alice"));
    var id = service("shop_db_main").getId();
    for (var ref : List.of("shop_db_main", id, id.substring(0, 6))) {
      notFound(() -> removeByHand(ref));
      notFound(() -> update(UpdateServiceRequest.newBuilder().setRef(ref).setRollback(true)));
      notFound(() -> ExecTarget.find(ReadScope.of(caller(), world.state()), ref));
    }
    notFound(() -> admission().remove(world.state(), "shop_db", false));
    inFile("shop_web", "");
    denied(() -> admission().deploy(world.state(), file.clone().setName("shop_db").build()));

    createByHand(of("shop_db", ""));
    create(secret("shop_key", "shop", "x"));
    create(network("shop_net", "shop", "ipam { config { subnet: '10.9.0.0/24' } }"));
    denied(() -> update("shop_db", spec -> spec.putLabels(Stacks.LABEL, "blog")));
    denied(() -> update("shop_db", ServiceSpec.Builder::clearLabels));
    denied(() -> rotate("shop_key", "blog"));
    rotate("shop_key", "shop");
    remove(Kinds.SECRET, "shop_key");
    remove(Kinds.NETWORK, "shop_net");
    removeByHand("shop_db");
  }

  @Test
  void aVolumeStaysWithItsStackWhenALongerStackAppears() throws Throwable {
    var mount =
        inContainer("mounts { type: MOUNT_TYPE_VOLUME source: 'shop_db_data' target: '/d' }");
    createByHand(of("shop_db", mount));
    asAdmin(() -> createByHand(of("shop_db_main", "")));
    update("shop_db", image("redis"));
    alice.clearStacks().addStacks("shop_db");
    denied(() -> createByHand(of("shop_db_thief", mount)));
    denied(() -> createByHand(of("shop_db_thief", mount.replace("data", "{{`data`}}"))));
    var slots = mount.replace("shop_db_data", "{{.Service.Name}}_slot{{.Task.Slot}}");
    asAdmin(() ->
        update(UpdateServiceRequest.newBuilder().setRef("shop_db").setSpec(of("shop_db", slots))));
    denied(() -> createByHand(of("shop_db_thief", mount.replace("data", "slot1"))));
    createByHand(of("shop_db_fair", mount.replace("data", "own{{.Task.Slot}}")));
  }

  @Test
  void namesInASharedNetworkMustNotBeThoseThatOthersAskFor() throws Throwable {
    asAdmin(() -> {
      create(network("proxy", "", ""));
      create(network("blog_net", "blog", ""));
      createByHand(
          of(
              "blog_web",
              "task_template { networks { target: 'proxy' } networks { target: 'blog_net' }"
                  + " }"));
      createByHand(
          of("blog_db", "task_template { networks { target: 'blog_net' aliases: 'db' } }"));
    });
    share("network:proxy");
    var joined = "task_template { networks { target: 'proxy' aliases: '%s' } }";
    for (var alias : List.of("DB", "blog_web", "blog_later", "api.example.com")) {
      assertThat(denied(() -> createByHand(of("shop_web", joined.formatted(alias)))))
          .contains("names of their own");
    }
    createByHand(of("shop_web", joined.formatted("web")));
    denied(() -> update("shop_web", spec -> spec.addAliases("db")));
    denied(() ->
        update(
            "shop_web",
            spec -> spec.getTaskTemplateBuilder().getContainerSpecBuilder().setHostname("db")));
  }

  // ---- What an admin has added

  @Test
  void aServiceWithPrivilegesCanOnlyBeScaledRestartedAndRemoved() throws Throwable {
    create(secret("shop_key", "shop", "x"));
    push('a', "shop-agent");
    asAdmin(() ->
        createByHand(
            of("shop_agent", inContainer("image: 'shop-agent' " + BIND) + mounting("shop_key"))));

    update("shop_agent", spec -> spec.getModeBuilder().getReplicatedBuilder().setReplicas(2));
    update("shop_agent", spec -> spec.getTaskTemplateBuilder().setForceUpdate(1));
    assertThat(denied(() -> update("shop_agent", image("redis"))))
        .contains("you may only scale, restart or remove it", "bind");
    denied(() -> update("shop_agent", spec -> spec.putLabels("path", "/")));
    denied(() -> rotate("shop_key", "shop"));
    denied(() -> push('b', "shop-agent"));
    denied(() ->
        new DeployerRights(caller(), world.state(), world.state())
            .requireUnprivileged(service("shop_agent"), ""));
    removeByHand("shop_agent");
    rotate("shop_key", "shop");
  }

  @Test
  void aSecretThatAnotherStackMountsIsForAdminsToChange() throws Throwable {
    create(secret("shop_key", "shop", "x"));
    asAdmin(() -> createByHand(of("blog_web", mounting("shop_key"))));
    assertThat(denied(() -> rotate("shop_key", "shop"))).doesNotContain("blog");
    inFile("shop_web", "");
    file.getContentBuilder()
        .addSecretsBuilder()
        .setName("shop_key")
        .setData(ByteString.copyFromUtf8("y"));
    assertThat(denied(this::dryRun)).doesNotContain("blog");
  }

  @Test
  void onlyAnAdminExemptsAServiceFromTheTaskFirewall() throws Throwable {
    inFile("shop_web", "task_firewall_allow: 'metadata'");
    assertThat(denied(this::dryRun)).contains("only an admin may set", "task_firewall_allow");
    asAdmin(this::deployed);
  }

  @Test
  void noRollbackBringsAnAdminsPrivilegesBack() throws Throwable {
    inFile("shop_web", inContainer(BIND));
    asAdmin(this::deployed);
    inFile("shop_web", "");
    denied(this::dryRun);
    asAdmin(this::deployed);
    denied(() -> rollBack(1));
    denied(() -> update(UpdateServiceRequest.newBuilder().setRef("shop_web").setRollback(true)));

    inFile("shop_web", inContainer("image: 'redis'"));
    deployed();
    rollBack(2);
    finish();
    assertThat(commit(admission().remove(world.state(), "shop", false)).getChangesCount())
        .isEqualTo(1);
  }

  @Test
  void aStepFailsIfItsServiceHasGotPrivilegesSinceTheRequest() throws Throwable {
    inFile("shop_web", "");
    deployed();
    inFile(
        "shop_web",
        "shipped_from { key: '/e' value: '/etc' }"
            + inContainer(
                "image: 'redis' mounts { type: MOUNT_TYPE_VOLUME source: 'shop_e' target: '/e' }"));
    inFile("shop_first", "");
    depend("shop_web", "shop_first", DependencyCondition.DEPENDENCY_CONDITION_STARTED);
    deploy();
    var privileged = of("shop_web", inContainer(BIND));
    asAdmin(() -> update(UpdateServiceRequest.newBuilder().setRef("shop_web").setSpec(privileged)));
    world.passWorking(ofSeconds(30));

    assertThat(status().getState()).isEqualTo(DeploymentState.DEPLOYMENT_STATE_FAILED);
    assertThat(status().getMessage()).contains("permission denied", "shop_web");
    assertThat(service("shop_web").getSpec().getTaskTemplate().getContainerSpec().getImage())
        .isEqualTo("nginx");
  }

  // ---- Images

  @Test
  void imagesBelongToTheStackThatTheyAreNamedAfter() throws Throwable {
    asAdmin(() ->
        createByHand(
            of(
                "shop-test_web",
                inContainer("image: 'shop-test-web@" + push('a', "shop-test-web") + "'"))));
    for (var tag : List.of("redis:7", "shop", "shop/web", "ghcr.io/shop-web", "shop-test-web")) {
      denied(() -> push('b', tag));
    }
    denied(() ->
        createByHand(
            of("shop_web", inContainer("image: 'shop-web@sha256:" + "a".repeat(64) + "'"))));

    var older = push('b', "shop-web");
    push('c', "shop-web");
    createByHand(of("shop_web", inContainer("image: 'shop-web@" + older + "'")));
  }

  @Test
  void aPatternGivesTheStacksThatBeginWithItAndNoOthers() throws Throwable {
    asAdmin(() -> createByHand(of("shop_web", "")));
    alice.clearStacks().addStacks("pr-*");
    var mount = "mounts { type: MOUNT_TYPE_VOLUME source: '%s' target: '/d' }";
    var image = "image: 'pr-1-web@" + push('a', "pr-1-web") + "' ";
    createByHand(of("pr-1_web", inContainer(image + mount.formatted("pr-1_data"))));
    for (var name : List.of("pr_web", "pro-1_web", "PR-2_web", "shop_db")) {
      denied(() -> createByHand(of(name, "")));
    }
    denied(() -> createByHand(of("pr-2_web", inContainer(mount.formatted("shop_data")))));
    denied(() -> push('b', "shop-web"));
    notFound(() -> admission().remove(world.state(), "shop", true));
    commit(admission().remove(world.state(), "pr-1", false));
    assertThat(Stacks.members(world.state(), Kinds.SERVICE, "pr-1")).isEmpty();
  }

  @Test
  void aStackKeepsItsImagesBesideAPatternThatExtendsItsName() throws Throwable {
    asAdmin(() -> createByHand(of("shop_web", "")));
    var previews = User.newBuilder();
    previews
        .getSpecBuilder()
        .setName("ci")
        .setRole(UserRole.USER_ROLE_DEPLOYER)
        .addStacks("shop-*");
    asAdmin(() -> create(Kinds.USER.wrap(previews.build())));
    push('a', "shop-web");
    alice.clearStacks().addStacks("shop-*");
    denied(() -> push('b', "shop-web"));

    createByHand(of("shop-web_any", ""));
    denied(() -> push('b', "shop-web-api"));
    alice.clearStacks().addStacks("shop");
    push('c', "shop-web-api");
  }

  @Test
  void storedLoginsServeOnlyTheImagesThatTheyWereGivenFor() throws Throwable {
    var login = RegistryAuth.newBuilder().setUsername("root").setPassword("secret").build();
    inFile("shop_web", inContainer("image: 'ghcr.io/acme/shop:1'"));
    file.putRegistryAuths("ghcr.io", login);
    asAdmin(this::deployed);
    file.clearRegistryAuths();

    update("shop_web", image("ghcr.io/acme/shop:2"));
    assertThat(denied(() -> update("shop_web", image("ghcr.io/acme/payroll"))))
        .contains("your own login");
    inFile("shop_more", inContainer("image: 'ghcr.io/acme/payroll'"));
    denied(this::dryRun);
    file.putRegistryAuths("ghcr.io", login.toBuilder().setUsername("alice").build());
    deployed();

    alice.clearStacks().addStacks("blog");
    assertThat(
            denied(() -> createByHand(of("blog_web", inContainer("image: 'ghcr.io/acme/shop:1'")))))
        .contains("login of others");
  }

  @Test
  void whatReplacesNoTaskOfAServiceWithPrivilegesIsNoScalingEither() throws Throwable {
    var port =
        "endpoint_spec { ports { target_port: 80 published_port: 8080 options { max_connections: 5"
            + " } } }";
    asAdmin(() -> createByHand(of("shop_agent", inContainer(BIND) + port)));

    denied(() ->
        update(
            "shop_agent", spec -> spec.getEndpointSpecBuilder().getPortsBuilder(0).clearOptions()));
    denied(() ->
        update(
            "shop_agent",
            spec -> spec.getTaskTemplateBuilder().getRestartPolicyBuilder().setMaxAttempts(1)));
    // Docker's client writes the default out.
    update(
        "shop_agent",
        spec ->
            spec.getTaskTemplateBuilder()
                .getRestartPolicyBuilder()
                .setCondition(RestartCondition.RESTART_CONDITION_ANY));
  }

  @Test
  void aPlaceholderThatTrimsSpacesCompletesNoNameOfAnotherStack() throws Throwable {
    asAdmin(() -> createByHand(of("shop_db_main", "")));
    var mount = "mounts { type: MOUNT_TYPE_VOLUME source: 'shop_ {{- `db_data`}}' target: '/d' }";
    var spec = of("shop_web", inContainer(mount));

    assertThat(TemplateExpander.sampleMounts(spec.build()).getFirst().getSource())
        .isEqualTo("shop_db_data");
    denied(() -> createByHand(spec));
  }

  /// The next rotation would give its users the present data.
  @Test
  void aFormerVersionOfASecretHasLeftTheStackWithIt() throws Throwable {
    create(secret("shop_key", "shop", "x"));
    var former = mounting("shop_key");
    asAdmin(() -> rotate("shop_key", "blog"));

    denied(() -> createByHand(of("shop_web", former)));
  }

  @Test
  void whatARollbackWouldRunWithMoreRightsIsForAdminsToChange() throws Throwable {
    create(secret("shop_key", "shop", "x"));
    var uses = of("shop_agent", mounting("shop_key"));
    image("shop-agent").accept(uses);
    var privileged = uses.clone();
    TextFormat.merge(inContainer(BIND), privileged);
    asAdmin(() -> createByHand(privileged));
    asAdmin(() -> update(UpdateServiceRequest.newBuilder().setRef("shop_agent").setSpec(uses)));
    assertThat(denied(() -> push('a', "shop-agent"))).contains("a rollback", "--force");
    assertThat(denied(() -> rotate("shop_key", "shop"))).contains("a rollback");

    update("shop_agent", spec -> spec.getTaskTemplateBuilder().setForceUpdate(1));
    push('a', "shop-agent");
    rotate("shop_key", "shop");

    asAdmin(() -> createByHand(of("blog_web", inContainer("image: 'shop-other'"))));
    asAdmin(() -> update("blog_web", image("redis")));
    assertThat(denied(() -> push('b', "shop-other"))).contains("rollback").doesNotContain("blog");
  }

  @Test
  void onlyAnAdminMakesALanNetworkAndOnlyAShareOpensItEvenInTheOwnStack() throws Throwable {
    var lan =
        network(
            "shop_lan",
            "shop",
            "driver: 'macvlan' options { key: 'parent' value: 'eth0' }"
                + " ipam { config { subnet: '192.168.1.0/24' ip_range: '192.168.1.0/28' } }");
    assertThat(denied(() -> create(lan))).contains("macvlan");
    entry("shop_web").setSpec(of("shop_web", ""));
    file.getContentBuilder().addNetworks(lan.getNetwork().getSpec());
    assertThat(denied(this::dryRun)).contains("macvlan");
    asAdmin(() -> create(lan));

    var joined =
        "task_template { networks { target: 'shop_lan' mac_address: '02:00:00:00:00:01' } }";
    assertThat(denied(() -> createByHand(of("shop_web", joined))))
        .contains("is on the nodes' LAN", "--share-add network:shop_lan");
    share("network:shop_lan");
    createByHand(of("shop_web", joined));
    update("shop_web", image("nginx:2"));
    assertThat(service("shop_web").getSpec().getTaskTemplate().getNetworks(0).hasLan()).isTrue();
  }

  @Test
  void aRemovedNetworkInThePreviousSpecIsNoPrivilege() throws Throwable {
    create(network("shop_net", "shop", ""));
    var spec = of("shop_web", "task_template { networks { target: 'shop_net' } }");
    image("shop-web").accept(spec);
    createByHand(spec);
    update("shop_web", each -> each.getTaskTemplateBuilder().clearNetworks());
    var network = Objects.requireNonNull(world.state().byName(Kinds.NETWORK, "shop_net"));
    world.change(ChangeSets.remove(Kinds.NETWORK, network.getId(), network.getVersion()));

    assertThat(push('a', "shop-web")).startsWith("sha256:");
  }
}
