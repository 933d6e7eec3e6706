package dev.skein.manager.route.traefik;

import dev.skein.common.text.LetterCase;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/// Reads a router's rule, as far as it consists of hosts and paths. `Path` counts as a prefix.
final class TraefikRule {
  /// Either part is empty if the rule does not name it.
  record Address(String host, String path, Match match) {
    /// Whether the rule matches a path and all below it.
    boolean covers(String other) {
      return switch (match) {
        case EXACT -> other.equals(path);
        case SEGMENTS -> other.equals(path) || other.startsWith(path + "/");
        case PREFIX -> other.startsWith(path);
      };
    }
  }

  /// Which paths a rule matches. A route always matches whole segments.
  enum Match {
    EXACT,
    SEGMENTS,
    /// All that begin with these characters.
    PREFIX
  }

  private static final int LENGTH_MAX = 1024;
  private static final int ADDRESSES_MAX = 32;
  private static final Pattern TOKEN = Pattern.compile("`[^`]*`|\"[^\"]*\"|&&|\\|\\||\\w+|[^\\s,]");
  private static final Pattern FIRST_VERSION = Pattern.compile("(\\w+):([^;]*)");

  private final Deque<String> tokens;

  private TraefikRule(String rule) {
    tokens = new ArrayDeque<>(TOKEN.matcher(rule).results().map(MatchResult::group).toList());
  }

  /// Returns no address if the rule says something that routes can't.
  static List<Address> addresses(String rule) {
    try {
      require(rule.length() <= LENGTH_MAX);
      var reader = new TraefikRule(rule.contains("(") ? rule : fromFirstVersion(rule));
      var found = reader.alternatives();
      require(reader.tokens.isEmpty() && found.stream().noneMatch(each -> each.host.isEmpty()));
      return found;
    } catch (IllegalArgumentException otherRule) {
      return List.of();
    }
  }

  /// Traefik 1 has `Host:a.test,b.test;PathPrefix:/api`.
  private static String fromFirstVersion(String rule) {
    return FIRST_VERSION
        .matcher(rule)
        .replaceAll("$1(`$2`)")
        .replace(",", "`,`")
        .replace(";", "&&");
  }

  private List<Address> alternatives() {
    var found = new ArrayList<>(conditions());
    while (take("||")) {
      found.addAll(conditions());
    }
    return found;
  }

  private List<Address> conditions() {
    var found = condition();
    while (take("&&")) {
      var further = condition();
      require(found.size() * further.size() <= ADDRESSES_MAX);
      found = found.stream().flatMap(one -> further.stream().map(two -> both(one, two))).toList();
    }
    return found;
  }

  private static Address both(Address one, Address two) {
    require(one.host.isEmpty() || two.host.isEmpty());
    require(one.path.isEmpty() || two.path.isEmpty());
    return new Address(
        one.host + two.host,
        one.path + two.path,
        one.match == Match.SEGMENTS ? two.match : one.match);
  }

  private List<Address> condition() {
    if (take("(")) {
      var found = alternatives();
      require(take(")"));
      return found;
    }
    var matcher = LetterCase.lower(next());
    require(List.of("host", "path", "pathprefix").contains(matcher) && take("("));
    var found = new ArrayList<Address>();
    do {
      var quoted = next();
      require(quoted.matches("[`\"].+"));
      var value = quoted.substring(1, quoted.length() - 1).strip();
      found.add(
          matcher.equals("host")
              ? new Address(value, "", Match.SEGMENTS)
              : new Address("", value.replaceFirst("/$", ""), match(matcher, value)));
    } while (!take(")"));
    return found;
  }

  private static Match match(String matcher, String path) {
    if (matcher.equals("path")) {
      return Match.EXACT;
    }
    return path.endsWith("/") ? Match.SEGMENTS : Match.PREFIX;
  }

  /// Returns the hosts to which a rule is confined that routes can't state, or one empty host if it
  /// may match any.
  static List<Address> hostsOf(String rule) {
    var conjunction = Pattern.compile("(?i)\\s*Host\\(`([^`]+)`\\)\\s*&&[^|]*").matcher(rule);
    return List.of(
        new Address(conjunction.matches() ? conjunction.group(1) : "", "", Match.SEGMENTS));
  }

  private String next() {
    require(!tokens.isEmpty());
    return tokens.remove();
  }

  private boolean take(String token) {
    return token.equals(tokens.peek()) && tokens.remove(token);
  }

  private static void require(boolean holds) {
    if (!holds) {
      throw new IllegalArgumentException();
    }
  }
}
