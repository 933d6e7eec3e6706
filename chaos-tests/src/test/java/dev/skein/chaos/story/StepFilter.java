package dev.skein.chaos.story;

import java.util.List;
import org.junit.jupiter.api.Order;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.TestDescriptor;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.PostDiscoveryFilter;

/// Lets a long story run in pieces: `SKEIN_WITHOUT_STEPS=3,4` leaves out the steps with these
/// numbers in `@Order`. A new step therefore runs in every piece. JUnit loads this as a service.
public final class StepFilter implements PostDiscoveryFilter {
  private static final String WITHOUT = System.getenv().getOrDefault("SKEIN_WITHOUT_STEPS", "");

  @Override
  public FilterResult apply(TestDescriptor test) {
    if (!WITHOUT.isEmpty() && test.getSource().orElse(null) instanceof MethodSource step) {
      var order = step.getJavaMethod().getAnnotation(Order.class);
      return FilterResult.includedIf(
          order == null
              || !List.of(WITHOUT.split(",", -1)).contains(String.valueOf(order.value())));
    }
    return FilterResult.includedIf(true);
  }
}
