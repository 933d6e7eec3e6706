package dev.skein.worker.sandbox;

import dev.skein.model.vm.Vms;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/// The guests of the tests' virtual machines. The scripts in `tools/guest` build and cache them.
public enum Guest {
  /// Busybox on Debian's kernel, for 128 MiB (256 with UEFI). `tools/guest/root/init` says what it
  /// offers.
  SMALL("build"),
  /// Debian's signed shim, GRUB and kernel. It prints `guest: SecureBoot=N` and powers off.
  SIGNED("build-signed"),
  /// Debian 12 with cloud-init, the guest agent and sshd. Its first build takes minutes.
  DEBIAN("build-debian"),
  /// Debian 12 as a server from VMware, with a static address and without cloud-init.
  SERVER("build-server");

  private final String script;

  Guest(String script) {
    this.script = script;
  }

  /// A qcow2 file that all tests share: never write to it.
  public Path disk() throws IOException {
    var root = Path.of("").toAbsolutePath();
    while (!Files.isDirectory(root.resolve("tools/guest"))) {
      root = root.resolve("..").toRealPath();
    }
    var output = Layers.run(root.resolve("tools/guest").resolve(script).toString());
    return Path.of(output.lines().toList().getLast());
  }

  /// Stores the guest as the image `NAME:1` in KubeVirt's layout, and returns its full name.
  public String push(Sandbox sandbox, String name, Map<String, String> labels) throws IOException {
    var disk = disk();
    var layer = sandbox.directory().resolve(name + "-guest.tar");
    Layers.run(
        "tar",
        "--owner=107",
        "--group=107",
        "--transform=s,^,%s/,".formatted(Vms.BOOT_DIRECTORY),
        "-cf",
        layer.toString(),
        "-C",
        disk.resolveSibling(".").toString(),
        disk.getFileName().toString());
    return sandbox.registry().push(name, "1", Map.of("Labels", labels), List.of(layer));
  }

  /// Stores the guest as the image `guest:1`, and returns its full name.
  public String push(Sandbox sandbox) throws IOException {
    return push(sandbox, "guest", Map.of());
  }
}
