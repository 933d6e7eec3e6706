package dev.skein.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SwarmRestoreTest {
  @Test
  void anUnreadableRepositoryFailsTheRestoreBeforeAnyVolume(@TempDir Path directory)
      throws IOException {
    var password = Files.writeString(directory.resolve("password"), "a long password").toString();
    try (var skein = new CommandLineFixture()) {
      skein.on(
          "POST /skein/v1/swarm/recover",
          """
          {"Contents": {"OnlyRepository": "nas", "Problems": ["cloud can't be read"]}}
          {"NodeID": "self"}
          """);
      skein.on("GET /swarm", "{}");
      skein.on("GET /nodes/self", "{\"Status\": {\"State\": \"ready\"}}");
      skein.on("GET /nodes", "[{\"ID\": \"self\"}]");
      skein.on("GET /skein/v1/volume-jobs", "{}");
      skein.on("GET /skein/v1/volumes", "{\"Volumes\": [{\"NodeID\": \"lost\"}]}");

      var restore =
          skein.run("swarm", "restore", "--repository", "/nas", "--password-file", password);
      assertThat(restore.err()).contains("cloud can't be read", "--all-lost --repository nas");
      assertThat(restore.code()).isEqualTo(1);

      var dryRun =
          skein.run(
              "swarm", "restore", "--repository", "/nas", "--password-file", password, "--dry-run");
      assertThat(dryRun.out()).contains("Nothing was changed.");
      assertThat(dryRun.code()).isEqualTo(1);
    }
  }
}
