package dev.skein.chaos.fault;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import dev.skein.chaos.lab.ChaosCluster;
import dev.skein.chaos.lab.ChaosNode;
import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.LogFrames;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.dev.ProcessServiceSpec;
import dev.skein.cli.format.Json;
import dev.skein.common.time.RealTime;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;

/// A fault that the cluster itself brings to a node: a job with one task, pinned to that node. The
/// task injects the fault, holds it and undoes it by its own clock, so that a node without a
/// network recovers too.
@RealTime
public final class FaultJob {

  /// Label with the fault's name.
  public static final String FAULT = ChaosCluster.LABEL + ".fault";

  /// Label with the affected node.
  public static final String NODE = ChaosCluster.LABEL + ".node";

  /// Label with the fault's options.
  public static final String OPTIONS = ChaosCluster.LABEL + ".options";

  /// Exit code of a task that found nothing to act on.
  public static final int NOT_NOW_CODE = 69;

  /// Maximum number of nodes whose addresses a job is given.
  public static final int NODES_MAX = 500;

  private static final Duration START_WITHIN = Duration.ofSeconds(30);
  private static final Duration END_WITHIN = Duration.ofMinutes(2);

  /// With no more than this left, wait for the job's end instead of cancelling it.
  private static final long EARLY_NANOS = Duration.ofSeconds(10).toNanos();

  private static final Duration GRACE = Duration.ofSeconds(60);
  private static final int WORDS_MAX = 1_000;
  private static final Set<String> OVER =
      Set.of("complete", "shutdown", "failed", "rejected", "remove", "orphaned");
  private static final AtomicInteger COUNT = new AtomicInteger();

  private final ChaosCluster cluster;
  private final ChaosNode node;
  private final String name;
  private final long endNanos;

  private FaultJob(ChaosCluster cluster, ChaosNode node, String name, Duration lasts) {
    this.cluster = cluster;
    this.node = node;
    this.name = name;
    this.endNanos = System.nanoTime() + lasts.toNanos();
  }

  /// Sends a job, and returns when its task has begun.
  static Injection send(Fault fault, FaultTarget target) throws IOException {
    var cluster = target.cluster();
    var name = "%sfault-%d".formatted(cluster.prefix(), COUNT.incrementAndGet());
    cluster.create(spec(name, fault, target));
    // The job of a fault that does not last must be awaited: cancelled, it might never act.
    var lasts = fault.lasting() ? target.lasts() : Duration.ZERO;
    var job = new FaultJob(cluster, target.member(), name, lasts);
    try {
      job.await("has begun", START_WITHIN, _ -> job.awaitedTask(false));
      job.requireNoFailure();
    } catch (IOException e) {
      cluster.remove(name);
      throw e;
    }
    return job::end;
  }

  private static JsonObject spec(String name, Fault fault, FaultTarget target) {
    var service = ProcessServiceSpec.of(name, 1, command(name, fault, target));
    service.spec().remove("Mode");
    return service
        .with("Mode.ReplicatedJob", "{MaxConcurrent: 1, TotalCompletions: 1}")
        .with("TaskTemplate.RestartPolicy", "{Condition: none}")
        .label(ChaosCluster.LABEL, "fault")
        .label(FAULT, fault.name())
        .label(NODE, target.member().name())
        .label(OPTIONS, target.options().toString())
        .stopGrace(GRACE)
        .on("node.id==" + target.member().id())
        .spec();
  }

  /// The `skein chaos inject` command for the same injection as from here.
  private static List<String> command(String name, Fault fault, FaultTarget target) {
    var words =
        new ArrayList<>(
            List.of(
                "skein",
                "chaos",
                "inject",
                "--once",
                name,
                "--for",
                target.lasts().toMillis() + "ms",
                "--deadman",
                target.deadman().toMillis() + "ms",
                "--seed",
                Long.toString(target.random().nextLong() >>> 1)));
    target
        .options()
        .forEach((option, value) -> words.addAll(List.of("--set", option + "=" + value)));
    for (var other : target.others().stream().limit(NODES_MAX).toList()) {
      var role = other.isManager() ? "manager" : "worker";
      for (var address : other.addresses()) {
        words.addAll(List.of("--other", String.join(",", other.name(), role, address)));
      }
    }
    words.add(fault.name());
    return words;
  }

  /// Waits for the job's end, or cancels the job if much of its time is left.
  private void end() throws IOException {
    if (endNanos - System.nanoTime() > EARLY_NANOS) {
      cancel();
      return;
    }
    await("is undone", END_WITHIN, _ -> awaitedTask(true));
    requireNoFailure();
    cluster.remove(name);
  }

  /// Has the task stopped early, and waits until it has ended.
  private void cancel() throws IOException {
    var ids = tasks().stream().map(task -> Json.text(task, "ID")).toList();
    cluster.remove(name);
    await("is undone", END_WITHIN, _ -> firstNotOver(ids));
  }

  private Optional<String> firstNotOver(List<String> ids) throws IOException {
    for (var id : ids) {
      var task = ApiException.unlessMissing(() -> cluster.object("/tasks/" + id));
      var state = task.map(found -> Json.text(found, "Status.State")).orElse("remove");
      if (!OVER.contains(state)) {
        return Optional.of("its task is " + state);
      }
    }
    return Optional.empty();
  }

  private List<JsonElement> tasks() throws IOException {

    var query = RequestTarget.of("/tasks").filter("service", name);
    return ApiException.unlessMissing(() -> cluster.list(query).asList()).orElse(List.of());
  }

  private void await(String what, Duration within, ClusterCondition.Check check)
      throws IOException {
    var goal = "the fault carried by %s to %s %s".formatted(name, node.name(), what);
    cluster.await(new ClusterCondition(goal, check), within);
  }

  /// Describes a task that has not ended or, unless `over`, has not begun; empty if there is none.
  private Optional<String> awaitedTask(boolean over) throws IOException {
    var tasks = tasks();
    if (tasks.isEmpty() && !over) {
      return Optional.of("there is no task");
    }
    for (var task : tasks) {
      var state = Json.text(task, "Status.State");
      if (!OVER.contains(state) && (over || !state.equals("running"))) {
        var why = Json.text(task, "Status.Err");
        return Optional.of("its task is %s %s".formatted(state, why).strip());
      }
    }
    return Optional.empty();
  }

  /// Throws the error of a failed task.
  private void requireNoFailure() throws IOException {
    for (var task : tasks()) {
      var state = Json.text(task, "Status.State");
      if (state.equals("failed") || state.equals("rejected")) {
        var code = Json.number(task, "Status.ContainerStatus.ExitCode", 0);
        var words = lastWords().orElse(Json.text(task, "Status.Err"));
        if (code == NOT_NOW_CODE) {
          throw new NoTargetException(words);
        }
        throw new IOException("%s: %s".formatted(node.name(), words));
      }
    }
  }

  private Optional<String> lastWords() {
    var text = new StringBuilder();
    try {
      cluster.ask(client -> {
        var query = RequestTarget.of("/services", name).path("/logs").with("stderr", "true");
        // The connection can't be used again, because the stream may not be read to its end.
        try (client;
            var body = client.stream(query.with("tail", "3").toString()).body()) {
          var frames = new LogFrames(body);
          for (var frame = frames.next();
              frame != null && text.length() < WORDS_MAX;
              frame = frames.next()) {
            text.append(new String(frame.payload(), StandardCharsets.UTF_8));
          }
        }
        return text;
      });
    } catch (IOException e) {
      // The node's daemon may be down: use the task's state instead.
    }
    return text.isEmpty() ? Optional.empty() : Optional.of(text.toString().strip());
  }
}
