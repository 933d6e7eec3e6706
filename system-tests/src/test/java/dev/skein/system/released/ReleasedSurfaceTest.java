package dev.skein.system.released;

import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import dev.skein.system.docs.Checkout;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;

/// The promise to programs, as far as it can be checked without a daemon.
final class ReleasedSurfaceTest {
  @TestFactory
  List<DynamicTest> nothingThatWasReleasedIsGoneOrHasAnotherType() throws Exception {
    var today = ProgramSurface.of(Checkout.root());
    var tests = new ArrayList<DynamicTest>();
    for (var release : Release.all()) {
      today.forEach(
          (file, entries) ->
              tests.add(
                  dynamicTest(
                      release + "/" + file,
                      () -> release.requireKept(file, release.surface(file), entries))));
    }
    return tests;
  }
}
