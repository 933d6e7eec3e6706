package dev.skein.ingress.process;

import dev.skein.host.cgroup.ContainmentDetector;
import dev.skein.host.process.DaemonPriority;
import dev.skein.host.process.ProcFs;
import dev.skein.host.process.Programs;
import dev.skein.model.ReleaseInfo;
import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/// Starts a proxy with the JVM and the jars of this process.
///
/// @param address the node's
/// @param classPath of the proxy's JVM
/// @param javaOptions the operator's, separated by white space
public record ProxyCommand(
    ProxyDirectory directory, InetAddress address, String classPath, String javaOptions) {
  static final String MAIN = "dev.skein.ingress.process.ProxyMain";

  /// The serial collector needs the least memory and has the cheapest barriers. Next to nothing of
  /// a request survives, so its pauses are short, and new objects cost less than Netty's recycled
  /// ones. The rest keeps the JVM out of /tmp.
  private static final String FLAGS =
      """
      -XX:+UseSerialGC -Xms24m -Xmn12m -Xmx512m -XX:+UseCompactObjectHeaders -XX:+ExitOnOutOfMemoryError
      -XX:TrimNativeHeapInterval=10000 -XX:-UsePerfData -XX:+DisableAttachMechanism
      --enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow
      -Dio.netty.leakDetection.level=disabled -Dio.netty.machineId=00:00:00:00:00:00
      -Dio.netty.recycler.maxCapacityPerThread=0
      """;

  /// The daemon's start-up cache has most classes that a proxy loads.
  private static final List<String> INHERITED =
      List.of("-XX:SharedArchiveFile=", "-Djava.library.path=");

  /// With the operator's options from the environment.
  public static ProxyCommand of(ProxyDirectory directory, InetAddress address) {
    return new ProxyCommand(
        directory,
        address,
        System.getProperty("java.class.path"),
        System.getenv().getOrDefault("SKEIN_PROXY_JAVA_OPTS", ""));
  }

  /// Differs when a running proxy is not what [#start] would make.
  String build() {
    var parts = new ArrayList<Object>(List.of(java(), address.getHostAddress()));
    try {
      parts.add(ReleaseInfo.in(ReleaseInfo.home()).version());
    } catch (IOException e) {
      parts.add("unreleased");
    }
    for (var jar : classPath.split(File.pathSeparator, -1)) {
      var file = new File(jar);
      parts.add(List.of(jar, file.length(), file.lastModified()));
    }
    return Integer.toHexString(parts.hashCode());
  }

  private List<String> java() {
    var words = new ArrayList<String>();
    words.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    ProcFs.arguments(ProcessHandle.current().pid()).stream()
        .filter(word -> INHERITED.stream().anyMatch(word::startsWith))
        .forEach(words::add);
    words.addAll(List.of((FLAGS + javaOptions).strip().split("\\s+", -1)));
    return words;
  }

  Process start(String build) throws IOException {
    Files.createDirectories(directory.logs());
    Files.setPosixFilePermissions(directory.path(), PosixFilePermissions.fromString("rwx------"));
    // These two are settings of a thread, so the JVM can't make them for itself.
    var setpriv = List.of(Programs.require("setpriv"), "--no-new-privs", "--inh-caps=-all");
    var nice = DaemonPriority.beforeTasks();
    var arguments =
        List.of(
            MAIN,
            directory.realPath(),
            directory.journal().toString(),
            address.getHostAddress(),
            build);
    var command = Stream.of(List.of(Programs.require("setsid")), setpriv, nice, java(), arguments);
    var builder =
        new ProcessBuilder(command.flatMap(List::stream).toList())
            .redirectInput(new File("/dev/null"))
            .redirectOutput(directory.output().toFile())
            .redirectErrorStream(true);
    var environment = builder.environment();
    environment.clear();
    // Not an argument, which would fill the screen of `ps`.
    environment.put("CLASSPATH", classPath);
    environment.put("LC_ALL", "C.UTF-8");
    environment.put("MALLOC_ARENA_MAX", "4");
    var process = DaemonPriority.start(builder);
    ContainmentDetector.separate(process.pid());
    return process;
  }
}
