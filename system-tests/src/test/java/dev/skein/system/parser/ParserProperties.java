package dev.skein.system.parser;

import static org.assertj.core.api.Assertions.assertThat;

import net.jqwik.api.Arbitrary;
import net.jqwik.api.EdgeCasesMode;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.PropertyDefaults;
import net.jqwik.api.Provide;
import net.jqwik.api.ShrinkingMode;
import net.jqwik.api.lifecycle.AddLifecycleHook;
import net.jqwik.api.lifecycle.AroundPropertyHook;
import net.jqwik.api.lifecycle.PropagationMode;
import net.jqwik.api.lifecycle.PropertyExecutionResult;
import net.jqwik.api.lifecycle.PropertyExecutor;
import net.jqwik.api.lifecycle.PropertyLifecycleContext;

/// What holds for every parser. A subclass gives a grammar and a check, and [FuzzTarget] uses both
/// too.
@AddLifecycleHook(
    value = ParserProperties.Seed.class,
    propagateTo = PropagationMode.ALL_DESCENDANTS)
// Bounded shrinking would run on another thread, where the mesh takes no step.
@PropertyDefaults(tries = 150, edgeCases = EdgeCasesMode.NONE, shrinking = ShrinkingMode.FULL)
abstract class ParserProperties {
  /// Inputs that the parser must accept.
  @Provide
  abstract Arbitrary<String> wellFormed();

  /// Parses any input through [Bounded], and checks what must hold for its value.
  ///
  /// @return whether the parser accepted the input
  abstract boolean check(String input);

  @Property
  void wellFormedInputIsAccepted(@ForAll("wellFormed") String input) {
    assertThat(check(input)).as("accepted").isTrue();
  }

  @Property(tries = 600)
  void damagedInputGivesAValueOrAClearError(@ForAll("damaged") String input) {
    check(input);
  }

  @Property(tries = 30, shrinking = ShrinkingMode.OFF)
  void longInputGivesAValueOrAClearError(@ForAll("stretched") String input) {
    check(input);
  }

  @Provide
  Arbitrary<String> damaged() {
    return Texts.damaged(wellFormed());
  }

  @Provide
  Arbitrary<String> stretched() {
    return Texts.stretched(wellFormed());
  }

  /// Makes every run try the same inputs, unless `skein.property.seed` chooses others.
  static final class Seed implements AroundPropertyHook {
    @Override
    public PropertyExecutionResult aroundProperty(
        PropertyLifecycleContext context, PropertyExecutor property) {
      context.attributes().setSeed(System.getProperty("skein.property.seed", "1"));
      return property.execute();
    }
  }
}
