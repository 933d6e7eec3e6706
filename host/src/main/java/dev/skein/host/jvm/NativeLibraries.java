package dev.skein.host.jvm;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/// Netty unpacks its epoll library into the temporary directory, which hardened machines mount
/// `noexec`. The routing mesh can't work without that library.
public final class NativeLibraries {
  private static final String DIRECTORY = "io.netty.native.workdir";

  private NativeLibraries() {}

  /// Makes Netty use `fallback` if it can't load libraries from the temporary directory and the
  /// operator has named no other. Call it before Netty's first use.
  public static void fallBackTo(Path fallback) {
    if (System.getProperty(DIRECTORY) == null && !temporaryFilesMayRun()) {
      System.setProperty(DIRECTORY, fallback.toString());
    }
  }

  private static boolean temporaryFilesMayRun() {
    try {
      var probe = Files.createTempFile("skein", "");
      var mayRun = probe.toFile().setExecutable(true) && Files.isExecutable(probe);
      Files.delete(probe);
      return mayRun;
    } catch (IOException e) {
      return false;
    }
  }
}
