package dev.skein.worker.vm.guest;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.GsonBuilder;
import dev.skein.common.crypto.Sha256;
import dev.skein.host.jvm.ClassResources;
import dev.skein.model.vm.Vms;
import dev.skein.proto.v1.ContainerSpec;
import dev.skein.proto.v1.GuestCard;
import dev.skein.proto.v1.VmIdentity;
import dev.skein.proto.v1.VmSpec;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.runtime.TaskSpec;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.regex.Pattern;

/// The disk from which cloud-init's NoCloud source configures a guest.
///
/// The user's data stays as it is; Skein's own is the vendor data, `boothook.sh`. cloud-init copies
/// both to the guest's disk, so variables, secrets and configs are further files that it ignores.
///
/// @param taskId names the instance, unless a kept disk does
/// @param files the secrets and configs, whose sources have the owner and mode for the guest
public record CloudInitDisk(
    String taskId,
    ContainerSpec spec,
    VmSpec vm,
    Map<String, String> env,
    List<StartResources.Bind> files,
    List<GuestCard> cards,
    VmIdentity identity) {
  /// The type and the data of a public key, among its options and its comment.
  private static final Pattern KEY = Pattern.compile("[\\w@.-]+ +AAAA[A-Za-z0-9+/=]+");

  /// The seed of a task that starts.
  public static CloudInitDisk of(TaskSpec task, StartResources given, VmIdentity identity) {
    var options = Objects.requireNonNull(task.container(), "a machine has an image");
    return new CloudInitDisk(
        task.id(),
        options.spec(),
        options.vm(),
        task.with(given).env(),
        given.binds(),
        given.cards(),
        identity);
  }

  /// The disk's content. The same input gives the same bytes.
  ///
  /// @param adopted the task whose disk the VM has adopted, or ""
  public byte[] image(String adopted) throws IOException, RuntimeRejection {
    var content = new TreeMap<String, byte[]>();
    var targets = new StringBuilder();
    for (var file : files) {
      if (!Files.isRegularFile(file.source())) {
        throw new RuntimeRejection("a virtual machine can't mount " + file.target());
      }
      var name = "file" + content.size();
      content.put(name, Files.readAllBytes(file.source()));
      var unix = Files.readAttributes(file.source(), "unix:uid,gid,mode");
      var mode = (int) Objects.requireNonNull(unix.get("mode")) & 0777;
      targets.append(
          "place %s %s:%s %o %s\n"
              .formatted(name, unix.get("uid"), unix.get("gid"), mode, quoted(file.target())));
    }
    var keys = new StringBuilder();
    for (var key : vm.getSshKeysList()) {
      KEY.matcher(key).results().limit(1).forEach(found -> keys.append(found.group()).append('\n'));
    }
    Map.of(
            "meta-data", json(metadata(adopted)),
            "network-config", json(network()),
            "user-data", vm.getUserData(),
            "vendor-data", boothook(),
            "env", variables(),
            "keys", keys.toString(),
            "targets", targets.toString())
        .forEach((name, text) -> content.put(name, text.getBytes(UTF_8)));
    return Iso9660.of("cidata", content);
  }

  /// Returns the instance by which cloud-init knows a guest that was first started in this volume.
  public static String instanceOf(String volume) {
    return "disk-" + Sha256.hex(volume.getBytes(UTF_8)).substring(0, 24);
  }

  private Map<String, Object> metadata(String adopted) {
    var instance =
        spec.getMountsList().stream()
            .filter(mount -> mount.getTarget().equals(Vms.KEPT_TARGET))
            .map(mount -> instanceOf(mount.getSource()))
            .findFirst()
            .orElse(taskId);
    var hostname = spec.getHostname().isEmpty() ? identity.getHostname() : spec.getHostname();
    return sorted(
        Map.of(
            "instance-id",
            "skein-" + (adopted.isEmpty() ? instance : adopted),
            "local-hostname",
            hostname,
            "public-keys",
            vm.getSshKeysList()));
  }

  /// IPv4 comes by DHCP, as for a guest without cloud-init.
  private Map<String, Object> network() {
    var all = new TreeMap<String, Object>();
    for (var card : cards) {
      var name = "eth" + identity.getPlugged(all.size());
      var own = new TreeMap<String, Object>();
      own.put("match", Map.of("macaddress", card.getMac()));
      own.put("set-name", name);
      own.put("dhcp4", true);
      own.put("mtu", card.getMtu());
      if (card.getLan()) {
        // Reservations in the LAN's DHCP server know the card by its MAC address.
        own.put("dhcp-identifier", "mac");
      }
      var ipv6 = card.getAddressesList().stream().filter(address -> address.contains(":")).toList();
      if (!ipv6.isEmpty()) {
        own.put("addresses", ipv6);
        own.put(
            "routes",
            card.getIpv6RoutesList().stream()
                .map(subnet -> sorted(Map.of("to", subnet, "via", "fe80::1")))
                .toList());
      }
      all.put(name, own);
    }
    return all.isEmpty()
        ? Map.of("config", "disabled")
        : sorted(Map.of("version", 2, "ethernets", all));
  }

  private String variables() throws RuntimeRejection {
    var lines = new StringBuilder();
    for (var variable : env.entrySet()) {
      if (!variable.getKey().matches("[A-Za-z_]\\w*")) {
        throw new RuntimeRejection(
            "a virtual machine can't have the variable \"%s\": use letters, digits and _"
                .formatted(variable.getKey()));
      }
      lines.append(variable.getKey()).append('=').append(quoted(variable.getValue())).append('\n');
    }
    return lines.toString();
  }

  /// Shells and systemd's `EnvironmentFile` read this alike.
  private static String quoted(String text) {
    return '"' + text.replaceAll("[\\\\\"$`]", "\\\\$0") + '"';
  }

  private static String boothook() {
    return "#cloud-boothook\n" + ClassResources.text(CloudInitDisk.class, "boothook.sh");
  }

  private static Map<String, Object> sorted(Map<String, Object> map) {
    return new TreeMap<>(map);
  }

  /// JSON is YAML, except that YAML refuses some control characters.
  private static String json(Map<String, Object> document) {
    return new GsonBuilder()
        .disableHtmlEscaping()
        .create()
        .toJson(document)
        .replaceAll("[\\x7f-\\x9f\\ufffe\\uffff]", "?");
  }
}
