package dev.skein.manager.access.read;

import dev.skein.manager.stack.state.Stacks;
import dev.skein.proto.v1.Event;
import dev.skein.state.Kinds;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Filters events for a caller. An event has its object's name and labels, so it is judged without
/// the object, which may be gone.
final class EventScope {
  /// The attributes whose values viewers see. The others are labels, and errors, which may quote a
  /// spec that is gone.
  private static final Pattern SHOWN =
      Pattern.compile(
          "name|job|revision|state|autoscale|schedule(\\.due)?|service\\.(id|name)|node\\.id"
              + "|(state|desiredstate|availability|role|replicas|image|updatestate|jobiteration"
              + "|tags|copies)\\.(old|new)");

  private EventScope() {}

  static @Nullable Event shown(ReadScope scope, Event event) {
    var name = event.getAttributesOrDefault("name", "");
    var stack = event.getAttributesOrDefault(Stacks.LABEL, "");
    var kind = Kinds.ALL.stream().filter(each -> each.toString().equals(event.getType())).findAny();
    if (kind.isEmpty() || !scope.sees(kind.get(), name, stack)) {
      return null;
    }
    var shown = event.toBuilder();
    if (kind.get().equals(Kinds.IMAGE) && !scope.seesAll()) {
      // The image may have tags of other stacks too.
      shown.removeAttributes("tags.old").removeAttributes("tags.new");
    }
    if (kind.get().equals(Kinds.NODE)
        || (scope.seesValues() && !kind.get().equals(Kinds.CLUSTER))) {
      return shown.build();
    }
    for (var key : Set.copyOf(shown.getAttributesMap().keySet())) {
      if (!SHOWN.matcher(key).matches() && !Redaction.isShownLabel(key)) {
        shown.putAttributes(key, Redaction.HIDDEN);
      }
    }
    return shown.build();
  }
}
