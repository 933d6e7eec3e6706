package dev.skein.host.oci;

import java.io.IOException;

/// An archive is damaged, exceeds a limit or holds something else than it should.
public final class BadArchiveException extends IOException {
  private final String problem;

  BadArchiveException(String problem) {
    super("invalid archive: " + problem);
    this.problem = problem;
  }

  /// Describes the damage, for an image that did not come in an archive.
  public String problem() {
    return problem;
  }
}
