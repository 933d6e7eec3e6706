package dev.skein.testcluster;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/// A story or step that only `./verify --release` and `./verify --only` run. Later steps must not
/// depend on it, unless they have this annotation too.
@EnabledIfSystemProperty(
    named = "skein.release",
    matches = "true",
    disabledReason = "runs in ./verify --release")
@Target({ElementType.TYPE, ElementType.METHOD})
@Retention(RetentionPolicy.RUNTIME)
public @interface ReleaseOnly {

  /// The cheaper test that covers the same behaviour in `./verify`.
  String cheaper();
}
