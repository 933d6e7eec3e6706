package dev.skein.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.command.CommandLineFixture.Result;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ContextTest {
  @TempDir private Path home;
  private CommandLineFixture cli;

  @BeforeEach
  void start() throws IOException {
    cli =
        new CommandLineFixture().environment("HOME", home.toString()).environment("SKEIN_HOST", "");
    cli.on("GET /services", "[{\"Spec\": {\"Name\": \"web\"}}]");
    ok("context create live --host " + cli.host());
    ok("context create dead --description 'not there' --docker host=" + home.resolve("dead"));
  }

  @AfterEach
  void stop() throws IOException {
    cli.close();
  }

  private Result run(String line) {
    return cli.run(CommandLineFixture.words(line));
  }

  private String ok(String line) {
    var result = run(line);
    assertThat(result.code()).as(result.err()).isZero();
    return result.out().strip();
  }

  @Test
  void optionsComeBeforeVariablesAndVariablesBeforeTheStoredChoice() {
    assertThat(ok("context show")).isEqualTo("default");
    ok("context use live");
    ok("service ls");
    cli.environment("SKEIN_CONTEXT", "dead");
    assertThat(run("service ls").err()).contains("unix://" + home.resolve("dead"));
    cli.environment("SKEIN_HOST", cli.host());
    ok("service ls");
    assertThat(run("context use dead").err()).contains("takes precedence");
    assertThat(run("--context dead service ls").code()).isEqualTo(125);
    assertThat(run("-c dead -H /s service ls").err()).contains("either --host or --context");
  }

  @Test
  void aMissingContextLeadsToNoOtherDaemon() {
    cli.environment("SKEIN_CONTEXT", "gone");
    assertThat(run("service rm web").err()).contains("no context \"gone\"");
    assertThat(ok("context ls")).containsPattern("gone \\* +no context");
    assertThat(run("context create ../up --host /s").err()).contains("can't be named");
    assertThat(run("context rm ..").err()).contains("no context");
  }

  @Test
  void contextsAreListedCopiedChangedAndRemoved() {
    ok("context use dead");
    assertThat(ok("context ls")).containsPattern("dead \\* +not there +unix://");
    assertThat(run("context create dead --host /s").err()).contains("already exists");
    ok("context create copy --from live");
    ok("context update dead --host ssh://root@node");
    assertThat(
            ok(
                "context inspect -f '{{.Metadata.Description}} {{.Endpoints.docker.Host}}' dead"
                    + " copy"))
        .isEqualTo("not there ssh://root@node\n " + cli.host());
    assertThat(run("context rm dead").err()).contains("is in use");
    assertThat(run("context rm default").err()).contains("can't be changed");
    ok("context rm -f dead copy");
    assertThat(ok("context ls -q")).isEqualTo("default\nlive");
    assertThat(ok("context show")).isEqualTo("default");
  }

  @Test
  void completionFollowsTheContext() {
    assertThat(ok("__complete --context l")).isEqualTo("live");
    assertThat(ok("__complete context use de")).isEqualTo("dead\ndefault");
    ok("context use dead");
    assertThat(ok("__complete service ps w")).isEmpty();
    assertThat(ok("__complete --context live service ps w")).isEqualTo("web");
  }

  @Test
  @Tag("programs")
  void aContextKeepsPrivateCopiesOfItsTlsFiles() throws Exception {
    var openssl =
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=a -keyout"
            + " key -out cert";
    var maker = new ProcessBuilder(openssl.split(" ")).directory(home.toFile());
    assertThat(maker.redirectError(ProcessBuilder.Redirect.DISCARD).start().waitFor()).isZero();
    var create =
        "context create tls --docker host=tcp://127.0.0.1:1,ca=%1$s/cert,cert=%1$s/cert"
            .formatted(home);
    assertThat(run(create).err()).contains("all of ca, cert and key");
    assertThat(run(create + ",key=" + home.resolve("cert")).code()).isEqualTo(1);
    ok(create + ",key=" + home.resolve("key"));
    var copy = home.resolve(".config/skein/contexts/tls/key.pem");
    assertThat(copy).hasSameBinaryContentAs(home.resolve("key"));
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(copy)))
        .isEqualTo("rw-------");
    Files.delete(copy.resolveSibling("ca.pem"));
    assertThat(run("-c tls info").err()).contains("contexts/tls/ca.pem does not exist");
    ok("context update tls --host ssh://node");
    assertThat(copy).doesNotExist();
  }
}
