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
import dev.skein.host.file.FileTree;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// `import.sh` and the real rsync, on this machine.
@Tag("root")
class DataCopierAsRootTest {
  private static final Path STATES = Path.of("/var/lib/skein-import");
  private static final Path SCRATCH = Path.of("/run/skein-import");

  @TempDir Path top;
  private Path source;
  private Path target;
  private ImportHost host;

  @BeforeEach
  void logIn() throws IOException {
    assumeTrue(System.getProperty("user.name").equals("root"), "needs root");
    source = Files.createDirectory(top.resolve("it's $(old)"));
    target = top.resolve("new data");
    var socket = DaemonAddress.unix(top.resolve("none"));
    host = new ImportHost(socket, RootShell.OF_THIS_MACHINE, top.getFileName().toString());
  }

  @AfterEach
  void removeState() throws IOException {
    FileTree.delete(SCRATCH.resolve(top.getFileName()));
    var _ = SCRATCH.toFile().delete();
    if (Files.exists(STATES.resolve(top.getFileName()))) {
      FileTree.delete(STATES.resolve(top.getFileName()));
      var _ = STATES.toFile().delete();
    }
  }

  private DataCopier copier(Path from) throws IOException {
    var silent = new PrintStream(OutputStream.nullOutputStream());
    var context = CommandContext.real(silent, silent, Map.of(), Interrupts.NONE, false);
    var isFile = Files.isRegularFile(from);
    var copy =
        new Copy(
            "shop",
            "",
            from.toString(),
            "./data",
            Place.PATH,
            target.toString(),
            isFile,
            true,
            List.of());
    return new DataCopier(
        context,
        copy,
        host,
        host,
        host.ask("prepare", target.toString(), target + ".before", "shop"));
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
    var first = Files.writeString(source.resolve("log 1"), "a".repeat(2 << 20));
    var time = Files.getLastModifiedTime(first);
    var copier = copier(source);
    copier.round(false);
    // An open file keeps its inode's number from being used again.
    var base = Path.of(target + ".importing", "log 1");
    try (var _ = Files.newInputStream(base)) {
      var inode = Files.getAttribute(base, "unix:ino");

      var second = Files.move(first, source.resolve("log\n2"));
      Files.setLastModifiedTime(Files.writeString(second, "b".repeat(2 << 20)), time);
      Files.writeString(first, "new");
      copier.round(true);
      copier.place();

      assertThat(Files.getAttribute(target.resolve("log\n2"), "unix:ino")).isEqualTo(inode);
      assertThat(Files.mismatch(second, target.resolve("log\n2"))).isEqualTo(-1);
      assertThat(target.resolve("log 1")).hasContent("new");
    }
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
}
