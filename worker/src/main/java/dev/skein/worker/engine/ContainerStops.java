package dev.skein.worker.engine;

import static java.util.Objects.requireNonNull;

import dev.skein.host.process.Signal;
import dev.skein.proto.v1.ContainerInfo;
import dev.skein.proto.v1.ContainerSignal;
import dev.skein.worker.runtime.container.ContainerRuntime;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ExecutionException;

/// Stops and signals containers for users. Thread-safe; calls block.
record ContainerStops(NodeContainers containers, ContainerRuntime runtime) {
  /// Ends a container whatever its restart policy says. Its ports are free afterwards.
  void stop(ContainerInfo container, ContainerSignal how) throws IOException, InterruptedException {
    // An invalid signal must leave the restart policy in force.
    var _ = signal(how, Signal.TERM);
    var id = container.getId();
    containers.runs().keepStopped(id);
    do {
      halt(container, how);
      containers.runs().ended(id);
    } while (containers.runs().runsUnwanted(id));
  }

  /// As in Docker, SIGKILL and the container's stop signal also suspend its restart policy.
  void kill(ContainerInfo container, ContainerSignal how) throws IOException, InterruptedException {
    var id = container.getId();
    var signal = signal(how, Signal.KILL);
    var stops = runtime.access().find(id).filter(run -> run.spec().stopSignal().equals(signal));
    if (signal.equals(Signal.KILL) || stops.isPresent()) {
      containers.runs().keepStopped(id);
    }
    if (signal.equals(Signal.KILL)) {
      do {
        end(container, signal, Duration.ZERO);
        containers.runs().ended(id);
      } while (containers.runs().runsUnwanted(id));
    } else {
      announce(container, signal);
      runtime.signal(id, signal);
    }
  }

  private static Signal signal(ContainerSignal how, Signal usual) {
    return how.getSignal().isEmpty() ? usual : Signal.parse(how.getSignal());
  }

  /// Ends a container's present run.
  void halt(ContainerInfo container, ContainerSignal how) throws IOException, InterruptedException {
    var run = runtime.access().find(container.getId()).orElse(null);
    if (run == null || run.exit().isDone()) {
      return;
    }
    var signal = signal(how, run.spec().stopSignal());
    end(
        container,
        signal,
        how.hasSeconds() ? DockerRunOptions.grace(how.getSeconds()) : run.spec().stopGrace());
    containers.events().publish(container, "stop");
  }

  private void end(ContainerInfo container, Signal signal, Duration grace)
      throws IOException, InterruptedException {
    announce(container, signal);
    try {
      runtime.stop(container.getId(), signal, grace).get();
    } catch (ExecutionException e) {
      throw new IOException(
          "cannot stop the container: " + requireNonNull(e.getCause()).getMessage(), e);
    }
  }

  private void announce(ContainerInfo container, Signal signal) {
    containers
        .events()
        .publish(container, "kill", Map.of("signal", Integer.toString(signal.number())));
  }
}
