package dev.skein.manager.stack.state;

import com.google.protobuf.ByteString;
import dev.skein.model.task.FileReference;
import dev.skein.proto.v1.Config;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.state.ClusterState;
import dev.skein.state.Kinds;
import java.util.Collection;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/// The values of the secrets that the leader generates for stacks. Pure.
public final class GeneratedSecrets {
  private static final String LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
  private static final String ALPHABET = LETTERS + "0123456789";

  /// 190 bits. HS256 keys need at least this length, and MySQL's replication takes no more.
  private static final int LENGTH = 32;

  private GeneratedSecrets() {}

  /// Returns letters and digits, which need no quoting. The first is a letter, so that no parser
  /// takes the value for a number.
  public static ByteString newValue(RandomGenerator random) {
    var value = new StringBuilder().append(LETTERS.charAt(random.nextInt(LETTERS.length())));
    while (value.length() < LENGTH) {
      value.append(ALPHABET.charAt(random.nextInt(ALPHABET.length())));
    }
    return ByteString.copyFromUtf8(value.toString());
  }

  /// Gives the next version of a secret what the current one records about its stack's data.
  public static Config.Builder keepDataRecords(Config current, Config.Builder next) {
    if (current.hasRenamedAt()) {
      next.setRenamedAt(current.getRenamedAt())
          .clearRenamedVolumes()
          .addAllRenamedVolumes(current.getRenamedVolumesList());
    }
    return next.setOutsideData(next.getOutsideData() || current.getOutsideData());
  }

  /// Returns the version whose value a stack's secret keeps when it is deployed as generated: the
  /// current one, or else that of the latest revision that has one. Null if there is none.
  public static @Nullable Config findVersion(ClusterState state, String stack, String name) {
    var present = state.byName(Kinds.SECRET, name);
    if (present != null) {
      return Stacks.owner(Kinds.SECRET, present).equals(stack) ? present : null;
    }
    return Stacks.definitions(state, stack)
        .flatMap(definition -> definition.getSecretsList().stream())
        .filter(listed -> listed.getSpec().getName().equals(name))
        .map(listed -> state.objects(Kinds.SECRET).get(listed.getId()))
        .filter(Objects::nonNull)
        .reduce((_, later) -> later)
        .orElse(null);
  }

  /// Returns the generated secrets that a copy of a stack's data needs, by name and with their
  /// values. A deployment gives the copy such a value if the secret's spec has both `generate` and
  /// `data`.
  ///
  /// @param mounting the specs of the source's services that mount a copied volume
  public static SortedMap<String, Config> neededByCopy(
      ClusterState state, String source, Collection<ServiceSpec> mounting) {
    var needed = new TreeMap<String, Config>();
    for (var spec : mounting) {
      for (var file : FileReference.of(spec.getTaskTemplate())) {
        var secret = file.secret() ? state.byName(Kinds.SECRET, file.name()) : null;
        if (secret != null
            && secret.getSpec().getGenerate()
            && Stacks.owner(Kinds.SECRET, secret).equals(source)) {
          needed.put(secret.getSpec().getName(), secret);
        }
      }
    }
    return needed;
  }
}
