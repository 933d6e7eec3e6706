package dev.skein.worker.volume;

import dev.skein.model.Mounts;
import dev.skein.proto.v1.Volume;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/// Something to mount, in the words of mount(8).
///
/// @param type `bind` if `device` is a path of the node
public record FileSystemSource(String type, String device, List<String> options) {

  private static final String ADDRESS = "addr=";

  /// Copies the list.
  public FileSystemSource {
    options = List.copyOf(options);
  }

  /// Where a volume's content is. Looks up its server's name, which the kernel can't.
  public static FileSystemSource of(Volume volume) throws IOException {
    var given = volume.getOptionsMap();
    if (given.isEmpty()) {
      return new FileSystemSource("bind", volume.getMountpoint(), List.of("rbind"));
    }
    var device = given.getOrDefault("device", "");
    if (Mounts.isBound(given)) {
      if (!Files.isDirectory(Path.of(device))) {
        throw new IOException(
            "volume "
                + volume.getName()
                + " is bound to "
                + device
                + ", which is no directory on this node");
      }
      return new FileSystemSource("bind", device, Mounts.flags(given));
    }
    var options = new ArrayList<String>();
    for (var flag : Mounts.flags(given)) {
      options.add(
          flag.startsWith(ADDRESS)
              ? ADDRESS + InetAddress.getByName(flag.substring(ADDRESS.length())).getHostAddress()
              : flag);
    }
    return new FileSystemSource(given.getOrDefault("type", ""), device, options);
  }

  /// Whether `device` is a path of the node.
  public boolean isBind() {
    return type.equals("bind");
  }

  /// The command that mounts it, or gives up after a minute.
  List<String> mountCommand(Path point) {
    // The newer system calls take only 256 bytes for an option.
    var command = new ArrayList<>(List.of("env", "LIBMOUNT_FORCE_MOUNT2=always"));
    command.addAll(List.of("timeout", "-s", "KILL", "60", "mount", "-n", "-i", "-t", type));
    command.addAll(List.of("-o", options.isEmpty() ? "defaults" : String.join(",", options)));
    command.addAll(List.of("--source", device, "--target", point.toString()));
    return command;
  }

  /// Leaves out the options, which may hold a password.
  @Override
  public String toString() {
    return device + " (" + type + ")";
  }
}
