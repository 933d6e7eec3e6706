package dev.skein.worker.runtime.oci;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Loads `apparmor.profile` once, if the kernel has AppArmor.
final class AppArmor {

  private static final Logger LOG = LoggerFactory.getLogger(AppArmor.class);
  private static final Path ENABLED = Path.of("/sys/module/apparmor/parameters/enabled");

  /// Without a declared ABI, AppArmor 3 and later may ignore rules about the network.
  private static final Path ABI = Path.of("/etc/apparmor.d/abi/3.0");

  static final String PROFILE = "skein-default";
  static final boolean IS_LOADED = load();

  private AppArmor() {}

  private static boolean load() {
    try {
      if (!Files.exists(ENABLED) || !Files.readString(ENABLED).startsWith("Y")) {
        return false;
      }
      var parser =
          new ProcessBuilder("/sbin/apparmor_parser", "--replace", "--skip-cache")
              .redirectErrorStream(true)
              .start();
      try (var input = parser.outputWriter(StandardCharsets.UTF_8)) {
        if (Files.exists(ABI)) {
          input.write("abi <abi/3.0>,\n");
        }
        input.write(OciJson.resource("apparmor.profile"));
      }
      var said = new String(parser.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      if (parser.onExit().join().exitValue() != 0) {
        throw new IOException(said.strip());
      }
      return true;
    } catch (IOException e) {
      LOG.warn(
          "containers run without AppArmor (it needs the package apparmor): {}", e.getMessage());
      return false;
    }
  }
}
