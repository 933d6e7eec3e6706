package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.any;
import static dev.skein.system.parser.Texts.number;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.word;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.skein.model.route.DnsZone;
import java.net.URI;
import java.util.List;
import java.util.stream.Stream;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Example;

class DnsZonePropertyTest extends ParserProperties {
  @Override
  Arbitrary<String> wellFormed() {
    var server =
        all(word("ns1.example.com 192.0.2.1 [2001:db8::1]"), optional(":", number(1, 65535)));
    var url = all(word("http:// https://"), server, optional(word("/ /a /a/b/")));
    return all(
        word("example.com Example.ORG. _acme-challenge.example.com bücher.de"),
        any(
            all(",rfc2136=", server, ",secret=key"),
            all(",cloudflare", optional("=", url), ",secret=a.b"),
            all(",webhook=", url, optional(",secret=login"))));
  }

  @Override
  boolean check(String input) {
    var parsed = Bounded.parse(() -> DnsZone.parse(input), IllegalArgumentException.class);
    parsed.ifPresent(zone -> {
      assertThat(zone.name()).matches("[a-z0-9_.-]+");
      var url = (zone.provider().equals("rfc2136") ? "dns://" : "") + zone.address();
      assertThat(URI.create(url).getHost()).isNotEmpty();
    });
    return parsed.isPresent();
  }

  @Example
  void anErrorQuotesNoLogin() {
    for (var rest :
        List.of(
            "webhook=https://u:hunter2@a.test",
            "webhook=https://a.test/?token=hunter2",
            "cloudflare,token=hunter2",
            "rfc2136=hunter2@a.test,secret=s")) {
      assertThatIllegalArgumentException()
          .isThrownBy(() -> DnsZone.parse("example.com," + rest))
          .withMessageNotContaining("hunter2");
    }
  }

  @Example
  void theLongestZoneWinsAndEndsAtALabel() {
    var zones =
        Stream.of("example.com", "b.example.com")
            .map(name -> DnsZone.parse(name + ",cloudflare,secret=s"))
            .toList();
    assertThat(DnsZone.of(zones, "a.b.example.com")).contains(zones.getLast());
    assertThat(DnsZone.of(zones, "ab.example.com")).contains(zones.getFirst());
    assertThat(DnsZone.of(zones, "myexample.com")).isEmpty();
  }
}
