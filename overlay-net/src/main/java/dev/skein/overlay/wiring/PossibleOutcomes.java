package dev.skein.overlay.wiring;

import dev.skein.host.net.filter.FilterChain;
import dev.skein.host.net.filter.FilterCondition;
import dev.skein.host.net.filter.FilterRule;
import dev.skein.host.net.filter.FilterRule.Action;
import dev.skein.host.net.filter.Packet;
import java.util.HashMap;
import java.util.Map;

/// What a chain may do to the clients of one port, whatever their addresses and links are. Each
/// rule that selects clients counts as both met and unmet, so an outcome may be possible for no
/// real client. Pure.
///
/// @param refuses whether a rule may refuse a client
/// @param passes whether a client may get to the chain's default
/// @param isInDoubt whether a client may meet a rule that Skein can't interpret
record PossibleOutcomes(boolean refuses, boolean passes, boolean isInDoubt) {

  /// @param packet its addresses, source port and input link are ignored
  static PossibleOutcomes of(FilterChain base, Packet packet) {
    return of(base, base.name(), packet, new HashMap<>());
  }

  /// @param known the outcomes of the chains that were visited before
  private static PossibleOutcomes of(
      FilterChain base, String chain, Packet packet, Map<String, PossibleOutcomes> known) {
    var earlier = known.get(chain);
    if (earlier != null) {
      return earlier;
    }
    var refuses = false;
    var returns = false;
    var isInDoubt = false;
    var reachesEnd = true;
    for (var rule : base.rules(chain)) {
      if (reachesEnd && concerns(rule, packet)) {
        var met =
            switch (rule.action()) {
              case REFUSE -> new PossibleOutcomes(true, false, false);
              case ACCEPT -> new PossibleOutcomes(false, false, false);
              case RETURN, CONTINUE -> new PossibleOutcomes(false, true, false);
              case JUMP, GOTO -> of(base, rule.target(), packet, known);
            };
        var continues = met.passes && rule.action() == Action.JUMP;
        refuses |= met.refuses;
        returns |= met.passes && !continues;
        isInDoubt |= met.isInDoubt || !rule.isUnderstood();
        reachesEnd =
            continues || rule.conditions().stream().anyMatch(PossibleOutcomes::selectsClients);
      }
    }
    var outcomes = new PossibleOutcomes(refuses, returns || reachesEnd, isInDoubt);
    known.put(chain, outcomes);
    return outcomes;
  }

  private static boolean concerns(FilterRule rule, Packet packet) {
    return !rule.isOurs()
        && rule.action() != Action.CONTINUE
        && rule.conditions().stream().allMatch(each -> selectsClients(each) || each.admits(packet));
  }

  private static boolean selectsClients(FilterCondition condition) {
    return switch (condition.field()) {
      case IN, SOURCE, SOURCE_PORT, DESTINATION, ORIGINAL_DESTINATION, UNKNOWN -> true;
      case FAMILY, PROTOCOL, PORT, ORIGINAL_PORT, OUT, TRAIT -> false;
    };
  }
}
