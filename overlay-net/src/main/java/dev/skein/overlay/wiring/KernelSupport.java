package dev.skein.overlay.wiring;

import dev.skein.host.net.Namespace;
import dev.skein.host.process.Programs;
import dev.skein.model.network.Networks;
import dev.skein.model.tunnel.Tunnels;
import dev.skein.proto.v1.Capability;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.UnaryOperator;

/// What a node's machine can do. Each part is tried in a namespace that ends with the trial.
///
/// @param namespaces why tasks can't have a network of their own; empty if they can
/// @param overlay the same for overlay networks
/// @param encryption the same for encrypted ones
/// @param wireGuard the program that encrypts; empty if the kernel does
public record KernelSupport(
    Optional<String> namespaces,
    Optional<String> overlay,
    Optional<String> encryption,
    String wireGuard) {
  private static final String WIREGUARD_GO = "wireguard-go";

  /// What is written by netlink, and so has no text.
  private static final String RULES =
      """
      table inet trial {
        chain a { type nat hook output priority 0; fib daddr type local dnat ip to numgen inc mod 1 map { 0 : 127.0.0.1 }; }
        chain c { type filter hook output priority -300; ct original zone set 1 reject; }
      }
      """;

  /// Tries the machine.
  ///
  /// @param wireGuard a program that implements WireGuard in user space; empty for the kernel's, or
  ///   else `wireguard-go`
  public static KernelSupport of(Underlay node, String wireGuard) {
    var namespaces =
        unless("root".equals(System.getProperty("user.name")), "the daemon does not run as root")
            .or(() -> program("ip", "iproute2"))
            .or(() -> program("nft", "nftables"))
            .or(() -> program("nsenter", "util-linux"))
            .or(() -> link("veth", ""))
            .or(() ->
                refusal(
                    "the rules for tasks",
                    RULES + StaticNftTable.script("inet trial_host", HostNftRules.sample())));
    var overlay =
        namespaces.or(() -> link("bridge", "")).or(() -> link("vxlan", "id 1 dstport 4789"));
    var tools =
        overlay
            .or(() ->
                unless(
                    !node.dataAddress().equals(InetAddress.ofLiteral("::1")),
                    "WireGuard can't use ::1: advertise another address"))
            .or(() -> program("wg", "wireguard-tools"));
    var chosen = tools.isPresent() ? wireGuard : wireGuardProgram(wireGuard);
    if (tools.isPresent() || chosen.isEmpty()) {
      return new KernelSupport(namespaces, overlay, tools, chosen);
    }
    var encryption =
        program(chosen, WIREGUARD_GO)
            .or(() -> unless(Files.exists(Path.of("/dev/net/tun")), chosen + " needs /dev/net/tun"))
            .map(reason ->
                wireGuard.isEmpty() ? "the kernel has no WireGuard, and " + reason : reason);
    return new KernelSupport(namespaces, overlay, encryption, chosen);
  }

  /// The program that implements WireGuard; empty if the kernel does.
  ///
  /// @param wanted the user's choice, or empty
  public static String wireGuardProgram(String wanted) {
    return wanted.isEmpty() && link("wireguard", "").isPresent() ? WIREGUARD_GO : wanted;
  }

  private static Optional<String> unless(boolean fine, String reason) {
    return fine ? Optional.empty() : Optional.of(reason);
  }

  private static Optional<String> program(String name, String debianPackage) {
    return unless(
        Programs.find(name).isPresent(),
        name + " is missing: install the package " + debianPackage);
  }

  private static Optional<String> link(String type, String options) {
    return trial(
        "link add trial type %s %s\n".formatted(type, options),
        "ip",
        "-batch",
        _ -> "the kernel makes no %1$s link; try \"modprobe %1$s\"".formatted(type));
  }

  /// Says why `nft` or the kernel refuses a script; empty if both take it.
  ///
  /// @param what such as "the rules for tasks"
  public static Optional<String> refusal(String what, String script) {
    return trial(
        script,
        "nft",
        "-f",
        error ->
            "%s or the kernel refuses %s: %s"
                .formatted(nftVersion(), what, error.replaceAll("^.*?Error: |[; ]+$", "")));
  }

  private static String nftVersion() {
    try {
      return Namespace.HOST.run("nft", "--version").replaceFirst("(?s) \\(.*", "").strip();
    } catch (IOException e) {
      return "nft";
    }
  }

  /// @param problem explains the program's error
  private static Optional<String> trial(
      String input, String program, String option, UnaryOperator<String> problem) {
    try {
      Namespace.HOST.feed(input, "unshare", "--net", Programs.require(program), option, "-");
      return Optional.empty();
    } catch (IOException e) {
      var error = String.valueOf(e.getMessage());
      return Optional.of(
          error.contains("not permitted")
              ? "the daemon lacks CAP_SYS_ADMIN or CAP_NET_ADMIN"
              : problem.apply(error));
    }
  }

  /// For the node's description.
  public List<Capability> capabilities() {
    return List.of(
        capability(Networks.OVERLAY_CAPABILITY, overlay),
        capability(Networks.ENCRYPTION_CAPABILITY, encryption));
  }

  /// Whether the node can take part in the tunnel between nodes.
  public Capability tunnel(Underlay node) {
    var loopback = node.address().isLoopbackAddress() || node.dataAddress().isLoopbackAddress();
    var advice =
        "its address is a loopback address: advertise another, or use \"skein dev up --isolated\"";
    return capability(Tunnels.CAPABILITY, unless(!loopback, advice).or(() -> encryption));
  }

  private static Capability capability(String name, Optional<String> missing) {
    return Capability.newBuilder()
        .setName(name)
        .setAvailable(missing.isEmpty())
        .setReason(missing.orElse(""))
        .build();
  }
}
