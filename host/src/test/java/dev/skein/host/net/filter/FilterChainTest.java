package dev.skein.host.net.filter;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.host.net.filter.FilterCondition.Field;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class FilterChainTest {
  private static final Packet PACKET =
      new Packet(
          "tcp",
          "eth0",
          "skt2",
          InetAddress.ofLiteral("192.0.2.7"),
          InetAddress.ofLiteral("169.254.64.2"),
          50_000,
          5432,
          5433,
          Packet.FIRST);

  private static FilterChain forward(String rules) {
    var listing = "-P FORWARD ACCEPT\n-N a\n-N DOCKER-USER\n-A " + rules.replace("; ", "\n-A ");
    return new FilterChain(
        "ip", "filter", "FORWARD", "forward", false, false, IptablesRules.parse(listing));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          FORWARD -p tcp -m tcp --dport 22 -j ACCEPT; FORWARD -j REJECT --reject-with icmp-host-prohibited | 1
          FORWARD -i lo -j ACCEPT; FORWARD -p udp -j REJECT; FORWARD -j LOG; FORWARD -j DROP | 1
          FORWARD -m conntrack --ctstate NEW -j DROP | 0
          FORWARD -j a; a -m limit --limit 3/min -j LOG; a -p tcp -j REJECT; a -j DROP | 0
          FORWARD -j a; a -s 10.0.0.0/8 -j ACCEPT; a -j DROP | 1
          FORWARD -j DOCKER-USER; DOCKER-USER -j DROP | 1
          FORWARD -p udp -j DROP | 1
          FORWARD -m socket -j DROP | 1
          """)
  void theDefaultBeginsAtTheFinalRefusal(String rules, int before) {
    assertThat(forward(rules).beforeDefault()).hasSize(before);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          FORWARD -p tcp -m tcp --dport 5433 -j DROP | true
          FORWARD -p 6 -m multiport --dports 1,5000:5432 -j DROP | true
          FORWARD -p tcp -m tcp ! --dport 5432 -j DROP | false
          FORWARD -p tcp -m conntrack --ctorigdstport 5432 -j DROP | false
          FORWARD -i eth+ ! -s 10.0.0.0/8 -m comment --comment "a \\" -j ACCEPT" -j DROP | true
          FORWARD -m iprange --src-range 192.0.2.1-192.0.2.6 -j DROP | false
          FORWARD -p tcp -m tcp ! --tcp-flags FIN,SYN,RST,ACK SYN -j DROP | false
          FORWARD -m mark --mark 0x40000/0xff0000 -j ACCEPT; FORWARD -j DROP | true
          FORWARD -j a; FORWARD -j DROP; a -j RETURN; a -j ACCEPT | true
          FORWARD -g a; FORWARD -j DROP | false
          """)
  void aRuleMayNameThePortBeforeOrAfterTheTranslation(String rules, boolean refused) {
    var chain = forward(rules);
    assertThat(
            chain
                .decide(chain.rules(), PACKET, FilterRule::isUnderstood)
                .filter(rule -> rule.action() == FilterRule.Action.REFUSE)
                .isPresent())
        .isEqualTo(refused);
  }

  /// The values are copied into scripts of `nft`.
  @Test
  void damagedListingsGiveOnlyHarmlessValues() {
    var iptables =
        "-N a\n-A a -i e+ ! -s 10.0.0.0/8 -m iprange --dst-range 1.1.1.1-1.1.1.2 --dports 1:2,3 -j"
            + " DROP";
    var json =
        """
        {"nftables":[{"rule":{"chain":"a","handle":1,"expr":[
        {"match":{"op":"==","left":{"meta":{"key":"iifname"}},"right":"e*"}},
        {"match":{"op":"!=","left":{"payload":{"protocol":"ip","field":"saddr"}},
          "right":{"set":[{"prefix":{"addr":"10.0.0.0","len":8}},"@other"]}}},
        {"vmap":{"key":{"payload":{"protocol":"tcp","field":"dport"}},
          "data":{"set":[[{"range":[1,2]},{"drop":null}]]}}}]}}]}
        """;
    var random = new Random(68);
    var copied = Set.of(Field.IN, Field.SOURCE, Field.DESTINATION, Field.PORT);
    var values = new ArrayList<String>();
    for (var round = 0; round < 2_000; round++) {
      var tables = new ArrayList<Map<String, List<FilterRule>>>();
      tables.add(IptablesRules.parse(damaged(iptables, random)));
      try {
        tables.add(NftRules.parse(damaged(json, random), _ -> ""));
      } catch (IOException e) {
        assertThat(e).hasMessageContaining("no JSON");
      }
      for (var rule :
          tables.stream().flatMap(t -> t.values().stream()).flatMap(List::stream).toList()) {
        for (var condition : rule.conditions()) {
          var _ = condition.admits(PACKET);
          if (copied.contains(condition.field())) {
            values.addAll(condition.values());
          }
        }
      }
    }
    assertThat(values)
        .contains("e*", "1-2", "10.0.0.0/8")
        .allMatch(it -> it.matches("[\\w.:@/*-]+"));
  }

  private static String damaged(String text, Random random) {
    var marks = "\";{}[] \n\\-!:/,9@*";
    var result = new StringBuilder(text);
    for (var left = random.nextInt(4); left > 0; left--) {
      var at = random.nextInt(result.length());
      result.replace(at, at + random.nextInt(3), "" + marks.charAt(random.nextInt(marks.length())));
    }
    return result.toString();
  }
}
