package dev.skein.cli.command.alert;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.common.time.GoDuration;
import dev.skein.common.time.Times;
import dev.skein.proto.v1.MuteList;
import dev.skein.proto.v1.MuteRequest;
import dev.skein.proto.v1.MuteResponse;
import dev.skein.proto.v1.MuteSummary;
import dev.skein.proto.v1.UnmuteRequest;
import java.io.IOException;
import java.time.Duration;
import java.time.format.DateTimeFormatter;
import java.util.Locale;

/// `skein alert mute`, `unmute` and `mutes`.
final class MuteCommands {
  private static final String PATH = "/skein/v1/alerts";

  private MuteCommands() {}

  static Leaf mute() {
    return Leaf.of(
            "[OPTIONS] [SUBJECT]",
            "Mute alerts temporarily on all channels. SUBJECT is a problem ID, a problem"
                + " type or an object name. Omit it to mute all problems.")
        .flags(
            Flag.of("for", "duration", "Mute duration, up to 3650d", GoDuration::parseWithDays)
                .byDefault("1h"))
        .examples(
            "skein alert mute --for 2h",
            "skein alert mute w1 --for 30m",
            "skein alert mute two-managers --for 3650d")
        .simpleChange()
        .calls(MuteCommands::begin);
  }

  private static int begin(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var request =
        MuteRequest.newBuilder()
            .setSubject(subject(arguments))
            .setDuration(Times.proto(Duration.ofHours(1)));
    arguments.copyDuration("for", request::setDuration);
    var answer = client.post(PATH + "/mute", request.build(), MuteResponse.getDefaultInstance());
    var mute = answer.getMute();
    context.println("Muted %s until %s.".formatted(named(mute), until(context, mute)));
    if (mute.getMatchCount() > 0) {
      context.println("The mute now matches " + matches(mute) + ".");
    }
    answer.getWarningsList().forEach(context::warn);
    return ExitCode.SUCCESS;
  }

  static Leaf unmute() {
    return Leaf.of(
            "[SUBJECT]",
            "Unmute SUBJECT. Omit SUBJECT to remove the mute that covers all problems.")
        .examples("skein alert unmute", "skein alert unmute w1")
        .simpleChange()
        .calls(MuteCommands::end);
  }

  private static int end(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var request = UnmuteRequest.newBuilder().setSubject(subject(arguments)).build();
    var answer = client.post(PATH + "/unmute", request, MuteResponse.getDefaultInstance());
    context.println("The mute of %s has ended.".formatted(named(answer.getMute())));
    return ExitCode.SUCCESS;
  }

  static Leaf ls() {
    return Leaf.of("[OPTIONS]", "List mutes and the problems they currently match.")
        .flags(ListingFlags.FORMAT)
        .examples("skein alert mutes")
        .readOnly()
        .calls(MuteCommands::list);
  }

  private static int list(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var listing =
        new Listing<MuteSummary>("Subject")
            .column("Subject", MuteCommands::named)
            .column("Until", mute -> until(context, mute))
            .column("Matches", MuteCommands::matches);
    client.get(PATH + "/mutes", MuteList.getDefaultInstance()).getMutesList().forEach(listing::add);
    return ListingFlags.print(context, arguments, listing.sortBy("Subject"));
  }

  /// An empty argument is refused: an unset shell variable must not mute everything.
  private static String subject(Arguments arguments) throws IOException {
    return arguments.positional().isEmpty() ? "" : arguments.name(0);
  }

  private static String named(MuteSummary mute) {
    return mute.getSubject().isEmpty() ? "all problems" : mute.getSubject();
  }

  private static String until(CommandContext context, MuteSummary mute) {
    return DateTimeFormatter.ofPattern("uuuu-MM-dd HH:mm xxx", Locale.ROOT)
        .format(Times.instant(mute.getUntil()).atZone(context.zone()));
  }

  private static String matches(MuteSummary mute) {
    var more = mute.getMatchCount() - mute.getMatchesCount();
    return String.join(", ", mute.getMatchesList()) + (more > 0 ? " and " + more + " more" : "");
  }
}
