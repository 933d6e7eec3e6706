package dev.skein.host.net.filter;

import dev.skein.host.net.filter.FilterCondition.Field;
import dev.skein.host.net.filter.FilterRule.Action;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/// Parses what `iptables -S` prints.
public final class IptablesRules {

  private static final Pattern WORD = Pattern.compile("\"(?:[^\"\\\\]++|\\\\.)*+\"|\\S+");

  /// The options of rate limits that are no conditions.
  private static final Pattern LIMIT_OPTION =
      Pattern.compile("--((hash|conn)?limit-.*|name|mask|rsource|rdest|seconds)");

  private IptablesRules() {}

  /// Returns the rules of each chain.
  public static Map<String, List<FilterRule>> parse(String listing) {
    var lines = listing.lines().toList();
    var chains = new LinkedHashMap<String, List<FilterRule>>();
    for (var line : lines) {
      var words = words(line);
      if (words.size() > 1 && Set.of("-P", "-N").contains(words.getFirst())) {
        chains.put(words.get(1), new ArrayList<>());
      }
    }
    for (var line : lines) {
      var words = words(line);
      var rules =
          words.size() > 1 && words.getFirst().equals("-A") ? chains.get(words.get(1)) : null;
      if (rules != null) {
        rules.add(rule(line.strip(), words, chains.keySet()));
      }
    }
    return chains;
  }

  private static List<String> words(String line) {
    return WORD.matcher(line).results().map(MatchResult::group).toList();
  }

  private static FilterRule rule(String line, List<String> words, Set<String> chains) {
    var conditions = new ArrayList<FilterCondition>();
    var action = Action.CONTINUE;
    var target = "";
    var comment = "";
    var at = 2;
    while (at < words.size() && target.isEmpty()) {
      var negated = words.get(at).equals("!") && at + 1 < words.size();
      at += negated ? 1 : 0;
      var option = words.get(at++);
      var from = at;
      while (at < words.size() && !words.get(at).matches("!|--?[a-z].*")) {
        at++;
      }
      var value = String.join(" ", words.subList(from, at));
      switch (option) {
        case "-j", "-g" -> {
          target = value;
          action = action(option, target, chains);
        }
        case "--comment" -> comment = value.replaceAll("^\"|\"$", "");
        default -> condition(option, negated, value).ifPresent(conditions::add);
      }
    }
    return new FilterRule(words.get(1), 0, line, List.copyOf(conditions), action, target, comment);
  }

  private static Action action(String option, String target, Set<String> chains) {
    if (chains.contains(target)) {
      return option.equals("-g") ? Action.GOTO : Action.JUMP;
    }
    return switch (target) {
      case "ACCEPT" -> Action.ACCEPT;
      case "DROP", "REJECT" -> Action.REFUSE;
      case "RETURN" -> Action.RETURN;
      default -> Action.CONTINUE;
    };
  }

  private static Optional<FilterCondition> condition(String option, boolean negated, String value) {
    var list = List.of(value.split(","));
    var ports = List.of(value.replace(':', '-').split(","));
    var links = List.of(value.replace('+', '*'));
    return Optional.ofNullable(
        switch (option) {
          // The options of a match follow its name, and a match without any is unknown.
          case "-m" ->
              Set.of("socket", "rpfilter").contains(value) ? FilterCondition.UNKNOWN : null;
          case "-p" -> FilterCondition.of(Field.PROTOCOL, negated, list);
          case "-s", "--src-range", "--ctorigsrc" ->
              FilterCondition.of(Field.SOURCE, negated, list);
          case "-d", "--dst-range" -> FilterCondition.of(Field.DESTINATION, negated, list);
          case "--ctorigdst" -> FilterCondition.of(Field.ORIGINAL_DESTINATION, negated, list);
          case "--dport", "--dports", "--ports" -> FilterCondition.of(Field.PORT, negated, ports);
          case "--sport", "--sports" -> FilterCondition.of(Field.SOURCE_PORT, negated, ports);
          case "--ctorigdstport" -> FilterCondition.of(Field.ORIGINAL_PORT, negated, ports);
          case "-i" -> FilterCondition.of(Field.IN, negated, links);
          case "-o" -> FilterCondition.of(Field.OUT, negated, links);
          case "--ctstate", "--state", "--ctdir", "--dst-type" ->
              FilterCondition.of(Field.TRAIT, negated, list);
          case "--tcp-flags" ->
              FilterCondition.of(Field.TRAIT, negated, List.of(isSyn(value) ? "syn" : value));
          case "--mark" -> FilterCondition.constant(value.matches("0x0(/.*)?") != negated);
          case "--pol" -> FilterCondition.constant(value.equals("none") != negated);
          case "-f", "--physdev-is-bridged", "--physdev-in", "--physdev-out" ->
              FilterCondition.constant(negated);
          // Skein judges a client that stays below every rate limit.
          case "--limit", "--hashlimit-upto", "--connlimit-upto", "--set" ->
              FilterCondition.constant(!negated);
          case "--hashlimit-above", "--connlimit-above", "--hitcount" ->
              FilterCondition.constant(negated);
          case "--match-set", "--source-country", "--src-cc" ->
              negated && !value.endsWith(" dst")
                  ? FilterCondition.OUTSIDE_SET
                  : FilterCondition.UNKNOWN;
          default -> LIMIT_OPTION.matcher(option).matches() ? null : FilterCondition.UNKNOWN;
        });
  }

  /// Whether a bare SYN meets `MASK SET`.
  private static boolean isSyn(String flags) {
    return flags.endsWith(flags.split(" ", 2)[0].contains("SYN") ? " SYN" : " NONE");
  }
}
