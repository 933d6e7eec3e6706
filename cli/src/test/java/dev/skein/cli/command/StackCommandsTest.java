package dev.skein.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.command.CommandLineFixture.Result;
import dev.skein.cli.train.FakeDaemon.Answer;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StackCommandsTest {
  private static final String STACKS = "GET /skein/v1/stacks";
  private static final String DEPLOY = "POST /skein/v1/stacks/shop/deploy";
  private static final String STATUS = "GET /skein/v1/stacks/shop/status?revision=";
  private static final String DIGEST = "sha256:" + "a".repeat(64);
  private static final String BEGUN =
      """
      {"Revision": 2, "Changes": [{"Kind": "service", "Name": "shop_web", "Action": "update",
        "Fields": [{"Path": "Image", "Before": "web:1@%s", "After": "web:2"},
                   {"Path": "Env[A]", "After": "one\\nline"}],
        "ReplacedTasks": ["shop_web.1", "shop_web.2"], "ReplacedCount": 2}]}
      """
          .formatted(DIGEST);

  @TempDir Path project;
  private CommandLineFixture skein;

  @BeforeEach
  void aProject() throws IOException {
    Files.writeString(
        project.resolve("compose.yaml"),
        """
        name: shop
        services:
          web: {image: "web:2", depends_on: [db]}
          db: {image: registry.example/db}
        """);
    skein = new CommandLineFixture().environment("DOCKER_CONFIG", project.toString());
    skein.on(DEPLOY, BEGUN).on("GET /services", "[]");
    skein.on("GET /distribution/", "{\"Descriptor\": {\"digest\": \"" + DIGEST + "\"}}");
  }

  @AfterEach
  void close() throws IOException {
    skein.close();
  }

  private Result stack(String command, String... more) {
    var words =
        new ArrayList<>(List.of("stack", command, "--project-directory", project.toString()));
    words.addAll(List.of(more));
    return skein.run(words.toArray(String[]::new));
  }

  /// Gives the answers in turn, and repeats the last.
  private void inTurn(String request, Answer... answers) {
    var left = new ArrayDeque<>(List.of(answers));
    skein.on(request, () -> left.size() > 1 ? left.remove() : left.element());
  }

  private static Answer status(int revision, String state, String web, String more) {
    return Answer.json(
        200,
        """
        {"Revision": %d, "State": "%s", %s
         "Services": [{"Name": "shop_web", "State": "%s", "WantedTasks": 2}]}
        """
            .formatted(revision, state, more, web));
  }

  private static Answer log(String... lines) {
    var frames = new ByteArrayOutputStream();
    for (var line : lines) {
      var bytes = (line + "\n").getBytes(StandardCharsets.UTF_8);
      frames.writeBytes(ByteBuffer.allocate(8).put((byte) 1).putInt(4, bytes.length).array());
      frames.writeBytes(bytes);
    }
    return Answer.stream("application/vnd.docker.multiplexed-stream", frames.toByteArray());
  }

  @Test
  void aDeploymentOutlastsALostAnswerAndAnElection() {
    inTurn(DEPLOY, Answer.json(504, "{\"message\": \"lost\"}"), Answer.json(200, BEGUN));
    inTurn(
        STATUS + 2,
        status(2, "deploying", "waiting", ""),
        status(2, "deploying", "waiting", ""),
        Answer.json(503, "{\"message\": \"no leader\"}"),
        status(2, "deployed", "done", ""));

    var result = stack("deploy");

    assertThat(result.code()).as(result.err()).isZero();
    assertThat(result.out())
        .isEqualTo(
            """
            ~ update service shop_web
            shop_web  waiting    0/2
            shop_web  done       0/2
            Stack shop is deployed (revision 2).
            """);
    assertThat(skein.body(DEPLOY)).contains("\"web:2@" + DIGEST + "\"");
  }

  @Test
  void aCopyShowsItsPlanOnceAndTheTimeOfEachVolume() {
    skein.on(
        DEPLOY,
        """
        {"Revision": 2, "Warnings": ["not copied: x"], "Copy": {"Workers": ["shop_web"],
         "Volumes": [{"Source": "live_data", "Target": "shop_data", "Node": "w1",
                      "Time": "2027-01-09T03:00:00Z", "Replaces": true}]}}
        """);
    var copied =
        """
        "Copied": [{"Target": "shop_a", "Node": "w1", "Time": "2027-01-09T03:00:00Z"},
                   {"Target": "shop_b", "Node": "w2", "Time": "2027-01-09T02:00:00Z"}],
        """;
    inTurn(STATUS + 2, status(2, "deployed", "done", copied));

    var result = stack("deploy", "--data-from", "live@2027-01-09T04:00:00+01:00");

    assertThat(skein.body(DEPLOY)).contains("\"Stack\":\"live\",\"Time\":\"2027-01-09T03:00:00");
    assertThat(result.err()).containsOnlyOnce("not copied: x");
    assertThat(result.out())
        .containsSubsequence(
            "~ replace volume shop_data on w1 from live_data (backup of 2027-01-09T03:00:00Z)",
            "call other systems: shop_web",
            "Volume shop_b on w2 has the data from 2027-01-09T02:00:00Z.",
            "Stack shop is deployed");
  }

  @ParameterizedTest
  @CsvSource({"@1h", "live@", "live@yesterday"})
  void aSourceOrTimeThatCannotBeReadIsRefused(String value) {
    var result = stack("deploy", "--data-from=" + value);

    assertThat(result.code()).isNotZero();
    assertThat(result.err()).contains(value, "--data-from");
  }

  @Test
  void aCopyNeverBuildsATagThatItsSourceRuns() throws IOException {
    Files.writeString(project.resolve("Dockerfile"), "FROM scratch\n");
    Files.writeString(
        project.resolve("compose.yaml"),
        "{name: shop, services: {web: {build: ., image: team/app:1}}}");
    skein.on(
        "GET /services",
        "[{\"Spec\": {\"TaskTemplate\": {\"ContainerSpec\": {\"Image\": \"team/app:1\"}}}}]");
    skein.on("GET /skein/v1/images", "{}").on("GET /nodes", "[]");

    skein.on("GET /skein/v1/stacks", "{\"Stacks\": [{\"Name\": \"live\", \"CopyOf\": \"first\"}]}");

    var result = stack("deploy", "--dry-run", "--build", "--data-from", "live");

    assertThat(result.err())
        .contains("builds shop-team-app:1 instead of team/app:1, which stack live or first uses");
    assertThat(skein.body(DEPLOY)).contains("shop-team-app:1@").doesNotContain("team/app");
  }

  @Test
  void aFailureShowsItsReasonTheLogAndTheRollback() {
    var failure = "\"Message\": \"web exits\", \"FailedTaskID\": \"t1\", \"RollbackRevision\": 3,";
    inTurn(STATUS + 2, status(2, "failed", "failed", failure));
    inTurn(STATUS + 3, status(3, "deployed", "done", ""));
    inTurn("GET /tasks/t1/logs", log("no such table", "\u001b[2J"));

    var result = stack("deploy", "--rollback-on-failure", "--quiet");

    assertThat(result.code()).isOne();
    assertThat(result.out()).isEmpty();
    assertThat(result.err())
        .contains("Revision 2 of stack shop failed: web exits", "  | no such table\n")
        .endsWith("Stack shop was rolled back (revision 3).\n")
        .doesNotContain("\u001b");
  }

  @ParameterizedTest
  @CsvSource({"deploy", "rollback"})
  void aRouteThatDoesNotAnswerIsNeverLeftInSilence(String command) {
    skein.on("POST /skein/v1/stacks/shop/rollback", BEGUN);
    inTurn(STATUS + 2, status(2, "deployed", "done", ""));
    skein.on(
        "GET /services",
        """
        [{"ID": "s1", "Spec": {"Name": "shop_web", "Routes": [{"Host": "shop.test"}]}}]
        """);
    skein.on(
        "GET /skein/v1/routes",
        """
        {"Routes": [{"Host": "shop.test", "ServiceID": "s1", "Unanswered": "It refuses."},
                    {"Host": "other.test", "ServiceID": "s2", "Unanswered": "It refuses."}]}
        """);

    var result =
        command.equals("deploy")
            ? stack(command, "--quiet", "--resolve-image", "always")
            : skein.run("stack", command, "--quiet", "shop");

    assertThat(result.code()).as(result.err()).isZero();
    assertThat(result.err())
        .contains("Warning: route shop.test does not answer: It refuses.")
        .doesNotContain("other.test");
  }

  @Test
  void aStackThatIsHigherThanTheTerminalShowsWhatIsNotDone() {
    var services = new ArrayList<String>();
    for (var i = 0; i < 40; i++) {
      var state = i < 5 ? "done" : i < 39 ? "waiting" : "failed";
      services.add("{\"Name\": \"s%d\", \"State\": \"%s\"}".formatted(i, state));
    }
    skein.onTerminal().on(STATUS + 2, "{\"State\": \"failed\", \"Services\": " + services + "}");

    var drawn = stack("deploy").out().lines().filter(line -> line.startsWith("\u001b[K")).toList();

    assertThat(drawn)
        .hasSize(23)
        .startsWith("\u001b[K5 of 40 services are done", "\u001b[Ks39  failed")
        .endsWith("\u001b[Kand 14 more");
  }

  @Test
  void whatBecomesOfABindIsSaidOnlyWhenItIsNew() throws IOException {
    Files.writeString(
        project.resolve("compose.yaml"),
        "{name: shop, services: {web: {image: a, volumes: ['./data:/data']}}}");
    skein.environment("XDG_CACHE_HOME", project.resolve("cache").toString());
    skein.on("POST /skein/v1/stacks/shop/binds", "{}").on("POST /skein/v1/blobs/missing", "{}");
    skein.on("GET /skein/v1/images", "{}");
    skein.on("POST /skein/v1/images", "{\"Digest\": \"" + DIGEST + "\"}");
    var updated = stack("deploy", "-d");
    assertThat(updated.code()).as(updated.err()).isZero();
    assertThat(updated.err()).doesNotContain("Kept in volumes");

    skein.on(DEPLOY, BEGUN.replace("update", "create"));
    assertThat(stack("diff").err()).doesNotContain("Kept in volumes");
    assertThat(stack("deploy", "-d").err()).contains("Kept in volumes on the nodes");
  }

  @Test
  void anInterruptedWaitIsNoSuccess() {
    inTurn(STATUS + 2, status(2, "deploying", "starting", ""));
    skein.interruptAfter(2);

    var result = stack("deploy");

    assertThat(result.code()).isEqualTo(124);
    assertThat(result.err()).contains("The deployment continues.");
  }

  @Test
  void aDiffIsADryRunThatShowsFieldsAndTasks() {
    var result = stack("diff", "--exit-code");

    assertThat(result.code()).isOne();
    assertThat(result.out())
        .isEqualTo(
            """
            ~ update service shop_web
                ~ Image: web:1@sha256:aaaaaaaaaaaa -> web:2
                + Env[A]: one\\nline
                replaces 2 tasks: shop_web.1, shop_web.2
            2 tasks would be replaced.
            """);
    assertThat(skein.body(DEPLOY)).contains("\"DryRun\":true");
  }

  @Test
  void aSingleServiceGetsOnlyItsOwnLookupAndLogin() throws IOException {
    Files.writeString(
        project.resolve("config.json"),
        """
        {"auths": {"registry.example": {"auth": "bWU6b3du"}, "docker.io": {"auth": "bWU6aHVi"}}}
        """);

    assertThat(stack("deploy", "-d", "--with-registry-auth", "-s", "db").code()).isZero();

    assertThat(skein.requestLines())
        .filteredOn(line -> !line.startsWith("GET /services"))
        .containsExactly("GET /distribution/registry.example/db:latest/json", DEPLOY);
    assertThat(skein.body(DEPLOY))
        .contains("\"Only\":[\"shop_db\"]", "\"Password\":\"own\"")
        .doesNotContain("hub");
  }

  private String runningWithAnOldDigest() {
    var old = "web:2@sha256:" + "b".repeat(64);
    skein.on(
        "GET /services",
        """
        [{"Spec": {"Name": "shop_web", "Labels": {"com.docker.stack.image": "web:2"},
          "TaskTemplate": {"ContainerSpec": {"Image": "%s"}}}}]
        """
            .formatted(old));
    return old;
  }

  @Test
  void anUnchangedTagKeepsItsDigestWithoutARegistry() {
    var old = runningWithAnOldDigest();
    skein.on("GET /skein/v1/images", "{}");
    skein.refuse("GET /distribution/web", 500, "connection refused");
    var result = stack("deploy", "-d");
    assertThat(result.code()).isZero();
    assertThat(result.err()).isEmpty();
    assertThat(skein.body(DEPLOY)).contains(old, "db:latest@" + DIGEST);
  }

  @Test
  void anUnchangedImageThatNamesItsDigestAsksNoRegistry() throws IOException {
    var image = "web:2@" + DIGEST;
    Files.writeString(
        project.resolve("compose.yaml"), "{name: shop, services: {web: {image: '" + image + "'}}}");
    skein.on("GET /skein/v1/images", "{}");
    skein.on(
        "GET /services",
        """
        [{"Spec": {"Name": "shop_web", "Labels": {"com.docker.stack.image": "%1$s"},
          "TaskTemplate": {"ContainerSpec": {"Image": "%1$s"}}}}]
        """
            .formatted(image));
    assertThat(stack("deploy", "-d").code()).isZero();
    assertThat(skein.body(DEPLOY)).contains(image);
    assertThat(skein.requestLines()).noneMatch(line -> line.contains("/distribution/"));
  }

  @Test
  void pullNeverAsksNoRegistry() {
    runningWithAnOldDigest();
    assertThat(stack("deploy", "-d", "--pull=never").code()).isZero();
    assertThat(skein.requestLines()).noneMatch(line -> line.contains("/distribution/"));
  }

  @Test
  @Timeout(20)
  void aSilentRegistryDoesNotHoldUpADeployment() {
    var old = runningWithAnOldDigest();
    var answer = new CompletableFuture<Answer>();
    skein.on("GET /skein/v1/images", "{}").on("GET /distribution/web", answer::join);
    try {
      var result = stack("deploy", "-d");
      assertThat(result.code()).isZero();
      assertThat(result.err()).contains("whether these tags have moved: web:2");
      assertThat(skein.body(DEPLOY)).contains(old);
    } finally {
      answer.complete(Answer.json(500, "{}"));
    }
  }

  @ParameterizedTest
  @CsvSource({
    "diff,   --resolve-image=changed, '',                   false",
    "deploy, --detach,                pull_policy: missing, false",
    "deploy, --detach,                '',                   false",
    "diff,   --format=json,           '',                   false",
    "deploy, --detach,                pull_policy: always,  true"
  })
  void aMovedTagIsEitherFollowedOrNamed(String command, String flag, String key, boolean follows)
      throws IOException {
    Files.writeString(
        project.resolve("compose.yaml"),
        "{name: shop, services: {web: {image: 'web:2', %s}}}".formatted(key));
    var old = runningWithAnOldDigest();
    skein.on("GET /skein/v1/images", "{}");

    var result = stack(command, flag);

    assertThat(result.code()).as(result.err()).isZero();
    assertThat(skein.body(DEPLOY)).contains(follows ? "web:2@" + DIGEST : old);
    var warning = "web:2 has moved to sha256:aaaaaaaaaaaa, but service shop_web keeps sha256:bbb";
    assertThat(result.err().contains(warning)).as(result.err()).isEqualTo(!follows);
  }

  @Test
  void aStackWithEarlierDefaultsIsDeployedWithTheCurrentOnes() {
    skein.on(STACKS, "{\"Stacks\": [{\"Name\": \"shop\", \"DefaultsLevel\": 6}]}");
    assertThat(stack("deploy", "-d").code()).isZero();
    assertThat(skein.body(DEPLOY)).contains("\"DefaultsLevel\":7");
    assertThat(skein.body(DEPLOY).split("on-failure", -1)).hasSize(3);
  }

  @ParameterizedTest
  @CsvSource({"--pull=always,other:1", "--resolve-image=always,other:1", "--pull=policy,web:2"})
  void aFlagOrAPushedImageBringsTheTagsNewDigest(String flag, String pushed) {
    runningWithAnOldDigest();
    skein.on("GET /skein/v1/images", "{\"Images\": [{\"Tags\": [\"" + pushed + "\"]}]}");
    assertThat(stack("deploy", "-d", flag).code()).isZero();
    assertThat(skein.body(DEPLOY)).contains("web:2@" + DIGEST);
  }

  @Test
  void mistakesSendNoChange() throws IOException {
    assertThat(stack("deploy", "web").err()).contains("use --service web");
    assertThat(skein.run("stack", "logs", "web").err()).contains("use --service web");
    assertThat(stack("deploy", "shop", "wbe").err()).contains("no service \"wbe\"");
    assertThat(stack("deploy", "-f", "missing.yaml").err()).contains("missing.yaml");
    assertThat(stack("deploy", "-f", "a", "-c", "b").code()).isEqualTo(2);
    assertThat(stack("deploy", "--prune", "-s", "web").code()).isEqualTo(2);
    Files.writeString(project.resolve("compose.yaml"), "services:\n  web:\n    imgae: a\n");
    assertThat(stack("deploy").err()).contains("compose.yaml:3", "imgae");

    assertThat(skein.requestLines()).allMatch(line -> line.startsWith("GET "));
  }

  @Test
  void theLogsOfAllServicesAreFollowedTogether() {
    skein.on(
        "GET /services?",
        """
        [{"ID": "s1", "Spec": {"Name": "shop_web"}}, {"ID": "s2", "Spec": {"Name": "shop_db"}}]
        """);
    inTurn("GET /services/s1/logs", log("served"));
    inTurn("GET /services/s2/logs", log("stored"));

    assertThat(skein.run("stack", "logs", "--raw", "-f", "shop").out().lines())
        .containsExactlyInAnyOrder("served", "stored");
    assertThat(skein.run("stack", "logs", "--raw", "shop", "db").out()).isEqualTo("stored\n");
  }

  @Test
  void anUnknownRouteOrFieldNamesTheLikelyCauseAndTheRemedy() {
    var advice =
        "; the daemon may run an older release that lacks this feature: upgrade the cluster with"
            + " \"skein swarm upgrade\"";
    assertThat(skein.run("stack", "ls").err()).contains("page not found" + advice);

    var refusal = "{\"message\": \"unknown field A\", \"code\": \"unknown-field\"}";
    inTurn(DEPLOY, Answer.json(400, refusal));
    assertThat(stack("deploy").err()).contains("unknown field A" + advice);
  }

  @Test
  void aDaemonOfThePreviousReleaseDeploysWithoutTheMessage() {
    var refusal =
        "{\"message\": \"unknown\", \"code\": \"unknown-field\", \"field\": \"UserMessage\"}";
    inTurn(DEPLOY, Answer.json(400, refusal), Answer.json(200, BEGUN));

    var result = stack("deploy", "--detach", "-m", "hotfix");

    assertThat(result.code()).as(result.err()).isZero();
    assertThat(result.err()).contains("the message is not recorded");
  }

  @Test
  void onlyTheTableHasRowsForDeploymentsThatChangedNothing() {
    skein.on(
        STACKS + "/shop/history",
        """
        {"Revisions": [{"Revision": 1, "State": "deployed", "Message": "create service shop_web",
          "Commit": {"ID": "aaaaaaaaaa", "Subject": "Start", "Dirty": true},
          "Redeployments": [{"Commit": {"ID": "bbbbbbbbbb", "Subject": "Tidy"}, "UserMessage": "again"}]}]}
        """);

    assertThat(skein.run("stack", "history", "shop").out())
        .containsPattern("STATE +COMMIT +SUBJECT +NOTE +MESSAGE\n")
        .containsPattern("aaaaaaaa-dirty +Start +create service shop_web\n1 ")
        .containsPattern("bbbbbbbb +Tidy +again +no change\n");
    assertThat(skein.run("stack", "history", "-q", "shop").out()).isEqualTo("1\n");
    assertThat(
            skein
                .run("stack", "history", "--format", "{{.Commit}}|{{.Redeployments}}", "shop")
                .out())
        .isEqualTo("aaaaaaaa-dirty|bbbbbbbb again\n");
  }

  @Test
  void twoRevisionsAreComparedWithoutTheProject() {
    skein.on(
        STACKS + "/blog/diff?from=1&to=0",
        """
        {"From": {"Revision": 1},
         "To": {"Revision": 3, "Commit": {"ID": "bbbbbbbbbb", "Subject": "Tidy"}, "UserMessage": "again"},
         "Changes": [{"Kind": "service", "Name": "blog_web", "Action": "update",
           "Fields": [{"Path": "Image", "Before": "web:1", "After": "web:2"}]}]}
        """);

    var result = skein.run("stack", "diff", "--from", "1", "--exit-code", "blog");

    assertThat(result.code()).isOne();
    assertThat(result.out())
        .isEqualTo(
            """
            From revision 1
            To revision 3, commit bbbbbbbb (Tidy): again
            ~ update service blog_web
                ~ Image: web:1 -> web:2
            """);
    assertThat(skein.run("stack", "diff", "--to", "2", "--prune", "blog").err())
        .contains("leave out --prune");
  }
}
