package dev.skein.chaos.gate;

import dev.skein.chaos.sabotage.Defect;
import java.util.List;
import java.util.regex.Pattern;

/// The share of a run that one process has. The parts `1/N` to `N/N` and `sabotage` together have
/// all that the whole run has.
///
/// @param slice which slice of the injections, from 1; 0 for no injections
/// @param slices the number of slices
/// @param sabotage whether the part has the sabotage controls
record GatePart(int slice, int slices, boolean sabotage) {
  static final GatePart WHOLE = new GatePart(1, 1, true);

  private static final Pattern SLICE = Pattern.compile("([1-9][0-9]{0,2})/([1-9][0-9]{0,2})");

  /// Each defect needs a lab of its own. These two show that lost writes are noticed;
  /// `RecordedChecksTest` and `ObservedChecksTest` cover the other checks without daemons.
  private static final List<Defect> SHORT_DEFECTS =
      List.of(Defect.FSYNC_OFF, Defect.DROPPED_COMMIT);

  /// Reads the value of `--part`.
  static GatePart parse(String text) {
    if (text.equals("sabotage")) {
      return new GatePart(0, 1, true);
    }
    var numbers = SLICE.matcher(text);
    if (numbers.matches()) {
      var slice = Integer.parseInt(numbers.group(1));
      var slices = Integer.parseInt(numbers.group(2));
      if (slice <= slices) {
        return new GatePart(slice, slices, false);
      }
    }
    throw new IllegalArgumentException(
        "--part \"%s\" must be \"sabotage\", or K/N with K from 1 to N".formatted(text));
  }

  boolean injects() {
    return slice > 0;
  }

  /// Whether the part ends with [ManyReplicas].
  boolean hasCrowd() {
    return slice == slices;
  }

  List<Defect> defects(boolean brief) {
    if (!sabotage) {
      return List.of();
    }
    return brief ? SHORT_DEFECTS : List.of(Defect.values());
  }

  /// The name of the directory for the evidence, which differs between the parts of one seed.
  String directory(long seed) {
    if (equals(WHOLE)) {
      return Long.toString(seed);
    }
    return injects() ? "%d-%d-of-%d".formatted(seed, slice, slices) : seed + "-sabotage";
  }
}
