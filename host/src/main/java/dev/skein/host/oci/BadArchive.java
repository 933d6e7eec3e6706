package dev.skein.host.oci;

import java.io.IOException;

/// An archive is damaged, exceeds a limit or holds something else than it should.
public final class BadArchive extends IOException {
  BadArchive(String problem) {
    super("invalid archive: " + problem);
  }
}
