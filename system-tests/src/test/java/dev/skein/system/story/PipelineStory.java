package dev.skein.system.story;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.crypto.Sha256;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Command;
import dev.skein.testcluster.Launcher;
import dev.skein.testing.ReleaseOnly;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// The workflows of `examples/ci` build and deploy a project with the tokens of deployers.
@ReleaseOnly(
    cheaper = {"WorkflowRecipesTest", "ExpiringStacksTest", "DeployerTest", "VolumeStoreTest"})
abstract class PipelineStory extends ContainerLabStory {
  private static final String BRANCH = "Fix/$(cart)";
  private static final Map<String, String> SECRETS = new HashMap<>();

  @TempDir static Path checkout;
  @TempDir static Path scratch;

  /// A run that has installed the client and has named the preview.
  private static WorkflowRun begin(String file, String ref) throws Exception {
    var expressions = new HashMap<>(SECRETS);
    expressions.put("github.event.ref", ref);
    var run = new WorkflowRun(file, expressions, checkout, scratch);
    run.environment.putAll(runnerVariables());
    run.run("Install the client").ok();
    run.run("Name the preview").ok();
    return run;
  }

  private static GitLabRun beginOnGitLab(String branch) throws Exception {
    var run = new GitLabRun(branch, checkout);
    run.environment.putAll(runnerVariables());
    SECRETS.forEach((name, value) -> run.environment.put(name.replaceFirst(".*\\.", ""), value));
    return run;
  }

  private static Map<String, String> runnerVariables() {
    return Map.of(
        // The lab's API port is in a network of its own. The token lowers the socket's rights.
        "SKEIN_HOST", "unix://" + lab.node("m1").socket(),
        "SKEIN_NO_BUILD", "1",
        "SKEIN_BUILDER", "buildah",
        "CONTAINERS_STORAGE_CONF", scratch + "/storage.conf",
        "XDG_CACHE_HOME", scratch + "/cache",
        "PRODUCTION_DOMAIN", "shop.test",
        "PREVIEW_DOMAIN", "preview.test");
  }

  private static void writeProject() throws Exception {
    Files.copy(Path.of("/usr/bin/busybox"), checkout.resolve("busybox"));
    Files.writeString(checkout.resolve("Dockerfile"), "FROM scratch\nCOPY busybox /busybox\n");
    Files.writeString(
        checkout.resolve("compose.yaml"),
        """
        services:
          web:
            build: .
            command: [/busybox, sh, -c, 'echo $$DOMAIN >/data/index.html; exec /busybox httpd -f -h /data']
            environment: [DOMAIN]
            stop_signal: SIGKILL
            volumes: [data:/data]
            x-skein: {routes: ["${DOMAIN}:80"]}
            deploy: {update_config: {monitor: 1ms}}
        volumes: {data: {}}
        """);
    Files.writeString(
        scratch.resolve("storage.conf"),
        "[storage]\ndriver = \"vfs\"\ngraphroot = \"%1$s/graph\"\nrunroot = \"%1$s/run\"\n"
            .formatted(scratch));
  }

  /// The archive has the layout of the client's, and starts this build.
  private static void storeClient() throws Exception {
    var program = Files.createDirectories(scratch.resolve("skein/bin")).resolve("skein");
    Files.writeString(program, "#!/bin/sh\nexec '" + Launcher.script() + "' \"$@\"\n");
    Files.setPosixFilePermissions(program, PosixFilePermissions.fromString("rwxr-xr-x"));
    var archive = scratch.resolve("client.tar.gz");
    Command.run(List.of("tar", "-czf", archive + "", "-C", scratch + "", "skein"), Map.of()).ok();
    SECRETS.put("secrets.SKEIN_CLIENT_URL", archive.toUri().toString());
    SECRETS.put("vars.SKEIN_CLIENT_SHA256", Sha256.hex(Files.readAllBytes(archive)));
  }

  @AfterAll
  static void removeProduction() {
    var _ = manager.run("stack", "rm", "shop");
  }

  @Test
  @Order(1)
  void mainIsDeployedToProductionWhichThePreviewsTokenCannotTouch() throws Exception {
    writeProject();
    storeClient();
    skein("user create production --role deployer --stack shop");
    skein("user create previews --role deployer --stack pr-*");
    SECRETS.put("secrets.SKEIN_PRODUCTION_TOKEN", skein("token create production"));
    SECRETS.put("secrets.SKEIN_PREVIEW_TOKEN", skein("token create previews"));
    var run = begin("github.yml", "refs/heads/main");
    assertThat(run.run("Deploy to production").ok().out()).contains("https://shop.test");

    run.environment.put("PREVIEW_STACK", "shop");
    assertThat(run.run("Deploy the preview").failed().err()).contains("not one of your stacks");
  }

  @Test
  @Order(2)
  void aPreviewExpiresWithItsVolumeWhichCanBeRecovered() throws Exception {
    var run = begin("github.yml", "refs/heads/" + BRANCH);
    var stack = run.environment.get("PREVIEW_STACK");
    var deployed = run.run("Deploy the preview").ok();
    assertThat(deployed.out()).contains("https://" + stack + ".preview.test");
    assertThat(deployed.out() + deployed.err()).doesNotContain(SECRETS.values());
    assertThat(skein("stack ls --format ?", "{{.Name}} {{.Expires}}"))
        .contains("shop never")
        .containsPattern(stack + " in [67] days, with volumes");

    var events = manager.follow("events", "--since", "1m", "--filter", "type=stack");
    run.environment.put("PREVIEW_EXPIRES", "1s");
    // The stack may be gone before the command has ended.
    var _ = run.run("Deploy the preview");
    Await.soon("it is gone", () -> assertThat(skein("stack ls -q")).doesNotContain(stack));
    Await.soon("an event tells", () -> assertThat(events.get()).contains("state=expired"));
    assertThat(skein("route ls")).contains("shop.test").doesNotContain(stack);
    assertThat(skein("volume ls --cluster -q")).contains("shop_data").doesNotContain(stack);

    skein("volume recover ? rescued", stack + "_data");
    skein("cp volume:rescued:/index.html ?", scratch + "/rescued");
    assertThat(scratch.resolve("rescued")).hasContent(stack + ".preview.test");
    begin("github.yml", BRANCH).run("Remove the preview").ok();
  }

  @Test
  @Order(3)
  void aPreviewGoesWithItsBranch() throws Exception {
    var run = begin("forgejo.yml", "refs/heads/" + BRANCH);
    var stack = run.environment.get("PREVIEW_STACK");
    run.run("Deploy the preview").ok();
    assertThat(skein("volume ls --cluster -q")).contains(stack + "_data");

    assertThat(begin("forgejo.yml", BRANCH).run("Remove the preview").ok().err()).isEmpty();
    assertThat(skein("stack ls -q")).contains("shop").doesNotContain(stack);
    assertThat(skein("volume ls --cluster -q")).contains("shop_data").doesNotContain(stack);
  }

  @Test
  @Order(4)
  void eachRevisionNamesItsCommitAndEqualBuildsRunOnce() throws Exception {
    var file = checkout.resolve("compose.yaml");
    var worker = "  worker: {build: ., command: [/busybox, sleep, 1d], stop_signal: SIGKILL}\n";
    Files.writeString(file, Files.readString(file).replace("services:\n", "services:\n" + worker));
    git("init");
    git("add", ".");
    git("commit", "-m", "Add a worker");
    var commit = git("rev-parse", "HEAD").substring(0, 8);
    var run = begin("github.yml", "refs/heads/main");

    var deployed = run.run("Deploy to production").ok();
    assertThat(deployed.out() + deployed.err())
        .containsOnlyOnce(": building for ")
        .contains(": same build as ");
    assertThat(skein("service inspect --pretty shop_worker"))
        .contains(commit, "shop-worker:latest@sha256:");
    assertThat(skein("stack diff --from 1 shop"))
        .contains("commit " + commit + " (Add a worker)", "+ create service shop_worker");

    git("commit", "--allow-empty", "-m", "Change nothing");
    assertThat(run.run("Deploy to production").ok().out()).contains("up to date (revision 2)");
    assertThat(skein("stack history shop")).containsPattern("Change nothing +no change");
    assertThat(skein("stack ls --format ?", "{{.Name}} {{.Commit}}"))
        .contains("shop " + git("rev-parse", "HEAD").substring(0, 8));
  }

  private static String git(String... arguments) throws Exception {
    var line = new ArrayList<>(List.of("git", "-C", checkout.toString()));
    line.addAll(List.of("-c", "user.name=Ada", "-c", "user.email=ada@example.com"));
    line.addAll(List.of(arguments));
    return Command.run(line, Map.of()).ok().out().strip();
  }

  @Test
  @Order(5)
  void theJobsForGitLabDeployProductionAndAPreviewAndRemoveThePreview() throws Exception {
    var main = beginOnGitLab("main");
    main.environment.put("PRODUCTION_DOMAIN", "gitlab.test");
    assertThat(main.run("production").ok().out()).contains("https://gitlab.test");

    var branch = beginOnGitLab(BRANCH);
    // Only protected branches get this variable.
    branch.environment.remove("SKEIN_PRODUCTION_TOKEN");
    assertThat(branch.run("production").failed().err()).contains("SKEIN_PRODUCTION_TOKEN");
    var stack = begin("github.yml", BRANCH).environment.get("PREVIEW_STACK");
    assertThat(branch.run("preview").ok().out()).contains("https://" + stack + ".preview.test");
    assertThat(skein("volume ls --cluster -q")).contains(stack + "_data");

    branch.run("remove-preview").ok();
    assertThat(skein("stack ls -q")).contains("shop").doesNotContain(stack);
    assertThat(skein("volume ls --cluster -q")).contains("shop_data").doesNotContain(stack);
    branch.run("remove-preview").ok();

    branch.environment.put("SKEIN_CLIENT_SHA256", "0".repeat(64));
    assertThat(branch.run("preview").failed().out()).contains("FAILED");
  }
}
