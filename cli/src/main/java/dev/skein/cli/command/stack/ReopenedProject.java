package dev.skein.cli.command.stack;

import com.google.protobuf.ByteString;
import dev.skein.cli.command.stack.PastedSource.Converted;
import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.compose.model.SourceLocation;
import dev.skein.cli.compose.read.EnvAssignment;
import dev.skein.proto.v1.ConfigSpec;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Puts the saved values back into a project that has the placeholders of [HiddenVariables].
///
/// The user's errors, preview and services come from the [#masked] project. The saved values reach
/// only the data of secrets, and the text that is saved next.
final class ReopenedProject {
  private static final SourceLocation PLACE = new SourceLocation(".env", 0);

  private final PastedSource given;
  private final PastedSource saved;
  private final Diagnostics problems;
  private final @Nullable Converted before;
  private final HiddenVariables hidden;

  /// The given assignments, with the saved ones in place of placeholders.
  private final List<EnvAssignment> resolved = new ArrayList<>();

  /// The variables that have placeholders.
  private final Set<String> kept = new TreeSet<>();

  /// @param variables the text to save
  record Restored(String variables, List<ConfigSpec> secrets) {}

  ReopenedProject(PastedSource given, PastedSource saved, Diagnostics problems) {
    this.given = given;
    this.saved = saved;
    this.problems = problems;
    before = saved.convert(PastedSource.diagnostics());
    hidden = new HiddenVariables(saved, before);
    for (var each : given.assignments()) {
      resolved.add(hidden.resolve(each));
      if (HiddenVariables.isPlaceholder(each)) {
        kept.add(each.name());
      }
    }
  }

  /// The project with a constant for each placeholder.
  static PastedSource masked(PastedSource given) {
    return HiddenVariables.PLACEHOLDER.matcher(given.variables()).find()
        ? given.withValues(it -> HiddenVariables.isPlaceholder(it) ? "'<hidden>'" : it.written())
        : given;
  }

  /// Returns null after an error.
  ///
  /// @param visible the conversion of the [#masked] project
  @Nullable Restored restore(Converted visible) {
    var masked = masked(given);
    for (var name : masked.usedOutsideSecrets(visible, kept)) {
      problems.error(PLACE, name, "its value is hidden, so only secrets can use it: enter a value");
    }
    var declared = masked.secretVariables();
    var needed =
        PastedSource.inputs(resolved, declared.values().stream().flatMap(Set::stream).toList());
    requireValues(needed);
    if (!problems.errors().isEmpty()) {
      return null;
    }
    // Nothing would hide these values the next time.
    var dropped = new TreeSet<>(kept);
    dropped.removeAll(needed);
    for (var name : dropped) {
      problems.warn(PLACE, name, "no secret uses this hidden variable, so it is no longer saved");
    }
    kept.removeAll(dropped);
    resolved.removeIf(each -> dropped.contains(each.name()));
    var real =
        given.withValues(it -> dropped.contains(it.name()) ? null : hidden.resolve(it).written());
    var converted = real.convert(PastedSource.diagnostics());
    if (converted == null
        || !converted.withoutSecretData().equals(visible.withoutSecretData())
        || !texts(real.assignments()).equals(texts(resolved))
        || !new HiddenVariables(real, converted).names().containsAll(kept)) {
      // The actual error could quote a value.
      problems.error(
          PLACE, "", "the hidden values don't work with these changes: enter them again");
      return null;
    }
    var secrets = withRotations(converted.stack().content().getSecretsList(), declared);
    return problems.errors().isEmpty() ? new Restored(real.variables(), secrets) : null;
  }

  private static List<String> texts(List<EnvAssignment> assignments) {
    return assignments.stream().map(each -> each.name() + "=" + each.written()).toList();
  }

  /// The user can't see what a hidden value refers to, so a deleted line must not leave a blank.
  private void requireValues(Set<String> needed) {
    var firstSaved = new HashMap<String, Integer>();
    saved.assignments().forEach(each -> firstSaved.putIfAbsent(each.name(), each.start()));
    var assigned = new HashSet<String>();
    for (var each : given.assignments()) {
      if (HiddenVariables.isPlaceholder(each) && needed.contains(each.name())) {
        var original = hidden.resolve(each);
        if (HiddenVariables.isPlaceholder(original)) {
          problems.error(PLACE, each.name(), "this stack has no such hidden value: enter a value");
        }
        for (var used : original.references()) {
          if (firstSaved.getOrDefault(used, Integer.MAX_VALUE) < original.start()
              && !assigned.contains(used)) {
            problems.error(
                PLACE, each.name(), "its hidden value uses " + used + ": set that above this line");
          }
        }
      }
      assigned.add(each.name());
    }
  }

  /// A placeholder must not undo a rotation, or spread the value that the rotation replaced.
  private List<ConfigSpec> withRotations(
      List<ConfigSpec> wanted, Map<String, Set<String>> declared) {
    if (before == null) {
      return wanted;
    }
    var current =
        data(
            given.target().secrets().stream()
                .filter(each -> !each.getSuperseded())
                .map(each -> each.getSpec())
                .toList());
    var pasted = data(before.stack().content().getSecretsList());
    var outdated = outdated(pasted, current);
    var secrets = new ArrayList<ConfigSpec>();
    for (var secret : wanted) {
      var name = secret.getName();
      var inputs = PastedSource.inputs(resolved, declared.getOrDefault(name, Set.of()));
      inputs.retainAll(hidden.names());
      var stale = inputs.stream().filter(kept::contains).filter(outdated::contains).toList();
      var present = current.get(name);
      if (secret.getGenerate() || stale.isEmpty() || secret.getData().equals(present)) {
        secrets.add(secret);
      } else if (present != null
          && kept.containsAll(inputs)
          && secret.getData().equals(pasted.get(name))) {
        secrets.add(secret.toBuilder().setData(present).build());
        problems.warn(
            PLACE,
            String.join(", ", stale),
            "secret %s was changed after this file was saved, and keeps its current value"
                .formatted(name));
      } else {
        problems.error(
            PLACE,
            String.join(", ", stale),
            "its secret was changed or removed after this file was saved: enter a value");
      }
    }
    return secrets;
  }

  /// The saved variables whose secrets now have other data, or are gone from all revisions.
  private Set<String> outdated(Map<String, ByteString> pasted, Map<String, ByteString> current) {
    var versions =
        given.target().secrets().stream()
            .map(each -> each.getSpec().getData())
            .collect(Collectors.toSet());
    var declared = saved.secretVariables();
    var names = new HashSet<String>();
    pasted.forEach((name, data) -> {
      if (!versions.contains(data) || !current.getOrDefault(name, data).equals(data)) {
        names.addAll(declared.getOrDefault(name, Set.of()));
      }
    });
    return PastedSource.inputs(saved.assignments(), names);
  }

  private static Map<String, ByteString> data(List<ConfigSpec> secrets) {
    return secrets.stream().collect(Collectors.toMap(ConfigSpec::getName, ConfigSpec::getData));
  }
}
