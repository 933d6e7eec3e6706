package dev.skein.system.released;

import static java.util.stream.Collectors.toSet;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import dev.skein.system.docs.Checkout;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;

/// The promise to scripts and API clients, as far as it can be checked without a daemon.
final class ReleasedSurfaceTest {
  @TestFactory
  List<DynamicTest> whatThePreviousReleaseDocumentsIsUnchangedOrInTheChangelog() throws Exception {
    return ProgramSurface.of(Checkout.root()).entrySet().stream()
        .map(list -> dynamicTest(list.getKey(), () -> check(list.getKey(), list.getValue())))
        .toList();
  }

  private static void check(String file, Collection<String> today) throws IOException {
    var release = Release.previous();
    var recorded = release.surface(file);
    if (file.equals("protobuf.txt")) {
      // Only numbers and types are compared. The JSON list reports a removal under its public name.
      var names = today.stream().map(ReleasedSurfaceTest::withoutNumber).collect(toSet());
      recorded = recorded.stream().filter(entry -> names.contains(withoutNumber(entry))).toList();
    }
    release.requireKeptOrAnnounced(file, recorded, today);
  }

  private static String withoutNumber(String entry) {
    return entry.substring(0, entry.indexOf(" = "));
  }
}
