package dev.skein.manager.mutation;

import dev.skein.proto.v1.Change;
import java.util.List;

/// An accepted mutation.
///
/// @param id id of the changed object
/// @param changes changes to propose; empty if there is nothing to do
/// @param warnings for the user
public record Admitted(String id, List<Change> changes, List<String> warnings) {
  public Admitted {
    changes = List.copyOf(changes);
    warnings = List.copyOf(warnings);
  }

  public static Admitted of(String id, Change change) {
    return new Admitted(id, List.of(change), List.of());
  }

  public Admitted with(List<String> warnings) {
    return new Admitted(id, changes, warnings);
  }
}
