package dev.skein.worker.runtime.container;

import dev.skein.host.process.ProcFs;
import dev.skein.model.container.ContainerSettingRules;
import dev.skein.model.network.Networks;
import dev.skein.overlay.dns.ResolverOptions;
import dev.skein.overlay.wiring.Uplinks;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.worker.runtime.StartResources.Bind;
import dev.skein.worker.runtime.StartResources.Network;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The files of `/etc` that describe a container's network: `hostname`, `hosts` and `resolv.conf`.
final class EtcFiles {

  private static final String LOOPBACK_HOSTS =
      "127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback";

  private EtcFiles() {}

  /// The service's hostname. As in Docker, the default is the node's on the node's network, and
  /// otherwise the container's short id.
  static String hostname(String taskId, ContainerSpec spec, @Nullable Network network) {
    if (!spec.getHostname().isEmpty()) {
      return spec.getHostname();
    }
    return network == null
        ? String.join("", ProcFs.table("sys/kernel/hostname"))
        : Networks.shortId(taskId);
  }

  /// Writes the files into `directory` and returns their mounts.
  static List<Bind> write(
      Path directory, String taskId, ContainerSpec spec, @Nullable Network network)
      throws IOException {
    var hostname = hostname(taskId, spec, network);
    var binds = new ArrayList<Bind>();
    for (var entry :
        List.of(
            Map.entry("hostname", List.of(hostname)),
            Map.entry("hosts", hosts(hostname, spec, network)),
            Map.entry("resolv.conf", resolver(spec, network)))) {
      var file = Files.write(directory.resolve(entry.getKey()), entry.getValue());
      Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
      binds.add(new Bind(file, "/etc/" + entry.getKey(), spec.getReadOnly()));
    }
    return binds;
  }

  private static List<String> hosts(String hostname, ContainerSpec spec, @Nullable Network network)
      throws IOException {
    var lines = new ArrayList<>(network == null ? ofNode("hosts") : List.of(LOOPBACK_HOSTS));
    var node = network == null ? "127.0.0.1" : Uplinks.GATEWAY;
    for (var line : spec.getHostsList()) {
      lines.add(line.strip().replaceFirst("^" + ContainerSettingRules.HOST_GATEWAY, node));
    }
    if (network != null && !network.addresses().isEmpty()) {
      network.addresses().forEach(address -> lines.add(address + "\t" + hostname));
    } else if (network != null || !spec.getHostname().isEmpty()) {
      lines.add("127.0.1.1\t" + hostname);
    }
    return lines;
  }

  private static List<String> resolver(ContainerSpec spec, @Nullable Network network)
      throws IOException {
    var dns = spec.getDnsConfig();
    var embedded = network == null ? List.<String>of() : network.nameServers();
    var servers = embedded.isEmpty() ? dns.getNameserversList() : embedded;
    var lines = new ArrayList<>(ofNode("resolv.conf"));
    if (!servers.isEmpty()) {
      lines.removeIf(line -> line.startsWith("nameserver"));
      servers.forEach(server -> lines.add("nameserver " + server));
    }
    if (dns.getSearchCount() > 0) {
      lines.removeIf(line -> line.startsWith("search") || line.startsWith("domain"));
      lines.add("search " + String.join(" ", dns.getSearchList()));
    }
    if (dns.getOptionsCount() > 0) {
      lines.removeIf(line -> line.startsWith("options"));
      lines.add("options " + String.join(" ", dns.getOptionsList()));
    }
    return network == null || embedded.isEmpty()
        ? lines
        : ResolverOptions.complete(lines, network.addresses());
  }

  private static List<String> ofNode(String name) throws IOException {
    var file = Path.of("/etc", name);
    return Files.exists(file)
        ? new String(Files.readAllBytes(file), StandardCharsets.UTF_8).lines().toList()
        : List.of();
  }
}
