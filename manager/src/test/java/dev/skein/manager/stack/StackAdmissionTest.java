package dev.skein.manager.stack;

import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_COMPLETED;
import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_HEALTHY;
import static dev.skein.proto.v1.DependencyCondition.DEPENDENCY_CONDITION_STARTED;
import static java.time.Duration.ofSeconds;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.skein.manager.access.read.ReadScope;
import dev.skein.manager.admission.Specs;
import dev.skein.manager.image.state.ServiceImages;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.service.Defaults;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.FieldChange;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.RegistryAuth;
import dev.skein.proto.v1.StackSummary;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import org.junit.jupiter.api.Test;

class StackAdmissionTest extends StackWorld {
  private static final String DIGEST = "@sha256:" + "a".repeat(64);

  @Test
  void allErrorsComeAtOnce() throws Exception {
    var foreign = Specs.named("taken").toBuilder().putLabels(Stacks.LABEL, "blog");
    createByHand(foreign);
    createByHand(Specs.named("loose").toBuilder());
    entry("taken");
    entry("loose");
    useSecret("secretive");
    spec("networked").getTaskTemplateBuilder().addNetworksBuilder().setTarget("outside");
    publish("one", 80);
    publish("two", 80);
    depend("hen", "egg", DEPENDENCY_CONDITION_STARTED);
    depend("egg", "hen", DEPENDENCY_CONDITION_STARTED);
    depend("waiter", "one", DEPENDENCY_CONDITION_COMPLETED);
    entry("lonely").addDependsOnBuilder().setService("nobody");
    spec("bad name");
    spec("odd").getTaskTemplateBuilder().setRuntime("plugin");
    file.getContentBuilder().addConfigsBuilder().setName("empty");

    assertThatThrownBy(this::dryRun)
        .hasMessageContainingAll(
            "service taken: a service of this name exists and belongs to the stack blog",
            "service loose: a service of this name exists and belongs to no stack",
            "service secretive: the external secret key does not exist",
            "service networked: network outside does not exist",
            "service two: port '80' is already in use by service 'one'",
            "circle: egg -> hen -> egg",
            "service waiter: it waits for one to complete",
            "service lonely: it depends on nobody",
            "service bad name: ",
            "service odd: unknown runtime 'plugin'",
            "config empty: config data must be larger than 0");
  }

  @Test
  void anUnchangedOrRepeatedRequestWritesNothing() throws Exception {
    secret("old");
    useSecret("web");
    file.getContentBuilder().addNetworksBuilder().setName("net");
    spec("web").getTaskTemplateBuilder().addNetworksBuilder().setTarget("net");
    assertThat(lines(deploy())).containsExactly("CREATE net", "CREATE key", "CREATE web");
    assertThat(dryRun().changes()).isEmpty();
    finish();

    spec("web").putShippedFrom("/site", "/home/ada/site");
    assertThat(dryRun().changes()).isEmpty();
    assertThat(dryRun().answer())
        .isEqualTo(DeployStackResponse.newBuilder().setRevision(1).build());
  }

  @Test
  void aDryRunNamesFieldsAndTasksAndNoSecret() throws Exception {
    secret("old password");
    useSecret("web");
    container("web").addEnv("PORT=80").addEnv("KEPT=1");
    spec("web").getModeBuilder().getReplicatedBuilder().setReplicas(2);
    deployed();
    secret("new password");
    container("web").setEnv(0, "PORT=81");

    var answer = dryRun().answer();
    assertThat(answer.toString()).doesNotContain("password");
    assertThat(answer.getChanges(1).getFieldsList())
        .extracting(FieldChange::getPath)
        .containsExactly(
            "TaskTemplate.ContainerSpec.Env[PORT]",
            "TaskTemplate.ContainerSpec.Secrets[key].SecretID");
    assertThat(answer.getChanges(1).getReplacedTasksList()).containsExactly("web.1", "web.2");
    assertThat(deploy()).isEqualTo(answer);
  }

  @Test
  void aBindThatStaysIsAWarningAndNoChange() throws Exception {
    spec("web").getTaskTemplateBuilder().clearRuntime().getContainerSpecBuilder().setImage("web:1");
    var mount = container("web").addMountsBuilder().setSource("/app/data").setTarget("/data");
    createByHand(spec("web").clone().putLabels(Stacks.LABEL, "shop"));
    world.passWorking(ofSeconds(10));

    mount.setType(MountType.MOUNT_TYPE_VOLUME).setSource("data");
    spec("web").putShippedFrom("/data", "/app/data");
    var answer = deployed();
    assertThat(lines(answer)).isEmpty();
    assertThat(answer.getWarningsList()).singleElement().asString().contains("/data stays a bind");
    assertThat(dryRun().changes()).isEmpty();
  }

  @Test
  void whatAnotherClientDeployedKeepsItsTasksAndBecomesARevision() throws Exception {
    spec("web").getTaskTemplateBuilder().clearRuntime().getContainerSpecBuilder().setImage("web:1");
    var docker = spec("web").clone().putLabels(Stacks.LABEL, "shop");
    var template = docker.getTaskTemplateBuilder().setForceUpdate(3);
    template.getContainerSpecBuilder().setImage("docker.io/library/web:1" + DIGEST);
    template.getPlacementBuilder().addPlatformsBuilder().setOs("linux").setArchitecture("amd64");
    createByHand(docker);
    world.passWorking(ofSeconds(10));
    var task = task("web").getId();
    assertThat(StackViews.list(ReadScope.all(world.state())).getStacksList())
        .containsExactly(
            StackSummary.newBuilder().setName("shop").setServices(1).setDefaultsLevel(7).build());

    entry("added");
    assertThat(lines(deployed())).containsExactly("CREATE added");
    assertThat(ServiceImages.ofStacks(world.state()))
        .allMatch(image -> image.toString().endsWith(DIGEST))
        .hasSize(2);
    assertThat(lines(rollBack(0))).containsExactly("REMOVE added");
    finish();
    assertThat(task("web").getId()).isEqualTo(task);
  }

  @Test
  void anImageThatIsNeverPulledLosesTheDigestOfTheRegistry() throws Exception {
    spec("web").getTaskTemplateBuilder().clearRuntime();
    container("web").setImage("web:1" + DIGEST);
    deployed();
    container("web").setImage("web:1").putLabels("skein.pull-policy", "never");

    assertThat(dryRun().answer().getChanges(0).getFieldsList())
        .extracting(FieldChange::getAfter)
        .contains("web:1");
  }

  @Test
  void anAutoscaledServiceKeepsItsCount() throws Exception {
    spec("web").getAutoscaleBuilder().setMax(9).setTargetCpu(50);
    deployed();
    world.scale(service("web").getId(), 5).passWorking(ofSeconds(5));
    assertThat(dryRun().changes()).isEmpty();
    container("web").addEnv("A=1");
    deployed();
    assertThat(Defaults.replicas(service("web").getSpec())).isEqualTo(5);
  }

  @Test
  void singleServicesLeaveTheOthersAlone() throws Exception {
    secret("old");
    useSecret("web");
    useSecret("db");
    depend("web", "db", DEPENDENCY_CONDITION_HEALTHY);
    file.addOnly("web");
    assertThatThrownBy(this::dryRun).hasMessageContaining("it depends on db");
    file.clearOnly();
    deployed();
    secret("new");
    container("db").addEnv("A=1");
    file.addOnly("web").setPrune(true);
    assertThat(lines(deployed())).containsExactly("UPDATE key", "UPDATE web");
    assertThat(secretOf("db")).isEqualTo("old");
  }

  @Test
  void aNetworkCannotChange() throws Exception {
    entry("web");
    var network = file.getContentBuilder().addNetworksBuilder().setName("net");
    deployed();
    network.putLabels("a", "b");
    assertThat(dryRun().answer().getWarningsList())
        .singleElement()
        .asString()
        .contains("Labels[a]");
    network.setInternal(true);
    assertThatThrownBy(this::dryRun)
        .hasMessageContaining("network net: a network can't be changed (Internal");
  }

  @Test
  void dataThatNeedsSeveralCommitsSurvivesThePlannersBetweenThem() throws Exception {
    entry("web");
    for (var i = 0; i < 3; i++) {
      file.getContentBuilder()
          .addConfigsBuilder()
          .setName("big" + i)
          .setData(ByteString.copyFrom(new byte[900 << 10]));
    }
    var admission = admission();
    var commits = 0;
    for (; world.state().byName(Kinds.STACK, "shop") == null; commits++) {
      var set = admission.deploy(world.state(), file.build()).nextSet();
      ChangeSets.requireWithinLimits(ChangeSets.of(world.now(), set));
      set.forEach(world::change);
      world.changeLeader().settle();
    }
    assertThat(commits).isEqualTo(3);
    finish();
    assertThat(Stacks.members(world.state(), Kinds.CONFIG, "shop")).hasSize(3);
  }

  @Test
  void aNewLoginReachesTheServiceUnseenAndReplacesNoTask() throws Exception {
    spec("web")
        .getTaskTemplateBuilder()
        .clearRuntime()
        .getContainerSpecBuilder()
        .setImage("reg.example/web");
    deployed();
    var login = RegistryAuth.newBuilder().setUsername("ada").setPassword("hunter2").build();
    file.putRegistryAuths("reg.example", login);
    var answer = deployed();
    assertThat(answer.toString()).contains("RegistryAuth").doesNotContain("hunter2", "replaced");
    assertThat(service("web").getRegistryAuthsMap()).containsValue(login);
  }

  @Test
  void aRemovalLeavesOnlyWhatOthersUseAndAllowsTheNextDeploymentAtOnce() throws Exception {
    secret("old");
    useSecret("web");
    file.getContentBuilder().addNetworksBuilder().setName("net");
    spec("web").getTaskTemplateBuilder().addNetworksBuilder().setTarget("net");
    deployed();
    assertThat(lines(commit(admission().remove(world.state(), "shop", false))))
        .containsExactly("REMOVE web", "REMOVE net", "REMOVE key");
    assertThat(deployed().getRevision()).isEqualTo(1);

    var other = service("web").getSpec().toBuilder().setName("other").clearLabels();
    other.getTaskTemplateBuilder().getContainerSpecBuilder().clearSecrets();
    createByHand(other);
    assertThat(commit(admission().remove(world.state(), "shop", false)).getWarningsList())
        .containsExactly("network net is in use by service other, so it stays");
    world.passWorking(ofSeconds(1));
    assertThat(world.state().objects(Kinds.SECRET).values()).isEmpty();
    assertThatThrownBy(() -> admission().remove(world.state(), "", false))
        .hasMessage("no stack was named");
    assertThatThrownBy(() -> rollBack(0)).hasMessage("stack shop not found");
  }

  @Test
  void namesThatDifferOnlyInCaseAreOneName() throws Exception {
    entry("web");
    secret("old");
    deployed();
    file.getContentBuilder().getSecretsBuilder(0).setName("KEY");
    deployed();
    assertThat(Stacks.members(world.state(), Kinds.SECRET, "shop")).containsOnlyKeys("KEY");

    spec("web").setName("WEB");
    file.setPrune(true);
    assertThatThrownBy(this::dryRun).hasMessageContaining("differs from web only in case");
  }

  @Test
  void aBindOfAnotherClientStaysWithAWarningAndIsNoChange() throws Exception {
    spec("web").getTaskTemplateBuilder().clearRuntime().getContainerSpecBuilder().setImage("web:1");
    var mount = container("web").addMountsBuilder().setSource("/home/ada/site").setTarget("/site");
    deployed();
    mount.setType(MountType.MOUNT_TYPE_IMAGE).setSource("site" + DIGEST);
    spec("web").putShippedFrom("/site", "/home/ada/site");
    assertThat(dryRun().changes()).isEmpty();
    assertThat(dryRun().answer().getWarningsList())
        .singleElement()
        .asString()
        .contains("/site stays a bind");
  }
}
