package dev.skein.manager.mutation;

import dev.skein.proto.v1.Change;
import dev.skein.proto.v1.Loss;
import java.util.List;
import java.util.stream.Stream;

/// An accepted mutation.
///
/// @param id id of the changed object
/// @param changes changes to propose; empty if there is nothing to do
/// @param warnings for the user
/// @param losses what the changes take away or expose; the warnings have their texts too
public record AdmissionResult(
    String id, List<Change> changes, List<String> warnings, List<Loss> losses) {
  public AdmissionResult(String id, List<Change> changes, List<String> warnings) {
    this(id, changes, warnings, List.of());
  }

  public AdmissionResult {
    losses = List.copyOf(losses);
    changes = List.copyOf(changes);
    warnings = List.copyOf(warnings);
  }

  public static AdmissionResult of(String id, Change change) {
    return new AdmissionResult(id, List.of(change), List.of());
  }

  /// Adds losses that only the mutation knows, and their texts as warnings.
  public AdmissionResult withLosses(List<Loss> more) {
    return new AdmissionResult(
        id,
        changes,
        Stream.concat(warnings.stream(), more.stream().map(Loss::getText)).toList(),
        Stream.concat(losses.stream(), more.stream()).toList());
  }

  public AdmissionResult with(List<String> warnings) {
    return new AdmissionResult(id, changes, warnings, losses);
  }
}
