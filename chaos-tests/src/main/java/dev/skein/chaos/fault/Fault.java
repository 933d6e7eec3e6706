package dev.skein.chaos.fault;

import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.FaultableHost;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/// A kind of fault.
///
/// @param name as in experiments: `partition.in`
/// @param summary one line for a list
/// @param explanation what happens, how a cluster should react, and what to look at
/// @param needs requirements; empty if the API is enough
/// @param lasting whether it lasts until it is ended; otherwise it is over once injected, and its
///   end only repairs
/// @param options the fault's own options
/// @param effects its [Effect], by the values of its options
public record Fault(
    String name,
    String summary,
    String explanation,
    List<FaultRequirement> needs,
    boolean lasting,
    List<Option> options,
    Action action,
    Function<Map<String, String>, Effect> effects) {

  /// Whether a visitor can expect answers through a node while a fault is in force.
  public enum Effect {
    /// The target goes on answering, and so do the others.
    NODE_STAYS,
    /// Only the other nodes go on answering.
    NODE_LEAVES,
    /// No node answers.
    ALL_NODES_LEAVE
  }

  /// A fault whose target goes on answering.
  public Fault(
      String name,
      String summary,
      String explanation,
      List<FaultRequirement> needs,
      boolean lasting,
      List<Option> options,
      Action action) {
    this(name, summary, explanation, needs, lasting, options, action, _ -> Effect.NODE_STAYS);
  }

  /// The fault's effect with these options; missing ones have their defaults.
  public Effect effect(Map<String, String> options) {
    return effects.apply(options);
  }

  /// The same fault with another effect.
  Fault with(Function<Map<String, String>, Effect> effects) {
    return new Fault(name, summary, explanation, needs, lasting, options, action, effects);
  }

  /// The same fault with the effect that its target leaves.
  Fault leaving() {
    return with(_ -> Effect.NODE_LEAVES);
  }

  /// An option of a fault.
  ///
  /// @param name as in experiments
  /// @param byDefault default value; an option whose value is empty is not set
  /// @param pattern regular expression for valid values
  /// @param says description, with the unit
  public record Option(String name, String byDefault, String pattern, String says) {}

  /// The code that injects a fault.
  @FunctionalInterface
  public interface Action {
    /// Injects the fault.
    Injection inject(FaultTarget target) throws IOException;
  }

  /// Injects the fault at a site; by a job if this process can't reach the node. Undoes a failed
  /// injection at once.
  public Injection inject(FaultTarget target) throws IOException {
    var here = target.named(name);
    var cluster = target.cluster();
    cluster.note("inject %s at %s %s".formatted(name, target.member().name(), target.options()));
    var injection = injectOrUndo(here);
    return () -> {
      cluster.note("end %s at %s".formatted(name, target.member().name()));
      injection.end();
    };
  }

  private Injection injectOrUndo(FaultTarget target) throws IOException {
    try {
      return needs.isEmpty() || target.member() instanceof FaultableHost
          ? action.inject(target)
          : FaultJob.send(this, target);
    } catch (IOException | RuntimeException | Error e) {
      try {
        target.undo();
      } catch (IOException left) {
        e.addSuppressed(left);
      }
      throw e;
    }
  }

  /// Why the fault can't be injected in a cluster, as far as this process can tell.
  public Optional<String> unsupported(ChaosCluster cluster) {
    return needs.stream().flatMap(need -> need.missing(cluster).stream()).findFirst();
  }

  /// A fault without options that lasts until it is ended.
  static Fault of(
      String name, String summary, String explanation, Action action, FaultRequirement... needs) {
    return new Fault(name, summary, explanation, List.of(needs), true, List.of(), action);
  }
}
