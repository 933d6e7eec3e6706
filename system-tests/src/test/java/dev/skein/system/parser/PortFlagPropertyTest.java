package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.any;
import static dev.skein.system.parser.Texts.number;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.several;
import static dev.skein.system.parser.Texts.word;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.api.json.ProtoJson;
import dev.skein.cli.value.PortOption;
import dev.skein.cli.value.PublishedPort;
import dev.skein.proto.v1.PortConfig;
import net.jqwik.api.Arbitrary;

class PortFlagPropertyTest extends ParserProperties {
  @Override
  Arbitrary<String> wellFormed() {
    var port = number(1, 65_535);
    var protocol = word("tcp udp sctp UDP");
    var field =
        any(
            all(word("published= published_port="), number(0, 65_535)),
            all("protocol=", protocol),
            word("mode=ingress Mode=HOST proxy-protocol=v2 policy=local affinity=client app=http"),
            all(word("max-rate= max-connections="), number(0, 999_999_999)));
    return any(
        all(
            any(
                port,
                all(optional(word("127.0.0.1: [::1]:")), port, ":", port),
                "8000-8002:80-82",
                "1-1024"),
            optional("/", protocol)),
        all(word("target= target_port="), port, optional(",", several(field, ","))));
  }

  @Override
  boolean check(String input) {
    var parsed = Bounded.parse(() -> PublishedPort.parse(input), IllegalArgumentException.class);
    parsed.ifPresent(ports -> {
      assertThat(ports.size()).isBetween(1, PublishedPort.RANGE_MAX);
      checkPort(ports.getFirst());
      checkPort(ports.getLast());
    });
    return parsed.isPresent();
  }

  private static void checkPort(PublishedPort port) {
    var received = ProtoJson.fromJson(port.toJson(), PortConfig.getDefaultInstance(), false);
    assertThat(received.getPublishedPort()).isEqualTo(port.published()).isBetween(0, 65_535);
    assertThat(received.getTargetPort()).isEqualTo(port.target()).isBetween(1, 65_535);
    assertThat(PublishedPort.parse(longForm(port))).containsExactly(port);
  }

  private static String longForm(PublishedPort port) {
    var text =
        new StringBuilder(
            "published=%d,target=%d,protocol=%s,mode=%s"
                .formatted(port.published(), port.target(), port.protocol(), port.mode()));
    if (!port.address().isEmpty()) {
      text.append(",address=" + port.address());
    }
    for (var option : PortOption.values()) {
      if (port.options().has(option.field())) {
        text.append("," + option.key() + "=" + port.options().get(option.field()).getAsString());
      }
    }
    return text.toString();
  }
}
