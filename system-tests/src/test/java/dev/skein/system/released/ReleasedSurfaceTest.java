package dev.skein.system.released;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import dev.skein.system.docs.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;

/// The promise to programs, as far as it can be checked without a daemon.
final class ReleasedSurfaceTest {
  @TestFactory
  List<DynamicTest> nothingThatWasReleasedIsGoneOrHasAnotherTypeOrDefault() throws Exception {
    var today = ProgramSurface.of(Checkout.root());
    var tests = new ArrayList<DynamicTest>();
    for (var release : Release.all()) {
      today.forEach((file, entries) ->
          tests.add(
              dynamicTest(
                  release + "/" + file,
                  () -> release.requireKept(file, promised(release, file), entries))));
    }
    return tests;
  }

  /// The recorded entries. In `restated-defaults.txt`, a line `OLD => NEW` replaces a default that
  /// this build states in other words. The other lines give the reasons.
  private static List<String> promised(Release release, String file) throws IOException {
    var entries = new ArrayList<>(release.surface(file));
    var restated = release.directory().resolve("restated-" + file);
    if (file.equals(DefaultSurface.FILE) && Files.exists(restated)) {
      for (var line : Files.readAllLines(restated)) {
        var sides = line.split(" => ", 2);
        if (sides.length == 2) {
          assertThat(entries.remove(sides[0])).as("%s has %s", release, sides[0]).isTrue();
          entries.add(sides[1]);
        }
      }
    }
    return entries;
  }
}
