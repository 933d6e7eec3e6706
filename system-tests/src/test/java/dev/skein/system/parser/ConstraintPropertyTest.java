package dev.skein.system.parser;

import static dev.skein.system.parser.Texts.all;
import static dev.skein.system.parser.Texts.any;
import static dev.skein.system.parser.Texts.number;
import static dev.skein.system.parser.Texts.optional;
import static dev.skein.system.parser.Texts.several;
import static dev.skein.system.parser.Texts.word;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.schedule.Constraint;
import dev.skein.manager.plan.schedule.ConstraintException;
import dev.skein.proto.v1.Node;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

class ConstraintPropertyTest extends ParserProperties {
  private static final Node NODE = node();

  @Override
  Arbitrary<String> wellFormed() {
    var key =
        any(
            word("node.id node.hostname Node.Platform.OS node.platform.arch"),
            all(word("node.labels. engine.labels."), word("zone in a/b-c.d")));
    var address =
        any(
            all("10.1.", number(0, 255), ".7", optional("/", number(0, 32))),
            all(word("fd00::1 :: 1:2:3:4:5:6:7:8"), optional("/", number(0, 128))));
    return any(
        constraint(key, any(word("east EAST in x86_64 a=b *"), "two words")),
        constraint("node.role", word("manager Worker")),
        constraint("node.ip", address));
  }

  private static Arbitrary<String> constraint(Object key, Arbitrary<String> value) {
    var blank = optional(" ");
    return any(
        all(blank, key, blank, word("== !="), blank, value),
        all(key, " ", word("in notin IN"), blank, "(", several(all(blank, value), ","), ")"));
  }

  @Override
  boolean check(String input) {
    return Bounded.parse(() -> isSatisfied(input), ConstraintException.class).isPresent();
  }

  @Property
  void theOppositeOperatorChoosesTheOtherNodes(@ForAll("wellFormed") String text)
      throws ConstraintException {
    var positive = text.replace("!=", "==").replace(" notin", " in");
    var negative =
        positive.contains("==")
            ? positive.replace("==", "!=")
            : positive.replaceFirst("(?i) in", " notin");
    assertThat(isSatisfied(negative)).isNotEqualTo(isSatisfied(positive));
  }

  private static boolean isSatisfied(String text) throws ConstraintException {
    try {
      return Constraint.parse(text).isSatisfiedBy(NODE);
    } catch (ConstraintException e) {
      assertThat(e.column()).isBetween(1, text.length() + 1);
      throw e;
    }
  }

  private static Node node() {
    var node = Node.newBuilder().setId("east");
    node.getSpecBuilder().putLabels("zone", "East");
    node.getStatusBuilder().setAddr("10.1.0.7");
    return node.build();
  }
}
