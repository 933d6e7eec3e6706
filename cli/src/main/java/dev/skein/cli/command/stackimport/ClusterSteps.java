package dev.skein.cli.command.stackimport;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonObject;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.RequestTarget;
import dev.skein.cli.command.cluster.ClusterCommands;
import dev.skein.cli.command.cluster.PortRelease;
import dev.skein.cli.command.cluster.ScriptRun;
import dev.skein.cli.command.image.ImageTransfers;
import dev.skein.cli.command.service.ServiceCommands;
import dev.skein.cli.command.stackimport.ImportPlan.Place;
import dev.skein.cli.command.swarm.SwarmCommands;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.framework.Command;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Subcommand;
import dev.skein.cli.image.CommandWorkspace;
import dev.skein.cli.image.UserCache;
import dev.skein.cli.progress.Poller;
import dev.skein.model.image.ImageName;
import dev.skein.model.node.NodeStates;
import dev.skein.model.review.LossTypes;
import dev.skein.model.task.TaskStates;
import dev.skein.proto.v1.ClusterVolumeList;
import dev.skein.proto.v1.DeploymentState;
import dev.skein.proto.v1.Node;
import dev.skein.proto.v1.Service;
import dev.skein.proto.v1.StackList;
import dev.skein.proto.v1.StackStatus;
import dev.skein.proto.v1.StoredImageList;
import dev.skein.proto.v1.Task;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/// What an import does in the cluster, mostly with the ordinary commands. Each step can be
/// repeated.
///
/// @param stacks the commands below `skein stack`
record ClusterSteps(
    CommandContext context,
    Command.Group stacks,
    ImportHosts hosts,
    ImportHost node,
    ImportPlan plan) {
  private static final String STACKS = "/skein/v1/stacks";
  private static final Duration LOOK_PAUSE = Duration.ofMillis(250);
  private static final Duration NODE_LIMIT = Duration.ofMinutes(2);
  private static final String WARNING = "Warning: ";

  /// The leader's warnings that end with the copy of the data and the stop of the source.
  private static final String PASSING =
      ".*(starts empty, although Docker has data|another program has port).*";

  /// Copies the images that the cluster lacks. Before there is a cluster, the node keeps them.
  void copyImages() throws IOException {
    var present = new ArrayList<ImageName>();
    if (plan.cluster().isEmpty()) {
      try (var client = context.client()) {
        client
            .get("/skein/v1/images", StoredImageList.getDefaultInstance())
            .getImagesList()
            .forEach(
                image -> image.getTagsList().forEach(tag -> present.add(ImageName.parse(tag))));
      }
    }
    for (var image : plan.images()) {
      var host = hosts.get(image.host());
      if (present.contains(ImageName.parse(image.name()))) {
        continue;
      }
      context.announce("Copying the image " + image.name());
      if (host.isSameAs(node)
          && (node.fact("manager").equals("true") || !plan.cluster().isEmpty())) {
        var _ =
            node.ask(
                ImportHost.COPY_LIMIT,
                ScriptRun.Listener.NONE,
                List.of("load", image.id(), image.name()));
      } else {
        carry(host, image);
      }
    }
  }

  private void carry(ImportHost host, ImportPlan.Image image) throws IOException {
    try (var workspace = new CommandWorkspace();
        var client = context.client()) {
      var archive =
          workspace
              .directoryIn(new UserCache(context.environment(), context.now()).scratch())
              .resolve("image.tar");
      host.download(data -> Files.copy(data, archive), "save", image.id());
      new ImageTransfers(context, client, true).loadAs(archive, ImageName.parse(image.name()));
    }
  }

  /// Makes the node a cluster, with the images that it has. Nothing may ask the user now.
  void found() throws IOException {
    context.announce("Creating the cluster " + plan.cluster());
    var machine = node.address().toString();
    try (var dropped = new PrintStream(OutputStream.nullOutputStream(), false, UTF_8)) {
      var words = List.of(plan.cluster(), machine);
      if (Subcommand.run(
              context.unattended(dropped, context.err()), ClusterCommands.group(), "create", words)
          != ExitCode.SUCCESS) {
        throw new FailureException("the cluster could not be created");
      }
    }
    context.connectTo(null, null, null, null);
    context.useContext(plan.cluster());
    node.refresh();
    try (var client = context.client()) {
      for (var image : plan.images()) {
        new ImageTransfers(context, client, true).tag(image.name(), ImageName.parse(image.name()));
      }
    }
  }

  void createObjects() throws IOException {
    try (var client = context.client()) {
      for (var each : plan.creations()) {
        if (DestinationCheck.exists(each, client)) {
          continue;
        }
        var body = new JsonObject();
        body.addProperty("Name", each.name());
        if (each.kind().equals("network")) {
          body.addProperty("Driver", "overlay");
          body.addProperty("Attachable", true);
          body.addProperty("Internal", !each.data().isEmpty());
        } else {
          body.addProperty("Data", each.data());
        }
        if (plan.names().contains(each.stack())) {
          var labels = new JsonObject();
          labels.addProperty(ConvertedStack.STACK_LABEL, each.stack());
          body.add("Labels", labels);
        }
        var _ = client.post("/" + each.kind() + "s/create", body);
      }
    }
  }

  /// Lets the leader find a deployment's errors and warnings while the source still runs.
  ///
  /// @param notes are not repeated
  void rehearse(ProjectFolder folder, Set<String> notes) throws IOException {
    quietly(stacks, "diff", folder.arguments())
        .lines()
        .filter(line -> line.startsWith(WARNING))
        .map(line -> line.substring(WARNING.length()))
        .filter(warning -> !notes.contains(warning) && !warning.matches(PASSING))
        .forEach(context::warn);
    context.err().flush();
  }

  /// Runs a command and returns its output, which it shows only if the command fails.
  private String quietly(Command group, String name, List<String> words) throws IOException {
    var said = new ByteArrayOutputStream();
    var code = ExitCode.FAILURE;
    try (var stream = new PrintStream(said, true, UTF_8)) {
      code = Subcommand.run(context.unattended(stream, stream), group, name, words);
    } finally {
      if (code != ExitCode.SUCCESS) {
        context.err().print(said.toString(UTF_8));
      }
    }
    if (code != ExitCode.SUCCESS) {
      throw new FailureException("the step \"%s\" has failed".formatted(name));
    }
    return said.toString(UTF_8);
  }

  /// Waits until the node answers the leader. A deployment asks the nodes for their data, and would
  /// otherwise start the replicas empty on another node.
  void awaitNode() throws IOException {
    try (var client = context.client()) {
      var looks =
          new Poller<>(context, LOOK_PAUSE.toNanos(), () -> nodeAnswers(client))
              .within(NODE_LIMIT.toNanos())
              .toleratingSilence(NODE_LIMIT.toNanos(), client);
      while (looks.next()) {
        if (looks.answer()) {
          return;
        } else if (looks.round() == 0) {
          context.announce("Waiting for %s to answer the leader".formatted(node.name()));
        }
      }
    }
    throw new FailureException(
        "%s has not answered the leader within %d s"
            .formatted(node.name(), NODE_LIMIT.toSeconds()));
  }

  /// A node that has just stalled still counts as ready.
  private boolean nodeAnswers(EngineClient client) throws IOException {
    var id = node.fact("node");
    var volumes = RequestTarget.of("/skein/v1/volumes").with("node", id);
    return client.get(volumes, ClusterVolumeList.getDefaultInstance()).getWarningsCount() == 0
        && NodeStates.isReady(
            client.get(RequestTarget.of("/nodes", id), Node.getDefaultInstance()));
  }

  /// Ends the automatic reservations of the stopped source's ports.
  void releasePorts() throws IOException {
    awaitNode();
    try (var client = context.client()) {
      PortRelease.releaseIfReserved(context, client, node.fact("node"), plan.ports());
    }
  }

  /// Returns false if the user has ended the wait, while the deployment goes on.
  boolean deploy(ProjectFolder folder, String timeout) throws IOException {
    var words = new ArrayList<>(List.of("--timeout", timeout));
    // The user has confirmed the import, and a refusal would come after the source has stopped.
    words.add("--accept-losses=" + String.join(",", LossTypes.names()));
    words.addAll(folder.arguments());
    var code =
        Subcommand.run(context.unattended(context.out(), context.err()), stacks, "deploy", words);
    var name = folder.stack().name();
    try (var client = context.client()) {
      var state =
          client
              .get(RequestTarget.of(STACKS, name).path("/status"), StackStatus.getDefaultInstance())
              .getState();
      if (state == DeploymentState.DEPLOYMENT_STATE_DEPLOYING) {
        return false;
      } else if (code != ExitCode.SUCCESS || state != DeploymentState.DEPLOYMENT_STATE_DEPLOYED) {
        throw new FailureException(name + " has not become healthy");
      }
      var copies =
          plan.copies().stream()
              .filter(it -> it.place() == Place.VOLUME && it.stack().equals(name));
      for (var service : copies.flatMap(it -> it.services().stream()).distinct().toList()) {
        var tasks =
            client.list(
                RequestTarget.of("/tasks").filter("service", service), Task.getDefaultInstance());
        for (var task : tasks) {
          if (task.getSlot() == 1
              && TaskStates.isRunning(task)
              && !task.getNodeId().equals(node.fact("node"))) {
            var other =
                client.get(RequestTarget.of("/nodes", task.getNodeId()), Node.getDefaultInstance());
            throw new FailureException(
                "%s has started on %s without its data, which is on %s. What it has written stays on %2$s."
                    .formatted(service, other.getDescription().getHostname(), node.name()));
          }
        }
      }
    }
    return true;
  }

  /// Grants the exceptions that a stack's ports need in a new cluster, whose firewall could not be
  /// read while the source ran. They are not in the Compose file, because they would then end with
  /// the deployment of the user's own file.
  void keepPortsOpen(String stack) throws IOException {
    try (var client = context.client()) {
      var own =
          client.get(RequestTarget.of("/nodes", node.fact("node")), Node.getDefaultInstance());
      for (var service : client.list("/services", Service.getDefaultInstance())) {
        var spec = service.getSpec();
        if (!spec.getLabelsOrDefault(ConvertedStack.STACK_LABEL, "").equals(stack)) {
          continue;
        }
        for (var exception : ClosingPorts.exceptions(own, service)) {
          var words = List.of("--detach", "--task-firewall-allow-add", exception, spec.getName());
          var _ = quietly(ServiceCommands.group(), "update", words);
          context.announce(
              "Keeping the port open: %1$s has the exception %2$s. To end it, run \"skein service update --task-firewall-allow-rm %2$s %1$s\"."
                  .formatted(spec.getName(), exception));
        }
      }
    }
  }

  /// Removes the stacks, and the cluster if the import has created it. The volumes stay.
  void undo() throws IOException {
    if (plan.cluster().isEmpty()) {
      removeStacks();
      return;
    }
    node.refresh();
    if (!node.fact("node").isEmpty()) {
      context.useContext(null);
      context.connectTo(node.address().toString(), null, null, null);
      requireOnlyImported();
      removeStacks();
      var _ = quietly(SwarmCommands.group(), "leave", List.of("--force"));
    }
    if (context.contexts().exists(plan.cluster())) {
      context.contexts().remove(plan.cluster());
    }
  }

  /// The user may have begun to use the cluster after an interruption.
  private void requireOnlyImported() throws IOException {
    try (var client = context.client()) {
      var hasOthers =
          client.list("/services", Service.getDefaultInstance()).stream()
              .map(it -> it.getSpec().getLabelsOrDefault(ConvertedStack.STACK_LABEL, ""))
              .anyMatch(stack -> !plan.names().contains(stack));
      if (hasOthers || client.list("/nodes").size() > 1) {
        throw new FailureException("the new cluster has other services or nodes, so it stays");
      }
    }
  }

  private void removeStacks() throws IOException {
    var present = new ArrayList<String>();
    try (var client = context.client()) {
      client
          .get(STACKS, StackList.getDefaultInstance())
          .getStacksList()
          .forEach(it -> present.add(it.getName()));
    }
    present.retainAll(plan.names());
    if (!present.isEmpty()) {
      var _ = quietly(stacks, "rm", present);
    }
  }
}
