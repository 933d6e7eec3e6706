package dev.skein.cli.dev;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.process.Programs;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.NeedsRoot;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DevNodeTest {
  @TempDir Path directory;

  private DevNode node() throws Exception {
    var node = new DevNode("m1", "127.0.0.1", directory.resolve("m1"));
    node.create(Map.of());
    return node;
  }

  @Test
  void killingANodeEndsAProgramThatHasASessionOfItsOwn() throws Exception {
    var launcher = directory.resolve("launcher");
    Files.writeString(
        launcher, "#!/bin/sh\nsetsid sh -c 'echo started; exec sleep 600' &\nexec sleep 600\n");
    Files.setPosixFilePermissions(launcher, PosixFilePermissions.fromString("rwx------"));
    var node = node();
    var daemon = node.start(launcher.toString());
    Await.soon("the program runs", () -> assertThat(node.log()).content().contains("started"));
    var program = daemon.children().findFirst().orElseThrow();
    try {
      node.signalAll("KILL");

      assertThat(DevNode.awaitEnd(program, Duration.ofSeconds(30))).isTrue();
    } finally {
      program.destroyForcibly();
      daemon.destroyForcibly();
    }
  }

  @Test
  @NeedsRoot
  void aNodeIsDeletedAlthoughAProcessUsesItsDisk() throws Exception {
    var node = node();
    Programs.output("mkfs.ext4", "-q", node.image().toString(), "16M");
    NodeIsolation.mount(node);
    var user = new ProcessBuilder("cat").directory(node.data().toFile()).start();
    try {
      node.delete();

      assertThat(node.directory()).doesNotExist();
    } finally {
      user.destroyForcibly().waitFor();
      NodeIsolation.unmount(node);
    }
  }
}
