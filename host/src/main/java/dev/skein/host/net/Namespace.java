package dev.skein.host.net;

import dev.skein.host.process.KernelText;
import dev.skein.host.process.Programs;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// A network namespace. Thread-safe; every method blocks, and all need root. A program that fails
/// gives an [IOException] with its message.
///
/// Commands and scripts are passed as they are: build them only from numbers, parsed addresses and
/// names of your own.
///
/// @param file opens the namespace
public record Namespace(Path file) {

  /// The namespace of this process.
  public static final Namespace HOST =
      new Namespace(Path.of("/proc/" + ProcessHandle.current().pid() + "/ns/net"));

  private static final int ETHERNET_MTU = 1500;

  /// Work for [Namespace#call].
  @FunctionalInterface
  public interface Action<T> {
    T run() throws IOException;
  }

  /// Makes a namespace that lives in a file until [#delete], unless the file has one already.
  public static Namespace create(Path file) throws IOException {
    var namespace = new Namespace(file);
    if (namespace.exists()) {
      return namespace;
    }
    Files.createDirectories(file.getParent());
    Files.write(file, new byte[0]);
    return NamespaceThreads.run(() -> {
      SystemCalls.unshare();
      SystemCalls.pin(file);
      return namespace;
    });
  }

  /// Makes a further file hold this namespace.
  public Namespace alias(Path other) throws IOException {
    Files.write(other, new byte[0]);
    return call(() -> {
      SystemCalls.pin(other);
      return new Namespace(other);
    });
  }

  /// Whether the file holds a namespace.
  public boolean exists() throws IOException {
    try {
      return Files.getAttribute(file, "unix:dev").equals(Files.getAttribute(HOST.file, "unix:dev"));
    } catch (NoSuchFileException e) {
      return false;
    }
  }

  /// Removes the file. The kernel removes the namespace with its links soon after its last process
  /// and socket.
  public void delete() throws IOException {
    if (exists()) {
      SystemCalls.unpin(file);
    }
    Files.deleteIfExists(file);
  }

  /// Runs an action inside, typically to open a channel, which then stays in this namespace. The
  /// action must start no thread or process: that would keep the namespace alive.
  public <T> T call(Action<T> action) throws IOException {
    if (equals(HOST)) {
      return action.run();
    }
    return NamespaceThreads.run(() -> {
      SystemCalls.enter(file);
      return action.run();
    });
  }

  /// Runs work that uses [#call] many times. It then changes threads once instead of each time.
  public static <T> T together(Action<T> work) throws IOException {
    return NamespaceThreads.together(work);
  }

  /// Turns IPv6 off on a link. Otherwise the link greets all its neighbours when it comes up.
  public void disableIpv6(String link) throws IOException {
    sysctl("net.ipv6.conf." + link + ".disable_ipv6", "1");
  }

  /// The names of its links.
  public List<String> links() throws IOException {
    return call(() -> KernelText.contents("/proc/thread-self/net/dev"))
        .lines()
        .filter(line -> line.contains(":"))
        .map(line -> line.substring(0, line.indexOf(':')).strip())
        .toList();
  }

  /// The MTU of the link with an address, but no more than Ethernet's: jumbo frames rarely reach
  /// every node.
  public int mtu(InetAddress address) throws IOException {
    return call(() -> {
      var link = NetworkInterface.getByInetAddress(address);
      return link == null ? ETHERNET_MTU : Math.min(ETHERNET_MTU, link.getMTU());
    });
  }

  /// Reads a kernel parameter.
  public String setting(String name) throws IOException {
    var text = call(() -> KernelText.contents(parameter(name).toString()));
    return text.lines().findFirst().orElseThrow(() -> new NoSuchFileException(name));
  }

  private static Path parameter(String name) {
    return Path.of("/proc/sys", name.replace('.', '/'));
  }

  /// Sets a kernel parameter such as `net.ipv4.ip_forward`, if the kernel has it.
  public void sysctl(String name, String value) throws IOException {
    sysctl(Map.of(name, value));
  }

  /// Sets those of the parameters that the kernel has and that differ.
  public void sysctl(Map<String, String> values) throws IOException {
    call(() -> {
      for (var entry : values.entrySet()) {
        var parameter = parameter(entry.getKey());
        if (Files.exists(parameter)
            && !KernelText.contents(parameter.toString()).equals(entry.getValue() + "\n")) {
          Files.writeString(parameter, entry.getValue());
        }
      }
      return values;
    });
  }

  /// Runs commands of `ip`, one a line, up to the first that fails. Returns their output.
  public String ip(List<String> lines) throws IOException {
    return batch("ip", lines);
  }

  /// Like [#ip], for `bridge`.
  public String bridge(List<String> lines) throws IOException {
    return batch("bridge", lines);
  }

  private String batch(String program, List<String> lines) throws IOException {
    return lines.isEmpty() ? "" : feed(String.join("\n", lines) + "\n", program, "-batch", "-");
  }

  /// Applies an nftables script as one transaction. Returns its output.
  public String nft(String script) throws IOException {
    return feed(script + "\n", "nft", "-f", "-");
  }

  /// Runs a program inside and returns its output.
  public String run(String... command) throws IOException {
    return feed("", command);
  }

  /// Like [#run], with a standard input.
  public String feed(String input, String... command) throws IOException {
    return Programs.run(command[0], command(command), input);
  }

  /// The command line that runs a program inside.
  public List<String> command(String... command) throws IOException {
    var words = new ArrayList<>(List.of(command));
    words.set(0, Programs.require(command[0]));
    if (!equals(HOST)) {
      words.addAll(0, List.of(Programs.require("nsenter"), "--net=" + file, "--"));
    }
    return words;
  }
}
