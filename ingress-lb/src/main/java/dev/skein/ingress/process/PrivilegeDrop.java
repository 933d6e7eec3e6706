package dev.skein.ingress.process;

import dev.skein.host.libc.Libc;
import io.netty.channel.epoll.Epoll;
import io.netty.handler.ssl.OpenSsl;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.SecureRandom;
import java.security.Security;
import java.time.ZoneId;
import java.util.Collections;
import javax.crypto.Cipher;

/// Gives up root inside the proxy's JVM. Started as another user, it could not read a JDK or jars
/// below /root.
final class PrivilegeDrop {
  /// Debian gives it to no account. Tasks that run as `nobody` must not be able to signal the
  /// proxy.
  static final int USER = 65_533;

  private static final int PR_SET_DUMPABLE = 4;
  private static final int OWNER_ONLY = 0b111_111;

  private PrivilegeDrop() {}

  /// @param writable a directory that the proxy's user gets
  static void drop(Path writable) throws IOException, GeneralSecurityException {
    openProgram();
    Files.writeString(Path.of("/proc/self/comm"), "skein-proxy");
    Libc.call("umask", OWNER_ONLY);
    Libc.call("chdir", "/");
    if (Libc.call("geteuid", 0) == 0) {
      // The C library changes all threads, and the kernel then takes their capabilities.
      Libc.call("chown", writable, USER, USER);
      Libc.call("setgroups", 0, 0);
      Libc.call("setgid", USER);
      Libc.call("setuid", USER);
    }
    // No debugger of the same user, and no core file, gets the keys.
    Libc.call("prctl", PR_SET_DUMPABLE, 0);
  }

  /// Opens all that the JVM would open at its first use. Later the files may be out of reach, or
  /// those of another release.
  private static void openProgram() throws IOException, GeneralSecurityException {
    // A search of the class path opens each jar for good.
    var _ = Collections.list(ClassLoader.getSystemResources("META-INF/MANIFEST.MF"));
    Epoll.ensureAvailability();
    OpenSsl.ensureAvailability();
    var _ = Security.getProviders();
    var _ = Cipher.getMaxAllowedKeyLength("AES");
    var _ = new SecureRandom().nextInt();
    KeyStore.getInstance(KeyStore.getDefaultType()).load(null, null);
    var _ = ZoneId.getAvailableZoneIds();
  }
}
