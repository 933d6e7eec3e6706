package dev.skein.system.docs;

import java.nio.file.Files;
import java.nio.file.Path;

/// Finds the checkout that the tests run in.
public final class Checkout {

  private Checkout() {}

  /// Its top directory.
  public static Path root() {
    for (var at = Path.of("").toAbsolutePath(); at != null; at = at.getParent()) {
      if (Files.exists(at.resolve("ARCHITECTURE.md"))) {
        return at;
      }
    }
    throw new AssertionError("no checkout above " + Path.of("").toAbsolutePath());
  }
}
