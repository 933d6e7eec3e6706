package dev.skein.cli.command.stackimport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.command.cluster.RootShell;
import dev.skein.cli.command.stackimport.ImportPlan.Copy;
import dev.skein.cli.command.stackimport.ImportPlan.Place;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Interrupts;
import dev.skein.common.time.Wait;
import dev.skein.host.file.FileTree;
import dev.skein.host.libc.Libc;
import dev.skein.host.process.Programs;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.io.RandomAccessFile;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.FutureTask;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// `import.sh` and the real rsync, on this machine.
@Tag("root")
class DataCopierAsRootTest {
  private static final Path STATES = Path.of("/var/lib/skein-import");
  private static final int LARGE = 8 << 20;
  private static final Path SCRATCH = Path.of("/run/skein-import");

  @TempDir Path top;
  private Path source;
  private Path target;
  private ImportHost host;
  private ImportHost node;
  private @Nullable Path disk;

  @BeforeEach
  void logIn() throws IOException {
    assumeTrue(System.getProperty("user.name").equals("root"), "needs root");
    source = Files.createDirectory(top.resolve("it's $(old)"));
    target = top.resolve("new data");
    var socket = DaemonAddress.unix(top.resolve("none"));
    host = new ImportHost(socket, RootShell.OF_THIS_MACHINE, top.getFileName().toString());
    node = host;
  }

  @AfterEach
  void removeState() throws IOException {
    if (disk != null) {
      Programs.output("umount", "--lazy", disk.toString());
    }
    for (var parent : List.of(SCRATCH, STATES)) {
      for (var name : List.of(top.getFileName().toString(), top.getFileName() + "-node")) {
        if (Files.exists(parent.resolve(name))) {
          FileTree.delete(parent.resolve(name));
        }
      }
      var _ = parent.toFile().delete();
    }
  }

  /// Gives the node another boot id and directory, so that the client carries the bytes.
  private void separateMachines() throws IOException, ReflectiveOperationException {
    node = new ImportHost(host.address(), RootShell.OF_THIS_MACHINE, top.getFileName() + "-node");
    var facts = ImportHost.class.getDeclaredField("facts");
    facts.setAccessible(true);
    facts.set(node, Map.of("boot", "another", "hostname", "node"));
  }

  private void mountTarget(String type, String options) throws IOException {
    var directory = Files.createDirectory(top.resolve("disk"));
    Programs.output("mount", "-t", type, "-o", options, "small", directory.toString());
    disk = directory;
    target = directory.resolve("data");
  }

  private void writeFiles(int count) throws IOException {
    for (var i = 0; i < count; i++) {
      Files.writeString(source.resolve("f" + i), "row");
    }
  }

  private Copy copy(Path from) {
    return new Copy(
        "shop",
        host.address().toString(),
        from.toString(),
        "./data",
        Place.PATH,
        target.toString(),
        Files.isRegularFile(from),
        true,
        List.of());
  }

  private static CommandContext context() {
    var silent = new PrintStream(OutputStream.nullOutputStream());
    return CommandContext.real(silent, silent, Map.of(), Interrupts.NONE, false);
  }

  private DataCopier copier(Path from) throws IOException {
    return new DataCopier(context(), copy(from), host, node, "prepare", target + ".before");
  }

  @ParameterizedTest
  @CsvSource({"false, false", "false, true", "true, false", "true, true"})
  void aDiskThatRunsOutOfInodesFailsTheRoundAndIsNamed(boolean isRemote, boolean isLast)
      throws Exception {
    if (isRemote) {
      separateMachines();
    }
    writeFiles(200);
    mountTarget("tmpfs", "nr_inodes=100");
    var copier = copier(source);

    assertThatThrownBy(() -> copier.round(isLast))
        .hasMessageContainingAll("./data could not be copied", "No space left");
  }

  @Test
  void refusedExtendedAttributesFailTheRound() throws IOException {
    var row = Files.writeString(source.resolve("row"), "1");
    Files.setAttribute(row, "user:origin", new byte[] {1});
    mountTarget("ramfs", "mode=700");
    var copier = copier(source);

    assertThatThrownBy(() -> copier.round(true)).hasMessageContaining("not supported");
  }

  @Test
  void eachMachineKeepsItsSelinuxLabelsAndOtherAttributesArrive() throws IOException {
    assumeTrue(
        !Files.exists(Path.of("/sys/fs/selinux/enforce")), "SELinux would refuse the labels");
    writeFiles(2);
    Files.setAttribute(source.resolve("f0"), "user:origin", new byte[] {1});
    label(source.resolve("f0"));
    var copier = copier(source);
    label(Path.of(target + ".importing"));
    copier.round(false);
    label(Path.of(target + ".importing", "f1"));
    copier.round(true);
    copier.place();

    assertThat(Files.getAttribute(target.resolve("f0"), "user:origin")).isEqualTo(new byte[] {1});
    assertThat(hasLabel(target.resolve("f0"))).isFalse();
    assertThat(hasLabel(target.resolve("f1"))).isTrue();
    assertThat(hasLabel(target)).isTrue();
  }

  private static void label(Path file) throws IOException {
    Libc.call("setxattr", file, "security.selinux", "u:r:t:s0", 8, 0);
  }

  private static boolean hasLabel(Path file) {
    try {
      return Libc.call("getxattr", file, "security.selinux", 0, 0) > 0;
    } catch (IOException none) {
      return false;
    }
  }

  @Test
  void theCheckCountsTheInodesThatAreStillNeeded() throws IOException {
    writeFiles(70);
    mountTarget("tmpfs", "nr_inodes=100");
    copier(source).round(false);
    assertThat(refusals()).isEmpty();

    writeFiles(200);

    assertThat(refusals())
        .singleElement()
        .asString()
        .startsWith("the copies need 130 inodes in " + disk);
  }

  @Test
  void aDiskWithoutALimitOfInodesPassesTheCheck() throws IOException {
    writeFiles(1);
    mountTarget("tmpfs", "nr_inodes=0");

    assertThat(refusals()).isEmpty();
  }

  private Set<String> refusals() throws IOException {
    var hosts = new ImportHosts(context(), top.getFileName().toString());
    var copies = List.of(copy(source));
    var plan =
        new ImportPlan(
            List.of(), List.of(), copies, List.of(), List.of(), List.of(), false, "", "",
            List.of());
    var refusals = new HashSet<String>();
    new DestinationCheck(hosts, node, new HashSet<>(), refusals).ofNode(plan);
    return refusals;
  }

  @ParameterizedTest
  @ValueSource(strings = {"rm f1", "mv f1 f3", "truncate -s 1 f1", "ln -sfn f1 link", "mkdir d"})
  void aCopyThatDiffersFromItsSourceIsFound(String damage) throws Exception {
    separateMachines();
    writeFiles(2);
    Files.createSymbolicLink(source.resolve("link"), Path.of("f0"));
    var copier = copier(source);
    copier.round(true);

    Programs.output("sh", "-c", "cd \"$0\" && " + damage, target + ".importing");

    assertThatThrownBy(copier::verify).hasMessageContaining("differs from its source (3 files)");
  }

  @Test
  void aSourceThatCannotBeListedFailsTheVerification() throws IOException {
    var copier = copier(source);
    copier.round(true);
    Files.delete(source);

    assertThatThrownBy(copier::verify).hasMessageContainingAll("not be listed", "No such file");
  }

  @Test
  void specialFilesAndOddNamesPassTheVerification() throws IOException {
    Files.createLink(source.resolve("hard"), Files.writeString(source.resolve("a\nb"), "row"));
    Files.createSymbolicLink(source.resolve("dangling"), Path.of("/no/../where"));
    Programs.output("mkfifo", source.resolve("pipe").toString());
    try (var listener = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      listener.bind(UnixDomainSocketAddress.of(source.resolve("socket")));
    }
    var copier = copier(source);
    copier.round(true);
    copier.place();

    assertThat(target.toFile().list())
        .containsExactlyInAnyOrder("a\nb", "hard", "dangling", "pipe", "socket");
  }

  @Test
  void anEmptyDirectoryArrives() throws IOException {
    var copier = copier(source);
    copier.round(true);
    copier.place();

    assertThat(target).isEmptyDirectory();
  }

  @Test
  void theLastRoundBringsAChangeThatKeptSizeAndTimeAndALinkThatWasParted() throws IOException {
    var row = Files.writeString(source.resolve("row\n1"), "old");
    var time = Files.getLastModifiedTime(row);
    Files.createLink(source.resolve("a"), Files.writeString(source.resolve("b"), "one"));
    Files.writeString(source.resolve("gone"), "x");
    Files.setAttribute(source, "unix:uid", 999);
    var copier = copier(source);
    copier.round(false);

    Files.setLastModifiedTime(Files.writeString(row, "new"), time);
    Files.delete(source.resolve("b"));
    Files.writeString(source.resolve("b"), "another");
    Files.delete(source.resolve("gone"));
    copier.round(true);
    assertThat(target).doesNotExist();
    copier.place();
    copier.place();

    assertThat(target.resolve("row\n1")).hasContent("new");
    assertThat(target.resolve("a")).hasContent("one");
    assertThat(target.resolve("b")).hasContent("another");
    assertThat(target.resolve("gone")).doesNotExist();
    assertThat(Files.getAttribute(target, "unix:uid")).isEqualTo(999);
  }

  @Test
  void aRenamedFileIsTheBaseOfItsNewNameAndIsComparedAgain() throws IOException {
    var first = Files.writeString(source.resolve("log 1"), "a".repeat(LARGE));
    var time = Files.getLastModifiedTime(first);
    var copier = copier(source);
    copier.round(false);
    // An open file keeps its inode's number from being used again.
    var base = Path.of(target + ".importing", "log 1");
    try (var _ = Files.newInputStream(base)) {
      var inode = Files.getAttribute(base, "unix:ino");

      var second = Files.move(first, source.resolve("log\n2"));
      Files.setLastModifiedTime(Files.writeString(second, "b".repeat(LARGE)), time);
      Files.writeString(first, "new");
      copier.round(true);
      copier.place();

      assertThat(Files.getAttribute(target.resolve("log\n2"), "unix:ino")).isEqualTo(inode);
      assertThat(Files.mismatch(second, target.resolve("log\n2"))).isEqualTo(-1);
      assertThat(target.resolve("log 1")).hasContent("new");
    }
  }

  @Test
  void largeFilesArriveWhateverHappensToThemBetweenRounds() throws IOException {
    var random = new Random(68);
    var names = List.of("a", "d/b [*]", "d/e/c");
    Files.createDirectories(source.resolve("d/e"));
    var copier = copier(source);
    for (var round = 0; round < 6; round++) {
      for (var name : names) {
        change(source.resolve(name), random);
      }
      if (round == 2) {
        Files.createLink(source.resolve("link"), source.resolve("a"));
      } else if (round == 3) {
        Files.delete(source.resolve("link"));
        Files.move(
            source.resolve("d/e/c"),
            source.resolve("d/b [*]"),
            StandardCopyOption.REPLACE_EXISTING);
      }
      copier.round(round == 5);
    }
    copier.place();

    for (var name : names) {
      assertThat(Files.mismatch(source.resolve(name), target.resolve(name))).as(name).isEqualTo(-1);
      assertThat(Files.readAttributes(target.resolve(name), "unix:mode,lastModifiedTime"))
          .isEqualTo(Files.readAttributes(source.resolve(name), "unix:mode,lastModifiedTime"));
    }
    assertThat(target.resolve("link")).doesNotExist();
  }

  /// Every version has the same mtime, and most have the same size.
  private static void change(Path path, Random random) throws IOException {
    try (var file = new RandomAccessFile(path.toFile(), "rw")) {
      if (file.length() == 0 || random.nextInt(3) == 0) {
        file.setLength(LARGE - 300_000 + random.nextInt(2 << 20));
      }
      for (var write = 0; write < 40; write++) {
        var bytes = new byte[random.nextInt(100_000)];
        if (write % 4 != 0) {
          random.nextBytes(bytes);
        }
        file.seek(
            write == 1
                ? file.length() - bytes.length
                : random.nextLong(file.length() - bytes.length));
        file.write(bytes);
      }
    }
    Files.setLastModifiedTime(path, FileTime.from(Instant.ofEpochSecond(1_000_000, 123_456_789)));
  }

  @Test
  void aHugeHoleIsNeitherReadNorWritten() throws IOException {
    var size = 64L << 30;
    try (var file = new RandomAccessFile(source.resolve("disk").toFile(), "rw")) {
      file.seek(size / 2);
      file.write(7);
      file.setLength(size);
    }
    var copier = copier(source.resolve("disk"));
    copier.round(false);
    copier.round(true);
    copier.place();

    try (var file = new RandomAccessFile(target.toFile(), "r")) {
      file.seek(size / 2);
      assertThat(file.read()).isEqualTo(7);
      assertThat(file.length()).isEqualTo(size);
    }
  }

  @Test
  void aLinkInAnEarlierRoundLeadsNoWriteOutOfTheCopy() throws IOException {
    var outside = Files.createDirectory(top.resolve("outside"));
    var link = Files.createSymbolicLink(source.resolve("d"), outside);
    var copier = copier(source);
    copier.round(false);
    Files.delete(link);
    Files.writeString(Files.createDirectory(link).resolve("large"), "a".repeat(LARGE));
    copier.round(true);
    copier.place();

    assertThat(outside).isEmptyDirectory();
    assertThat(target.resolve("d/large")).hasSize(LARGE);
  }

  @Test
  @Timeout(120)
  void aDiskThatFillsUpInALargeFileEndsTheRoundAndIsNamed() throws IOException {
    Files.writeString(source.resolve("large"), "a".repeat(4 * LARGE));
    mountTarget("tmpfs", "size=2m");
    var copier = copier(source);

    assertThatThrownBy(() -> copier.round(false)).hasMessageContaining("No space left");
  }

  @Test
  void aSingleFileArrivesAndAnEarlierOneIsKept() throws IOException {
    Files.writeString(target, "earlier");
    var copier = copier(Files.writeString(source.resolve("app.db"), "rows"));
    copier.round(true);
    copier.place();

    assertThat(target).hasContent("rows");
    assertThat(Path.of(target + ".before")).hasContent("earlier");
  }

  @Test
  void filesThatAppearDuringTheImportAreNotReplaced() throws IOException {
    Files.writeString(source.resolve("row"), "imported");
    var copier = copier(source);
    copier.round(true);
    Files.writeString(Files.createDirectory(target).resolve("row"), "somebody's");

    assertThatThrownBy(copier::place).hasMessageContaining("has got other files during the import");
    assertThat(target.resolve("row")).hasContent("somebody's");
  }

  @Test
  void aSourceThatHasGoneFailsTheLastRoundAndKeepsTheCopy() throws IOException {
    var row = Files.writeString(source.resolve("row"), "1");
    var copier = copier(source);
    copier.round(false);
    Files.delete(row);
    Files.delete(source);

    assertThatThrownBy(() -> copier.round(true)).hasMessageContaining("./data could not be copied");
    assertThat(Path.of(target + ".importing", "row")).hasContent("1");
  }

  @Test
  void missingParentsAreAsPrivateAsTheSourcesAndOnlyRootWritesToThem() throws IOException {
    var data = Files.createDirectories(source.resolve("private/open to all/data"));
    Files.writeString(data.resolve("row"), "1");
    Files.setAttribute(source, "unix:mode", 0700);
    Files.setAttribute(source.resolve("private"), "unix:mode", 0710);
    Files.setAttribute(data.getParent(), "unix:mode", 01777);
    var present = Files.setAttribute(Files.createDirectory(target), "unix:mode", 0751);
    target = present.resolve("private/open to all/data");
    var copier = copier(data);
    copier.round(true);
    copier.place();

    assertThat(target.resolve("row")).hasContent("1");
    assertThat(Files.getAttribute(target.getParent(), "unix:mode")).isEqualTo(040755);
    assertThat(Files.getAttribute(present.resolve("private"), "unix:mode")).isEqualTo(040710);
    assertThat(Files.getAttribute(present, "unix:mode")).isEqualTo(040751);
  }

  @Test
  void theSenderFollowsNoLinkWhileADirectoryIsSwappedInALoop() throws Exception {
    var outside = Files.createDirectory(top.resolve("outside"));
    var inside = Files.createDirectory(source.resolve("d"));
    for (var i = 0; i < 200; i++) {
      Files.writeString(inside.resolve("f" + i), "own");
      Files.writeString(outside.resolve("f" + i), "marker");
    }
    var link = Files.createSymbolicLink(source.resolve("link"), outside);
    var copier = copier(source);
    var stage = Path.of(target + ".importing");
    var rounds =
        new FutureTask<>(() -> {
          for (var i = 0; i < 8; i++) {
            copier.round(false);
            try (var files = Files.find(stage, 2, (_, file) -> file.isRegularFile())) {
              assertThat(files).allSatisfy(it -> assertThat(it).hasContent("own"));
            }
          }
          return true;
        });
    Thread.ofPlatform().start(rounds);
    var exchange = 2;
    while (!rounds.isDone() || Files.isSymbolicLink(inside)) {
      Libc.call("renameat2", 0, inside, 0, link, exchange);
      Wait.sleep(Duration.ofNanos(100_000));
    }
    rounds.get();
    copier.round(true);
    copier.place();

    assertThat(FileTree.list(target.resolve("d")))
        .hasSize(200)
        .allSatisfy(it -> assertThat(it).hasContent("own"));
    assertThat(target.resolve("link")).isSymbolicLink();
  }
}
