package dev.skein.overlay.wiring;

import static dev.skein.overlay.wiring.FirewallVerdicts.UNNAMED;

import dev.skein.model.network.HostFirewalls;
import dev.skein.proto.v1.HostFirewall.Verdict;
import dev.skein.proto.v1.NodeFirewall;
import dev.skein.proto.v1.NodeFirewall.PortSpan;
import java.util.List;
import java.util.Optional;
import java.util.function.IntPredicate;

/// Finds the ports that need an exception to stay open to all clients, for the upgrade from 0.9.0.
/// A leader of that release also takes its warnings from this report. Pure.
record FirewallReport(FirewallVerdicts verdicts) {

  NodeFirewall.Builder build() {
    var report = NodeFirewall.newBuilder();
    for (var protocol : FirewallVerdicts.PROTOCOLS) {
      // Any published port may have a target that an unreadable rule guards.
      var all = !spans(protocol, target -> isUnreadable(protocol, UNNAMED, target)).isEmpty();
      report.addAllBypassed(
          spans(
              protocol,
              port ->
                  all
                      || bypasses(protocol, port, UNNAMED)
                      || verdicts.mayRefuseInDoubt(protocol, port, UNNAMED)
                      || verdicts.mayRefuseByInput(protocol, port)));
      report.addAllClosedToProxy(spans(protocol, port -> isClosedByInput(protocol, port, false)));
      if (bypasses(protocol, UNNAMED, UNNAMED)) {
        report.addAllDecidedTargets(spans(protocol, port -> !bypasses(protocol, UNNAMED, port)));
      }
    }
    return report;
  }

  private List<PortSpan> spans(String protocol, IntPredicate holds) {
    return verdicts
        .spans(protocol, port -> Optional.of(Verdict.VERDICT_DEFAULT).filter(_ -> holds.test(port)))
        .stream()
        .map(span ->
            PortSpan.newBuilder()
                .setProtocol(protocol)
                .setFirst(span.getFirst())
                .setLast(span.getLast())
                .build())
        .toList();
  }

  /// A forward rule that denies the port changes nothing here, because it may admit some clients.
  private boolean bypasses(String protocol, int published, int target) {
    var forward = verdicts.verdicts(true, protocol, published, target);
    var allowed = forward.contains(Verdict.VERDICT_ALLOWED);
    return forward.contains(Verdict.VERDICT_UNREADABLE)
        || (forward.contains(Verdict.VERDICT_DEFAULT) && !allowed)
        || isClosedByInput(protocol, published, allowed);
  }

  private boolean isUnreadable(String protocol, int published, int target) {
    return verdicts.mayRefuseInDoubt(protocol, published, target)
        || verdicts
            .verdicts(true, protocol, published, target)
            .contains(Verdict.VERDICT_UNREADABLE);
  }

  private boolean isClosedByInput(String protocol, int published, boolean allowed) {
    return verdicts.verdicts(false, protocol, published, UNNAMED).stream()
        .anyMatch(verdict -> HostFirewalls.closes(verdict, allowed));
  }
}
