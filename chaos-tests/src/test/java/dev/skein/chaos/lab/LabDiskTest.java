package dev.skein.chaos.lab;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.dev.DevNode;
import dev.skein.cli.dev.NodeIsolation;
import dev.skein.host.process.Programs;
import dev.skein.testcluster.NeedsRoot;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@NeedsRoot
final class LabDiskTest {

  @Test
  void aDiskWorksAfterAPowerCutAlthoughAnotherNamespaceHoldsItsOldMount(@TempDir Path directory)
      throws Exception {
    var node = new DevNode("n1", "127.0.0.1", directory);
    Programs.output("mkfs.ext4", "-q", directory.resolve("disk.img").toString(), "16M");
    NodeIsolation.mount(node);
    var holder = new ProcessBuilder("unshare", "--mount", "sh", "-c", "echo; exec cat").start();
    try {
      assertThat(holder.getInputStream().read()).isEqualTo('\n');
      LabDisk.fail(node.data());
      NodeIsolation.unmount(node);

      NodeIsolation.mount(node);

      assertThat(Files.writeString(node.data().resolve("file"), "written")).hasContent("written");
    } finally {
      holder.destroyForcibly().waitFor();
      NodeIsolation.unmount(node);
    }
  }
}
