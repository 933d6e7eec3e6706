package dev.skein.host.net.filter;

import dev.skein.host.net.filter.FilterCondition.Field;
import dev.skein.host.net.filter.FilterRule.Action;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiFunction;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/// A base chain of another program. Its *default* is what it does with the packets that no rule
/// singles out: its policy, or the refusing rules at its end.
///
/// @param family `ip`, `ip6` or `inet`
/// @param hook such as `forward`
/// @param legacy whether it belongs to `iptables-legacy`
/// @param chains the rules of each chain of its table
public record FilterChain(
    String family,
    String table,
    String name,
    String hook,
    boolean dropsByPolicy,
    boolean legacy,
    Map<String, List<FilterRule>> chains) {

  /// Docker's chain for the administrator. Even an unconditional refusal there is deliberate.
  public static final String DOCKER_USER = "DOCKER-USER";

  /// Oracle Cloud's images refuse this whole range in their output chain, and tasks use a part.
  private static final FilterCondition TO_LINK_LOCAL =
      new FilterCondition(Field.DESTINATION, false, List.of("169.254.0.0/16"));

  private static final FilterCondition NEW =
      new FilterCondition(Field.TRAIT, false, List.of("new"));

  public List<FilterRule> rules() {
    return rules(name);
  }

  /// The rules of another chain of its table.
  public List<FilterRule> rules(String chain) {
    return chains.getOrDefault(chain, List.of());
  }

  /// A copy in which each condition of each rule is replaced.
  public FilterChain withConditions(
      BiFunction<FilterRule, FilterCondition, FilterCondition> change) {
    return withRules(rule -> rule.withConditions(each -> change.apply(rule, each)));
  }

  /// A copy in which each rule is replaced.
  public FilterChain withRules(UnaryOperator<FilterRule> change) {
    var changed = new HashMap<>(chains);
    changed.replaceAll((_, rules) -> rules.stream().map(change).toList());
    return new FilterChain(family, table, name, hook, dropsByPolicy, legacy, changed);
  }

  /// A copy that has a policy in place of the refusing rules at its end.
  public FilterChain withDefaultAsPolicy() {
    var changed = new HashMap<>(chains);
    changed.put(name, beforeDefault());
    return new FilterChain(family, table, name, hook, isClosed(), legacy, changed);
  }

  /// Whether it sees the packets of an address family.
  public boolean sees(boolean ipv4) {
    return !family.equals(ipv4 ? "ip6" : "ip");
  }

  /// Whether its default is to refuse.
  public boolean isClosed() {
    return dropsByPolicy || beforeDefault().size() < rules().size();
  }

  /// The rules that come before its default.
  public List<FilterRule> beforeDefault() {
    var rules = rules();
    var end = 0;
    while (end < rules.size() && !refusesAll(rules.get(end))) {
      end++;
    }
    // Some firewalls refuse each protocol in a way of its own.
    for (var at = end - 1; at >= 0 && (dropsByPolicy || end < rules.size()); at--) {
      var rule = rules.get(at);
      if (rule.action() == Action.REFUSE && isGeneral(rule)) {
        end = at;
      } else if (rule.action() != Action.CONTINUE && !rule.isOurs()) {
        break;
      }
    }
    return rules.subList(0, end);
  }

  private boolean refusesAll(FilterRule rule) {
    var leads = rule.action() == Action.JUMP || rule.action() == Action.GOTO;
    if (hook.equals("output") && rule.conditions().contains(TO_LINK_LOCAL)) {
      return (leads || rule.action() == Action.REFUSE) && isGeneral(rule);
    }
    if (!rule.conditions().stream().allMatch(NEW::equals)) {
      return false;
    }
    if (!leads || rule.target().equals(DOCKER_USER)) {
      return rule.action() == Action.REFUSE;
    }
    return rules(rule.target()).stream()
        .filter(each -> each.action() != Action.CONTINUE)
        .dropWhile(each -> each.action() == Action.REFUSE && isGeneral(each) && !refusesAll(each))
        .findFirst()
        .filter(this::refusesAll)
        .isPresent();
  }

  private boolean isGeneral(FilterRule rule) {
    return rule.conditions().stream()
        .allMatch(each ->
            each.field() == Field.PROTOCOL
                || each.field() == Field.FAMILY
                || each.equals(NEW)
                || (each.equals(TO_LINK_LOCAL) && hook.equals("output")));
  }

  /// The rule that accepts or refuses a packet; empty if the packet passes all rules.
  ///
  /// @param rules where to begin: [#rules] or [#beforeDefault]
  /// @param counts chooses among the rules that the packet may meet
  public Optional<FilterRule> decide(
      List<FilterRule> rules, Packet packet, Predicate<FilterRule> counts) {
    var pending = new ArrayDeque<>(List.of(rules.iterator()));
    while (!pending.isEmpty()) {
      if (!pending.element().hasNext()) {
        pending.pop();
        continue;
      }
      var rule = pending.element().next();
      if (rule.admits(packet) && counts.test(rule)) {
        switch (rule.action()) {
          case ACCEPT, REFUSE -> {
            return Optional.of(rule);
          }
          case RETURN -> pending.pop();
          case JUMP -> pending.push(rules(rule.target()).iterator());
          case GOTO -> {
            pending.pop();
            pending.push(rules(rule.target()).iterator());
          }
          case CONTINUE -> {}
        }
      }
    }
    return Optional.empty();
  }

  /// Names a chain of its table for the administrator.
  public String describe(String chain) {
    var program = legacy ? " of %stables-legacy".formatted(family) : "";
    return "chain %s in table %s %s%s".formatted(chain, family, table, program);
  }
}
