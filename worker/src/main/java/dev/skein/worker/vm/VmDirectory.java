package dev.skein.worker.vm;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.file.FileTree;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// A VM's files beside those of its supervisor. Made first and removed last, so that a hold on an
/// image or a volume without this directory belongs to no VM.
///
/// | path | holds |
/// |---|---|
/// | `machine` | its [StateFile] |
/// | `jail.sh`, `root/` | the script that confines QEMU, and the mount point of QEMU's root |
/// | `run/` | QEMU's sockets |
/// | `layers/` | the disks' files that end with the task |
/// | `hold` | exists while the guest must not be continued |
/// | `frozen` | exists while the guest's file systems may be frozen |
/// | `arriving` | exists until a VM that migrates to this node has become its task |
///
/// @param path the directory; its name is the task's id
record VmDirectory(Path path) {
  /// The host's daemons share this directory. For each uid in use it has a link to that VM's
  /// `run/`, which claims the uid and is short enough for a socket's address.
  static final Path SHARED = Path.of("/run/skein-vm");

  /// The uids lie in the range that systemd leaves unused, above those of user namespaces.
  private static final int FIRST_UID = 1_900_000_000;

  private static final int UIDS = 100_000_000;

  /// The state of a started VM that the next daemon needs.
  ///
  /// @param status a [VmStatus] in Base64
  /// @param identity a `VmIdentity` in Base64; null if an older release has started the VM
  record StateFile(int uid, String status, List<VmDisk> disks, @Nullable String identity) {}

  Path run() {
    return path.resolve("run");
  }

  Path layers() {
    return path.resolve("layers");
  }

  Path hold() {
    return path.resolve("hold");
  }

  Path frozen() {
    return path.resolve("frozen");
  }

  Path arriving() {
    return path.resolve("arriving");
  }

  Path script() {
    return path.resolve("jail.sh");
  }

  void create() throws IOException {
    Files.setAttribute(Files.createDirectories(path), "unix:mode", 0700);
    for (var directory : List.of(run(), layers(), path.resolve("root"))) {
      Files.createDirectory(directory);
    }
    try (var source = Objects.requireNonNull(getClass().getResourceAsStream("jail.sh"))) {
      Files.copy(source, script());
    }
  }

  /// Claims a uid that no other VM of the node has, and lets it make its sockets.
  int claimUser() throws IOException {
    Files.createDirectories(SHARED);
    for (var uid = FIRST_UID + Math.floorMod(path.toString().hashCode(), UIDS); ; uid++) {
      // The uid is written first, so that the link is found after a crash.
      Files.writeString(path.resolve("uid"), Integer.toString(uid));
      try {
        Files.createSymbolicLink(sockets(uid), run());
      } catch (FileAlreadyExistsException e) {
        continue;
      }
      for (var directory : List.of(Files.createDirectory(run().resolve("exchange")), run())) {
        Files.setAttribute(directory, "unix:mode", 0711);
        Files.setAttribute(directory, "unix:uid", uid);
      }
      return uid;
    }
  }

  static Path sockets(int uid) {
    return SHARED.resolve(Integer.toString(uid));
  }

  /// Keeps a QEMU that its guest has taken over from putting links in place of its sockets.
  void sealSockets() throws IOException {
    Files.setAttribute(run(), "unix:uid", 0);
  }

  void write(StateFile note) throws IOException {
    ChecksummedFile.write(path.resolve("machine"), new Gson().toJson(note).getBytes(UTF_8), false);
  }

  StateFile read() throws IOException {
    return new Gson()
        .fromJson(
            new String(ChecksummedFile.read(path.resolve("machine")), UTF_8), StateFile.class);
  }

  /// Removes the files that only a running VM needs.
  void retire() throws IOException {
    FileTree.delete(layers());
    Files.deleteIfExists(hold());
    var noted = path.resolve("uid");
    var uid = Files.exists(noted) ? new String(Files.readAllBytes(noted), UTF_8) : "";
    var link = SHARED.resolve(uid.matches("[0-9]{1,10}") ? uid : "none");
    if (Files.isSymbolicLink(link) && Files.readSymbolicLink(link).equals(run())) {
      Files.deleteIfExists(link);
    }
  }
}
