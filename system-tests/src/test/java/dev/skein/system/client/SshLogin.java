package dev.skein.system.client;

import dev.skein.testcluster.Command;
import dev.skein.testcluster.Launcher;
import dev.skein.testcluster.Outcome;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;

/// A user whose `ssh` reaches Debian's sshd through a pipe, whatever the host's name except `down`.
/// The other side has only `skein` and its link `docker` in its PATH, beside the system's programs.
/// Needs root.
public final class SshLogin {
  private final Path home;

  /// @param daemon the other side's daemon
  public SshLogin(Path home, String daemon) throws IOException, InterruptedException {
    this.home = home;
    var far = Files.createDirectory(home.resolve("far"));
    for (var name : List.of("skein", "docker")) {
      Files.createSymbolicLink(far.resolve(name), Launcher.script());
    }
    Files.writeString(
        home.resolve("sshd_config"),
        """
        HostKey %1$s/key
        AuthorizedKeysFile %1$s/key.pub
        StrictModes no
        SetEnv PATH=%2$s:/usr/bin:/bin HOME=%2$s SKEIN_NO_BUILD=1 SKEIN_HOST=%3$s
        """
            .formatted(home, far, daemon));
    Files.writeString(
        home.resolve("ssh_config"),
        """
        Host down
        ProxyCommand false
        Host *
        ProxyCommand /usr/sbin/sshd -i -f %1$s/sshd_config -E %1$s/log
        IdentityFile %1$s/key
        UserKnownHostsFile %1$s/known_hosts
        StrictHostKeyChecking no
        LogLevel error
        BatchMode yes
        """
            .formatted(home));
    var ssh = Files.createDirectory(home.resolve("bin")).resolve("ssh");
    Files.writeString(
        ssh, "#!/bin/sh\nexec /usr/bin/ssh -F %s/ssh_config \"$@\"\n".formatted(home));
    Files.setPosixFilePermissions(ssh, PosixFilePermissions.fromString("rwx------"));
    // Its service would make this directory.
    Files.createDirectories(Path.of("/run/sshd"));
    run("ssh-keygen -q -t ed25519 -N '' -f key").ok();
  }

  /// Runs a line of the user's shell, in which `skein` is the launcher.
  public Outcome run(String line) throws IOException, InterruptedException {
    return Command.run(
        List.of("sh", "-c", "cd; " + line),
        Map.of(
            "HOME",
            home.toString(),
            "XDG_CONFIG_HOME",
            "",
            "XDG_RUNTIME_DIR",
            home.toString(),
            "SKEIN_HOST",
            "",
            "SKEIN_NO_BUILD",
            "1",
            "PATH",
            "%s/bin:%s:%s".formatted(home, Launcher.script().getParent(), System.getenv("PATH"))));
  }

  /// Ends the logins that commands have kept.
  public void logOut() throws IOException, InterruptedException {
    run("for each in skein-ssh/* own; do [ ! -S $each ] || ssh -S $each -O exit any || true; done")
        .ok();
  }

  /// How often the user has logged in.
  public long logins() throws IOException {
    return Files.readAllLines(home.resolve("log")).stream()
        .filter(line -> line.startsWith("Accepted"))
        .count();
  }
}
