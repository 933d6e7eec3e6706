package dev.skein.worker.agent.effect;

import dev.skein.host.net.Namespace;
import dev.skein.model.code.ReleasedSentences;
import dev.skein.model.network.Networks;
import dev.skein.model.network.Ports;
import dev.skein.overlay.TaskAddressAndPorts;
import dev.skein.proto.v1.MeshService;
import dev.skein.proto.v1.PortConfig;
import dev.skein.proto.v1.Protocol;
import dev.skein.worker.agent.task.TaskEvent;
import dev.skein.worker.agent.task.WorkerTask;
import dev.skein.worker.runtime.CommandsForbidden;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.TaskRuntime;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Runs the probes of health checks. Thread-safe. A probe blocks, so call it from a virtual thread.
public final class HealthProber {

  /// The most probe commands at the same time on this node. Further ones wait, and their timeout
  /// starts when they run.
  static final int COMMANDS_MAX = 64;

  /// How many failures of one probe short freezes can excuse.
  private static final int EXCUSED_MAX = 3;

  private static final String SHELL = "/bin/sh";

  private final String address;
  private final Function<String, Optional<TaskAddressAndPorts>> ownNetwork;
  private final LongSupplier nanoTime;
  private final Semaphore commands = new Semaphore(COMMANDS_MAX, true);
  private volatile List<MeshService> table = List.of();

  /// @param address the node's address, where its tasks listen
  /// @param ownNetwork the network of a task that has its own, by its id; it is probed from inside
  /// @param nanoTime a monotonic clock in nanoseconds
  public HealthProber(
      String address,
      Function<String, Optional<TaskAddressAndPorts>> ownNetwork,
      LongSupplier nanoTime) {
    this.address = address;
    this.ownNetwork = ownNetwork;
    this.nanoTime = nanoTime;
  }

  /// Takes each table of the mesh, for the hosts of the routes.
  public void tableChanged(List<MeshService> next) {
    table = next;
  }

  /// Probes a task's health, within its check's timeout. A failure counts only if the task was not
  /// frozen meanwhile, or if it repeats: a standby may freeze a sick task during every probe. A
  /// freeze that outlasts the timeout by as much again excuses any failure.
  TaskEvent.Probed probe(WorkerTask task, TaskRuntime runtime) throws InterruptedException {
    var check = task.healthCheck();
    if (check == null) {
      return new TaskEvent.Probed(true, "");
    }
    for (var excused = 0; ; ) {
      var freeze = runtime.awaitThaw(task.id());
      var began = nanoTime.getAsLong();
      var probed = probeOnce(task, runtime, check.timeout());
      if (probed.healthy() || Objects.equals(freeze, runtime.awaitThaw(task.id()))) {
        return probed;
      }
      var took = Duration.ofNanos(nanoTime.getAsLong() - began);
      if (took.dividedBy(2).compareTo(check.timeout()) < 0 && ++excused > EXCUSED_MAX) {
        return probed;
      }
    }
  }

  private TaskEvent.Probed probeOnce(WorkerTask task, TaskRuntime runtime, Duration timeout)
      throws InterruptedException {
    var test = task.spec().getContainerSpec().getHealthcheck().getTestList();
    var words = test.subList(1, test.size());
    var inside = network(task).map(TaskAddressAndPorts::namespace).map(Namespace::new);
    var sockets = new SocketProbe(inside.orElse(Namespace.HOST), nanoTime);
    try {
      return switch (test.getFirst()) {
        case "CMD" -> command(task.id(), runtime, words, timeout);
        case "CMD-SHELL" ->
            command(
                task.id(),
                runtime,
                Stream.concat(Stream.of(SHELL, "-c"), words.stream()).toList(),
                timeout);
        case "HTTP" -> {
          var port = port(task, words.subList(1, words.size()));
          yield sockets.http(target(task, port), routeHost(task, port), words.getFirst(), timeout);
        }
        case "TCP" -> sockets.tcp(target(task, port(task, words)), timeout);
        default ->
            failed("this node's daemon knows no health check \"%s\"".formatted(test.getFirst()));
      };
    } catch (CommandsForbidden e) {
      var reason = ReleasedSentences.UNCHECKED + e.getMessage() + ", or check by HTTP or TCP";
      return new TaskEvent.Probed(false, reason, true);
    } catch (IOException | RuntimeRejection | IllegalArgumentException | NoSuchElementException e) {
      // The last two come from a health check that a manager of another version accepted.
      var message = e.getMessage();
      return failed(message == null ? e.toString() : message);
    }
  }

  private TaskEvent.Probed command(
      String taskId, TaskRuntime runtime, List<String> command, Duration timeout)
      throws RuntimeRejection, IOException, InterruptedException {
    commands.acquire();
    try {
      var ended = runtime.exec(taskId, command, timeout);
      if (ended.timedOut()) {
        return failed(
            "%s took longer than %s%s"
                .formatted(command.getFirst(), text(timeout), said(ended.output())));
      }
      return ended.code() == 0
          ? new TaskEvent.Probed(true, "")
          : failed("exit code %d%s".formatted(ended.code(), said(ended.output())));
    } finally {
      commands.release();
    }
  }

  private static String said(String output) {
    return output.isEmpty() ? "" : ": " + output;
  }

  static String text(Duration duration) {
    return duration.toNanosPart() == 0 ? duration.toSeconds() + " s" : duration.toMillis() + " ms";
  }

  /// The host of the service's first route to this port, or null.
  private @Nullable String routeHost(WorkerTask task, int port) {
    var serviceId = task.assignment().getTask().getServiceId();
    return table.stream()
        .filter(service -> service.getServiceId().equals(serviceId))
        .flatMap(service -> service.getRouteTargetsList().stream())
        .filter(target -> target.getPort() == port)
        .map(target -> target.getHost().replace("*", "www"))
        .findFirst()
        .orElse(null);
  }

  private static List<PortConfig> tcpPorts(WorkerTask task) {
    return task.status().getPortsList().stream()
        .filter(port -> Ports.protocol(port) == Protocol.PROTOCOL_TCP)
        .toList();
  }

  /// The target port that the words name, or else the task's first.
  private static int port(WorkerTask task, List<String> words) throws IOException {
    var ports = tcpPorts(task);
    if (words.isEmpty() && ports.isEmpty()) {
      throw new IOException("the health check names no port and the task has none");
    }
    return words.isEmpty() ? ports.getFirst().getTargetPort() : Integer.parseInt(words.getFirst());
  }

  /// The address of a target port. A port that the node did not assign is used as it is.
  private InetSocketAddress target(WorkerTask task, int wanted) {
    var own = network(task);
    if (own.isPresent()) {
      var guest =
          own.get().cards().stream()
              .filter(card -> !card.getLan())
              .map(card -> Networks.bare(card.getAddresses(0)));
      return new InetSocketAddress(
          Stream.concat(guest, own.get().addresses().stream()).findFirst().orElse("127.0.0.1"),
          wanted);
    }
    var assigned =
        tcpPorts(task).stream()
            .filter(port -> port.getTargetPort() == wanted)
            .mapToInt(PortConfig::getPublishedPort)
            .findFirst()
            .orElse(wanted);
    return new InetSocketAddress(address, assigned);
  }

  private Optional<TaskAddressAndPorts> network(WorkerTask task) {
    var owner = task.assignment().getTask().getNamespaceOwners().getNetwork();
    return ownNetwork.apply(owner.isEmpty() ? task.id() : owner);
  }

  private static TaskEvent.Probed failed(String reason) {
    return new TaskEvent.Probed(false, reason);
  }
}
