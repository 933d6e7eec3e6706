package dev.skein.worker.runtime.container;

import com.google.gson.JsonObject;
import dev.skein.containerd.ExecRequest;
import dev.skein.containerd.ProcessRequest;
import dev.skein.host.cgroup.ProcessTree;
import dev.skein.host.file.FileTree;
import dev.skein.host.process.Signal;
import dev.skein.proto.v1.ExecRun;
import dev.skein.proto.v1.TerminalSize;
import dev.skein.worker.containerd.ContainerdException;
import dev.skein.worker.runtime.ExecProcess;
import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.Stdio;
import io.grpc.Status;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/// A user's command in a container. The shim copies between its streams and our FIFOs.
final class ContainerExec implements ExecProcess.Piped {
  private final ContainerdContainers engine;
  private final ProcessRequest process;
  private final Stdio stdio;
  private volatile boolean ended;

  private ContainerExec(ContainerdContainers engine, ExecRun run, Stdio stdio) {
    this.engine = engine;
    this.stdio = stdio;
    process =
        ProcessRequest.newBuilder().setContainerId(run.getTarget()).setExecId(run.getId()).build();
  }

  /// @param directory for FIFOs until the command has started
  static ContainerExec start(ContainerdContainers engine, ExecRun run, Path directory)
      throws IOException, RuntimeRejection {
    var config = run.getConfig();
    var fifos = Files.createTempDirectory(directory, "exec");
    var command = new ContainerExec(engine, run, Stdio.fifos(fifos, config.getTty()));
    try {
      engine.join(
          command.process,
          spec(engine, run),
          ExecRequest.newBuilder()
              .setTerminal(config.getTty())
              .setStdin(config.getAttachStdin() ? fifos.resolve("stdin").toString() : "")
              .setStdout(fifos.resolve("stdout").toString())
              .setStderr(config.getTty() ? "" : fifos.resolve("stderr").toString()));
      engine.start(command.process);
      return command;
    } catch (IOException | RuntimeRejection | RuntimeException e) {
      try (command) {
        if (isMissing(config.getCmd(0), e) && !ContainerAccess.isOneOff(run.getTarget())) {
          throw new IOException(
              "%s. To open a shell beside the task, run \"skein exec -it --image busybox %s sh\""
                  .formatted(e.getMessage(), run.getTarget()),
              e);
        }
        throw e;
      }
    } finally {
      FileTree.delete(fifos);
    }
  }

  /// runc reports a missing program only in words.
  private static boolean isMissing(String program, Exception failure) {
    var message = String.valueOf(failure.getMessage());
    return message.contains("executable file not found")
        || message.contains("stat " + program + ": no such file");
  }

  private static JsonObject spec(ContainerdContainers engine, ExecRun run)
      throws IOException, RuntimeRejection {
    var config = run.getConfig();
    var process =
        OciSpec.joined(engine.spec(run.getTarget()), config.getCmdList(), mark(run.getId()));
    var env = process.getAsJsonArray("env");
    ExecProcess.environment(config.getTty(), config.getEnvList())
        .forEach((name, value) -> {
          env.asList().removeIf(old -> old.getAsString().startsWith(name + "="));
          env.add(name + "=" + value);
        });
    process.addProperty("terminal", config.getTty());
    setSize(process, config.getConsoleSizeList());
    if (!config.getWorkingDir().isEmpty()) {
      process.addProperty("cwd", config.getWorkingDir());
    }
    if (!config.getUser().isEmpty()) {
      var user = ContainerUser.resolve(config.getUser(), List.of(), engine.files(run.getTarget()));
      // The container's umask stays.
      OciSpec.account(user).asMap().forEach(process.getAsJsonObject("user")::add);
    }
    return process;
  }

  /// Gives the terminal of an OCI process its first size.
  ///
  /// @param size rows and columns, or empty
  static void setSize(JsonObject process, List<Integer> size) {
    if (size.size() == 2) {
      var json = new JsonObject();
      json.addProperty("height", size.get(0));
      json.addProperty("width", size.get(1));
      process.add("consoleSize", json);
    }
  }

  private static String mark(String id) {
    return MARK + "=" + id;
  }

  @Override
  public Stdio stdio() {
    return stdio;
  }

  @Override
  public void endInput() throws IOException {
    engine.releaseInput(process);
    stdio.input().close();
  }

  @Override
  public void resize(TerminalSize size) throws IOException {
    engine.resize(process, size);
  }

  @Override
  public int await() throws IOException {
    var code = engine.await(process, null).getExitStatus();
    ended = true;
    return code;
  }

  @Override
  public void kill() throws IOException {
    if (!ended) {
      var tree = new ProcessTree(mark(process.getExecId()), null);
      tree.unwind();
      tree.kill();
      try {
        engine.kill(process, Signal.KILL, false);
      } catch (ContainerdException e) {
        if (!e.is(Status.Code.FAILED_PRECONDITION)) {
          throw e;
        }
        // It was never started.
      }
    }
  }

  @Override
  public void close() throws IOException {
    // Calls of an interrupted thread fail.
    var interrupted = Thread.interrupted();
    try (stdio) {
      kill();
      engine.leave(process);
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }
}
