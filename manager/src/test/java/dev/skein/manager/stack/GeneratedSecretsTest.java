package dev.skein.manager.stack;

import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.TextFormat;
import dev.skein.common.time.Times;
import dev.skein.manager.access.owner.RenamedSecrets;
import dev.skein.manager.access.plan.OwnerSweeper;
import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.rpc.Rejection;
import dev.skein.manager.stack.state.GeneratedSecrets;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.manager.volume.session.VolumeQueries;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.volume.AnonymousVolumes;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.LossType;
import dev.skein.proto.v1.MountType;
import dev.skein.proto.v1.NodeVolumeNames;
import dev.skein.proto.v1.Principal;
import dev.skein.proto.v1.RemoveObjectRequest;
import dev.skein.proto.v1.RollbackStackRequest;
import dev.skein.proto.v1.UpdateObjectRequest;
import dev.skein.proto.v1.VolumeAnswer;
import dev.skein.proto.v1.VolumeInventory;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// The service `shop_db` has a volume and a generated password.
class GeneratedSecretsTest extends OwnersWorld {
  private static final String DB = "shop_db";
  private static final String PASSWORD = "shop_password";
  private static final String DATA = "shop_data";

  /// A node without an entry is down.
  private final Map<String, VolumeInventory.Builder> disks =
      new HashMap<>(Map.of("a", VolumeInventory.newBuilder(), "b", VolumeInventory.newBuilder()));

  private final VolumeQueries questions = new VolumeQueries(this::answer, ids);

  @BeforeEach
  void writeTheFile() {
    spec(DB).clearTaskTemplate();
    container(DB).setImage("postgres:18");
    declare().setGenerate(true);
    container(DB).addSecretsBuilder().setSecretName(PASSWORD).getFileBuilder().setName("password");
    container(DB)
        .addMountsBuilder()
        .setType(MountType.MOUNT_TYPE_VOLUME)
        .setSource(DATA)
        .setTarget("/data")
        .getVolumeOptionsBuilder()
        .putLabels(Stacks.LABEL, "shop");
  }

  @Test
  void valuesAreDistinctAndNeedNoQuoting() {
    var random = new Random(1);
    var values = new HashSet<String>();
    for (var i = 0; i < 1_000; i++) {
      values.add(GeneratedSecrets.newValue(random).toStringUtf8());
    }
    assertThat(values).hasSize(1_000).allMatch(it -> it.matches("[A-Za-z][A-Za-z0-9]{31}"));
  }

  @Test
  void onlyTheSecretHoldsTheValueAndLaterDeploymentsKeepIt() throws Rejection {
    var first = deployed();
    var value = secretOf(DB);
    assertThat(value).matches("[A-Za-z0-9]{32}");
    assertThat(dryRun().changes()).isEmpty();

    container(DB).addEnv("VERSION=2");
    var second = deployed();

    assertThat(lines(second)).containsExactly("UPDATE " + DB);
    assertThat(secretOf(DB)).isEqualTo(value);
    var state = world.state();
    assertThat(
            List.of(
                first,
                second,
                state.objects(Kinds.STACK).values().stream().toList(),
                state.objects(Kinds.STACK_DEFINITION).values().stream().toList()))
        .allMatch(it -> !it.toString().contains(value));
  }

  @Test
  void aRequestThatIsDecidedAgainAndAConcurrentOneUseTheStoredValue() throws Rejection {
    var admission = admission();
    var changes = admission.deploy(world.state(), file.build()).changes();
    changes.subList(0, changes.size() - 1).forEach(world::change);

    var rest = admission.deploy(world.state(), file.build());
    assertThat(rest.changes()).hasSize(1);
    var set = ChangeSets.of(world.now(), rest.changes());
    var begun = world.state().apply(world.state().index() + 1, List.of(set)).state();
    assertThat(begun.byName(Kinds.SECRET, PASSWORD)).as("not yet current").isNull();

    container(DB).addEnv("VERSION=2");
    assertThat(admission().deploy(begun, file.build()).changes())
        .isNotEmpty()
        .noneMatch(change -> change.getCreate().hasSecret());
  }

  @ParameterizedTest
  @ValueSource(strings = {"rm", "prune", "expiry", "failure"})
  void theNextDeploymentFindsTheValueAfter(String event) throws Exception {
    if (event.equals("expiry")) {
      file.setExpiresAfter(Times.proto(ofMinutes(5)));
    }
    deploy();
    world.passWorking(ofSeconds(1));
    var value = secretOf(DB);
    list(DATA);
    var original = file.build();
    switch (event) {
      case "failure" -> {
        for (var i = 0; i < 10; i++) {
          crash(DB);
        }
        assertThat(status().getState()).isEqualTo(DeploymentState.DEPLOYMENT_STATE_FAILED);
        removeStack("shop");
      }
      case "prune" -> {
        file.clearContent().setPrune(true);
        entry("shop_web");
        assertThat(deployed().getWarningsList()).anyMatch(it -> it.contains(PASSWORD + " stays"));
      }
      case "expiry" -> world.passWorking(ofMinutes(7));
      default -> removeStack("shop");
    }
    assertThat(world.state().serviceByName(DB)).isNull();
    assertThat(survivesSweep()).isTrue();

    file.clear().mergeFrom(original);
    assertThat(losses(deployed().getLossesList())).isEmpty();
    assertThat(secretOf(DB)).isEqualTo(value);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void itGoesWithTheLastCopyOfTheData(boolean anonymous) throws Exception {
    var volume = anonymous ? AnonymousVolumes.name(DB + ".1", "/data") : DATA;
    if (anonymous) {
      container(DB).clearMounts();
    }
    deployed();
    assertThat(survivesSweep()).as("deployed").isTrue();
    list(volume);
    removeStack("shop");
    assertThat(survivesSweep()).as("volume").isTrue();

    list();
    var disk = requireNonNull(disks.get("a"));
    disk.addRetiredBuilder().setName(volume);
    assertThat(survivesSweep()).as("retained copy").isTrue();
    disk.clear().addCheckpointsBuilder().addVolumes(volume);
    assertThat(survivesSweep()).as("checkpoint").isTrue();
    disks.remove("a");
    assertThat(survivesSweep()).as("node down").isTrue();

    disks.put("a", VolumeInventory.newBuilder());
    list("other_data");
    assertThat(survivesSweep()).isFalse();
  }

  @ParameterizedTest
  @ValueSource(strings = {"backup", "bind", "external", "name"})
  void itStaysForDataWhoseEndSkeinCannotSee(String kind) throws Exception {
    var mount = container(DB).getMountsBuilder(0);
    switch (kind) {
      case "bind" ->
          mount.clearVolumeOptions().setType(MountType.MOUNT_TYPE_BIND).setSource("/srv/db");
      case "external" -> mount.clearVolumeOptions();
      case "name" -> mount.setSource("database");
      default -> {}
    }
    deployed();
    if (kind.equals("backup")) {
      var job =
          VolumeJob.newBuilder()
              .setId("job")
              .setType(VolumeJobType.VOLUME_JOB_TYPE_BACKUP)
              .setPhase(VolumeJobPhase.VOLUME_JOB_PHASE_DONE)
              .setPhaseSince(Times.timestamp(world.now()))
              .addVolumes(DATA);
      world.change(ChangeSets.create(Kinds.VOLUME_JOB, job.build()));
      world.work();
      world.change(ChangeSets.remove(Kinds.VOLUME_JOB, "job"));
    }
    rotate("rotated");
    removeStack("shop");

    assertThat(survivesSweep()).isTrue();
    assertThat(losses(removal())).singleElement().asString().contains("backups or external data");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void aRenamedStackKeepsTheValue(boolean wasDeployedTooEarly) throws Exception {
    deployed();
    var value = secretOf(DB);
    list(DATA);
    removeStack("shop");
    renameProject();
    if (wasDeployedTooEarly) {
      deployNews(ADMIN);
      removeStack("news");
    }

    renameVolume(DATA, "news_data");
    assertThat(survivesSweep()).isTrue();
    var answer = deployNews(ADMIN);

    assertThat(answer.getLossesList()).isEmpty();
    assertThat(answer.getWarningsList()).anyMatch(it -> it.contains("gets the value of"));
    assertThat(secretOf("news_db")).isEqualTo(value);

    rotate("news_password", "rotated");
    removeStack("news");
    deployNews(ADMIN);
    assertThat(secretOf("news_db")).isEqualTo("rotated");

    removeStack("news");
    list();
    assertThat(survivesSweep()).isFalse();
  }

  @Test
  void aRenameGivesTheValueNeitherToAnotherTeamNorToOtherData() throws Exception {
    deployed();
    var value = secretOf(DB);
    list(DATA);
    removeStack("shop");
    renameProject();
    deployNews(ADMIN);
    removeStack("news");
    renameVolume(DATA, "news_data");

    list("news_data", "news_older");
    assertThat(deployNews(ADMIN).getWarningsList()).anyMatch(it -> it.contains("may need"));
    assertThat(secretOf("news_db")).isNotEqualTo(value);

    removeStack("news");
    list("news_data");
    deployNews(deployer("news"));
    assertThat(secretOf("news_db")).isNotEqualTo(value);
  }

  private void renameProject() throws IOException {
    var text = TextFormat.printer().printToString(file).replace("shop", "news");
    TextFormat.merge(text, file.clear());
  }

  private DeployStackResponse deployNews(Principal user) throws Rejection {
    var answer =
        commit(new StackAdmission(ids, user, world.now()).deploy(world.state(), file.build()));
    world.passWorking(ofMinutes(1));
    return answer;
  }

  private void renameVolume(String from, String to) {
    RenamedSecrets.follow(world.state(), from, to, world.now()).forEach(world::change);
    list(to);
    world.passWorking(ofSeconds(1));
  }

  @Test
  void removingItNeedsConsentOnlyWhileThereIsData() throws Exception {
    deployed();
    list(DATA);
    removeStack("shop");
    assertThat(losses(removal()))
        .containsExactly(
            "generated secret shop_password is removed for good, although the data of volume"
                + " shop_data may need it");
    assertThatThrownBy(() -> admission().remove(world.state(), "shop", false))
        .hasMessageContaining("stack shop not found");

    list();
    world.work();
    new OwnerSweeper(world.store(), questions, world::now).sweep();
    assertThat(removal()).isEmpty();
  }

  @Test
  void aFirstValueForExistingDataNeedsConsent() throws Rejection {
    assertThat(losses(dryRun().answer().getLossesList())).isEmpty();
    list(DATA);
    assertThat(losses(dryRun().answer().getLossesList()))
        .singleElement()
        .asString()
        .contains("service shop_db already has data");
  }

  @Test
  void deploymentsAndRollbacksKeepARotatedValueUnlessTheUserAsks() throws Rejection {
    deployed();
    var first = secretOf(DB);
    rotate("rotated");
    container(DB).addEnv("VERSION=2");
    deployed();
    assertThat(secretOf(DB)).isEqualTo("rotated");

    assertThat(rollBack(1).getWarningsList())
        .anyMatch(it -> it.contains("keeps its current value"));
    finish();
    assertThat(secretOf(DB)).isEqualTo("rotated");
    assertThat(stored().getSpec().getGenerate()).isTrue();

    var request = RollbackStackRequest.newBuilder().setName("shop").setRevision(1).build();
    commit(admission().rollback(world.state(), request, Set.of(LossType.LOSS_TYPE_ROTATION)));
    finish();
    assertThat(secretOf(DB)).isEqualTo(first);
  }

  @Test
  void aRollbackOfTheDataGetsTheValueOfItsCheckpoint() throws Rejection {
    deployed();
    var atCheckpoint = rotate("second");
    container(DB).addEnv("VERSION=2");
    deployed();
    rotate("third");
    var stack = requireNonNull(world.state().byName(Kinds.STACK, "shop")).toBuilder();
    stack.getRevisionsBuilder(1).getCheckpointBuilder();

    var rollback =
        GeneratedSecretRules.withCheckpointValues(
            world.state(), stack.build(), stack.getRevisions(0), Set.of(), ids::next);

    assertThat(Stacks.versions(rollback.definition())).containsOnly(atCheckpoint);
  }

  @Test
  void aFileBecomesGeneratedWithoutARestartAndCanTakeOverAgain() throws Rejection {
    declare().setData(ByteString.copyFromUtf8("from the file"));
    deployed();
    list(DATA);
    var task = task(DB).getId();

    declare().setGenerate(true);
    var adopted = deployed();
    assertThat(lines(adopted)).containsExactly("UPDATE " + PASSWORD);
    assertThat(adopted.getLossesList()).isEmpty();
    assertThat(secretOf(DB)).isEqualTo("from the file");
    assertThat(task(DB).getId()).isEqualTo(task);
    assertThat(stored().getSpec().getGenerate()).isTrue();

    declare().setData(ByteString.copyFromUtf8("another"));
    deployed();
    assertThat(secretOf(DB)).isEqualTo("another");
    removeStack("shop");
    assertThat(world.state().byName(Kinds.SECRET, PASSWORD)).isNull();
  }

  @Test
  void onlyTheDeployersOfItsStackReachIt() throws Rejection {
    var name = "shop_x_password";
    declare().setName(name).setGenerate(true);
    container(DB).getSecretsBuilder(0).setSecretName(name);
    commit(new StackAdmission(ids, SHOP, world.now()).deploy(world.state(), file.build()));
    finish();
    var value = secretOf(DB);
    removeStack("shop");

    var other = deployer("shop_x");
    var theirs = DeployStackRequest.newBuilder().setName("shop_x");
    var service = using("shop_x", "nginx");
    service
        .getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .addSecrets(container(DB).getSecrets(0));
    theirs.getContentBuilder().addServicesBuilder().setSpec(service);
    denied(() -> new StackAdmission(ids, other, world.now()).deploy(world.state(), theirs.build()));
    theirs.getContentBuilder().addSecrets(file.getContent().getSecrets(0));
    denied(() -> new StackAdmission(ids, other, world.now()).deploy(world.state(), theirs.build()));
    assertThatThrownBy(() -> ask(other, remove(name))).hasMessageContaining("not found");

    commit(new StackAdmission(ids, SHOP, world.now()).deploy(world.state(), file.build()));
    finish();
    assertThat(secretOf(DB)).isEqualTo(value);
  }

  @Test
  void aCopyNeedsOnlyTheGeneratedSecretsOfServicesWithData() throws Rejection {
    var content = file.getContentBuilder();
    content.addSecretsBuilder().setName("shop_session").setGenerate(true);
    content.addSecretsBuilder().setName("shop_api").setData(ByteString.copyFromUtf8("key"));
    container("shop_web").addSecretEnvBuilder().setName("SESSION").setSecretName("shop_session");
    container(DB).addSecretEnvBuilder().setName("API").setSecretName("shop_api");
    deployed();

    assertThat(GeneratedSecrets.neededByCopy(world.state(), "shop", List.of(service(DB).getSpec())))
        .containsOnlyKeys(PASSWORD);
  }

  @Test
  void configsAndClustersWithOlderManagersAreRefused() {
    file.getContentBuilder().addConfigsBuilder().setName("shop_conf").setGenerate(true);
    assertThatThrownBy(this::dryRun).hasMessageContaining("config shop_conf can't be generated");

    file.getContentBuilder().clearConfigs();
    var cluster = world.state().clusterOrEmpty().toBuilder();
    var set =
        ChangeSets.of(
            world.now(),
            List.of(ChangeSets.update(cluster.setFeatureLevel(FeatureLevels.OLDEST_PEER).build())));
    var older = world.state().apply(world.state().index() + 1, List.of(set)).state();
    assertThatThrownBy(() -> admission().deploy(older, file.build()))
        .hasMessageContaining("not all managers know");
  }

  private ConfigSpec.Builder declare() {
    return file.getContentBuilder().clearSecrets().addSecretsBuilder().setName(PASSWORD);
  }

  private Config stored() {
    return requireNonNull(world.state().byName(Kinds.SECRET, PASSWORD));
  }

  /// Updates the secret as Docker's client does, and returns the id of the new version.
  private String rotate(String value) throws Rejection {
    return rotate(PASSWORD, value);
  }

  private String rotate(String name, String value) throws Rejection {
    var secret = requireNonNull(world.state().byName(Kinds.SECRET, name)).toBuilder();
    secret.getSpecBuilder().clearGenerate().setData(ByteString.copyFromUtf8(value));
    var update = UpdateObjectRequest.newBuilder().setRef(name);
    update.getObjectBuilder().setSecret(secret);
    var id = ask(ADMIN, new Mutation.UpdateObject(update.build(), ids.next(), world.now())).id();
    world.passWorking(ofMinutes(1));
    return id;
  }

  private static Mutation remove(String secret) {
    return new Mutation.RemoveObject(
        RemoveObjectRequest.newBuilder()
            .setKindValue(Kinds.SECRET.number())
            .setRef(secret)
            .build());
  }

  private List<Loss> removal() throws Rejection {
    return TrialState.ADMISSION.admit(world.state(), SHOP, remove(PASSWORD)).losses();
  }

  private static List<String> losses(List<Loss> all) {
    return all.stream()
        .filter(it -> it.getType() == LossType.LOSS_TYPE_SECRET && it.getNeedsConsent())
        .map(Loss::getText)
        .toList();
  }

  private void list(String... volumes) {
    var names = NodeVolumeNames.newBuilder().addAllWithData(List.of(volumes));
    world.node("a", it -> it.setDescription(it.getDescription().toBuilder().setVolumes(names)));
  }

  private boolean survivesSweep() throws Exception {
    world.work();
    new OwnerSweeper(world.store(), questions, world::now).sweep();
    new GeneratedSecretSweeper(world.store(), questions, world::now).sweep();
    return world.state().byName(Kinds.SECRET, PASSWORD) != null;
  }

  private CompletableFuture<Boolean> answer(String node, DispatcherMessage message) {
    var disk = disks.get(node);
    var answer = VolumeAnswer.newBuilder().setId(message.getVolumeQuestion().getId());
    return CompletableFuture.completedFuture(
        disk != null && questions.deliver(node, answer.setInventory(disk).build()));
  }
}
