package dev.skein.system.suite;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.process.ProcFs;
import dev.skein.host.process.ProcessStat;
import dev.skein.system.docs.Checkout;
import dev.skein.testcluster.Await;
import dev.skein.testcluster.Command;
import dev.skein.testcluster.NeedsRoot;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// `tools/sweep` on what real scripts have left. One part's name begins with the other's.
final class SweepTest {
  private static final Path TOOLS = Checkout.root().resolve("tools");
  private static final String SERVER =
      """
      mkdir m1
      echo 'last words' >m1/daemon.log
      setsid sh -c 'env -i sleep 600 & echo $$ $! >pids; wait' &
      """;

  @TempDir Path parts;

  /// Runs a script in a new recorded directory of a part, and returns that directory.
  private Path leave(String part, String script) throws Exception {
    var start = ". \"$0\"; made=$(part_directory); cd \"$made\"; pwd\n";
    var line = List.of("sh", "-ec", start + script, TOOLS.resolve("part.sh").toString());
    var directory = Files.createDirectories(parts.resolve(part)).toString();
    return Path.of(Command.run(line, Map.of("SKEIN_PART", directory)).ok().text());
  }

  private void sweep(String part) throws Exception {
    var line = List.of(TOOLS.resolve("sweep").toString(), parts.resolve(part).toString());
    Command.run(line, Map.of()).ok();
  }

  @AfterEach
  void sweepBoth() throws Exception {
    sweep("part");
    sweep("part-2");
  }

  private static List<String> processes(Path directory) throws Exception {
    var file = directory.resolve("pids");
    Await.soon("the processes have started", () -> assertThat(file).content().endsWith("\n"));
    return List.of(Files.readString(file).strip().split(" ", -1));
  }

  private static boolean runs(String pid) {
    return ProcFs.stat(Long.parseLong(pid)).filter(ProcessStat::alive).isPresent();
  }

  @Test
  void aPartsProcessesAndFilesGoWhileItsLogsAndAnotherPartStay() throws Exception {
    var other = leave("part-2", SERVER);
    var own = leave("part", SERVER + "ln -s '%s' link; chmod 500 m1".formatted(other));
    var ownProcesses = processes(own);
    assertThat(ownProcesses).allMatch(SweepTest::runs);

    sweep("part");

    assertThat(ownProcesses).noneMatch(SweepTest::runs);
    assertThat(own).doesNotExist();
    assertThat(parts.resolve("part/failed/" + own.getFileName() + "/m1.log"))
        .hasContent("last words");
    assertThat(processes(other)).allMatch(SweepTest::runs);
  }

  /// Like a real task, this one has neither the part's variable nor a parent that has it.
  @Test
  void aTaskIsFoundByItsNodesFiles() throws Exception {
    var own =
        leave(
            "part",
            """
            mkdir -p n1/data/task
            echo 127.0.0.1 >n1/address
            env -i setsid sh -c 'id="$$ $(cut -d" " -f22 /proc/$$/stat)"
              echo started $id $id >n1/data/task/status; echo $$ >pids; exec sleep 600' &
            """);
    var task = processes(own);
    assertThat(task).allMatch(SweepTest::runs);

    sweep("part");

    assertThat(task).noneMatch(SweepTest::runs);
    assertThat(own).doesNotExist();
  }

  @Test
  @NeedsRoot
  void mountsAndLoopDevicesGoButNothingBehindAMount() throws Exception {
    var other =
        leave(
            "part-2",
            """
            mkdir -p source/inner
            mount --bind --make-shared source source
            mount -t tmpfs inner source/inner
            touch source/precious source/inner/precious
            """);
    var own =
        leave(
            "part",
            """
            mkdir 'a bind'
            mount --rbind '%s/source' 'a bind'
            touch namespace
            unshare --net=namespace true
            truncate -s 1M disk
            losetup --find disk
            """
                .formatted(other));

    sweep("part");

    assertThat(own).doesNotExist();
    assertThat(other.resolve("source/precious")).exists();
    assertThat(other.resolve("source/inner/precious")).exists();
    Await.soon(
        "the loop device is detached",
        () ->
            assertThat(Command.run(List.of("losetup", "--list"), Map.of()).ok().text())
                .doesNotContain(own + "/"));
  }
}
