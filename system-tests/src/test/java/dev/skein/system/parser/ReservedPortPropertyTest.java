package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.number;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.word;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.model.node.NodePorts;
import net.jqwik.api.Arbitrary;

class ReservedPortPropertyTest extends ParserProperties {
  @Override
  Arbitrary<String> wellFormed() {
    return all(number(1, 65535), optional(word("/tcp /udp")));
  }

  @Override
  boolean check(String input) {
    var parsed = Bounded.parse(() -> NodePorts.parse(input), IllegalArgumentException.class);
    parsed.ifPresent(ports -> {
      assertThat(ports).hasSize(input.contains("/") ? 1 : 2);
      ports.forEach(
          port -> assertThat(NodePorts.parse(NodePorts.text(port))).containsExactly(port));
    });
    return parsed.isPresent();
  }
}
