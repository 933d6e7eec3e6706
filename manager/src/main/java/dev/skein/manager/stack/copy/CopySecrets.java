package dev.skein.manager.stack.copy;

import dev.skein.manager.stack.state.GeneratedSecrets;
import dev.skein.manager.stack.state.Stacks;
import dev.skein.model.task.FileReference;
import dev.skein.proto.v1.ConfigSpec;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.StackContent;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.regex.Pattern;

/// Gives a copy the source's generated secrets that its data needs, and warns of the other
/// passwords that differ from those in the data.

public final class CopySecrets {
  private static final Pattern PASSWORD = Pattern.compile("(?i).*(PASS|PWD|SECRET|AUTH|_KEY).*");

  private final ClusterState state;
  private final StackKeys keys;
  private final List<ServiceSpec> mounting;
  private final List<String> copied = new ArrayList<>();
  private final List<String> notes = new ArrayList<>();

  /// @param mounting the copy's services that mount a copied volume
  public CopySecrets(ClusterState state, StackKeys keys, List<ServiceSpec> mounting) {
    this.state = state;
    this.keys = keys;
    this.mounting = mounting;
  }

  /// Returns the content in which those generated secrets have the source's values.
  public StackContent apply(StackContent content) {
    var originals = mounting.stream().map(this::original).toList();
    var needed = GeneratedSecrets.neededByCopy(state, keys.source(), originals);
    var changed = content.toBuilder();
    for (var secret : changed.getSecretsBuilderList()) {
      var value = needed.get(keys.inSource(secret.getName()));
      if (secret.getGenerate() && value != null) {
        secret.setData(value.getSpec().getData());
        copied.add(secret.getName());
      }
    }
    mounting.forEach(spec -> warnOfDifferences(spec, content));
    return changed.build();
  }

  /// A removed source keeps its generated secrets, and the copy's own spec tells which it used.
  private ServiceSpec original(ServiceSpec spec) {
    var running = keys.sourceService(state, spec);
    if (running != null || !keys.sourceSpecs(state).isEmpty()) {
      return running != null ? running : ServiceSpec.getDefaultInstance();
    }
    var renamed = spec.toBuilder();
    renamed
        .getTaskTemplateBuilder()
        .getContainerSpecBuilder()
        .getSecretsBuilderList()
        .forEach(each -> each.setSecretName(keys.inSource(each.getSecretName())));
    return renamed.build();
  }

  private void warnOfDifferences(ServiceSpec spec, StackContent content) {
    var different = new TreeSet<String>();
    for (var file : FileReference.of(spec.getTaskTemplate())) {
      if (file.secret() && !copied.contains(file.name()) && differs(file.name(), content)) {
        different.add("secret " + file.name());
      }
    }
    var original = keys.sourceService(state, spec);
    if (original != null) {
      var theirs = original.getTaskTemplate().getContainerSpec().getEnvList();
      for (var variable : spec.getTaskTemplate().getContainerSpec().getEnvList()) {
        var name = variable.split("=", 2)[0];
        if (PASSWORD.matcher(name).matches()
            && !theirs.contains(variable)
            && theirs.stream().anyMatch(each -> each.startsWith(name + "="))) {
          different.add("variable " + name);
        }
      }
    }
    if (!different.isEmpty()) {
      notes.add(
          "service %s: a copied database still has the passwords of stack %s, and not the value of %s. Change them in the database, or deploy with the same values"
              .formatted(spec.getName(), keys.source(), String.join(", ", different)));
    }
  }

  private boolean differs(String name, StackContent content) {
    var stored = state.byName(Kinds.SECRET, name);
    var own =
        content.getSecretsList().stream()
            .filter(secret -> secret.getName().equals(name))
            .findFirst()
            .orElse(stored == null ? ConfigSpec.getDefaultInstance() : stored.getSpec());
    var theirs = state.byName(Kinds.SECRET, keys.inSource(name));
    if (theirs == null || !Stacks.owner(Kinds.SECRET, theirs).equals(keys.source())) {
      // The value in the backup of a removed source is lost.
      return own.getGenerate() && keys.sourceSpecs(state).isEmpty();
    }
    return !theirs.getSpec().getData().equals(own.getData());
  }

  /// Returns the names of the copy's secrets that got the source's values.
  public List<String> copied() {
    return copied;
  }

  public List<String> notes() {
    return notes;
  }
}
