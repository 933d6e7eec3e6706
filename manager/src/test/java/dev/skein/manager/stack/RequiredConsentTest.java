package dev.skein.manager.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.manager.mutation.Mutation;
import dev.skein.manager.review.Losses;
import dev.skein.manager.rpc.Rejection;
import dev.skein.model.cluster.FeatureLevels;
import dev.skein.model.review.Consent;
import dev.skein.proto.v1.CreateServiceRequest;
import dev.skein.proto.v1.Loss;
import dev.skein.proto.v1.RemoveServiceRequest;
import dev.skein.proto.v1.Repository;
import dev.skein.proto.v1.Review;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ChangeSets;
import dev.skein.state.Kinds;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Which changes the leader refuses if a request says nothing about losses.
class RequiredConsentTest extends ReviewedStack {
  private static final String LABEL = "skein.accept-losses";

  /// Returns the types that the refusal asks for, or null if the change is accepted.
  private static @Nullable String refused(List<Loss> losses) {
    try {
      Losses.requireAccepted(null, losses);
      return null;
    } catch (Rejection refusal) {
      return refusal.getMessage().replaceFirst(".*--accept-losses ([a-z,-]*[a-z]).*", "$1");
    }
  }

  private @Nullable String refusedDeployment() throws Rejection {
    return refused(dryRun().answer().getLossesList());
  }

  private @Nullable String refusedUpdate(String name, Consumer<ServiceSpec.Builder> change)
      throws Rejection {
    return refused(review(updating(name, change)).losses());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a.test:80,basic-auth=users | a.test:80,hsts | password
          a.test:80,forward-auth=b.test | a.test:80 | login
          a.test:80,allow=10.0.0.0/16 | a.test:80,allow=10.0.0.0/8 | address-list
          a.test:80,basic-auth=users | a.test:80,tls=off | password,tls
          a.test:80,basic-auth=users | a.test:80,basic-auth=users b.test:80 | password
          a.test:80,basic-auth=users | b.test:80,basic-auth=users |
          a.test:80,maintenance | a.test:80 b.test:80 |
          """)
  void weakerAccessControlIsRefused(String was, String is, @Nullable String types)
      throws Rejection {
    routes("web", was);
    deployed();

    routes("web", is.split(" "));

    assertThat(refusedUpdate("web", spec -> routes(spec, is.split(" ")))).isEqualTo(types);
    assertThat(refusedDeployment()).isEqualTo(types);
  }

  @Test
  void aNewServiceMayNotTakeOverAProtectedPath() throws Rejection {
    routes("web", "a.test:80,basic-auth=users");
    deployed();
    var spec = spec("web").clone().setName("other");
    routes(spec, "a.test/admin:80");

    assertThat(refused(review(creating(spec)).losses())).isEqualTo("password");
    assertThat(refused(review(creating(spec.putLabels(LABEL, "password"))).losses())).isNull();
  }

  private Mutation creating(ServiceSpec.Builder spec) {
    var request = CreateServiceRequest.newBuilder().setSpec(spec).build();
    return new Mutation.CreateService(request, ids.next(), world.now());
  }

  @Test
  void droppingAStandbyOrABackupIsRefused() throws Rejection {
    var repository = Repository.newBuilder().setId("nas");
    repository.getSpecBuilder().setName("nas");
    world.change(ChangeSets.create(Kinds.REPOSITORY, repository.build()));
    mount("db", "data");
    spec("db").getVolumeBackupBuilder().setRepository("nas").setSchedule("@yearly");
    spec("db").getStandbyBuilder();
    deployed();

    assertThat(refusedUpdate("db", ServiceSpec.Builder::clearStandby)).isEqualTo("standby");
    assertThat(refusedUpdate("db", ServiceSpec.Builder::clearVolumeBackup)).isEqualTo("backup");
  }

  @ParameterizedTest
  @CsvSource({"10.0.0.1,", ",127.0.0.1"})
  void aRestrictedPortMayNotWidenButANewPortMayOpen(
      @Nullable String allow, @Nullable String address) throws Rejection {
    mount("db", "data");
    publish("db", 5432);
    var port = spec("db").getEndpointSpecBuilder().getPortsBuilder(0);
    if (allow != null) {
      port.getOptionsBuilder().addAllow(allow);
    } else {
      port.setHostAddr(address);
    }
    deployed();

    spec("db").getEndpointSpecBuilder().addPortsBuilder().setTargetPort(9).setPublishedPort(9000);
    assertThat(dryRun().answer().getLossesList()).hasSize(1);
    assertThat(refusedDeployment()).isNull();

    publish("db", 5432);
    assertThat(refusedDeployment()).isEqualTo("public-port");
  }

  @ParameterizedTest
  @CsvSource({
    "KEY=hunter2,KEY=,empty-variable",
    "KEY=hunter2,KEY,empty-variable",
    "KEY=pg://app:hunter2@db/app,KEY=pg://app:@db/app,empty-variable",
    "KEY=pg://app:hunter2@db/app,KEY=pg://app@db/app,",
    "KEY=hunter2,KEY=other,",
    "KEY=hunter2,NEW=,",
    "KEY=,KEY,"
  })
  void aVariableMayNotBecomeEmpty(String was, String is, @Nullable String types) throws Rejection {
    mount("web", "data");
    container("web").addEnv(was);
    deployed();

    container("web").clearEnv().addEnv(is);

    assertThat(refusedDeployment()).isEqualTo(types);
    assertThat(dryRun().answer().getLossesList().toString()).doesNotContain("hunter2");
  }

  @Test
  void aVariableFromASecretMayNotBecomeEmpty() throws Rejection {
    container("web").addSecretEnvBuilder().setName("KEY").setSecretName("users");
    deployed();

    container("web").clearSecretEnv().addEnv("KEY=");

    assertThat(refusedDeployment()).isEqualTo("empty-variable");
  }

  @Test
  void aSecretMayNotBecomeEmpty() throws Rejection {
    secret("hunter2");
    useSecret("web");
    deployed();

    secret("");

    assertThatThrownBy(this::dryRun).hasMessageContaining("secret data must be larger than 0");
  }

  @Test
  void pruningIsRefusedOnlyForAServiceWithDataOfItsOwn() throws Rejection {
    mount("db", "data");
    mount("web", "uploads");
    mount("worker", "uploads");
    entry("cache");
    deployed();
    file.setPrune(true);

    drop("cache");
    drop("worker");
    assertThat(refusedDeployment()).isNull();

    drop("db");
    assertThat(refusedDeployment()).isEqualTo("prune");

    // Another project with the same name may also have a volume with the same name.
    mount("postgres", "data");
    assertThat(refusedDeployment()).isEqualTo("prune");

    spec("web").putLabels(LABEL, "prune");
    assertThat(refusedDeployment()).isNull();
  }

  @Test
  void aLabelAcceptsOnlyItsTypesForItsServiceInTheChangeThatSetsIt() throws Rejection {
    routes("web", "a.test:80,basic-auth=users,allow=10.0.0.1", "b.test:81,basic-auth=users");
    routes("admin", "c.test:80,basic-auth=users");
    deployed();

    spec("web").putLabels(LABEL, "password");
    routes("web", "a.test:80", "b.test:81,basic-auth=users");
    assertThat(refusedDeployment()).isEqualTo("address-list");

    routes("web", "a.test:80,allow=10.0.0.1", "b.test:81,basic-auth=users");
    routes("admin", "c.test:80");
    assertThat(refusedDeployment()).isEqualTo("password");

    routes("admin", "c.test:80,basic-auth=users");
    assertThat(refusedDeployment()).isNull();
    assertThat(deployed().getWarningsList()).contains("a.test loses its password");

    routes("web", "a.test:80,allow=10.0.0.1", "b.test:81");
    assertThatThrownBy(() -> Losses.requireAccepted(null, dryRun().answer().getLossesList()))
        .hasMessageContaining("the label skein.accept-losses.2=password ");
    spec("web").putLabels(LABEL + ".2", "password");
    assertThat(refusedDeployment()).isNull();
  }

  @Test
  void aRollbackIsNeverRefused() throws Rejection {
    container("web").addEnv("KEY=");
    deployed();
    container("web").setEnv(0, "KEY=set");
    deployed();

    assertThat(review(rollingBack("web")).losses()).isNotEmpty();
    assertThat(refused(review(rollingBack("web")).losses())).isNull();
    assertThat(refused(rollBack(1).getLossesList())).isNull();
  }

  @Test
  void aRemovalIsNeverRefused() throws Rejection {
    routes("web", "a.test:80");
    routes("admin", "a.test/admin:80,basic-auth=users");
    mount("admin", "data");
    deployed();
    var removal = RemoveServiceRequest.newBuilder().setRef("admin").build();

    var losses = review(new Mutation.RemoveService(removal)).losses();

    assertThat(losses).as("the path stays closed").isEmpty();
    assertThat(refused(admission().remove(world.state(), "shop", true).answer().getLossesList()))
        .isNull();
  }

  @Test
  void nothingIsRefusedWhileAManagerOfThePreviousReleaseRemains() throws Rejection {
    container("web").addEnv("KEY=set");
    deployed();
    var cluster = world.state().clusterOrEmpty().toBuilder();
    world.change(ChangeSets.update(cluster.setFeatureLevel(FeatureLevels.OLDEST_PEER).build()));

    assertThat(
            refusedUpdate(
                "web",
                spec -> spec.getTaskTemplateBuilder().getContainerSpecBuilder().setEnv(0, "KEY=")))
        .isNull();
  }

  @Test
  void theEndOfALongListIsSummedUpByTypeAndCanBeAccepted() throws Exception {
    IntStream.range(0, 30).forEach(i -> container("web").addEnv("KEY" + i + "=set"));
    mount("db", "data");
    deployed();
    IntStream.range(0, 30).forEach(i -> container("web").setEnv(i, "KEY" + i + "="));
    publish("web", 8080);
    drop("db");
    file.setPrune(true);
    var losses = dryRun().answer().getLossesList();

    var listed = listed(losses);

    assertThat(listed).hasSize(12).allMatch(Loss::getNeedsConsent);
    assertThat(refused(losses)).isEqualTo("empty-variable,prune");
    Losses.requireAccepted(Consent.parse("advisory," + ids(listed)), losses);
    Losses.requireAccepted(Consent.parse(ids(losses)), losses);
    Losses.requireAccepted(Consent.parse("advisory,empty-variable,prune"), losses);
    Losses.requireAccepted(Consent.parse("advisory,emptyvariable,prune"), losses);
    assertThatThrownBy(() -> Losses.requireAccepted(Consent.parse("advisory,prune"), losses))
        .isInstanceOf(Rejection.class);
    assertThatThrownBy(() -> Losses.requireAccepted(Consent.parse(ids(listed)), losses))
        .as("without the word \"advisory\", the new port needs consent too")
        .isInstanceOf(Rejection.class);
  }

  private static List<Loss> listed(List<Loss> losses) throws Exception {
    try {
      Losses.requireAccepted(null, losses);
      return List.of();
    } catch (Rejection refusal) {
      return Review.parseFrom(refusal.getTrailers().get(Consent.REVIEW)).getLossesList();
    }
  }

  private static String ids(List<Loss> losses) {
    return losses.stream().map(Loss::getId).collect(Collectors.joining(","));
  }
}
