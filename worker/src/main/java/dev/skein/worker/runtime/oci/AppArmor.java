package dev.skein.worker.runtime.oci;

import com.google.gson.JsonObject;
import dev.skein.common.file.DurableFile;
import dev.skein.host.jvm.ClassResources;
import dev.skein.host.process.Subprocess;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.worker.runtime.RuntimeRejection;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Loads `apparmor.profile` if the kernel has AppArmor, and puts containers under it. Thread-safe.
///
/// If the kernel enforces AppArmor and the profile can't be loaded, containers are refused. The
/// exception is a node that has always run its containers without the profile, so that an upgrade
/// doesn't stop them. That ends when the profile first loads there.
public final class AppArmor {
  private static final Logger LOG = LoggerFactory.getLogger(AppArmor.class);
  private static final String PROFILE = "skein-default";
  private static final String PARSER = "sbin/apparmor_parser";
  private static final String INTERFACE = "sys/kernel/security/apparmor";
  private static final Duration PARSER_LIMIT = Duration.ofMinutes(5);

  private final Path root;
  private final Path requiredMark;
  private volatile @Nullable String failure;

  /// Whether this daemon has loaded its own version of the profile. Guarded by this.
  private boolean isCurrent;

  /// @param root of the node's file system
  /// @param requiredMark a file that exists if this node's containers need the profile
  public AppArmor(Path root, Path requiredMark) {
    this.root = root;
    this.requiredMark = requiredMark;
  }

  /// Makes the profile a requirement. Call it before a node's first container.
  public void require() throws IOException {
    if (isEnforced() && !Files.exists(requiredMark)) {
      DurableFile.write(requiredMark, new byte[0]);
    }
  }

  /// Deletes what this class has stored.
  public void forget() throws IOException {
    Files.deleteIfExists(requiredMark);
  }

  /// Loads this version's profile unless the kernel has it. That also puts running containers under
  /// it. Blocks.
  ///
  /// @return whether the kernel has any version of the profile
  public synchronized boolean load() {
    if (!isEnabled()) {
      return false;
    }
    // An admin may have unloaded it, for example with aa-remove-unknown.
    if (!isCurrent || (isEnforced() && !isListed())) {
      isCurrent = false;
      try {
        runParser();
        isCurrent = true;
        failure = null;
      } catch (IOException e) {
        var reason =
            "the AppArmor profile %s can't be loaded: %s".formatted(PROFILE, e.getMessage());
        if (!reason.equals(failure)) {
          LOG.warn(reason);
        }
        failure = reason;
      }
    }
    return isCurrent || isListed();
  }

  /// Names the profile in a container's OCI specification, unless the container opts out.
  ///
  /// @throws RuntimeRejection if the container needs the profile and it can't be loaded
  public void confine(ContainerSpec container, JsonObject spec)
      throws RuntimeRejection, IOException {
    if (container.getPrivileged()
        || container.getPrivileges().getAppArmor().getMode().equals("disabled")) {
      return;
    }
    if (load()) {
      spec.getAsJsonObject("process").addProperty("apparmorProfile", PROFILE);
      requireOnceLoaded();
    } else if (isEnforced() && Files.exists(requiredMark)) {
      throw new RuntimeRejection(
          failure + ". Fix that on the node, or use --security-opt apparmor=unconfined");
    }
  }

  /// A full disk must not stop a container that has its profile.
  private void requireOnceLoaded() {
    try {
      // A profile that an earlier daemon has left is gone after a reboot.
      if (failure == null) {
        require();
      }
    } catch (IOException e) {
      LOG.warn("{} can't be written: {}", requiredMark, e.toString());
    }
  }

  /// Whether [#confine] would reject containers because the parser is not installed. Starts no
  /// program.
  ///
  /// @param isNew whether the node has had no container, and so will [#require] the profile
  public boolean lacksParser(boolean isNew) {
    return !Files.exists(root.resolve(PARSER))
        && isEnforced()
        && (isNew || Files.exists(requiredMark))
        && !isListed();
  }

  /// Why this node's containers lack the current profile, although the kernel enforces AppArmor.
  public Optional<String> warning() {
    return Optional.ofNullable(failure).filter(_ -> isEnforced());
  }

  private void runParser() throws IOException {
    if (!Files.exists(root.resolve(PARSER))) {
      throw new IOException("the node lacks apparmor_parser: install the package apparmor");
    }
    var parser = Subprocess.of(root.resolve(PARSER).toString(), "--replace", "--skip-cache");
    var result = parser.mergeErrors().input(profile()).runUninterruptibly(PARSER_LIMIT);
    if (!result.succeeded()) {
      throw new IOException(result.timedOut() ? "apparmor_parser hangs" : result.output().strip());
    }
  }

  private String profile() {
    // Without a declared ABI, AppArmor 3 and later may ignore rules about the network.
    var abi = Files.exists(root.resolve("etc/apparmor.d/abi/3.0")) ? "abi <abi/3.0>,\n" : "";
    var label = lines("proc/self/attr/current").stream().map(line -> line.split(" ", 2)[0]);
    var daemon = label.filter(name -> name.matches("[\\w./-]+")).findFirst().orElse("unconfined");
    return abi
        + ClassResources.text(AppArmor.class, "apparmor.profile").replace("@DAEMON@", daemon);
  }

  private boolean isEnabled() {
    return lines("sys/module/apparmor/parameters/enabled").contains("Y");
  }

  /// Inside another container, the host's policy applies, and a node may be unable to add its own.
  private boolean isEnforced() {
    return isEnabled()
        && Files.isWritable(root.resolve(INTERFACE).resolve(".replace"))
        && !Files.exists(root.resolve("run/systemd/container"))
        && !Files.exists(root.resolve(".dockerenv"))
        && lines("proc/self/uid_map").stream().allMatch(line -> line.endsWith(" 4294967295"))
        && lines("proc/self/status").contains("Uid:\t0\t0\t0\t0");
  }

  private boolean isListed() {
    return lines(INTERFACE + "/profiles").stream()
        .anyMatch(line -> line.startsWith(PROFILE + " ("));
  }

  private List<String> lines(String file) {
    try {
      return Files.readAllLines(root.resolve(file));
    } catch (IOException e) {
      return List.of();
    }
  }
}
