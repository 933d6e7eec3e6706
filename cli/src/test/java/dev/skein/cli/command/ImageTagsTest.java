package dev.skein.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.command.CommandLineFixture.Result;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Which digest the commands send when a tag has moved, or can't be looked up.
class ImageTagsTest {
  private static final String DEPLOY = "POST /skein/v1/stacks/shop/deploy";
  private static final String UPDATE = "POST /services/s1/update";
  private static final String LOOKUP = "GET /distribution/";
  private static final String OLD = "sha256:" + "1".repeat(64);
  private static final String NEW = "sha256:" + "2".repeat(64);
  private static final String VOLUME = "{\"Type\": \"volume\", \"Source\": \"shop_data\"}";

  @TempDir Path project;
  private CommandLineFixture skein;

  @BeforeEach
  void start() throws IOException {
    skein = new CommandLineFixture().environment("DOCKER_CONFIG", project.toString());
    skein.on(DEPLOY, "{\"Revision\": 2}").on(UPDATE, "{}");
    skein.on("GET /skein/v1/images", "{}").on("GET /nodes", "[]");
    tagIsAt(NEW);
    running("app", "app:latest@" + OLD, "");
  }

  @AfterEach
  void close() throws IOException {
    skein.close();
  }

  private void tagIsAt(String digest) {
    skein.on(LOOKUP, "{\"Descriptor\": {\"digest\": \"" + digest + "\"}}");
  }

  private void registryIsDown() {
    skein.refuse(LOOKUP, 500, "connection refused");
  }

  private void running(String written, String image, String mounts) {
    var service =
        """
        {"ID": "s1", "Version": {"Index": 1},
         "Spec": {"Name": "shop_web", "Labels": {"com.docker.stack.image": "%s"},
          "TaskTemplate": {"ContainerSpec": {"Image": "%s", "Mounts": [%s]},
           "Placement": {"Platforms": [{"Architecture": "arm64", "OS": "linux"}]}}}}
        """
            .formatted(written, image, mounts);
    skein.on("GET /services", "[" + service + "]").on("GET /services/", service);
  }

  private Result stack(String keys, String command) throws IOException {
    Files.writeString(
        project.resolve("compose.yaml"),
        "{name: shop, services: {web: {%s}}, volumes: {data: {}}}".formatted(keys));
    var words = new ArrayList<>(List.of(("stack " + command).split(" +")));
    words.addAll(2, List.of("--project-directory", project.toString()));
    return skein.run(words.toArray(String[]::new));
  }

  private Result deploy(String keys, String flags) throws IOException {
    return stack(keys, "deploy -d " + flags);
  }

  private Result update(String flags) {
    return skein.run(("service update -d " + flags + " shop_web").split(" +"));
  }

  private void assertDeployed(Result result, String image) {
    assertThat(result.code()).as(result.err()).isZero();
    assertThat(skein.body(DEPLOY)).contains("\"Image\":\"" + image + "\"");
  }

  private void assertRefused(Result result, String... advice) {
    assertThat(result.code()).as(result.err()).isOne();
    assertThat(result.err()).contains(advice);
    assertThat(skein.requestLines()).allMatch(line -> line.startsWith("GET "));
  }

  @ParameterizedTest
  @ValueSource(strings = {"app", "app:latest"})
  void latestFollowsItsTag(String written) throws IOException {
    running(written, "app:latest@" + OLD, "");
    var result = deploy("image: '" + written + "'", "");
    assertDeployed(result, "app:latest@" + NEW);
    assertThat(result.err()).isEmpty();
  }

  @Test
  void aTagThatHasNotMovedChangesNothingUnderData() throws IOException {
    running("app", "app:latest@" + OLD, VOLUME);
    tagIsAt(OLD);
    assertDeployed(deploy("image: app, volumes: ['data:/data']", ""), "app:latest@" + OLD);
    assertThat(skein.body(DEPLOY)).contains("arm64");
  }

  @ParameterizedTest
  @ValueSource(strings = {"app", "app:latest"})
  void aMovedTagUnderDataIsRefusedWithBothChoices(String written) throws IOException {
    running("app", "app:latest@" + OLD, VOLUME);
    assertRefused(
        deploy("image: '" + written + "', volumes: ['data:/data']", ""),
        "shop_web",
        "volume shop_data",
        "pull_policy: always",
        "pull_policy: missing",
        "--pull always",
        "--pull missing");
  }

  @Test
  void aVolumeThatTheImageDeclaresIsDataToo() throws IOException {
    skein.on(
        "GET /nodes",
        """
        [{"VolumeClaims": [{"Service": "shop_web", "Slots": [1],
           "Volume": "shop_web.{{.Task.Slot}}.anonymous-0123456789ab"}]}]
        """);
    assertRefused(deploy("image: app", ""), "anonymous volume");
  }

  @ParameterizedTest
  @CsvSource({
    "'pull_policy: always',  '',             true",
    "'pull_policy: daily',   '',             true",
    "'pull_policy: missing', '',             false",
    "'',                     --pull=always,  true",
    "'',                     --pull=missing, false"
  })
  void thePolicyOrTheFlagDecidesForData(String key, String flag, boolean follows)
      throws IOException {
    running("app", "app:latest@" + OLD, VOLUME);
    var result = deploy("image: app, volumes: ['data:/data'], " + key, flag);
    assertDeployed(result, "app:latest@" + (follows ? NEW : OLD));
  }

  @Test
  void anotherSpellingOfTheTagKeepsItsDigest() throws IOException {
    assertDeployed(deploy("image: 'app:latest', pull_policy: missing", ""), "app:latest@" + OLD);
  }

  @Test
  void anImageThatWasPushedToTheClusterIsDeployedUnderData() throws IOException {
    running("app", "app:latest@" + OLD, VOLUME);
    skein.on("GET /skein/v1/images", "{\"Images\": [{\"Tags\": [\"app:latest\"]}]}");
    assertDeployed(deploy("image: app, volumes: ['data:/data']", ""), "app:latest@" + NEW);
  }

  @Test
  void aDigestInTheFileIsHonouredUnderDataWhileTheRegistryIsDown() throws IOException {
    running("app", "app:latest@" + OLD, VOLUME);
    registryIsDown();
    var image = "app:latest@" + NEW;
    assertDeployed(deploy("image: '" + image + "', volumes: ['data:/data']", ""), image);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "pull_policy: daily"})
  void aFailedLookupKeepsTheRunningDigestAndSaysSo(String key) throws IOException {
    registryIsDown();
    var result = deploy("image: app, " + key, "");
    assertDeployed(result, "app:latest@" + OLD);
    assertThat(result.err()).contains("shop_web keeps sha256:111", "connection refused");
  }

  @ParameterizedTest
  @CsvSource({"'pull_policy: always', ''", "'', --pull=always", "'', --resolve-image=always"})
  void aPullThatWasAskedForFailsWithItsLookup(String key, String flag) throws IOException {
    registryIsDown();
    assertRefused(deploy("image: app, " + key, flag), "connection refused", "--pull missing");
  }

  @Test
  void anImageThatOnlyTheNodesHaveIsStillDeployed() throws IOException {
    running("app", "app:latest", "");
    skein.refuse(LOOKUP, 404, "no such image");
    assertDeployed(deploy("image: app", "--resolve-image=always"), "app:latest");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "pull_policy: always"})
  void aRunTakesTheDeployedImage(String key) throws IOException {
    var run = "POST /skein/v1/stacks/shop/run";
    skein.refuse(run, 400, "enough");
    assertThat(stack("image: app, " + key, "run shop web true").err()).contains("enough");
    assertThat(skein.body(run)).contains("app:latest@" + OLD);
    assertThat(skein.requestLines()).noneMatch(line -> line.startsWith(LOOKUP));
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "--pull=always"})
  void pullPolicyNeverAsksNoRegistryAndTellsTheNodes(String flag) throws IOException {
    var result = deploy("image: app, pull_policy: never", flag);
    assertDeployed(result, "app:latest");
    assertThat(result.err()).isEmpty();
    assertThat(skein.body(DEPLOY)).contains("\"skein.pull-policy\":\"never\"");
    assertThat(skein.requestLines()).noneMatch(line -> line.startsWith(LOOKUP));
  }

  @Test
  void pullPolicyNeverTakesTheClustersImage() throws IOException {
    skein.on("GET /skein/v1/images", "{\"Images\": [{\"Tags\": [\"app:latest\"]}]}");
    assertDeployed(deploy("image: app, pull_policy: never", ""), "app:latest@" + NEW);
  }

  @Test
  void pullPolicyNeverIsRefusedWhileANodeWouldIgnoreIt() throws IOException {
    skein.on("GET /nodes", "[{\"Description\": {\"Hostname\": \"w1\", \"FeatureLevel\": 13}}]");
    assertRefused(deploy("image: app, pull_policy: never", ""), "w1", "skein swarm upgrade");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"--image app", "--force --image app", "--resolve-image always --env-add A=1"})
  void anUpdateThatIsMeantToPullChangesNothingWithoutTheRegistry(String flags) {
    registryIsDown();
    assertRefused(update(flags), "connection refused", "keeps sha256:111");
  }

  @Test
  void anUpdateWithOtherChangesKeepsTheDigestWithoutTheRegistry() {
    registryIsDown();
    var result = update("--image app --env-add A=1");
    assertThat(result.code()).as(result.err()).isZero();
    assertThat(result.err()).contains("keeps sha256:111");
    assertThat(skein.body(UPDATE)).contains("app:latest@" + OLD, "arm64", "A=1");
  }

  @ParameterizedTest
  @CsvSource({"--image app:2, app:2", "--no-resolve-image --image app:latest, app:latest"})
  void anUpdateMayStillStoreATagAlone(String flags, String image) {
    registryIsDown();
    assertThat(update(flags).code()).isZero();
    assertThat(skein.body(UPDATE)).contains("\"Image\":\"" + image + "\"");
  }
}
