package dev.skein.node.identity;

import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_COPYING;
import static dev.skein.proto.v1.VolumeJobPhase.VOLUME_JOB_PHASE_FINISHING;
import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.host.process.Programs;
import dev.skein.proto.v1.CreateVolumeRequest;
import dev.skein.proto.v1.VolumeJobPhase;
import dev.skein.proto.v1.VolumeJobType;
import dev.skein.proto.v1.VolumeOrder;
import dev.skein.worker.volume.job.VolumeCopier;
import dev.skein.worker.volume.round.RoundCopier;
import dev.skein.worker.volume.round.RoundMover;
import dev.skein.worker.volume.standby.StandbyCopy;
import dev.skein.worker.volume.store.VolumeStaging;
import dev.skein.worker.volume.store.VolumeStore;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// The copy of a move between two nodes, over their TLS.
@Tag("root")
final class VolumeCopyTest {
  /// Prints all that must survive.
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
      import os, stat, struct, sys
      os.chdir(sys.argv[1])
      def put(name, text, at=0):
          with open(os.open(name, os.O_CREAT | os.O_WRONLY), 'wb') as file:
              file.seek(at)
              file.write(text)
          os.utime(name, ns=(1, 1500000000123456789))
      """;

  @TempDir private Path directory;
  private final List<Path> mounts = new ArrayList<>();
  private final VolumeOrder.Builder order = VolumeOrder.newBuilder();
  private TransferLab lab;
  private VolumeStaging volumes;
  private VolumeCopier source;
  private VolumeCopier target;
  private Path data;
  private Path staging;
  private VolumeCopier.Serving serving;

  @BeforeEach
  void start() throws IOException {
    lab = new TransferLab(directory);
    // So all files count as settled, and only their ctimes reveal changes.
    lab.ahead = Duration.ofHours(1);
    target = copier("w2", volumes("w2"));
    volumes = volumes("w1");
    volumes.store().acquire(CreateVolumeRequest.newBuilder().setName("v").build(), "t", "/d");
    data = volumes.store().directory().resolve("v/_data");
    staging = directory.resolve("staging");
    Files.createDirectories(staging.resolve("v"));
    order.setSourceName("w1").setSourceAddr("127.0.0.1");
    order.getJobBuilder().setId("j").setSourceNodeId("w1").setTargetNodeId("w2").addVolumes("v");
    order.getJobBuilder().setType(VolumeJobType.VOLUME_JOB_TYPE_MOVE).setByRounds(true);
    source = copier("w1", volumes);
    serve();
  }

  private VolumeStaging volumes(String node) {
    var store = new VolumeStore(directory.resolve(node + " %volumes%"), InstantSource.system());
    return new VolumeStaging(store, _ -> false, "boot", InstantSource.system());
  }

  /// A move without a standby needs neither leases nor freezes.
  private VolumeCopier copier(String node, VolumeStaging own) throws IOException {
    var rounds = new RoundCopier(lab.worker(node).transfers(), own, null, null);
    return new RoundMover(rounds, InstantSource.system());
  }

  private void serve() throws IOException {
    serving = source.serve(order.build(), volumes.store().directory());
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

  /// A label on the copier's directory is how a node with SELinux looks.
  private void labelTarget() throws IOException {
    python(staging, "os.mkdir('.copy'); os.setxattr('.copy', 'security.selinux', b'target')");
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void everythingAboutFilesSurvives(boolean hasSelinux) throws Exception {
    if (hasSelinux) {
      labelTarget();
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
        put('holes', b'end', 32 << 20)
        os.chown('-rf', 4000000000, 54321)
        os.chmod('-rf', 0o6751)
        capability = struct.pack('<5I', 0x2000001, 1 << 10, 0, 0, 0)
        os.setxattr('cap', 'security.capability', capability)
        os.setxattr('cap', 'trusted.long', b'x' * 500)
        os.setxattr('hard', 'user.own', b'own')
        entries = [(1, 7, -1), (2, 5, 4711), (4, 5, -1), (16, 5, -1), (32, 0, -1)]
        acl = struct.pack('<I', 2) + b''.join(struct.pack('<HHi', *each) for each in entries)
        os.setxattr('d', 'system.posix_acl_access', acl)
        os.setxattr('.', 'system.posix_acl_default', acl)
        os.setxattr('.', 'user.top', b'\\0')
        os.setxattr('.', 'user.a/system.b', b'c')
        os.setxattr('.', 'user.a/security.selinux', b'c')
        os.chown('.', 999, 999)
        """);
    assertThat(pull(VOLUME_JOB_PHASE_COPYING)).isBetween(1L, 1L << 20);
    change(
        """
        capability = os.getxattr('cap', 'security.capability')
        put('cap', b'new')
        os.setxattr('cap', 'security.capability', capability)
        put('holes', b'middle', 9 << 20)
        os.remove('fifo')
        os.rename('d/e', 'fifo')
        """);

    pull(VOLUME_JOB_PHASE_FINISHING);

    assertSame();
    assertThat(python(copy(), "print(os.stat('holes').st_blocks < 2048)")).contains("True");
    assertThat(staging.resolve("v/volume")).hasSameBinaryContentAs(data.resolveSibling("volume"));
    assertThat(staging.resolve("v/seal")).doesNotExist();
  }

  @Test
  void aTargetWithSelinuxKeepsItsOwnLabels() throws Exception {
    labelTarget();
    change("put('file', b'1'); os.setxattr('file', 'security.selinux', b'x')");

    pull(VOLUME_JOB_PHASE_FINISHING);

    assertThat(python(copy(), "print(os.listxattr('file'))")).isEqualTo("[]\n");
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
    // The source serves anew, and its clock jumps.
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
    var segment = Files.getAttribute(liveCopy().resolve("log/1"), "unix:ino");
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
    assertThat(Files.getAttribute(liveCopy().resolve("log/3"), "unix:ino")).isEqualTo(segment);

    change(
        writes.formatted(seed + 100)
            + "os.rename('other', 'log/3'); os.truncate('holes', 20 << 20)");
    pull(VOLUME_JOB_PHASE_FINISHING);
    assertSame();
    assertThat(python(copy(), "print(os.stat('holes').st_blocks < 4096)")).contains("True");
  }

  @Test
  void verifyingAllMendsADamagedCopyOfAnUnchangedFile() throws Exception {
    change("put('file', b'sound')");
    pull(VOLUME_JOB_PHASE_COPYING);
    python(liveCopy(), "put('file', b'wrong')");
    order.getJobBuilder().setVerifyAll(true);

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
    assertThat(staging.resolve("v/volume")).hasSameBinaryContentAs(data.resolveSibling("volume"));
  }

  @Test
  void onlyTheTargetGetsTheVolumesAndOnlyWhileTheOrderStands() throws Exception {
    var named = target;
    target = copier("w3", volumes("w3"));
    assertRefused();
    target = named;
    serving.close();
    assertRefused();
  }

  @Test
  void aTargetThatCannotHoldTheFilesSaysWhy() throws Exception {
    change("put('file', b'x' * (2 << 20))");
    mount("tmpfs", "size=1m", staging);
    Files.createDirectory(staging.resolve("v"));
    assertThatThrownBy(() -> pull(VOLUME_JOB_PHASE_COPYING))
        .isInstanceOf(VolumeCopier.PermanentFailure.class)
        .hasMessage("there is no room for the data");
    assertThat(liveCopy()).doesNotExist();
  }

  @Test
  void aMoveWithRsyncFailsAtOnceOnBothNodes() {
    order.getJobBuilder().clearByRounds();
    for (var step : List.<ThrowingCallable>of(this::serve, () -> pull(VOLUME_JOB_PHASE_COPYING))) {
      assertThatThrownBy(step)
          .isInstanceOf(VolumeCopier.PermanentFailure.class)
          .hasMessageContaining("repeat the move");
    }
  }

  private void assertRefused() {
    assertThatThrownBy(() -> pull(VOLUME_JOB_PHASE_COPYING))
        .hasMessageEndingWith("it has no order to send these volumes to this node");
    assertThat(liveCopy()).doesNotExist();
  }

  private void assertSame() throws IOException {
    assertThat(python(copy(), DESCRIBE)).isEqualTo(python(data, DESCRIBE));
  }

  private long pull(VolumeJobPhase phase) throws IOException, InterruptedException {
    order.getJobBuilder().setPhase(phase);
    if (phase == VOLUME_JOB_PHASE_FINISHING) {
      volumes.seal(order.getJob());
    }
    return target.pull(order.build(), staging, _ -> {});
  }

  /// Where the copy is until the last round.
  private Path liveCopy() {
    return new StandbyCopy(staging.resolve(".copy")).volumes().resolve("v/_data");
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
