package dev.skein.cli.command.stack;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.LogFrames;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.command.task.ExecCommand;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.compose.read.ComposeFiles;
import dev.skein.cli.compose.read.ShortForms;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.Terminal;
import dev.skein.cli.progress.Poller;
import dev.skein.common.time.GoDuration;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.CreateRunRequest;
import dev.skein.proto.v1.CreatedExec;
import dev.skein.proto.v1.Dependency;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.ExecInfo;
import dev.skein.proto.v1.RunStatus;
import dev.skein.proto.v1.TaskState;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;

/// `skein stack run`
final class StackRunCommand {
  /// As in Compose, input and a terminal are the default.
  static final List<Flag> FLAGS =
      Stream.concat(
              ExecCommand.FLAGS.stream(),
              Stream.of(
                  Flag.bool("interactive", 'i', "Pass standard input to the command")
                      .byDefault("true"),
                  Flag.bool("tty", 't', "Allocate a pseudo-TTY").byDefault("if you have one"),
                  Flag.bool("no-tty", 'T', "Do not allocate a pseudo-TTY")))
          .toList();

  /// The exit code of a command that could not be started, as in shells.
  private static final int NOT_STARTED = 126;

  private static final long TIMEOUT_NANOS = 600_000_000_000L;
  private static final long PAUSE_NANOS = 300_000_000;

  /// How long the output and the task's state may disagree on whether the command has ended.
  private static final long END_NANOS = 30_000_000_000L;

  private final CommandContext context;
  private final Arguments arguments;
  private final EngineClient client;
  private RunStatus run;

  private StackRunCommand(
      CommandContext context, Arguments arguments, EngineClient client, RunStatus run) {
    this.context = context;
    this.arguments = arguments;
    this.client = client;
    this.run = run;
  }

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] [STACK] SERVICE [COMMAND] [ARG...]",
            "Run a one-off command in a new task with the settings and volumes of a"
                + " service, or run a job, and return its exit code.")
        .arguments(1, Integer.MAX_VALUE)
        .flags(
            StackArgument.FLAG,
            BindConflictCheck.FLAG,
            Flag.string("entrypoint", "string", "Override the image entrypoint"),
            Flag.bool(
                "no-deps", "Run even if dependencies are not running, and run no other job first"),
            Flag.bool("rm", "Ignored: the task is always removed"),
            Flag.duration("timeout", "Maximum time to wait for the task to start").byDefault("10m"))
        .flags(FLAGS)
        .flags(ComposeFlags.FLAGS)
        .flags(DeploymentImagePinner.FLAGS)
        .optionsFirst()
        .naming(Naming.PROJECT)
        .examples("skein stack run migrate", "skein stack run -e DEBUG=1 web ./manage.py shell")
        .calls(StackRunCommand::run);
  }

  static boolean hasInput(Arguments arguments) {
    return !arguments.has("interactive") || arguments.is("interactive");
  }

  static boolean hasTerminal(CommandContext context, Arguments arguments) throws IOException {
    return !arguments.is("no-tty")
        && (arguments.has("tty")
            ? arguments.is("tty")
            : context.terminal() && !Terminal.size().isEmpty());
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var target = StackArgument.of(context, arguments);
    var name = ConvertedStack.serviceName(target.stack(), target.service());
    var request =
        CreateRunRequest.newBuilder()
            .setService(name)
            .setNoDeps(arguments.is("no-deps"))
            .setReplacesEntrypoint(arguments.has("entrypoint"));
    request
        .getOverridesBuilder()
        .addAllCommand(ShortForms.words(arguments.text("entrypoint", "")))
        .addAllArgs(target.command())
        .addAllEnv(ExecCommand.variables(context, arguments))
        .setUser(arguments.text("user", ""))
        .setDir(arguments.text("workdir", ""))
        .setTty(hasTerminal(context, arguments))
        .setOpenStdin(hasInput(arguments));
    var binds = new BindConflictCheck(context, arguments, client, target.stack());
    var hasProject =
        target.stack().equals(target.project())
            || arguments.has("compose-file")
            || arguments.has("file");
    var conversion = hasProject ? convert(context, arguments, binds, target) : null;
    var jobs =
        request.getNoDeps()
            ? List.<Dependency>of()
            : (conversion == null
                    ? JobPrerequisites.deployed(client, target.stack(), name)
                    : new JobPrerequisites(conversion.content().getServicesList()))
                .of(name);
    var runs = new ArrayList<CreateRunRequest.Builder>();
    jobs.forEach(job -> runs.add(CreateRunRequest.newBuilder().setService(job.getService())));
    runs.add(request);
    if (conversion != null) {
      var names = runs.stream().map(CreateRunRequest.Builder::getService).toList();
      var project = project(context, arguments, client, binds, conversion, target.stack(), names);
      runs.forEach(each -> each.setProject(project));
    } else {
      // The leader refuses a job whose prerequisites nobody takes care of.
      runs.forEach(each -> each.setNoDeps(true));
    }
    context.interrupts().arm();
    for (var i = 0; i < jobs.size(); i++) {
      var job = jobs.get(i);
      context.printError("Running " + job.getService() + " first.");
      context.err().flush();
      var code = runOnce(context, arguments, client, target.stack(), runs.get(i).build());
      if (code != 0 && !job.getOptional()) {
        context.printError(
            "%s has exited with code %d, so %s is not run."
                .formatted(job.getService(), code, name));
        return code;
      }
    }
    return runOnce(context, arguments, client, target.stack(), request.build());
  }

  private static int runOnce(
      CommandContext context,
      Arguments arguments,
      EngineClient client,
      String stack,
      CreateRunRequest request)
      throws IOException {
    var path = StackLookup.query(stack, "run").toString();
    var run = client.post(path, request, RunStatus.getDefaultInstance());
    run.getWarningsList().forEach(context::warn);
    try {
      var overrides = request.getOverrides();
      return new StackRunCommand(context, arguments, client, run)
          .carryOut(overrides.getTty(), overrides.getOpenStdin());
    } finally {
      client.deleteIfPresent("/services/" + run.getId());
    }
  }

  private static ConvertedStack convert(
      CommandContext context, Arguments arguments, BindConflictCheck binds, StackArgument target)
      throws IOException {
    var problems = new Diagnostics();
    var options =
        ComposeFlags.options(context, arguments, target.stack(), List.of(target.service()));
    var project = ComposeFiles.load(options, problems);
    var conversion = project == null ? null : binds.convert(project, problems);
    if (conversion == null || !problems.errors().isEmpty()) {
      ComposeFlags.report(context, problems);
    }
    return Objects.requireNonNull(conversion);
  }

  /// The project with the images of these services in the cluster. None of them depends on its
  /// steps of `pre_start` or on the others, which need not be deployed.
  private static DeployStackRequest.Builder project(
      CommandContext context,
      Arguments arguments,
      EngineClient client,
      BindConflictCheck binds,
      ConvertedStack conversion,
      String stack,
      List<String> names)
      throws IOException {
    var dropped = names.stream().flatMap(name -> conversion.withHooks(name).stream()).toList();
    var request =
        DeployStackRequest.newBuilder()
            .setName(stack)
            .setContent(conversion.content())
            .addAllOnly(names);
    for (var service : request.getContentBuilder().getServicesBuilderList()) {
      var others =
          service.getDependsOnList().stream()
              .filter(each -> !dropped.contains(each.getService()))
              .toList();
      service.clearDependsOn().addAllDependsOn(others);
    }
    var images = new DeploymentImagePinner(context, arguments, client, conversion, request.build());
    binds.preview(images.binds());
    binds.judge(false);
    images.resolveAsDeployed();
    var published = images.published();
    binds.announce(published);
    return published;
  }

  private int carryOut(boolean tty, boolean input) throws IOException {
    long timeout = arguments.number("timeout", TIMEOUT_NANOS);
    await(() -> hasReached(TaskState.TASK_STATE_READY), timeout, "a node to prepare the task");
    try (var connection = context.client()) {
      var output = run.getAttachable() && !hasEnded() ? attach(connection, tty, input) : null;
      renew(true);
      await(() -> hasReached(TaskState.TASK_STATE_RUNNING), timeout, "the task to start");
      if (!run.getStatus().hasContainerStatus()) {
        context.printError("The command could not be started: " + run.getStatus().getErr());
        return NOT_STARTED;
      }
      var carried = new FutureTask<>(output != null ? output : () -> followLog(connection));
      Thread.ofPlatform().daemon().start(carried);
      await(
          () -> carried.isDone() || run.getStatus().getState() == TaskState.TASK_STATE_ORPHANED,
          Long.MAX_VALUE,
          "the command");
      if (carried.state() != Future.State.SUCCESS || !carried.resultNow()) {
        context.printError(
            "The output has broken off, so the run is ended. " + run.getStatus().getErr());
        return ExitCode.UNKNOWN;
      }
    }
    await(this::hasEnded, END_NANOS, "the exit code");
    var code = run.getStatus().getContainerStatus().getExitCode();
    if (code == 0 && run.getStatus().getState() != TaskState.TASK_STATE_COMPLETE) {
      context.printError(
          "The command was stopped, and is not run again. " + run.getStatus().getErr());
      return ExitCode.UNKNOWN;
    }
    return code;
  }

  /// Connects to the task before it starts, so that no output is missed.
  ///
  /// @return carries the streams, and tells whether they were complete
  private Callable<Boolean> attach(EngineClient connection, boolean tty, boolean input)
      throws IOException {
    var create = RequestTarget.of("/skein/v1/runs", run.getId()).path("/attach");
    create.with("tty", Boolean.toString(tty)).with("stdin", Boolean.toString(input));
    var exec = "/exec/" + client.post(create, null, CreatedExec.getDefaultInstance()).getId();
    var streams = connection.duplex(exec + "/start");
    if (!inspect(exec).getRunning()) {
      var _ = ExecCommand.print(context, new LogFrames(streams.received()));
      throw new FailureException("The command was not started.");
    }
    return () ->
        ExecCommand.carry(context, exec, streams, tty, input) && inspect(exec).getExitCode() == 0;
  }

  /// Uses a connection of its own, because the output's thread calls it too.
  private ExecInfo inspect(String exec) throws IOException {
    try (var own = context.client()) {
      return own.get(exec + "/json", ExecInfo.getDefaultInstance());
    }
  }

  private boolean followLog(EngineClient connection) throws IOException {
    var log = "/tasks/" + run.getTaskId() + "/logs?stdout=1&stderr=1&follow=1";
    return ExecCommand.print(context, new LogFrames(connection.stream(log).body()));
  }

  private boolean hasReached(TaskState state) {
    return !TaskStates.isBefore(run.getStatus().getState(), state);
  }

  private boolean hasEnded() {
    return TaskStates.isTerminal(run.getStatus().getState());
  }

  /// Keeps the run alive until the condition holds.
  private void await(BooleanSupplier condition, long nanos, String awaited) throws IOException {
    var poller = new Poller<>(context, PAUSE_NANOS, () -> renew(false));
    poller.startingWith(run).within(nanos);
    var told = "";
    while (poller.next()) {
      if (condition.getAsBoolean()) {
        return;
      }
      var problem = run.getStatus().getErr();
      if (!problem.isEmpty() && !problem.equals(told) && !hasReached(TaskState.TASK_STATE_READY)) {
        told = problem;
        context.printError("Waiting for " + awaited + ": " + problem);
        context.err().flush();
      }
    }
    throw new FailureException(
        poller.hasTimedOut()
            ? "Gave up waiting for %s after %s. %s"
                .formatted(awaited, GoDuration.format(nanos), run.getStatus().getErr())
                .strip()
            : "Interrupted: the run is stopped and removed.");
  }

  private RunStatus renew(boolean start) throws IOException {
    var target = "/skein/v1/runs/" + run.getId() + "/renew?start=" + start;
    run = client.post(target, null, RunStatus.getDefaultInstance());
    return run;
  }
}
