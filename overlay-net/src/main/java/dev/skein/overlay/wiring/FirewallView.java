package dev.skein.overlay.wiring;

import dev.skein.host.net.filter.FilterChain;
import dev.skein.host.net.filter.FilterCondition;
import dev.skein.host.net.filter.FilterRule;
import dev.skein.host.net.filter.FilterRule.Action;
import dev.skein.proto.v1.FirewallBypass;
import java.util.List;
import java.util.stream.Stream;

/// The host's firewall for one address family, as it applies to published ports. [RefusalRules]
/// enforces it, and [FirewallVerdicts] reports it. Pure.
///
/// A client must pass every input chain, and no forward rule may refuse it. A forward chain's
/// default refuses nobody, because Docker and ufw set it without the administrator.
final class FirewallView {

  /// A base chain in three forms. None has the rules of its default, so start at `rules()`.
  ///
  /// @param listed with the conditions that Skein can't interpret
  /// @param strict for a client that meets none of these: it is in no set, for example
  /// @param allowing has only the rules that override the default of other chains
  /// @param endsWithRefusal whether its default is a rule, and not only its policy
  record Base(
      FilterChain listed, FilterChain strict, FilterChain allowing, boolean endsWithRefusal) {
    boolean isForward() {
      return listed.hook().equals("forward");
    }

    boolean isClosed() {
      return listed.dropsByPolicy();
    }
  }

  final List<Base> inputs;
  final List<Base> forwards;

  /// Whether the default of a forward chain closes ports. `no-firewall-bypass: true` promises that.
  final boolean obeysForwardDefault;

  /// @param firewall the input and forward chains
  FirewallView(List<FilterChain> firewall, boolean ipv4, FirewallBypass bypass) {
    var never = bypass == FirewallBypass.FIREWALL_BYPASS_NEVER;
    var bases =
        firewall.stream()
            .filter(chain -> chain.sees(ipv4))
            .map(chain -> base(RuleDestinations.asMeant(chain, ipv4), never))
            .toList();
    inputs = bases.stream().filter(base -> !base.isForward()).toList();
    forwards = bases.stream().filter(Base::isForward).toList();
    obeysForwardDefault =
        never
            && inputs.stream().noneMatch(Base::isClosed)
            && forwards.stream().anyMatch(Base::isClosed);
  }

  List<Base> all() {
    return Stream.concat(forwards.stream(), inputs.stream()).toList();
  }

  private static Base base(FilterChain chain, boolean never) {
    var listed = chain.withDefaultAsPolicy();
    var strict =
        listed.withConditions(
            (_, each) -> each.isUnknown() ? FilterCondition.constant(each.negated()) : each);
    return new Base(
        listed,
        strict,
        allowing(strict, never && listed.dropsByPolicy()),
        listed.rules().size() < chain.rules().size());
  }

  /// A general rule, such as firewalld's for all translated connections, opens no port.
  ///
  /// @param anyRule whether general rules count nevertheless
  static FilterChain allowing(FilterChain chain, boolean anyRule) {
    return chain.withRules(rule ->
        rule.withAction(
            switch (rule.action()) {
              case ACCEPT -> anyRule || rule.namesPort() ? Action.ACCEPT : Action.CONTINUE;
              case REFUSE -> Action.CONTINUE;
              // `ufw route limit` jumps to a chain that only accepts.
              case JUMP ->
                  rule.namesPort() && acceptsAll(chain.rules(rule.target()))
                      ? Action.ACCEPT
                      : Action.JUMP;
              case RETURN, GOTO, CONTINUE -> rule.action();
            }));
  }

  private static boolean acceptsAll(List<FilterRule> rules) {
    return rules.stream()
        .filter(rule -> rule.action() != Action.CONTINUE)
        .limit(1)
        .anyMatch(rule -> rule.action() == Action.ACCEPT && rule.conditions().isEmpty());
  }
}
