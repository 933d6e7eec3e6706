package dev.skein.cli.framework;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.client.UnreachableException;
import java.io.IOException;

/// Applies a step to each argument; a failure doesn't stop the rest.
public final class ForEachArgument {
  /// The step for one argument.
  public interface Step {
    void apply(String argument) throws IOException;
  }

  /// The step for one argument of a command that calls the daemon.
  public interface Call {
    void apply(CommandContext context, Arguments arguments, EngineClient client, String argument)
        throws IOException;
  }

  private ForEachArgument() {}

  /// Returns the action that makes a call for each of the command's arguments.
  public static Command.ClientAction calling(Call call) {
    return (context, arguments, client) ->
        run(context, arguments.positional(), name -> call.apply(context, arguments, client, name));
  }

  /// Returns the highest exit code of all steps.
  ///
  /// @throws UnreachableException if no daemon answers; the remaining arguments are skipped
  public static int run(CommandContext context, Iterable<String> arguments, Step step)
      throws IOException {
    int code = ExitCode.SUCCESS;
    for (String argument : arguments) {
      try {
        step.apply(requireName(argument));
      } catch (UnreachableException e) {
        throw e;
      } catch (IOException e) {
        code = Math.max(code, FailureMessages.report(context, e));
      }
    }
    return code;
  }

  /// Refuses an empty name, such as that of an unset shell variable.
  public static String requireName(String name) throws FailureException {
    if (name.isEmpty()) {
      throw new FailureException("invalid name or ID: the value is empty");
    }
    return name;
  }

  /// The action that removes objects below a path of the API, with `--force` if it is given.
  public static Command.ClientAction removing(String path) {
    return calling((context, arguments, client, name) -> {
      RequestTarget query = RequestTarget.of(path, name).withSwitch("force", arguments.is("force"));
      context.warnOf(client.delete(query.toString()));
      context.println(name);
    });
  }
}
