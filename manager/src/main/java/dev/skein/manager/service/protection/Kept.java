package dev.skein.manager.service.protection;

import dev.skein.proto.v1.LossType;
import java.util.Map;

/// Something that a change keeps, in the user's words.
///
/// @param removals for each of its protections, the options of `service update` that remove it
record Kept(String name, Map<LossType, String> removals) {
  Kept(String name, LossType type, String removal) {
    this(name, Map.of(type, removal));
  }
}
