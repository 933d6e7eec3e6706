package dev.skein.cli.command.stack;

import static java.util.Objects.requireNonNull;

import dev.skein.cli.client.DevClusterFinder;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.UnknownOutcomeException;
import dev.skein.cli.command.access.TokenCommands;
import dev.skein.cli.compose.convert.ConvertedStack;
import dev.skein.cli.compose.model.ComposeProject;
import dev.skein.cli.compose.model.Diagnostics;
import dev.skein.cli.compose.read.ComposeFiles;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.framework.UsageException;
import dev.skein.common.time.GoDuration;
import dev.skein.common.time.Times;
import dev.skein.model.service.RuntimeKind;
import dev.skein.proto.v1.DeployStackRequest;
import dev.skein.proto.v1.DeployStackResponse;
import dev.skein.proto.v1.ObjectKind;
import dev.skein.proto.v1.StackAction;
import dev.skein.proto.v1.StackChange;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/// `skein stack deploy` and `skein stack diff`
final class StackDeployCommands {
  private static final String USAGE = "[OPTIONS] [STACK] [SERVICE...]";

  /// The leader answers an identical request with the revision that it has made of the first.
  private static final int ATTEMPTS = 3;

  private static final int CHECKPOINT_DAYS = 7;

  private static final List<Flag> FLAGS =
      List.of(
          Flag.list("service", 's', "name", "Limit to this service (repeatable)"),
          Flag.bool("prune", "Remove services that are not in the Compose file"),
          Flag.of(
                  "expires",
                  "duration",
                  "Remove the stack unless it is redeployed within this time",
                  TokenCommands::lifetime)
              .byDefault("never"),
          Flag.bool("expire-volumes", "Also remove volumes when the stack expires"),
          BindConflictCheck.FLAG);

  private StackDeployCommands() {}

  static Leaf deploy() {
    return Leaf.of(
            USAGE,
            "Deploy a Compose project: build and upload its images, start its services"
                + " in dependency order, and wait until they are healthy. The stack name"
                + " defaults to the project name.")
        .flags(ComposeFlags.FLAGS)
        .flags(FLAGS)
        .flags(DeploymentImagePinner.FLAGS)
        .flags(
            DeploymentOrigin.MESSAGE,
            Flag.bool("build", "Build the images even if their files are unchanged"),
            Flag.bool("rollback-on-failure", "Roll back the whole stack if the deployment fails"),
            DataFromOption.FLAG,
            Flag.bool("checkpoint", "Checkpoint the volumes before deploying"),
            Flag.of(
                    "checkpoint-keep",
                    "duration",
                    "How long to keep the checkpoint",
                    GoDuration::parseWithDays)
                .byDefault(CHECKPOINT_DAYS + "d"),
            Flag.duration("timeout", "Maximum time to wait for the stack to become healthy")
                .byDefault("10m"))
        .flags(Confirmation.STRICT, Confirmation.ACCEPT_LOSSES)
        .flags(DeploymentProgress.FLAGS)
        .examples(
            "skein stack deploy",
            "skein stack deploy --rollback-on-failure -c compose.yaml -c production.yaml shop",
            "skein stack deploy --checkpoint -m 'Migrate the orders table'",
            "skein stack deploy --data-from shop staging",
            "skein stack deploy --data-from shop@1h --expires 2h rescue",
            "skein stack deploy --expires 7d --expire-volumes pr-42",
            "skein stack deploy --service web")
        .calls((context, arguments, client) ->
            run(context, arguments, client, arguments.is("dry-run")));
  }

  static Leaf diff() {
    return Leaf.of(
            USAGE,
            "Show what a deployment would change, and which tasks it would replace. With --from or"
                + " --to, compare two revisions instead.")
        .flags(ComposeFlags.FLAGS)
        .flags(FLAGS)
        .flags(DeploymentImagePinner.FLAGS)
        .flags(RevisionComparison.FLAGS)
        .flags(
            Flag.choice("format", "Output format", "text", "json").byDefault("text"),
            Flag.bool("exit-code", "Exit with 1 if something would change"))
        .examples(
            "skein stack diff",
            "skein stack diff --prune -c stack.yml shop",
            "skein stack diff --from 3 --to 7 shop")
        .calls((context, arguments, client) ->
            RevisionComparison.isRequested(arguments)
                ? RevisionComparison.run(
                    context,
                    arguments,
                    client,
                    Stream.concat(FLAGS.stream(), DeploymentImagePinner.FLAGS.stream()).toList())
                : run(context, arguments, client, true));
  }

  private static int run(
      CommandContext context, Arguments arguments, EngineClient client, boolean dryRun)
      throws IOException {
    var words = arguments.positional();
    var given = words.isEmpty() ? "" : ForEachArgument.requireName(words.getFirst());
    var chosen = new ArrayList<>(arguments.texts("service"));
    words.stream().skip(1).forEach(chosen::add);

    var problems = new Diagnostics();
    var project =
        ComposeFiles.load(ComposeFlags.options(context, arguments, given, chosen), problems);
    var binds =
        new BindConflictCheck(context, arguments, client, project == null ? "" : project.name());
    var conversion = project == null ? null : binds.convert(project, problems);
    ComposeFlags.report(context, problems);
    var stack = requireNonNull(project).name();
    var request = request(context, arguments, project, requireNonNull(conversion), chosen);
    if (words.size() == 1 && !arguments.has("compose-file") && !arguments.has("file")) {
      refuseServiceAsStack(client, project, request);
    }

    conversion = CopyImageTags.protect(context, client, request, conversion);
    request = request.toBuilder().setContent(conversion.content()).build();
    adviseOnLocalCluster(context, client, request);
    var origin = new DeploymentOrigin(context, project, conversion, arguments.text("message", ""));
    var images = new DeploymentImagePinner(context, arguments, client, conversion, request);
    binds.preview(images.binds());
    binds.judge(dryRun);
    images.resolve();
    try (var tags = images.checkKeptTags()) {
      int code;
      if (dryRun) {
        var answer = send(client, origin, images.asTheyWouldBe().setDryRun(true));
        if (answer.hasCopy()) {
          DataFromOption.printPlan(context, request, answer.getCopy());
        }
        code = ChangePrinter.preview(context, arguments, stack, answer, binds.changed());
      } else {
        var told =
            request.hasDataFrom()
                ? DataFromOption.announce(context, images.unpublished())
                : List.<String>of();
        var begun = DataFromOption.withoutWarnings(begin(client, origin, images, binds), told);
        code = follow(context, arguments, client, request, begun, problems);
      }
      tags.warnings().forEach(context::warn);
      return code;
    }
  }

  private static DeployStackResponse begin(
      EngineClient client,
      DeploymentOrigin origin,
      DeploymentImagePinner images,
      BindConflictCheck binds)
      throws IOException {
    if (images.needPublishing()) {
      // A build takes long, and moves a tag: first let the leader find the request's errors.
      var _ = send(client, origin, images.unpublished().setDryRun(true));
    }
    var published = images.published();
    binds.announce(published);
    return send(client, origin, published);
  }

  private static int follow(
      CommandContext context,
      Arguments arguments,
      EngineClient client,
      DeployStackRequest request,
      DeployStackResponse begun,
      Diagnostics problems)
      throws IOException {
    var stack = request.getName();
    if (begun.getChangesList().stream().anyMatch(StackDeployCommands::mayAddMounts)) {
      problems.notes().forEach(note -> context.printError(HumanUnits.capital(note) + "."));
    }
    var code = DeploymentProgress.follow(context, arguments, stack, begun);
    var services =
        request.getContent().getServicesList().stream().map(each -> each.getSpec().getName());
    DevClusterFinder.portWarnings(client.endpoint(), context.environment(), services.toList())
        .forEach(context::warn);
    return StackRoutes.report(context, arguments, stack, code);
  }

  /// The notes say what has become of mounts, which is news only once.
  private static boolean mayAddMounts(StackChange change) {
    return change.getKind() == ObjectKind.OBJECT_KIND_SERVICE
        && (change.getAction() == StackAction.STACK_ACTION_CREATE
            || change.getFieldsList().stream()
                .anyMatch(field -> field.getPath().contains(".Mounts[") && !field.hasBefore()));
  }

  private static DeployStackRequest request(
      CommandContext context,
      Arguments arguments,
      ComposeProject project,
      ConvertedStack conversion,
      List<String> chosen) {
    var stack = project.name();
    var request =
        DeployStackRequest.newBuilder()
            .setName(stack)
            .setContent(conversion.content())
            .setDefaultsLevel(ConvertedStack.DEFAULTS_LEVEL)
            .setPrune(arguments.is("prune"))
            .setRollbackOnFailure(arguments.is("rollback-on-failure"));
    project.inactive().forEach(key -> request.addInactive(ConvertedStack.serviceName(stack, key)));
    if (arguments.number("timeout", 1) <= 0) {
      throw new UsageException("--timeout must be longer than 0");
    }
    arguments.copyDuration("timeout", request::setTimeout);
    DataFromOption.read(context, arguments, request);
    var lifetime = arguments.get("expires", Duration.class);
    if (lifetime != null && !lifetime.isZero()) {
      request.setExpiresAfter(Times.proto(lifetime));
      request.setExpireVolumes(arguments.is("expire-volumes"));
    } else if (arguments.is("expire-volumes")) {
      throw new UsageException("--expire-volumes needs --expires with a time");
    }
    if (arguments.is("checkpoint")) {
      request.setCheckpointKeep(Times.proto(Duration.ofDays(CHECKPOINT_DAYS)));
      arguments.copyDuration("checkpoint-keep", request::setCheckpointKeep);
    } else if (arguments.has("checkpoint-keep")) {
      throw new UsageException("--checkpoint-keep needs --checkpoint");
    }
    if (request.getPrune() && !chosen.isEmpty()) {
      throw new UsageException("--prune does not go with single services");
    }
    for (var service : chosen) {
      request.addAllOnly(conversion.withHooks(ConvertedStack.serviceName(stack, service)));
    }
    return request.build();
  }

  /// Without root the deployment could only fail, after its builds and its timeout.
  private static void adviseOnLocalCluster(
      CommandContext context, EngineClient client, DeployStackRequest request)
      throws FailureException {
    var advice = DevClusterFinder.containerAdvice(client.endpoint(), context.environment());
    if (advice != null
        && request.getContent().getServicesList().stream()
            .anyMatch(each -> RuntimeKind.of(each.getSpec().getTaskTemplate()).hasImage())) {
      if (!context.root()) {
        throw new FailureException(advice);
      }
      context.warn(advice);
    }
  }

  /// Compose's users write `up web` for one service. Here that would start a second stack.
  private static void refuseServiceAsStack(
      EngineClient client, ComposeProject project, DeployStackRequest request) throws IOException {
    var word = request.getName();
    var names =
        request.getContent().getServicesList().stream()
            .map(each -> each.getSpec().getName())
            .toList();
    if (names.size() > 1
        && names.contains(word + "_" + word)
        && !project.directory().endsWith(word)
        && StackLookup.services(client, word).isEmpty()) {
      throw new UsageException(
          ("%1$s is a service of this project, but the first argument names the stack. For that"
                  + " service, use --service %1$s; for a new stack of that name, name the file with"
                  + " -c")
              .formatted(word));
    }
  }

  private static DeployStackResponse send(
      EngineClient client, DeploymentOrigin origin, DeployStackRequest.Builder request)
      throws IOException {
    var target = StackLookup.query(request.getName(), "deploy").toString();
    for (var attempt = 1; ; attempt++) {
      try {
        return origin.send(client, target, request.build());
      } catch (UnknownOutcomeException e) {
        if (attempt == ATTEMPTS) {
          throw e;
        }
      }
    }
  }
}
