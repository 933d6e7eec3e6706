package dev.skein.testing;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/// A test, story or step that only `./verify --release` and `./verify --only` run. Later steps must
/// not depend on it, unless they have this annotation too.
///
/// The annotation names at least one cheaper test or row of the gate. `ReleaseOnlyTest` checks that
/// CI runs each of them.
@EnabledIfSystemProperty(
    named = "skein.release",
    matches = "true",
    disabledReason = "runs in ./verify --release")
@Tag("slow")
@Target({ElementType.TYPE, ElementType.METHOD})
@Retention(RetentionPolicy.RUNTIME)
public @interface ReleaseOnly {

  /// The tests that cover the behaviour in CI, each as `SomeTest` or `SomeTest#method`.
  String[] cheaper() default {};

  /// The names of the rows that cover the behaviour in the short gate.
  String[] gateRows() default {};
}
