package dev.skein.worker.sandbox;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.random.RandomGenerator;

/// Makes layers of images: tar files.
public final class Layers {

  private static final Path BUSYBOX = Path.of("/usr/bin/busybox");

  private Layers() {}

  /// A small Linux: all programs of busybox, the users `root` and `web`, and `/tmp`.
  ///
  /// @param files a new directory; the layer is put beside it
  static Path busybox(Path files) throws IOException {
    if (!Files.exists(BUSYBOX)) {
      throw new IOException("there is no " + BUSYBOX + ": apt-get install busybox-static");
    }
    var programs = Files.createDirectories(files.resolve("bin"));
    Files.copy(BUSYBOX, programs.resolve("busybox"));
    for (var applet : run(BUSYBOX.toString(), "--list").lines().toList()) {
      if (!applet.equals("busybox")) {
        Files.createSymbolicLink(programs.resolve(applet), Path.of("busybox"));
      }
    }
    Files.setAttribute(Files.createDirectory(files.resolve("tmp")), "unix:mode", 01777);
    Files.createDirectory(files.resolve("etc"));
    Files.writeString(
        files.resolve("etc/passwd"),
        "root:x:0:0:root:/root:/bin/sh\nweb:x:1000:1001:web:/home/web:/bin/sh\n");
    Files.writeString(
        files.resolve("etc/group"), "root:x:0:\nweb:x:1001:\nlogs:x:7:web\ntape:x:26:\n");
    return pack(files);
  }

  /// A cached Debian 12 with the package `init`. The first run downloads the packages.
  public static Path debian(String name, String init) throws IOException {
    var cache = Files.createDirectories(Path.of("/var/cache/skein-tests"));
    var archive = cache.resolve("debian-" + name + ".tar");
    if (!Files.exists(archive)) {
      var fresh = cache.resolve("debian-" + name + ".new.tar");
      var packages = "--include=" + init + ",ifupdown,iproute2,isc-dhcp-client";
      run("mmdebstrap", "--variant=minbase", packages, "bookworm", fresh.toString());
      Files.move(fresh, archive, StandardCopyOption.ATOMIC_MOVE);
    }
    return archive;
  }

  /// A layer that no other image has: one file of random bytes.
  ///
  /// @param files a new directory, whose name the file gets; the layer is put beside it
  public static Path random(Path files, int bytes, RandomGenerator random) throws IOException {
    var content = new byte[bytes];
    random.nextBytes(content);
    Files.write(Files.createDirectories(files).resolve(files.getFileName()), content);
    return pack(files);
  }

  /// Packs a directory into a file beside it. All files become root's.
  public static Path pack(Path files) throws IOException {
    var layer = Path.of(files + ".tar");
    run("tar", "--owner=0", "--group=0", "-cf", layer.toString(), "-C", files.toString(), ".");
    return layer;
  }

  public static String run(String... command) throws IOException {
    var process = new ProcessBuilder(command).redirectErrorStream(true).start();
    var output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    if (process.onExit().join().exitValue() != 0) {
      throw new IOException(String.join(" ", command) + " failed: " + output);
    }
    return output;
  }
}
