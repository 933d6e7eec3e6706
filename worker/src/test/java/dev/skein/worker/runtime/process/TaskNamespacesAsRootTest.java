package dev.skein.worker.runtime.process;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.host.process.Programs;
import dev.skein.worker.runtime.StartResources.Network;
import dev.skein.worker.runtime.TaskDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// The node's `/etc` is a directory of the test, in a mount namespace of its own.
@Tag("root")
final class TaskNamespacesAsRootTest {
  @TempDir Path files;

  @ParameterizedTest
  @ValueSource(strings = {"missing", "dangling", "present"})
  void aTaskHasItsNameServerWhateverFileTheNodeHas(String kind) throws IOException {
    assumeTrue("root".equals(System.getProperty("user.name")), "namespaces need root");
    var etc = Files.createDirectory(files.resolve("etc"));
    Files.writeString(etc.resolve("other"), "of the node\n");
    var ofNode = etc.resolve("resolv.conf");
    if (kind.equals("dangling")) {
      Files.createSymbolicLink(ofNode, files.resolve("gone/stub.conf"));
    } else if (kind.equals("present")) {
      Files.writeString(ofNode, "nameserver 192.0.2.1\n");
    }
    var task = new TaskDirectory(Files.createDirectory(files.resolve("task,with:signs")));
    var network = new Network(Path.of("/proc/self/ns/net"), List.of("127.0.0.11"), List.of());
    TaskNamespaces.note(task, network, ofNode);

    var onNode = "mount -n --bind \"$0\" /etc && exec \"$@\"";
    var command =
        new ArrayList<>(List.of("unshare", "--mount", "sh", "-c", onNode, etc.toString()));
    command.addAll(TaskNamespaces.enter(task, Path.of("/bin/sh")));
    command.addAll(List.of("cat", "/etc/resolv.conf", "/etc/other"));

    assertThat(Programs.output(command))
        .startsWith("nameserver 127.0.0.11\noptions ")
        .contains("of the node");
    assertThat(Files.exists(ofNode)).isEqualTo(kind.equals("present"));
  }
}
