package dev.skein.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.skein.host.process.Programs;
import java.io.IOException;
import java.nio.file.Files;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// What the package's `postrm` keeps, with mounts of its own. `dist/test` purges running nodes.
@Tag("root")
class PurgeTest {
  /// Returns the script's messages, and then the files that hold "rows". The node is in no cluster.
  private static String purge(String before) throws IOException {
    assumeTrue("root".equals(System.getProperty("user.name")), "mounts need root");
    var script =
        """
        for each in /var/lib /run /mnt; do mount -t tmpfs test $each; done
        mkdir -p /run/bin /var/lib/skein/volumes/empty/_data /var/lib/skein/volumes/empty/users
        ln -s /bin/true /run/bin/deb-systemd-helper
        mkdir -p /run/removed/bin
        cat >/run/removed/bin/skein <<'END'
        case "$*" in
          info*) echo inactive /var/lib/skein ;;
          *--socket*) exec tail -f /dev/null ;;
        esac
        END
        chmod +x /run/removed/bin/skein
        put() { mkdir -p "${1%%/*}" && echo rows >"$1"; }
        cd /var/lib/skein/volumes
        touch .nodes empty/volume empty/users/task
        %s
        cd /
        PATH=/run/bin:$PATH sh -ec "$0" postrm purge 2>&1
        [ ! -e /var/lib/skein/volumes/db ]
        grep -rl rows /var/lib /mnt || true
        """
            .formatted(before);
    var postrm = Files.readString(LauncherTest.REPOSITORY.resolve("dist/debian/postrm"));
    var moved = postrm.replace("/usr/lib/skein.removed", "/run/removed");
    return Programs.output("unshare", "--mount", "sh", "-ec", script, moved);
  }

  /// dpkg runs no `prerm` for a package that it has only unpacked.
  @Test
  void aPackageThatNeverRanKeepsTheStateOfAnotherDaemon() throws IOException {
    assertThat(purge("rm -r /run/removed; put ../raft/log; put live/_data/a"))
        .contains("is kept", "/var/lib/skein/raft/log", "/var/lib/skein/volumes/live/_data/a");
  }

  @Test
  void emptyVolumesLeaveNothing() throws IOException {
    assertThat(purge("")).isBlank();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "db/_data/volume",
        ".checkpoints/1/db/_data/a",
        ".retired/1/guest.1/_data/disk.qcow2",
        ".standby/1/files/7"
      })
  void dataIsSetAsideWhereTheMessageSays(String file) throws IOException {
    assertThat(purge("put " + file))
        .matches("(?s)skein: [^/]*(/var/lib/skein-volumes-[-\\w]+),.*\n\\1/" + file + "\\s*");
  }

  @Test
  void dataStaysOnItsOwnDisk() throws IOException {
    assertThat(
            purge(
                "put /mnt/skein-volumes/node-1/db/_data/a; mkdir .disks; ln -s"
                    + " /mnt/skein-volumes/node-1 .disks/1"))
        .contains("stay in /mnt/skein-volumes/node-1\n", "\n/mnt/skein-volumes/node-1/db/_data/a");
    assertThat(purge("mount -t tmpfs test $PWD; put $PWD/db/_data/a"))
        .matches("(?s).*in (/var/lib/skein/volumes/.kept-[-\\w]+),.*\n\\1/db/_data/a\\s*");
    assertThat(purge("cd ..; rm -r volumes; put /mnt/v/db/_data/a; ln -s /mnt/v volumes"))
        .matches("(?s).*in (/mnt/v-kept-[-\\w]+),.*\n\\1/db/_data/a\\s*");
  }
}
