package dev.skein.worker.volume.standby;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import dev.skein.host.file.ExtendedAttributes;
import dev.skein.host.file.FileTree;
import dev.skein.host.file.HolePuncher;
import dev.skein.host.file.PathHandle;
import dev.skein.host.process.Programs;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Predicate;

/// Changes volumes at random, in all the ways in which a task can.
final class TreeMutator implements AutoCloseable {
  private static final boolean IS_ROOT = System.getProperty("user.name").equals("root");

  /// Few names, so that one type replaces another. Some sort before `/`, and some are no UTF-8.
  private static final List<String> NAMES = List.of("a", "a.b", "a%01", "b%0A", "%FF%FE", "%C3%A9");

  private final List<Path> roots;
  private final Random random;
  private final Arena arena = Arena.ofShared();
  private final MemorySegment mapped;

  TreeMutator(RoundLab lab, Random random) throws IOException {
    this.random = random;
    roots = RoundLab.NAMES.stream().map(lab::data).toList();
    // No other change meets this file, because a write beyond a mapped file's end is fatal.
    var file = Files.write(lab.file("mapped"), new byte[20_000]);
    try (var channel = FileChannel.open(file, READ, WRITE)) {
      mapped = channel.map(FileChannel.MapMode.READ_WRITE, 0, 20_000, arena);
    }
  }

  void mutate(int count) throws IOException {
    for (var i = 0; i < count; i++) {
      mutate();
    }
  }

  private void mutate() throws IOException {
    var file = pick(path -> Files.isRegularFile(path, NOFOLLOW_LINKS));
    var any = pick(path -> !roots.contains(path));
    var choice = random.nextInt(20);
    switch (file == null ? 0 : choice) {
      case 0, 1, 2 -> Files.write(freePlace(), bytes(size()));
      case 3, 4, 5 -> Files.createDirectory(freePlace());
      case 6 -> Files.createSymbolicLink(freePlace(), child(Path.of("/")));
      case 7 -> makeSpecialFile();
      case 8 -> link(pick(path -> !Files.isDirectory(path, NOFOLLOW_LINKS)));
      case 9, 10 -> rename(any);
      case 11 -> FileTree.deleteOwn(any);
      case 12, 13, 14 -> overwrite(file);
      case 15 -> {
        try (var channel = FileChannel.open(writable(file), WRITE)) {
          channel.truncate(size());
        }
      }
      case 16 -> HolePuncher.punch(writable(file), size(), 1 + size());
      case 17 -> mapped.set(ValueLayout.JAVA_BYTE, random.nextInt(20_000), bytes(1)[0]);
      default -> setAttribute(pick(path -> isFileOrDirectory(path)));
    }
  }

  private static boolean isFileOrDirectory(Path path) {
    return Files.isRegularFile(path, NOFOLLOW_LINKS) || Files.isDirectory(path, NOFOLLOW_LINKS);
  }

  private int size() {
    return switch (random.nextInt(8)) {
      case 0 -> 8192 * random.nextInt(3);
      case 1 -> (1 << 20) + random.nextInt(300_000);
      default -> random.nextInt(40_000);
    };
  }

  private byte[] bytes(int count) {
    var bytes = new byte[count];
    random.nextBytes(bytes);
    return bytes;
  }

  private Path pick(Predicate<Path> wanted) throws IOException {
    var paths = new ArrayList<Path>();
    for (var root : roots) {
      try (var all = Files.walk(root)) {
        all.filter(path -> !path.endsWith("mapped")).filter(wanted).sorted().forEach(paths::add);
      }
    }
    return paths.isEmpty() ? null : paths.get(random.nextInt(paths.size()));
  }

  /// Only a URI gives Java a name that is no valid text.
  private Path child(Path directory) {
    var name = Path.of(URI.create("file:///" + NAMES.get(random.nextInt(NAMES.size()))));
    return directory.resolve(name.getFileName());
  }

  private Path place() throws IOException {
    return child(pick(path -> Files.isDirectory(path, NOFOLLOW_LINKS)));
  }

  private Path freePlace() throws IOException {
    var place = place();
    FileTree.deleteOwn(place);
    return place;
  }

  /// Gives the file a second name that is plain text, for the calls that need one.
  private Path writable(Path file) throws IOException {
    Files.setAttribute(file, "unix:mode", 0600);
    var plain = roots.getLast().resolve("plain");
    if (!file.equals(plain)) {
      FileTree.deleteOwn(plain);
      Files.createLink(plain, file);
    }
    return plain;
  }

  private void makeSpecialFile() throws IOException {
    var made = roots.getFirst().resolveSibling("special");
    if (IS_ROOT && random.nextBoolean()) {
      // These numbers are reserved for examples.
      var type = random.nextBoolean() ? "b" : "c";
      Programs.output("mknod", made.toString(), type, "42", "" + random.nextInt(1000));
    } else {
      Programs.output("mkfifo", made.toString());
    }
    Files.move(made, freePlace());
  }

  private void link(Path file) throws IOException {
    var place = place();
    if (!file.startsWith(place)) {
      FileTree.deleteOwn(place);
      Files.createLink(place, file);
    }
  }

  private void rename(Path from) throws IOException {
    var place = place();
    if (!from.startsWith(place) && !place.startsWith(from)) {
      FileTree.deleteOwn(place);
      Files.move(from, place);
    }
  }

  /// Often keeps the size and the mtime.
  private void overwrite(Path file) throws IOException {
    var time = Files.getLastModifiedTime(file);
    var mode = Files.getAttribute(file, "unix:mode");
    var offset = random.nextInt(4) == 0 ? size() : random.nextLong(1 + Files.size(file));
    Files.setAttribute(file, "unix:mode", 0600);
    try (var channel = FileChannel.open(file, WRITE)) {
      channel.write(ByteBuffer.wrap(bytes(1 + random.nextInt(20))), offset);
    }
    Files.setAttribute(file, "unix:mode", mode);
    Files.setLastModifiedTime(file, time);
  }

  private void setAttribute(Path path) throws IOException {
    var isDirectory = Files.isDirectory(path);
    switch (random.nextInt(5)) {
      case 0 ->
          Files.setAttribute(
              path, "unix:mode", random.nextInt(010000) | (isDirectory ? 0700 : 0400));
      case 1 -> {
        var time = Instant.ofEpochSecond(random.nextInt(1 << 30), random.nextInt(1_000_000_000));
        Files.setLastModifiedTime(path, FileTime.from(time));
      }
      case 2 -> {
        if (IS_ROOT) {
          Files.setAttribute(path, random.nextBoolean() ? "unix:uid" : "unix:gid", size());
        }
      }
      default -> setExtendedAttribute(path, isDirectory);
    }
  }

  private void setExtendedAttribute(Path path, boolean isDirectory) throws IOException {
    Files.setAttribute(path, "unix:mode", 0750);
    var plain = roots.contains(path) ? path : roots.getFirst().resolveSibling("plain");
    Files.move(path, plain);
    try (var file = PathHandle.open(plain)) {
      var acl = "system.posix_acl_" + (isDirectory && random.nextBoolean() ? "default" : "access");
      var name = random.nextBoolean() ? acl : "user.\u00ff" + random.nextInt(2);
      if (ExtendedAttributes.names(file).contains(name)) {
        ExtendedAttributes.remove(file, name);
      } else {
        ExtendedAttributes.set(file, name, name.equals(acl) ? acl() : bytes(random.nextInt(9)));
      }
    }
    Files.move(plain, path);
  }

  /// Entries for the owner, one more user, the group, the mask and all others.
  private byte[] acl() throws IOException {
    // In an unprivileged user namespace, the only valid id is our own.
    var user = IS_ROOT ? 1234 : (int) Files.getAttribute(roots.getFirst(), "unix:uid");
    var acl = ByteBuffer.allocate(44).order(ByteOrder.LITTLE_ENDIAN).putInt(2);
    for (var tag : new int[] {0x01, 0x02, 0x04, 0x10, 0x20}) {
      acl.putShort((short) tag).putShort((short) (tag == 1 ? 7 : random.nextInt(8)));
      acl.putInt(tag == 2 ? user : -1);
    }
    return acl.array();
  }

  @Override
  public void close() {
    arena.close();
  }
}
