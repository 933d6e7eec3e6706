package dev.skein.overlay.wiring;

import dev.skein.host.net.filter.FilterChain;
import dev.skein.host.net.filter.FilterCondition;
import dev.skein.host.net.filter.FilterRule;
import dev.skein.host.net.filter.FilterRule.Action;
import dev.skein.host.net.filter.Packet;
import dev.skein.model.network.HostFirewalls;
import dev.skein.overlay.wiring.FirewallView.Base;
import dev.skein.overlay.wiring.RefusalRules.Client;
import dev.skein.proto.v1.HostFirewall;
import dev.skein.proto.v1.HostFirewall.Span;
import dev.skein.proto.v1.HostFirewall.Tool;
import dev.skein.proto.v1.HostFirewall.Verdict;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/// Finds what each chain of a [FirewallView] does to a client from the internet, and which program
/// would add a rule to it. Pure.
final class FirewallVerdicts {

  /// A port that no rule names.
  static final int UNNAMED = -1;

  static final List<String> PROTOCOLS = List.of("tcp", "udp", "sctp");

  private static final int PORTS = 1 << 16;

  /// The chain of a zone, with either of firewalld's backends.
  private static final Pattern ZONE = Pattern.compile("(?:filter_)?IN_(?!policy_)([\\w-]+)");

  private final FirewallView view;
  private final Client stranger;
  private final List<Judge> judges;

  /// Between two of these, the rules treat all ports alike.
  private final TreeSet<Integer> borders = new TreeSet<>(List.of(1, PORTS));

  FirewallVerdicts(FirewallView view, Client stranger) {
    this.view = view;
    this.stranger = stranger;
    judges = view.all().stream().map(Judge::new).toList();
    view.all().stream()
        .flatMap(base -> base.listed().chains().values().stream())
        .flatMap(List::stream)
        .flatMap(rule -> rule.conditions().stream())
        .filter(FilterCondition::isAboutPort)
        .flatMap(condition -> condition.values().stream())
        .forEach(ports -> {
          borders.add(Math.max(1, FilterCondition.first(ports)));
          borders.add(FilterCondition.last(ports) + 1);
        });
  }

  /// Whether the input chains may refuse any client at a port, unless it has an exception.
  boolean mayRefuseByInput(String protocol, int published) {
    var isAllowed =
        view.forwards.stream()
            .anyMatch(base -> !outcomes(base.allowing(), protocol, published, UNNAMED).passes());
    return view.inputs.stream()
        .anyMatch(base -> {
          var outcomes = outcomes(base.strict(), protocol, published, UNNAMED);
          return outcomes.refuses() || (outcomes.passes() && base.isClosed() && !isAllowed);
        });
  }

  /// Whether a forward chain may refuse a client only because Skein can't interpret a rule. An
  /// exception lets such a client in.
  boolean mayRefuseInDoubt(String protocol, int published, int target) {
    return view.forwards.stream()
        .anyMatch(base ->
            outcomes(base.listed(), protocol, published, target).isInDoubt()
                && outcomes(base.strict(), protocol, published, target).refuses());
  }

  private PossibleOutcomes outcomes(FilterChain chain, String protocol, int published, int target) {
    return PossibleOutcomes.of(
        chain, RefusalRules.packet(chain, protocol, published, target, stranger));
  }

  /// Returns the chains that treat any port specially.
  List<HostFirewall.Chain> chains() {
    return judges.stream()
        .map(Judge::chain)
        .filter(chain -> chain.getPortsCount() + chain.getTargetsCount() > 0)
        .limit(HostFirewalls.CHAINS_MAX)
        .toList();
  }

  /// Returns the verdicts of the input chains, or of the forward chains.
  List<Verdict> verdicts(boolean forward, String protocol, int published, int target) {
    return judges.stream()
        .filter(judge -> judge.base.isForward() == forward)
        .map(judge -> judge.verdict(protocol, published, target))
        .toList();
  }

  /// Joins adjacent ports with the same verdict, and omits those without one.
  List<Span> spans(String protocol, IntFunction<Optional<Verdict>> verdicts) {
    var spans = new ArrayList<Span>();
    for (int first : borders.headSet(PORTS)) {
      var verdict = verdicts.apply(first).orElse(null);
      if (verdict != null) {
        var joins =
            !spans.isEmpty()
                && spans.getLast().getLast() == first - 1
                && spans.getLast().getVerdict() == verdict;
        var span =
            joins
                ? spans.removeLast().toBuilder()
                : Span.newBuilder().setProtocol(protocol).setFirst(first).setVerdict(verdict);
        spans.add(span.setLast(borders.tailSet(first, false).first() - 1).build());
      }
    }
    return spans;
  }

  /// A rule that Skein can't interpret, and on which it depends whether a client gets in.
  record Doubt(FilterChain base, FilterRule rule) {}

  /// Returns such rules in the chains that refuse the client at a port.
  List<Doubt> doubts(OpenPort port, boolean obeysInput) {
    var doubts = new ArrayList<Doubt>();
    for (var judge : judges) {
      var verdict = judge.verdict(port.protocol(), port.published(), port.target());
      if (verdict == Verdict.VERDICT_UNREADABLE && (obeysInput || judge.base.isForward())) {
        judge
            .doubt(judge.packet(port.protocol(), port.published(), port.target()))
            .ifPresent(rule -> doubts.add(new Doubt(judge.base.listed(), rule)));
      }
    }
    return doubts;
  }

  private static Optional<FilterRule> decide(
      FilterChain chain, Packet packet, Predicate<FilterRule> counts) {
    return chain.decide(chain.rules(), packet, rule -> !rule.isOurs() && counts.test(rule));
  }

  private static boolean accepts(FilterChain chain, Packet packet) {
    return decide(chain, packet, _ -> true).filter(it -> it.action() == Action.ACCEPT).isPresent();
  }

  /// Judges one base chain.
  private final class Judge {
    final Base base;

    /// Accepts if a rule for the port admits any client at all.
    private final FilterChain forAnyClient;

    Judge(Base base) {
      this.base = base;
      forAnyClient =
          FirewallView.allowing(base.strict(), false)
              .withConditions((rule, each) ->
                  rule.namesPort() && selectsClients(each) ? FilterCondition.constant(true) : each);
    }

    /// ufw has rules of its own for some ports of multicast addresses.
    private static boolean selectsClients(FilterCondition condition) {
      return switch (condition.field()) {
        case SOURCE, IN -> true;
        case DESTINATION, ORIGINAL_DESTINATION ->
            !condition.values().getFirst().matches("2(2[4-9]|3\\d)\\..*");
        default -> false;
      };
    }

    Packet packet(String protocol, int published, int target) {
      return RefusalRules.packet(base.listed(), protocol, published, target, stranger);
    }

    Verdict verdict(String protocol, int published, int target) {
      var packet = packet(protocol, published, target);
      var rule = decide(base.strict(), packet, _ -> true).orElse(null);
      var refuses = rule != null && rule.action() == Action.REFUSE;
      if (base.isForward() && !refuses && accepts(base.allowing(), packet)) {
        return Verdict.VERDICT_ALLOWED;
      }
      var closesByDefault =
          base.isClosed() && (base.isForward() ? view.obeysForwardDefault : rule == null);
      var admitsOthers = accepts(forAnyClient, packet);
      if (!refuses && !closesByDefault) {
        return base.isForward() && admitsOthers
            ? Verdict.VERDICT_ALLOWED_FOR_OTHERS
            : Verdict.VERDICT_PASSES;
      }
      if (doubt(packet).isPresent()) {
        return Verdict.VERDICT_UNREADABLE;
      } else if (rule != null && refuses) {
        return rule.namesPort() || admitsOthers
            ? Verdict.VERDICT_RESTRICTED
            : Verdict.VERDICT_BLOCKED;
      }
      return admitsOthers && !base.isForward()
          ? Verdict.VERDICT_RESTRICTED
          : Verdict.VERDICT_DEFAULT;
    }

    /// Returns the first rule on the packet's way that may be an allow-list. An input chain often
    /// has such rules for other purposes, so there it must name the port.
    Optional<FilterRule> doubt(Packet packet) {
      var doubts = new ArrayList<FilterRule>();
      var _ =
          decide(
              base.listed(),
              packet,
              rule -> {
                var unknown =
                    rule.conditions().stream().filter(FilterCondition::isUnknown).toList();
                var holds = unknown.stream().allMatch(FilterCondition::negated);
                if (!unknown.isEmpty()
                    && rule.action() != Action.CONTINUE
                    && (refusesOnly(rule)
                        ? holds
                        : !holds && (base.isForward() || rule.namesPort()))) {
                  doubts.add(rule);
                }
                return holds;
              });
      return doubts.stream().findFirst();
    }

    private boolean refusesOnly(FilterRule rule) {
      var actions = base.listed().rules(rule.target()).stream().map(FilterRule::action).toList();
      return rule.action() == Action.REFUSE
          || (actions.contains(Action.REFUSE) && !actions.contains(Action.ACCEPT));
    }

    HostFirewall.Chain chain() {
      var chain = tool().setForward(base.isForward());
      for (var protocol : PROTOCOLS) {
        chain.addAllPorts(
            spans(
                protocol,
                port -> unless(Verdict.VERDICT_PASSES, verdict(protocol, port, UNNAMED))));
        if (base.isForward()) {
          var general = verdict(protocol, UNNAMED, UNNAMED);
          chain.addAllTargets(
              spans(protocol, port -> unless(general, verdict(protocol, UNNAMED, port))));
        }
      }
      return chain.build();
    }

    private static Optional<Verdict> unless(Verdict usual, Verdict verdict) {
      return verdict == usual ? Optional.empty() : Optional.of(verdict);
    }

    /// Recognizes the tool by the chains through which a client passes.
    private HostFirewall.Chain.Builder tool() {
      var listed = base.listed();
      var visited = new ArrayList<String>();
      var last =
          decide(base.strict(), packet("tcp", UNNAMED, UNNAMED), it -> visited.add(it.target()));
      var refusing = last.filter(it -> it.action() == Action.REFUSE).map(FilterRule::chain);
      var chain = HostFirewall.Chain.newBuilder();
      var ufw = "ufw-user-" + listed.hook();
      var isInUfw = refusing.filter(ufw::equals).isPresent();
      // A rule of ufw for the published port would not match the translated packet.
      if (visited.contains(ufw) && !(base.isForward() && isInUfw)) {
        return chain.setTool(Tool.TOOL_UFW).setInsert(isInUfw);
      }
      var zone = visited.stream().map(ZONE::matcher).filter(it -> it.matches()).findFirst();
      if (zone.isPresent()) {
        return chain.setTool(Tool.TOOL_FIREWALLD).setPlace(zone.get().group(1));
      }
      chain.setInsert(base.isForward() || refusing.isPresent() || base.endsWithRefusal());
      if (listed.table().equals("filter") && listed.name().matches("INPUT|FORWARD")) {
        var docker = visited.contains(FilterChain.DOCKER_USER);
        return chain
            .setTool(listed.legacy() ? Tool.TOOL_IPTABLES_LEGACY : Tool.TOOL_IPTABLES)
            .setPlace(docker ? FilterChain.DOCKER_USER : listed.name());
      }
      return chain.setPlace(String.join(" ", listed.family(), listed.table(), listed.name()));
    }
  }
}
