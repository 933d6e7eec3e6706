package dev.skein.model.volume;

import dev.skein.common.crypto.Sha256;
import java.nio.charset.StandardCharsets;

/// The ids of the old copies of volumes, which managers can name before a node has listed them.
public final class OldCopies {
  /// The directory beside a node's volumes that has the old copies, as `JOB/VOLUME`.
  public static final String RETIRED = ".retired";

  private static final int ID_LENGTH = 12;

  private OldCopies() {}

  /// Returns the id of a copy, whose path is given relative to the directory of the node's volumes.
  public static String id(String place) {
    return Sha256.hex(place.getBytes(StandardCharsets.UTF_8)).substring(0, ID_LENGTH);
  }
}
