package dev.skein.model.network;

import dev.skein.proto.v1.Cluster;
import dev.skein.proto.v1.FirewallBypass;
import dev.skein.proto.v1.HostFirewall;
import dev.skein.proto.v1.HostFirewall.Chain;
import dev.skein.proto.v1.HostFirewall.Span;
import dev.skein.proto.v1.HostFirewall.Verdict;
import dev.skein.proto.v1.HostFirewallPolicy;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.PublishMode;
import dev.skein.proto.v1.ServiceSpec;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Decides which published ports obey a host's firewall, and whether it keeps them closed. Pure.
public final class HostFirewalls {
  /// The most chains in a node's report.
  public static final int CHAINS_MAX = 8;

  /// These stand for a port that has yet to be chosen, in the mesh and on a node.
  private static final int CHOSEN_IN_MESH = 30_000;

  private static final int CHOSEN_ON_NODE = 20_000;

  private HostFirewalls() {}

  /// Returns the policy for a service's ports, or null until an upgrade has recorded exceptions.
  public static @Nullable HostFirewallPolicy policy(@Nullable Cluster cluster, ServiceSpec spec) {
    return cluster != null && FirewallExceptions.areRecorded(cluster)
        ? policy(spec.getTaskFirewallAllowList())
        : null;
  }

  /// Returns the policy for a list of [FirewallExceptions] of any kind.
  public static HostFirewallPolicy policy(List<String> exceptions) {
    var own = exceptions.stream().filter(FirewallExceptions::isHostFirewall).toList();
    return HostFirewallPolicy.newBuilder().addAllExceptions(own).build();
  }

  /// Whether a policy lets a port bypass the firewall.
  public static boolean isExcepted(@Nullable HostFirewallPolicy policy, PortConfig port) {
    return policy == null || policy.getExceptionsList().contains(exceptionFor(port));
  }

  /// Returns the exception that would cover a port. A host-mode port that its node chooses has no
  /// lasting number, so its exception names the target port.
  public static String exceptionFor(PortConfig port) {
    var isChosen = isHostMode(port) && port.getPublishedPort() == 0;
    return FirewallExceptions.hostFirewall(
        Ports.protocol(port), isChosen ? port.getTargetPort() : port.getPublishedPort());
  }

  /// Whether a node may have chosen this number for a host-mode port.
  public static boolean mayBeChosen(int number) {
    return CHOSEN_ON_NODE <= number && number < CHOSEN_IN_MESH;
  }

  /// Whether a port bypasses the input rules on a node with this setting.
  public static boolean bypasses(FirewallBypass setting, boolean isExcepted) {
    return setting == FirewallBypass.FIREWALL_BYPASS_ALWAYS
        || (isExcepted && setting != FirewallBypass.FIREWALL_BYPASS_NEVER);
  }

  /// Whether a chain's verdict closes a port.
  ///
  /// @param isAllowed whether a forward rule opens the port
  public static boolean closes(Verdict verdict, boolean isAllowed) {
    return switch (verdict) {
      case VERDICT_DEFAULT -> !isAllowed;
      case VERDICT_BLOCKED, VERDICT_RESTRICTED, VERDICT_UNREADABLE -> true;
      case VERDICT_PASSES, VERDICT_ALLOWED, VERDICT_ALLOWED_FOR_OTHERS, UNRECOGNIZED -> false;
    };
  }

  /// If the firewall keeps the port closed to the internet, returns the text that says why, or how
  /// to open it. The text continues a sentence that ends with "closed".
  ///
  /// @param onHostNetwork whether the tasks are on the network `host`
  public static Optional<String> explainClosed(
      HostFirewall firewall,
      @Nullable HostFirewallPolicy policy,
      PortConfig port,
      boolean onHostNetwork) {
    if (Ports.address(port).filter(InetAddress::isLoopbackAddress).isPresent()) {
      return Optional.empty();
    }
    // The input chains themselves judge the clients of a socket.
    var isSocket = onHostNetwork || Ports.needsProxy(port.getOptions());
    var bypasses = bypasses(firewall.getBypass(), isExcepted(policy, port));
    var chains =
        firewall.getChainsList().stream()
            .filter(chain ->
                chain.getForward() ? !(onHostNetwork && isHostMode(port)) : isSocket || !bypasses)
            .toList();
    var verdicts = chains.stream().map(chain -> verdict(chain, port)).toList();
    var isAllowed = verdicts.contains(Verdict.VERDICT_ALLOWED);
    var closing = new ArrayList<Chain>();
    for (var i = 0; i < chains.size(); i++) {
      var chain = chains.get(i);
      var isLeftToKernel =
          bypasses && chain.getForward() && verdicts.get(i) == Verdict.VERDICT_UNREADABLE;
      if (closes(verdicts.get(i), isAllowed && (chain.getForward() || !isSocket))
          && !isLeftToKernel) {
        closing.add(chain);
      }
    }
    if (closing.isEmpty()) {
      return Optional.empty();
    } else if (verdicts.contains(Verdict.VERDICT_UNREADABLE) && !isSocket) {
      return Optional.of(
          ", because Skein can't interpret one of its rules, which \"skein doctor\" names");
    } else if (verdicts.contains(Verdict.VERDICT_RESTRICTED)
        || verdicts.contains(Verdict.VERDICT_UNREADABLE)
        || verdicts.contains(Verdict.VERDICT_ALLOWED_FOR_OTHERS)) {
      return Optional.of(" to the internet, by its rules for this port");
    }
    return Optional.of(": " + new FirewallAdvice(port).text(closing));
  }

  /// Returns a whole sentence for the result of [#explainClosed].
  public static String sentence(String nodes, PortConfig port, String explanation) {
    var protocol = Ports.protocol(port);
    var name =
        port.getPublishedPort() == 0
            ? "the port that Skein chooses for " + Ports.text(protocol, port.getTargetPort())
            : "port " + Ports.text(protocol, port.getPublishedPort());
    return "the firewall of %s keeps %s closed%s".formatted(nodes, name, explanation);
  }

  private static Verdict verdict(Chain chain, PortConfig port) {
    var chosen = isHostMode(port) ? CHOSEN_ON_NODE : CHOSEN_IN_MESH;
    var published = port.getPublishedPort() == 0 ? chosen : port.getPublishedPort();
    var byPort = find(chain.getPortsList(), port, published).orElse(Verdict.VERDICT_PASSES);
    var byTarget = find(chain.getTargetsList(), port, port.getTargetPort()).orElse(byPort);
    return switch (byPort) {
      case VERDICT_RESTRICTED -> byPort;
      case VERDICT_ALLOWED -> byTarget == Verdict.VERDICT_RESTRICTED ? byTarget : byPort;
      default -> byTarget;
    };
  }

  private static Optional<Verdict> find(List<Span> spans, PortConfig port, int number) {
    var protocol = Ports.name(Ports.protocol(port));
    return spans.stream()
        .filter(span -> span.getProtocol().equals(protocol))
        .filter(span -> span.getFirst() <= number && number <= span.getLast())
        .map(Span::getVerdict)
        .findFirst();
  }

  private static boolean isHostMode(PortConfig port) {
    return port.getPublishMode() == PublishMode.PUBLISH_MODE_HOST;
  }
}
