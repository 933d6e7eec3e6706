package dev.skein.cli.command.cluster;

import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.FailureMessages;
import dev.skein.cli.progress.LiveLines;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.Function;

/// Works on several machines at once, and shows a line for each. Thread-safe.
final class MachineProgress {
  private final CommandContext context;
  private final Map<String, String> lines = new LinkedHashMap<>();
  private final int width;
  private LiveLines view;

  interface Step<T> {
    void run(T subject) throws IOException;
  }

  MachineProgress(CommandContext context, List<Machine> machines, String first) {
    this.context = context;
    view = new LiveLines(context);
    width = machines.stream().mapToInt(machine -> machine.name().length()).max().orElse(1);
    machines.forEach(machine -> show(machine.name(), first));
  }

  synchronized void show(String name, String state) {
    lines.put(name, ("%-" + width + "s  %s").formatted(name, state));
    view.show(lines);
  }

  /// Lets the lines go on below whatever else has been printed.
  synchronized void startBelow() {
    if (context.terminal()) {
      view = new LiveLines(context);
    }
  }

  /// Waits for the step on all machines, also if it fails on some.
  ///
  /// @throws FailureException with a line for each machine on which it has failed
  <T> void inParallel(Collection<T> subjects, Function<T, String> name, Step<T> step)
      throws FailureException {
    var failures = new ConcurrentSkipListSet<String>();
    var threads = new ArrayList<CompletableFuture<Void>>();
    for (var subject : subjects) {
      Runnable work =
          () -> {
            try {
              step.run(subject);
            } catch (IOException e) {
              show(name.apply(subject), "failed");
              failures.add(name.apply(subject) + ": " + FailureMessages.message(e));
            }
          };
      threads.add(CompletableFuture.runAsync(work, Thread.ofPlatform().daemon()::start));
    }
    threads.forEach(CompletableFuture::join);
    if (!failures.isEmpty()) {
      throw new FailureException(String.join("\n", failures));
    }
  }
}
