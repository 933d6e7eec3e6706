package dev.skein.model.vm;

import dev.skein.proto.v1.VmSupport;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// A guest's processor as QEMU takes it: a model, and flags that it adds, as in
/// `Westmere-v1,+avx,+xsave`. Every flag here survives a migration to a node that lists it. Pure.
public final class CpuModels {
  /// The instructions of x86-64-v3, and then Intel's and AMD's protections against Spectre,
  /// Meltdown and MDS.
  public static final List<String> PROCESSOR_FLAGS =
      words(
          "abm avx avx2 bmi1 bmi2 f16c fma movbe xsave"
              + " pcid invpcid spec-ctrl stibp ssbd md-clear ibpb amd-stibp amd-ssbd virt-ssbd");

  /// Hyper-V's interfaces for Windows. KVM provides them on any processor.
  public static final List<String> HYPER_V_FLAGS =
      words(
          "hv-relaxed hv-vapic hv-time hv-vpindex hv-runtime hv-synic hv-stimer hv-tlbflush"
              + " hv-ipi");

  /// The flags that a model may have.
  public static final List<String> FLAGS =
      Stream.concat(PROCESSOR_FLAGS.stream(), HYPER_V_FLAGS.stream()).toList();

  /// Room for a model with all flags.
  public static final int CHARACTERS_MAX = 512;

  private CpuModels() {}

  private static List<String> words(String text) {
    return List.of(text.split(" "));
  }

  /// The model without its flags.
  public static String base(String model) {
    return parts(model).getFirst();
  }

  public static List<String> flags(String model) {
    var parts = parts(model);
    return parts.subList(1, parts.size());
  }

  private static List<String> parts(String model) {
    return List.of(model.split(",\\+", -1));
  }

  /// Names the model or the first flag that a node lacks, as in `CPU flag avx`; null if it has all.
  public static @Nullable String lack(VmSupport node, String model) {
    if (!node.getCpuModelsList().contains(base(model))) {
      return "CPU model " + base(model);
    }
    return flags(model).stream()
        .filter(flag -> !node.getCpuFlagsList().contains(flag))
        .findFirst()
        .map(flag -> "CPU flag " + flag)
        .orElse(null);
  }
}
