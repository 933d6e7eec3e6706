package dev.skein.host.net.filter;

import java.util.List;
import java.util.function.UnaryOperator;

/// A rule of a firewall.
///
/// @param chain the chain that has it
/// @param handle its number in nftables; 0 in `iptables-legacy`
/// @param text as `iptables -S` prints it; empty for a rule that only `nft` lists
/// @param target the chain to which it jumps or goes
/// @param comment empty if it has none
public record FilterRule(
    String chain,
    long handle,
    String text,
    List<FilterCondition> conditions,
    Action action,
    String target,
    String comment) {

  /// The comments of Skein's rules begin with this, and end with the prefix of the links.
  public static final String OURS = "skein ";

  /// What happens to a packet that meets the conditions.
  public enum Action {
    ACCEPT,
    /// It is dropped or rejected.
    REFUSE,
    RETURN,
    JUMP,
    GOTO,
    /// The next rule gets it.
    CONTINUE
  }

  /// Whether Skein has added it.
  public boolean isOurs() {
    return comment.matches(OURS + "sk\\w+");
  }

  /// Whether all its conditions are understood.
  public boolean isUnderstood() {
    return conditions.stream().noneMatch(FilterCondition::isUnknown);
  }

  /// Whether it applies only to destination ports that it lists.
  public boolean namesPort() {
    return conditions.stream().anyMatch(each -> each.isAboutPort() && !each.negated());
  }

  /// A copy that does something else with the same packets.
  public FilterRule withAction(Action other) {
    return new FilterRule(chain, handle, text, conditions, other, target, comment);
  }

  /// Whether the packet may meet its conditions.
  public boolean admits(Packet packet) {
    return conditions.stream().allMatch(condition -> condition.admits(packet));
  }

  FilterRule withConditions(UnaryOperator<FilterCondition> change) {
    var changed = conditions.stream().map(change).toList();
    return new FilterRule(chain, handle, text, changed, action, target, comment);
  }

  /// A copy with what only another listing tells.
  public FilterRule with(long otherHandle, String otherComment) {
    return new FilterRule(chain, otherHandle, text, conditions, action, target, otherComment);
  }
}
