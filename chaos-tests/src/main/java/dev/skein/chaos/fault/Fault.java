package dev.skein.chaos.fault;

import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.FaultableHost;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/// A kind of fault.
///
/// @param name as in experiments: `partition.in`
/// @param summary one line for a list
/// @param explanation what happens, how a cluster should react, and what to look at
/// @param needs requirements; empty if the API is enough
/// @param lasting whether it lasts until it is ended; otherwise it is over once injected, and its
///     end only repairs
/// @param options the fault's own options
public record Fault(
    String name,
    String summary,
    String explanation,
    List<FaultRequirement> needs,
    boolean lasting,
    List<Option> options,
    Action action) {

  /// An option of a fault.
  ///
  /// @param name as in experiments
  /// @param byDefault default value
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
