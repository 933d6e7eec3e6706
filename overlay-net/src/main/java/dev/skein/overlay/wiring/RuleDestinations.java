package dev.skein.overlay.wiring;

import dev.skein.host.net.filter.FilterChain;
import dev.skein.host.net.filter.FilterCondition;
import dev.skein.host.net.filter.FilterCondition.Field;
import dev.skein.host.net.filter.FilterRule;
import java.net.InetAddress;
import java.util.List;
import java.util.function.BiFunction;

/// Decides the conditions of forward rules about a packet's destination address, which is a task's
/// by then. Afterwards, a destination is always the address that the client has dialled. Pure.
final class RuleDestinations {

  /// The ends of 172.16.0.0/12, from which Docker takes its networks.
  private static final List<InetAddress> DOCKERS_RANGE =
      List.of(InetAddress.ofLiteral("172.16.0.0"), InetAddress.ofLiteral("172.31.255.255"));

  private RuleDestinations() {}

  static InetAddress ofATask(boolean ipv4) {
    return IpArguments.address(ipv4 ? Uplinks.address(2) : Uplinks.ipv6Address(2));
  }

  /// The chain as the kernel applies it.
  static FilterChain asApplied(FilterChain base, boolean ipv4) {
    return decided(base, (_, each) -> FilterCondition.constant(each.admits(ofATask(ipv4))));
  }

  /// The chain as its administrator means it for a published port.
  ///
  /// A rule with a port may name the node. A rule without one is about the networks behind the
  /// node, even if the node has an address in one of them.
  static FilterChain asMeant(FilterChain base, boolean ipv4) {
    return decided(
        base,
        (rule, each) -> {
          var meansTasks = each.admits(ofATask(ipv4)) || (ipv4 && meansAllContainers(rule, each));
          return meansTasks || rule.conditions().stream().noneMatch(FilterCondition::isAboutPort)
              ? FilterCondition.constant(meansTasks)
              : new FilterCondition(Field.ORIGINAL_DESTINATION, each.negated(), each.values());
        });
  }

  /// In other chains, Docker's own rules come first, so that range need not mean its containers.
  private static boolean meansAllContainers(FilterRule rule, FilterCondition destination) {
    return rule.chain().equals(FilterChain.DOCKER_USER)
        && !destination.negated()
        && DOCKERS_RANGE.stream().allMatch(destination::admits);
  }

  private static FilterChain decided(
      FilterChain base, BiFunction<FilterRule, FilterCondition, FilterCondition> decision) {
    return base.hook().equals("forward")
        ? base.withConditions(
            (rule, each) -> each.field() == Field.DESTINATION ? decision.apply(rule, each) : each)
        : base;
  }
}
