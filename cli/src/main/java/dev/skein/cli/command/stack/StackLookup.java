package dev.skein.cli.command.stack;

import com.google.protobuf.Message;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.compose.read.ComposeFiles;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.UsageException;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.Service;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Finds a stack's name, its path in the API, and its services, for all commands for stacks.
final class StackLookup {
  static final String PATH = "/skein/v1/stacks";

  static final Naming NAMING = new Naming(PATH, "Name");

  private StackLookup() {}

  /// The stack that the first argument names, or else that of the project in the working directory.
  static String name(CommandContext context, Arguments arguments) throws IOException {
    if (!arguments.positional().isEmpty()) {
      return arguments.name(0);
    }
    context.requireOwnProcess();
    var problems = new Diagnostics();
    var project =
        ComposeFiles.load(ComposeFlags.options(context, arguments, "", List.of()), problems);
    if (project == null || project.name().isEmpty()) {
      throw new UsageException(
          "name a stack, or go to its project's folder: " + problems.errors().getFirst());
    }
    return project.name();
  }

  static RequestTarget query(String stack, String operation) {
    return RequestTarget.of(PATH, stack).path("/" + operation);
  }

  /// The value of a `label` filter for a stack's objects.
  static String label(String stack) {
    return ConvertedStack.STACK_LABEL + "=" + stack;
  }

  static List<Service> services(EngineClient client, String stack) throws IOException {
    var target = RequestTarget.of("/services").filter("label", label(stack));
    return client.list(target, Service.getDefaultInstance());
  }

  /// The ids of a stack's services by their names.
  ///
  /// @throws FailureException if it has none
  static Map<String, String> requireServices(EngineClient client, String stack) throws IOException {
    var ids = new TreeMap<String, String>();
    client
        .names(RequestTarget.of("/services").filter("label", label(stack)), "Spec.Name")
        .forEach((id, name) -> ids.put(name, id));
    if (ids.isEmpty()) {
      throw new FailureException("nothing found in stack: " + stack);
    }
    return ids;
  }

  /// The full name of the service that a user names, with or without the stack's prefix.
  static String service(String stack, String given, Collection<String> known)
      throws FailureException {
    for (var name : List.of(ConvertedStack.serviceName(stack, given), given)) {
      if (known.contains(name)) {
        return name;
      }
    }
    throw new FailureException(
        "stack %s has no service %s: it has %s".formatted(stack, given, String.join(", ", known)));
  }

  /// Asks for a deployment or a rollback.
  static DeployStackResponse change(EngineClient client, String target, Message request)
      throws IOException {
    return client.post(target, request, DeployStackResponse.getDefaultInstance());
  }
}
