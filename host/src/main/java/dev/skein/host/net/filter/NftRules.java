package dev.skein.host.net.filter;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.skein.host.net.filter.FilterCondition.Field;
import dev.skein.host.net.filter.FilterRule.Action;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;

/// Parses what `nft --json` prints.
public final class NftRules {

  /// A larger set counts as unknown.
  private static final int ELEMENTS_MAX = 1024;

  /// The statements that neither stop a packet nor end its rule.
  private static final Set<String> PASSING = Set.of("counter", "log", "mangle", "set", "notrack");

  private static final Map<String, Action> VERDICTS =
      Map.of(
          "accept", Action.ACCEPT,
          "drop", Action.REFUSE,
          "reject", Action.REFUSE,
          "return", Action.RETURN,
          "jump", Action.JUMP,
          "goto", Action.GOTO);

  private final Function<String, String> sets;

  private NftRules(Function<String, String> sets) {
    this.sets = sets;
  }

  /// Returns the objects of a kind, such as `chain`.
  public static List<JsonObject> objects(String listing, String kind) throws IOException {
    try {
      return items(member(JsonParser.parseString(listing), "nftables")).stream()
          .map(each -> member(each, kind))
          .filter(each -> each.isJsonObject() && !each.getAsJsonObject().isEmpty())
          .map(JsonElement::getAsJsonObject)
          .toList();
    } catch (JsonParseException e) {
      throw new IOException("nft printed no JSON: " + e.getMessage(), e);
    }
  }

  /// A member's text; empty if there is none.
  public static String text(JsonElement object, String name) {
    var value = member(object, name);
    return value.isJsonPrimitive() ? value.getAsString() : "";
  }

  /// Returns the rules of each chain of a table. A map of verdicts becomes a rule for each entry.
  ///
  /// @param sets gives the listing of a named set; empty if it has none
  public static Map<String, List<FilterRule>> parse(String listing, Function<String, String> sets)
      throws IOException {
    var parser = new NftRules(sets);
    var chains = new LinkedHashMap<String, List<FilterRule>>();
    for (var rule : objects(listing, "rule")) {
      chains.computeIfAbsent(text(rule, "chain"), _ -> new ArrayList<>()).addAll(parser.of(rule));
    }
    return chains;
  }

  private List<FilterRule> of(JsonObject rule) {
    var conditions = new ArrayList<FilterCondition>();
    for (var statement : items(member(rule, "expr"))) {
      var kind = kind(statement);
      var body = member(statement, kind);
      if (VERDICTS.containsKey(kind) || text(body, "name").equals("REJECT")) {
        return List.of(rule(rule, conditions, statement));
      } else if (kind.equals("vmap") && member(member(body, "data"), "set").isJsonArray()) {
        var rules = new ArrayList<FilterRule>();
        for (var entry : items(member(member(body, "data"), "set"))) {
          var pair = items(entry);
          if (pair.size() == 2) {
            var all = new ArrayList<>(conditions);
            all.addAll(match(member(body, "key"), false, pair.getFirst()));
            rules.add(rule(rule, all, pair.getLast()));
          }
        }
        return rules;
      } else if (kind.equals("vmap")) {
        // A named map may accept anything.
        conditions.add(FilterCondition.UNKNOWN);
        return List.of(rule(rule, conditions, JsonParser.parseString("{accept:null}")));
      } else if (kind.equals("match") && text(body, "op").matches("==|!=|in")) {
        var negated = text(body, "op").equals("!=");
        conditions.addAll(match(member(body, "left"), negated, member(body, "right")));
      } else if (kind.matches("limit|ct count|meter") || isMeter(kind, body)) {
        conditions.add(belowLimit(kind, body));
      } else if (!PASSING.contains(kind)) {
        conditions.add(FilterCondition.UNKNOWN);
      }
    }
    return List.of(rule(rule, conditions, new JsonObject()));
  }

  private static boolean isMeter(String kind, JsonElement body) {
    return kind.equals("set")
        && member(body, "stmt").toString().matches(".*\"(limit|ct count)\".*");
  }

  /// Skein judges a client that stays below every rate limit.
  private static FilterCondition belowLimit(String kind, JsonElement body) {
    // The direction of a named limit is in another object.
    return kind.equals("limit") && !body.isJsonObject()
        ? FilterCondition.UNKNOWN
        : FilterCondition.constant(!body.toString().contains("\"inv\":true"));
  }

  private static FilterRule rule(
      JsonObject rule, List<FilterCondition> conditions, JsonElement verdict) {
    var kind = kind(verdict);
    var handle = text(rule, "handle");
    return new FilterRule(
        text(rule, "chain"),
        handle.matches("\\d{1,18}") ? Long.parseLong(handle) : 0,
        "",
        List.copyOf(conditions),
        kind.equals("xt") ? Action.REFUSE : VERDICTS.getOrDefault(kind, Action.CONTINUE),
        text(member(verdict, kind), "target"),
        text(rule, "comment"));
  }

  private List<FilterCondition> match(JsonElement left, boolean negated, JsonElement right) {
    var kind = kind(left);
    var body = member(left, kind);
    var header = text(body, "protocol");
    var key = text(body, "dir") + " " + text(body, "key") + text(body, "field");
    var values = values(right);
    var conditions = new ArrayList<FilterCondition>();
    var family = header + text(body, "family") + key.replaceAll(".* (ip6?) .*|.*", "$1");
    if (family.matches("(ip6?){1,2}")) {
      var name = family.endsWith("6") ? "ipv6" : "ipv4";
      conditions.add(FilterCondition.of(Field.FAMILY, false, List.of(name)));
    } else if (header.matches("tcp|udp|sctp|icmp|icmpv6|igmp|esp|ah|dccp|udplite")) {
      conditions.add(FilterCondition.of(Field.PROTOCOL, false, List.of(header)));
    }
    var field =
        switch (kind + " " + key.strip().replaceAll(" ip6? ", " ")) {
          case "meta nfproto" -> Field.FAMILY;
          case "meta l4proto", "payload protocol", "payload nexthdr" -> Field.PROTOCOL;
          case "payload dport" -> Field.PORT;
          case "payload sport" -> Field.SOURCE_PORT;
          case "ct original proto-dst" -> Field.ORIGINAL_PORT;
          case "payload saddr", "ct original saddr" -> Field.SOURCE;
          case "payload daddr" -> Field.DESTINATION;
          case "ct original daddr" -> Field.ORIGINAL_DESTINATION;
          case "meta iif", "meta iifname" -> Field.IN;
          case "meta oif", "meta oifname" -> Field.OUT;
          case "ct state", "ct status", "ct direction", "payload flags" -> Field.TRAIT;
          default -> Field.UNKNOWN;
        };
    if (key.equals(" mark") && !values.isEmpty()) {
      conditions.add(FilterCondition.constant(values.contains("0") != negated));
    } else if (field == Field.UNKNOWN) {
      conditions.add(FilterCondition.UNKNOWN);
    } else {
      conditions.add(FilterCondition.of(field, negated, values));
    }
    return conditions;
  }

  /// A part that is not understood becomes an empty text, which is no port, address or link.
  private List<String> values(JsonElement value) {
    if (value.isJsonPrimitive()) {
      var text = value.getAsString();
      return text.startsWith("@") ? elements(text.substring(1)) : List.of(text);
    }
    var body = member(value, kind(value));
    return switch (value.isJsonArray() ? "list" : kind(value)) {
      case "list" -> items(value).stream().flatMap(each -> values(each).stream()).toList();
      case "set" -> values(body);
      case "elem" -> values(member(body, "val"));
      case "range" -> List.of(String.join("-", values(body)));
      case "prefix" -> List.of(text(body, "addr") + "/" + text(body, "len"));
      default -> List.of("");
    };
  }

  /// None for a set that changes by itself.
  private List<String> elements(String name) {
    try {
      return objects(sets.apply(name), "set").stream()
          .filter(set -> !member(set, "flags").toString().matches(".*(timeout|dynamic).*"))
          .map(set -> member(set, "elem"))
          .filter(elements -> elements.isJsonArray() && items(elements).size() <= ELEMENTS_MAX)
          .flatMap(elements -> new NftRules(_ -> "").values(elements).stream())
          .toList();
    } catch (IOException e) {
      return List.of();
    }
  }

  /// The name of an object's only member.
  private static String kind(JsonElement object) {
    return object.isJsonObject() && object.getAsJsonObject().size() == 1
        ? object.getAsJsonObject().keySet().iterator().next()
        : "";
  }

  /// An empty object if there is none.
  private static JsonElement member(JsonElement object, String name) {
    var value = object.isJsonObject() ? object.getAsJsonObject().get(name) : null;
    return value == null ? new JsonObject() : value;
  }

  private static List<JsonElement> items(JsonElement array) {
    return (array.isJsonArray() ? array.getAsJsonArray() : new JsonArray()).asList();
  }
}
