package dev.skein.node.identity;

import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_COPYING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.common.time.Wait;
import dev.skein.host.libc.Libc;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.Programs;
import dev.skein.node.identity.TransferLab.Member;
import dev.skein.proto.v1.Peer;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.proto.v1.VolumeProgress;
import dev.skein.proto.v1.VolumeRequest;
import dev.skein.worker.volume.copy.RsyncCopier;
import dev.skein.worker.volume.job.VolumeCopier;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Real rsync between two nodes, over their TLS.
@Tag("root")
final class VolumeCopyTest {
  /// Prints all that must survive, without the help of rsync.
  private static final String DESCRIBE =
      """
      import hashlib
      inodes = {}
      def show(path):
          s = os.lstat(path)
          names = sorted(os.listxattr(path, follow_symlinks=False))
          print(path, oct(s.st_mode), s.st_uid, s.st_gid, s.st_mtime_ns, s.st_rdev,
                inodes.setdefault(s.st_ino, path),
                [(name, os.getxattr(path, name, follow_symlinks=False)) for name in names])
          if stat.S_ISLNK(s.st_mode): print(os.readlink(path))
          if stat.S_ISREG(s.st_mode): print(hashlib.sha1(open(path, 'rb').read()).hexdigest())
          if stat.S_ISDIR(s.st_mode):
              for name in sorted(os.listdir(path)): show(path + b'/' + name)
      show(b'.')
      """;

  private static final String PRELUDE =
      """
      import os, socket, stat, struct, sys
      os.chdir(sys.argv[1])
      def put(name, text, at=0):
          with open(os.open(name, os.O_CREAT | os.O_WRONLY), 'wb') as file:
              file.seek(at)
              file.write(text)
          os.utime(name, ns=(1, 1500000000123456789))
      """;

  @TempDir private Path directory;
  private final List<VolumeProgress> progress = new CopyOnWriteArrayList<>();
  private final List<Path> mounts = new ArrayList<>();
  private final VolumeOrder.Builder order = VolumeOrder.newBuilder();
  private TransferLab lab;
  private Member source;
  private Member target;
  private Path data;
  private Path staging;
  private VolumeCopier.Serving serving;

  @BeforeEach
  void start() throws IOException {
    lab = new TransferLab(directory);
    // So all files count as settled, and only their fingerprints reveal changes.
    lab.ahead = Duration.ofHours(1);
    target = lab.worker("w2");
    data = Files.createDirectories(directory.resolve("the %volumes%/v/_data"));
    Files.writeString(data.resolveSibling("volume"), "record");
    Files.writeString(data.resolveSibling("seal"), "stays");
    staging = directory.resolve("staging");
    Files.createDirectories(staging.resolve("v"));
    order.setSourceName("w1").setSourceAddr("127.0.0.1");
    order.getJobBuilder().setId("j").setSourceNodeId("w1").setTargetNodeId("w2").addVolumes("v");
    Files.createDirectories(directory.resolve("w1"));
    source = lab.worker("w1");
    serve();
  }

  private void serve() throws IOException {
    serving =
        new RsyncCopier(source.transfers(), source.directory())
            .serve(order.build(), directory.resolve("the %volumes%"));
    order.setSourcePort(serving.port());
  }

  @AfterEach
  void stop() throws IOException {
    serving.close();
    lab.close();
    for (var mount : mounts.reversed()) {
      Programs.run("umount", List.of("umount", "--lazy", mount.toString()), "");
    }
  }

  /// A label on the staging directory is how a node with SELinux looks.
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void everythingAboutFilesSurvives(boolean hasSelinux) throws Exception {
    if (hasSelinux) {
      python(staging, "os.setxattr('.', 'security.selinux', b'target')");
    } else {
      change("os.setxattr('.', 'security.selinux', b'data')");
    }
    change(
        """
        os.makedirs('d/e')
        for name in [b'-rf', b'a\\nb', b'\\xff\\xfe', b'%41 *', b'd/e/f', b'cap']: put(name, name)
        os.link('d/e/f', 'hard')
        os.symlink('/etc/../absolute', 'link')
        os.symlink('../../../up', 'd/up')
        os.lchown('link', 7, 8)
        os.mknod('null', stat.S_IFCHR | 0o640, os.makedev(1, 3))
        os.mkfifo('fifo')
        socket.socket(socket.AF_UNIX).bind('socket')
        put('holes', b'end', 32 << 20)
        os.chown('-rf', 4000000000, 54321)
        os.chmod('-rf', 0o6751)
        capability = struct.pack('<5I', 0x2000001, 1 << 10, 0, 0, 0)
        os.setxattr('cap', 'security.capability', capability)
        os.setxattr('cap', 'trusted.long', b'x' * 500)
        os.setxattr('hard', 'user.rsync.%stat', b'own')
        entries = [(1, 7, -1), (2, 5, 4711), (4, 5, -1), (16, 5, -1), (32, 0, -1)]
        acl = struct.pack('<I', 2) + b''.join(struct.pack('<HHi', *each) for each in entries)
        os.setxattr('d', 'system.posix_acl_access', acl)
        os.setxattr('.', 'system.posix_acl_default', acl)
        os.setxattr('.', 'user.top', b'\\0')
        os.setxattr('.', 'user.a/system.b', b'c')
        os.setxattr('.', 'user.a/security.selinux', b'c')
        os.chown('.', 999, 999)
        """);
    pull(VOLUME_JOB_PHASE_COPYING);
    assertSame();
    change(
        """
        capability = os.getxattr('cap', 'security.capability')
        put('cap', b'new')
        os.setxattr('cap', 'security.capability', capability)
        put('holes', b'middle', 9 << 20)
        os.remove('fifo')
        os.rename('d/e', 'fifo')
        """);

    assertThat(pull(VOLUME_JOB_PHASE_FINISHING)).isBetween(1L, 1L << 20);

    assertSame();
    assertThat(python(copy(), "print(os.stat('holes').st_blocks < 2048)")).contains("True");
    assertThat(staging.resolve("v/volume")).hasContent("record");
    assertThat(staging.resolve("v/seal")).doesNotExist();
  }

  @Test
  void aTargetWithSelinuxKeepsItsOwnLabels() throws Exception {
    python(staging, "os.setxattr('.', 'security.selinux', b'target')");
    change("put('bare', b'1'); put('other', b'2'); os.setxattr('other', 'security.selinux', b'x')");
    pull(VOLUME_JOB_PHASE_COPYING);
    assertThat(python(copy(), "print(os.listxattr('other'))")).isEqualTo("[]\n");
    python(copy(), "for name in os.listdir(): os.setxattr(name, 'security.selinux', b'target')");

    pull(VOLUME_JOB_PHASE_FINISHING);

    assertThat(
            python(
                copy(), "for name in os.listdir(): print(os.getxattr(name, 'security.selinux'))"))
        .isEqualTo("b'target'\n".repeat(2));
  }

  @Test
  void theLastPassFindsChangesThatKeepSizeAndMtime() throws Exception {
    change(
        """
        os.mkdir('a'); os.mkdir('b')
        for name in [b'plain', b'\\xff\\n%2f', b'a/x', b'b/x', b'one', b'twin', b'mapped']:
            put(name, name)
        os.link('one', 'two')
        os.link('twin', 'same')
        """);
    try (var file = FileChannel.open(data.resolve("mapped"), READ, WRITE);
        var arena = Arena.ofConfined()) {
      var page = file.map(FileChannel.MapMode.READ_WRITE, 0, 1, arena);
      page.set(ValueLayout.JAVA_BYTE, 0, (byte) '1');
      pull(VOLUME_JOB_PHASE_COPYING);
      page.set(ValueLayout.JAVA_BYTE, 0, (byte) '2');
    }
    change(
        """
        put('plain', b'P'); put(b'\\xff\\n%2f', b'Q')
        os.rename('a', 'c'); os.rename('b', 'a'); os.rename('c', 'b')
        os.remove('two'); put('two', b'two')
        os.remove('same'); put('same', b'twin')
        """);
    // The source restarts, and its clock jumps. Each pull has a new copier anyway.
    serving.close();
    serve();
    lab.ahead = Duration.ofDays(-400);

    pull(VOLUME_JOB_PHASE_FINISHING);

    assertSame();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3})
  void largeFilesAreUpdatedInPlaceAndFollowTheirRenames(int seed) throws Exception {
    change(
        """
        os.mkdir('log')
        for name in ['pages', 'grows', 'shrinks', 'log/1', 'log/2', 'other', 'odd *']:
            put(name, os.urandom((2 << 20) + 100))
        put('holes', b'x', 16 << 20)
        """);
    pull(VOLUME_JOB_PHASE_COPYING);
    var segment = Files.getAttribute(copy().resolve("log/1"), "unix:ino");
    var writes =
        """
        import random
        random.seed(%d)
        for name in ['pages', 'holes', 'log/2', 'odd *']:
            for _ in range(9):
                text = random.choice([os.urandom, bytes])(random.randrange(1, 30000))
                put(name, text, random.randrange(2 << 20))
        put('grows', b'end', os.stat('grows').st_size + random.randrange(1 << 20))
        os.truncate('shrinks', os.stat('shrinks').st_size - random.randrange(1, 20000))
        os.setxattr('pages', 'user.round', os.urandom(4))
        """;
    change(
        writes.formatted(seed) + "os.rename('log/1', 'log/3'); put('log/1', os.urandom(1 << 20))");
    pull(VOLUME_JOB_PHASE_COPYING);
    assertThat(Files.getAttribute(copy().resolve("log/3"), "unix:ino")).isEqualTo(segment);
    assertThat(staging.resolve(".copy-skipped")).content().contains("/_data/pages");

    change(
        writes.formatted(seed + 100)
            + "os.rename('other', 'log/3'); os.truncate('holes', 20 << 20)");
    pull(VOLUME_JOB_PHASE_FINISHING);
    assertSame();
    assertThat(python(copy(), "print(os.stat('holes').st_blocks < 4096)")).contains("True");
  }

  @Test
  void pagesOfFilesOutsideTheVolumeAreNotServed() throws Exception {
    change(
        "put('file', b'x'); os.symlink('..', 'up'); os.symlink('file', 'link'); os.mkfifo('pipe')");
    var peer = Peer.newBuilder().setNodeId("w1").setAddr("127.0.0.1").setPort(serving.port());
    var request = VolumeRequest.newBuilder().setJobId("j").setVolume("v").setPages(true);
    try (var link = target.transfers().link(peer.build(), request.build())) {
      var names =
          List.of(
              "seal", "_data/../seal", "_data/up/seal", "_data/link", "_data/pipe", "_data/file");
      var out = new DataOutputStream(link.output(0));
      out.writeLong(0);
      for (var name : names) {
        out.writeUTF(name);
        out.writeLong(0);
      }
      out.writeUTF("");
      out.flush();
      assertThat(link.input().readNBytes(names.size())).containsExactly(0, 0, 0, 0, 0, 1);
    }
  }

  /// Before version 3.3.0, rsync with `--inplace --sparse` keeps the old data there.
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void zerosReplaceTheEndOfAFile(boolean besideHoles) throws Exception {
    change("put('file', b'x' * 50000)" + (besideHoles ? "; put('holes', b'x', 1 << 20)" : ""));
    pull(VOLUME_JOB_PHASE_COPYING);
    change("put('file', bytes(30000), 20000)");

    pull(VOLUME_JOB_PHASE_FINISHING);

    assertSame();
  }

  @Test
  void onTmpfsAMappingChangesAFileWithoutATrace() throws Exception {
    mount("tmpfs", "size=1m", data);
    change("put('mapped', b'0')");
    try (var file = FileChannel.open(data.resolve("mapped"), READ, WRITE);
        var arena = Arena.ofConfined()) {
      var page = file.map(FileChannel.MapMode.READ_WRITE, 0, 1, arena);
      page.set(ValueLayout.JAVA_BYTE, 0, (byte) '1');
      pull(VOLUME_JOB_PHASE_COPYING);
      page.set(ValueLayout.JAVA_BYTE, 0, (byte) '2');
    }

    pull(VOLUME_JOB_PHASE_FINISHING);

    assertThat(copy().resolve("mapped")).hasContent("2");
  }

  @Test
  void verifyingAllMendsADamagedCopyOfAnUnchangedFile() throws Exception {
    change("put('file', b'sound')");
    pull(VOLUME_JOB_PHASE_COPYING);
    python(copy(), "put('file', b'wrong')");
    order.getJobBuilder().setVerifyAll(true);

    pull(VOLUME_JOB_PHASE_FINISHING);

    assertSame();
  }

  @Test
  void aWriterOutsideTheContainersFailsTheMove() throws Exception {
    var script = "while :; do i=$((i+1)); : >f$i; sleep 0.005; done";
    var writer = new ProcessBuilder("sh", "-c", script).directory(data.toFile()).start();
    try {
      // The writer may get no turn during one verification.
      ThrowingCallable pulls =
          () -> {
            for (var i = 0; i < 50; i++) {
              pull(VOLUME_JOB_PHASE_FINISHING);
            }
          };
      assertThatThrownBy(pulls).hasMessageContaining("stop what writes to its directory");
    } finally {
      writer.destroy();
      writer.waitFor();
    }
  }

  @Test
  void anInterruptedCopyLeavesNoProcessAndResumes() throws Exception {
    var content = new byte[8 << 20];
    new Random(1).nextBytes(content);
    Files.write(data.resolve("big"), content);
    serving.close();
    order.getJobBuilder().setBytesPerSecond(2 << 20);
    serve();
    var earlier = Files.createDirectory(directory.resolve("earlier"));
    mount("tmpfs", "rw", earlier);
    // Mounts below this one reach other namespaces, as all mounts do under systemd.
    Programs.run(
        "mount", List.of("mount", "--bind", "--make-shared", "" + staging, "" + staging), "");
    mounts.add(staging);
    var pulling = new FutureTask<>(() -> pull(VOLUME_JOB_PHASE_COPYING));
    var thread = Thread.ofVirtual().start(pulling);
    TransferLab.await(
        "progress", () -> progress.stream().anyMatch(p -> p.getBytesDone() > 1 << 20));
    assertThat(progress.getLast().getBytesTotal()).isGreaterThanOrEqualTo(content.length);
    mount("tmpfs", "rw", Files.createDirectory(staging.resolve("later")));
    // All else is read-only for rsync, and it holds no other file system that could be unmounted.
    assertThat(ProcFs.table(writers().getFirst() + "/mounts"))
        .noneMatch(mount -> mount.contains(earlier.toString()))
        .filteredOn(mount -> mount.split(" ", -1)[3].startsWith("rw"))
        .singleElement()
        .asString()
        .contains(staging + "/v ", "nodev", "nosymfollow");

    thread.interrupt();

    assertThatThrownBy(pulling::get).isInstanceOf(ExecutionException.class);
    assertThat(writers()).isEmpty();
    assertThat(Files.size(copy().resolve("big"))).isBetween(1L << 19, content.length - 1L);
    var inode = Files.getAttribute(copy().resolve("big"), "unix:ino");
    serving.close();
    order.getJobBuilder().setBytesPerSecond(0);
    serve();
    pull(VOLUME_JOB_PHASE_COPYING);
    assertSame();
    assertThat(Files.getAttribute(copy().resolve("big"), "unix:ino")).isEqualTo(inode);
  }

  @Test
  void whatAnEarlierDaemonHasLeftRunningIsEnded() throws Exception {
    var left = new ProcessBuilder("cat");
    left.environment().put("SKEIN_STAGING", staging.toString());
    var process = left.start();
    try {
      pull(VOLUME_JOB_PHASE_COPYING);
      TransferLab.await("its end", () -> !process.isAlive());
    } finally {
      process.destroy();
    }
  }

  @Test
  void aTaskMayRemoveFilesAndSwapADirectoryForALinkDuringAPass() throws Exception {
    var outside = Files.createDirectory(directory.resolve("outside"));
    python(outside, "for i in range(50): put('f%d' % i, b'outside')");
    change("os.mkdir('d'); put('big', os.urandom(2 << 20))");
    python(data.resolve("d"), "for i in range(50): put('f%d' % i, b'inside')");
    serving.close();
    order.getJobBuilder().setBytesPerSecond(2 << 20);
    serve();
    var swapped = new AtomicBoolean();
    order.getJobBuilder().setPhase(VOLUME_JOB_PHASE_COPYING);

    // Rsync has listed `d` and is busy with `big`.
    new RsyncCopier(target.transfers(), target.directory())
        .pull(
            order.build(),
            staging,
            told -> {
              if (told.getBytesDone() > 0 && !swapped.getAndSet(true)) {
                assertThatCode(() ->
                        change("os.rename('d', 'e'); os.symlink('%s', 'd')".formatted(outside)))
                    .doesNotThrowAnyException();
              }
              assertThat(told.getActivity().endsWith("disk") && copyHasFileOf("outside".length()))
                  .isFalse();
            });

    assertThat(swapped).isTrue();
    pull(VOLUME_JOB_PHASE_FINISHING);
    assertSame();
    assertThat(outside.resolve("f0")).hasContent("outside");
  }

  @Test
  void neitherRsyncNorTheBlockSyncLeavesTheVolumeWhileADirectoryIsSwappedInALoop()
      throws Exception {
    var outside = Files.createDirectory(directory.resolve("outside"));
    var marker = (1 << 20) + 1;
    python(outside, "for i in range(20): put('f%%d' %% i, b'o' * %d)".formatted(marker));
    change("os.mkdir('d'); os.symlink('%s', 'link')".formatted(outside));
    python(
        data.resolve("d"), "for i in range(20): put('f%d' % i, b'i' * (1 << 20 if i % 2 else 1))");
    // No file counts as settled, so each pass compares them all.
    lab.ahead = Duration.ofHours(-1);
    pull(VOLUME_JOB_PHASE_COPYING);
    var leaked = new AtomicBoolean();
    Consumer<VolumeProgress> check =
        told -> {
          // No rsync runs at these moments.
          if (told.getActivity().endsWith("disk") && copyHasFileOf(marker)) {
            leaked.set(true);
          }
        };
    var passes =
        new FutureTask<>(() -> {
          for (var i = 0; i < 6; i++) {
            try {
              new RsyncCopier(target.transfers(), target.directory())
                  .pull(order.build(), staging, check);
            } catch (IOException _) {
              // Rsync has met the link where it had seen the directory.
              assertThat(copyHasFileOf(marker)).isFalse();
            }
          }
          return leaked.get();
        });
    Thread.ofPlatform().start(passes);
    var exchange = 2;
    while (!passes.isDone()) {
      Libc.call("renameat2", 0, data.resolve("d"), 0, data.resolve("link"), exchange);
      Wait.sleep(Duration.ofMillis(1));
    }

    assertThat(passes.get()).isFalse();
    pull(VOLUME_JOB_PHASE_FINISHING);
    assertSame();
  }

  @Test
  void dataThatAnAdminHasLinkedMovesWithAllItsFiles() throws Exception {
    Files.createSymbolicLink(data, Files.move(data, directory.resolve("disk")));
    change("put('small', b'1'); put('large', os.urandom(2 << 20)); os.symlink('small', 'link')");
    pull(VOLUME_JOB_PHASE_COPYING);
    change("put('small', b'2'); put('large', b'3')");

    pull(VOLUME_JOB_PHASE_FINISHING);

    assertThat(Files.isSymbolicLink(copy())).isFalse();
    assertSame();
    assertThat(staging.resolve("v/volume")).hasContent("record");
    // The source cleans up after the target has finished.
    var views = directory.resolve("the %volumes%/.incoming").toFile();
    TransferLab.await("the end of its views", () -> views.list().length == 0);
  }

  private boolean copyHasFileOf(int bytes) {
    try (var files =
        Files.find(copy(), 2, (_, file) -> file.isRegularFile() && file.size() == bytes)) {
      return files.findAny().isPresent();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void onlyTheTargetGetsOnlyTheJobsVolumesAndOnlyWhileTheOrderStands() throws Exception {
    var named = target;
    target = lab.worker("w3");
    assertRefused();
    target = named;
    order.getJobBuilder().setVolumes(0, "other");
    assertRefused();
    order.getJobBuilder().setVolumes(0, "v");
    serving.close();
    assertRefused();
  }

  @Test
  void aTargetThatCannotHoldTheFilesSaysWhy() throws Exception {
    change("put('file', b'x' * (2 << 20)); os.setxattr('file', 'user.a', b'b')");
    mount("tmpfs", "size=1m", staging);
    assertHopeless(VOLUME_JOB_PHASE_COPYING, "no room for the data: it needs 3 MiB");
    assertThat(copy()).doesNotExist();
    assertHopeless(VOLUME_JOB_PHASE_FINISHING, "the disk of the target is full");
    mount("ramfs", "mode=755", staging);
    assertHopeless(VOLUME_JOB_PHASE_FINISHING, "target lacks extended attributes");
  }

  private void assertRefused() {
    assertThatThrownBy(() -> pull(VOLUME_JOB_PHASE_COPYING))
        .hasMessage("cannot copy from w1: it has no order to send this volume to this node");
    assertThat(copy()).doesNotExist();
  }

  private void assertHopeless(VolumeJobPhase phase, String reason) throws IOException {
    Files.createDirectories(staging.resolve("v"));
    assertThatThrownBy(() -> pull(phase))
        .isInstanceOf(VolumeCopier.PermanentFailure.class)
        .hasMessageContaining(reason);
  }

  private void assertSame() throws IOException {
    assertThat(python(copy(), DESCRIBE)).isEqualTo(python(data, DESCRIBE));
  }

  private long pull(VolumeJobPhase phase) throws IOException, InterruptedException {
    order.getJobBuilder().setPhase(phase);
    return new RsyncCopier(target.transfers(), target.directory())
        .pull(order.build(), staging, progress::add);
  }

  private List<Long> writers() throws IOException {
    return ProcFs.processes().stream()
        .map(process -> process.pid())
        .filter(pid -> ProcFs.arguments(pid).contains(staging + "/v/"))
        .toList();
  }

  private Path copy() {
    return staging.resolve("v/_data");
  }

  private void mount(String type, String options, Path place) throws IOException {
    Programs.run("mount", List.of("mount", "-t", type, "-o", options, type, place.toString()), "");
    mounts.add(place);
  }

  private void change(String script) throws IOException {
    python(data, script);
  }

  private static String python(Path in, String script) throws IOException {
    return Programs.run(
        "python", List.of("/usr/bin/python3", "-", in.toString()), PRELUDE + script);
  }
}
