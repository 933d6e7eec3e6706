package dev.skein.worker.runtime.process;

import dev.skein.host.process.Programs;
import dev.skein.host.process.Subprocess;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// The system programs that start a task, by absolute path so that no environment can change them.
///
/// @param shell any POSIX shell
/// @param setsid from util-linux
/// @param env from GNU coreutils 8.31 or uutils 0.6 on, for `-S` and `--default-signal`
/// @param setpriv from util-linux, or null when it is missing
record LaunchTools(Path shell, Path setsid, Path env, @Nullable Path setpriv) {

  private static final List<String> DIRECTORIES =
      List.of("/usr/bin", "/bin", "/usr/sbin", "/sbin", "/usr/local/bin");

  /// Finds and tests the programs. Throws [IOException] that says what to install.
  static LaunchTools find() throws IOException {
    var tools =
        new LaunchTools(
            require("sh", "dash"),
            require("setsid", "util-linux"),
            require("env", "coreutils"),
            find("setpriv").orElse(null));
    var words = "-S-- A=works " + tools.shell + " -c 'echo $A'";
    var answer = firstLine(List.of(tools.env.toString(), "-i", "--default-signal", words));
    if (!answer.equals("works")) {
      throw new IOException(
          "the process runtime needs GNU coreutils 8.31 or later, or uutils 0.6 or later, for "
              + tools.env);
    }
    return tools;
  }

  static Optional<Path> find(String name) {
    return Programs.find(name, String.join(":", DIRECTORIES));
  }

  private static Path require(String name, String packageName) throws IOException {
    return find(name)
        .orElseThrow(() ->
            new IOException(
                "the process runtime needs %s, which is in none of %s: install the package %s"
                    .formatted(name, DIRECTORIES, packageName)));
  }

  /// The first line that a short command prints, or empty.
  static String firstLine(List<String> command) throws IOException {
    // Names of users and their directories are in the locale's encoding.
    var encoding = Charset.forName(System.getProperty("native.encoding", "UTF-8"));
    var result = Subprocess.of(command).charset(encoding).runUninterruptibly(Duration.ofMinutes(1));
    if (result.timedOut()) {
      throw new IOException(String.join(" ", command) + " did not end within 60 s");
    }
    return result.firstLine("");
  }
}
