package dev.skein.cli.command.alert;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ForEachArgument;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.cli.framework.UsageException;
import dev.skein.common.file.TextFile;
import dev.skein.common.text.LetterCase;
import dev.skein.common.time.GoDuration;
import dev.skein.common.time.Times;
import dev.skein.model.alert.ChannelNames;
import dev.skein.proto.v1.AddChannelRequest;
import dev.skein.proto.v1.AddedChannel;
import dev.skein.proto.v1.AlertChannel;
import dev.skein.proto.v1.AlertChannelSpec;
import dev.skein.proto.v1.AlertChannelStatus;
import dev.skein.proto.v1.AlertFormat;
import dev.skein.proto.v1.AlertTestRequest;
import dev.skein.proto.v1.AlertTestResults;
import java.io.IOException;
import java.time.Instant;

/// `skein alert channel …` and `skein alert test`.
final class ChannelCommands {
  private static final String PATH = "/skein/v1/alerts/channels";
  private static final Naming NAMING = new Naming(PATH, "Spec.Name");

  private ChannelCommands() {}

  static Group group() {
    return new Group(
        "Manage notification channels",
        new Entry("add", "Add a channel", ChannelCommands::add),
        Entry.ls("List channels", ChannelCommands::ls),
        Entry.rm("Remove channels", ChannelCommands::rm));
  }

  private static Leaf add() {
    return Leaf.of(
            "[OPTIONS] NAME URL",
            "Add a notification channel for alerts. URL is a webhook, an ntfy topic, or"
                + " smtp://USER:PASSWORD@HOST:PORT?from=ADDRESS&to=ADDRESS. Skein treats the"
                + " URL as a secret and never shows it again. Use - to read it from standard"
                + " input.")
        .flags(
            Flag.choice(
                "format",
                "Message format; by default the URL decides, and otherwise json",
                "slack",
                "discord",
                "telegram",
                "ntfy",
                "json",
                "mail",
                "heartbeat"),
            Flag.duration("after", "How long a problem must last before an alert is sent")
                .byDefault("30s"),
            Flag.bool(
                "deployments",
                "Also announce each deployment and rollback of a stack when it ends"),
            Flag.bool("outdated-images", "Also send the list of outdated images once a week"))
        // The usual error for a surplus argument would quote the URL.
        .arguments(2, Integer.MAX_VALUE)
        .examples(
            "skein alert channel add phone https://ntfy.sh/a-long-secret-topic",
            "skein alert channel add chat - < webhook.txt",
            "skein alert channel add ops"
                + " 'smtp://localhost?from=skein@example.com&to=ops@example.com'")
        .calls(ChannelCommands::create);
  }

  private static int create(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    if (arguments.positional().size() > 2) {
      throw new UsageException("give only a name and a URL; the format follows --format");
    }
    var name = requireName(arguments.argument(0));
    var url = arguments.argument(1);
    var format = LetterCase.upper(arguments.text("format", "unspecified"));
    var request =
        AddChannelRequest.newBuilder()
            .setName(name)
            .setOutdatedImages(arguments.is("outdated-images"))
            .setDeployments(arguments.is("deployments"))
            .setUrl(url.equals("-") ? TextFile.read(System.in, "standard input") : url)
            .setFormat(AlertFormat.valueOf("ALERT_FORMAT_" + format));
    arguments.copyDuration("after", request::setAfter);
    var added = client.post(PATH, request.build(), AddedChannel.getDefaultInstance());
    if (request.getDeployments() && !added.getDeployments()) {
      throw new FailureException(
          "channel %s was added, but the leader runs a release that announces no deployments: run \"skein swarm upgrade\", then remove the channel and add it again"
              .formatted(name));
    }
    context.println(
        "Channel %1$s sends %2$s to %3$s. Try it with \"skein alert test %1$s\"."
            .formatted(name, HumanUnits.word(added.getFormat()), added.getReceiver()));
    return ExitCode.SUCCESS;
  }

  /// A URL in the place of a name must reach neither an error nor the audit log.
  private static String requireName(String name) throws FailureException {
    if (!ChannelNames.isValid(name)) {
      throw new FailureException(ChannelNames.INVALID);
    }
    return name;
  }

  private static Leaf ls() {
    return Leaf.of("[OPTIONS]", "List channels and their delivery errors.")
        .flags(ListingFlags.FORMAT, ListingFlags.QUIET)
        .examples("skein alert channel ls")
        .readOnly()
        .calls(ChannelCommands::list);
  }

  private static int list(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var now = context.now();
    var listing =
        new Listing<AlertChannel>("ID")
            .field("ID", AlertChannel::getId)
            .column("Name", channel -> channel.getSpec().getName())
            .column("Format", channel -> HumanUnits.word(channel.getSpec().getFormat()))
            .column("Receiver", channel -> channel.getSpec().getReceiver())
            .column("After", channel -> after(channel.getSpec()))
            .column("LastSent", "LAST SENT", channel -> lastSent(channel.getStatus(), now))
            .column("Error", channel -> error(channel.getStatus(), now))
            .optionalColumn(
                "Weekly", channel -> channel.getSpec().getOutdatedImages() ? "outdated images" : "")
            .optionalColumn(
                "Announces", channel -> channel.getSpec().getDeployments() ? "deployments" : "");
    client.each(PATH, AlertChannel.getDefaultInstance(), listing::add);
    return ListingFlags.print(context, arguments, listing.sortBy("Name"));
  }

  private static String after(AlertChannelSpec spec) {
    return spec.hasAfter() ? GoDuration.format(Times.duration(spec.getAfter()).toNanos()) : "";
  }

  private static String lastSent(AlertChannelStatus status, Instant now) {
    return status.hasLastSentAt() ? HumanUnits.ago(status.getLastSentAt(), now) : "never";
  }

  private static String error(AlertChannelStatus status, Instant now) {
    return status.hasFailingSince()
        ? "failing for %s: %s"
            .formatted(
                HumanUnits.words(Times.instant(status.getFailingSince()), now), status.getError())
        : "";
  }

  private static Leaf rm() {
    return Leaf.of("CHANNEL [CHANNEL...]", "Remove channels and discard their queued messages.")
        .naming(NAMING)
        .examples("skein alert channel rm chat")
        .calls((context, arguments, client) -> {
          for (var name : arguments.positional()) {
            requireName(name);
          }
          return ForEachArgument.removing(PATH).run(context, arguments, client);
        });
  }

  static Leaf test() {
    return Leaf.of(
            "[CHANNEL...]",
            "Send a test message from the leader to the given channels, or to all"
                + " channels. The exit code is 1 if a delivery fails.")
        .naming(NAMING)
        .examples("skein alert test", "skein alert test chat")
        .calls(ChannelCommands::send);
  }

  private static int send(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var request = AlertTestRequest.newBuilder().addAllChannels(arguments.positional()).build();
    var answer =
        client.post("/skein/v1/alerts/test", request, AlertTestResults.getDefaultInstance());
    var code = ExitCode.SUCCESS;
    for (var result : answer.getResultsList()) {
      if (result.getError().isEmpty()) {
        context.println("%s: sent to %s".formatted(result.getChannel(), result.getReceiver()));
      } else {
        context.printError(
            "%s: not sent to %s: %s"
                .formatted(result.getChannel(), result.getReceiver(), result.getError()));
        code = ExitCode.FAILURE;
      }
    }
    return code;
  }
}
