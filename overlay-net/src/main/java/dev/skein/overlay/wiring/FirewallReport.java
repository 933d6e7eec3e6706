package dev.skein.overlay.wiring;

import dev.skein.host.net.filter.FilterChain;
import dev.skein.host.net.filter.FilterCondition;
import dev.skein.host.net.filter.FilterRule.Action;
import dev.skein.overlay.wiring.RefusalRules.Client;
import dev.skein.proto.v1.NodeFirewall;
import dev.skein.proto.v1.NodeFirewall.PortSpan;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.function.IntPredicate;

/// Finds the ports at which a stranger gets in by IPv4 only because [RefusalRules] is not strict,
/// and those at which a stranger does not reach the proxy. Pure.
final class FirewallReport {

  /// A port that no rule names.
  private static final int UNNAMED = -1;

  private static final int PORTS = 1 << 16;

  private final List<FilterChain> firewall;
  private final Client stranger;

  /// Between two of these, the rules treat all ports alike.
  private final TreeSet<Integer> borders = new TreeSet<>(List.of(1, PORTS));

  private FirewallReport(List<FilterChain> firewall, Client stranger) {
    this.firewall =
        firewall.stream()
            .filter(base -> base.sees(true))
            .map(base -> RuleDestinations.asMeant(base, true))
            .toList();
    this.stranger = stranger;
    this.firewall.stream()
        .flatMap(base -> base.chains().values().stream())
        .flatMap(List::stream)
        .flatMap(rule -> rule.conditions().stream())
        .filter(FilterCondition::isAboutPort)
        .flatMap(condition -> condition.values().stream())
        .forEach(ports -> {
          borders.add(Math.max(1, FilterCondition.first(ports)));
          borders.add(FilterCondition.last(ports) + 1);
        });
  }

  /// @param firewall the input and forward chains
  static NodeFirewall.Builder of(List<FilterChain> firewall, Client stranger) {
    var finder = new FirewallReport(firewall, stranger);
    var report = NodeFirewall.newBuilder();
    for (var protocol : List.of("tcp", "udp", "sctp")) {
      report.addAllBypassed(
          finder.spans(protocol, port -> finder.bypasses(protocol, port, UNNAMED)));
      report.addAllClosedToProxy(
          finder.spans(protocol, port -> finder.isClosedToProxy(protocol, port)));
      if (finder.bypasses(protocol, UNNAMED, UNNAMED)) {
        report.addAllDecidedTargets(
            finder.spans(protocol, port -> !finder.bypasses(protocol, UNNAMED, port)));
      }
    }
    return report;
  }

  private List<PortSpan> spans(String protocol, IntPredicate holds) {
    var spans = new ArrayList<PortSpan>();
    for (int first : borders.headSet(PORTS)) {
      if (holds.test(first)) {
        var joins = !spans.isEmpty() && spans.getLast().getLast() == first - 1;
        var span =
            joins
                ? spans.removeLast().toBuilder()
                : PortSpan.newBuilder().setProtocol(protocol).setFirst(first);
        spans.add(span.setLast(borders.tailSet(first, false).first() - 1).build());
      }
    }
    return spans;
  }

  private boolean bypasses(String protocol, int published, int target) {
    var refusedAsInput = false;
    var consented = firewall.stream().noneMatch(FilterChain::isClosed);
    for (var base : firewall) {
      var action = action(base, protocol, published, target);
      if (action == Action.REFUSE && base.hook().equals("forward")) {
        return false;
      }
      refusedAsInput |= action == Action.REFUSE;
      consented |= action == Action.ACCEPT && base.isClosed();
    }
    return refusedAsInput || !consented;
  }

  /// Whether an input chain refuses a port that no forward rule has closed on purpose.
  private boolean isClosedToProxy(String protocol, int published) {
    var closed = false;
    for (var base : firewall) {
      var action = action(base, protocol, published, UNNAMED);
      if (!base.hook().equals("forward")) {
        closed |= action == Action.REFUSE || (action == Action.CONTINUE && base.isClosed());
      } else if (action == Action.REFUSE) {
        return false;
      }
    }
    return closed;
  }

  /// Returns [Action#CONTINUE] if the chain's default decides.
  private Action action(FilterChain base, String protocol, int published, int target) {
    var packet = RefusalRules.packet(base, protocol, published, target, stranger);
    return base.decide(base.beforeDefault(), packet, rule -> !rule.isOurs() && rule.isUnderstood())
        .map(rule -> rule.action())
        .orElse(Action.CONTINUE);
  }
}
