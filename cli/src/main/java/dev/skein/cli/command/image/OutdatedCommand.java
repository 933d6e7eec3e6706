package dev.skein.cli.command.image;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.common.text.UserText;
import dev.skein.model.image.OutdatedImageText;
import dev.skein.proto.v1.OutdatedImage;
import dev.skein.proto.v1.OutdatedImageList;
import java.io.IOException;
import java.util.List;

/// `skein image outdated`
final class OutdatedCommand {
  /// Longer than the daemon waits for the leader.
  private static final int ANSWER_SECONDS = 60;

  private OutdatedCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS]",
            "List the services whose image tag has moved, or that have a newer version tag of the"
                + " same form. This deploys nothing. The exit code is 1 if a registry could not be"
                + " checked.")
        .flags(ListingFlags.FORMAT)
        .examples("skein image outdated", "skein image outdated --format json")
        .calls(ANSWER_SECONDS, OutdatedCommand::list);
  }

  private static int list(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var list = client.get("/skein/v1/images/outdated", OutdatedImageList.getDefaultInstance());
    var rows = list.getServicesList();
    var format = arguments.text("format", "table");
    if (format.isEmpty() || format.equals("table")) {
      printTable(context, list);
    } else {
      context.out().print(listing(rows).render(format, false));
    }
    var failed =
        rows.stream().filter(OutdatedImage::getFailed).map(OutdatedImage::getService).toList();
    if (failed.isEmpty()) {
      return ExitCode.SUCCESS;
    }
    context.printError("The check failed for " + UserText.some(failed, 5) + ".");
    return ExitCode.FAILURE;
  }

  /// The reasons are too long for a column.
  private static void printTable(CommandContext context, OutdatedImageList list) {
    var outdated = list.getServicesList().stream().filter(OutdatedImageText::hasUpdate).toList();
    if (outdated.isEmpty()) {
      context.println("No updates found.");
    } else {
      context.out().print(listing(outdated).render(null, false));
    }
    var unchecked =
        list.getServicesList().stream().filter(it -> !it.getUnchecked().isEmpty()).toList();
    if (!unchecked.isEmpty()) {
      context.println("");
      context.println("Not fully checked:");
    }
    for (var row : unchecked) {
      context.printOneLine(
          "  %s (%s): %s".formatted(row.getService(), row.getImage(), row.getUnchecked()));
    }
    var count = list.getUpToDate();
    if (count > 0) {
      context.println("");
      context.println(count + (count == 1 ? " service is" : " services are") + " up to date.");
    }
  }

  private static Listing<OutdatedImage> listing(List<OutdatedImage> rows) {
    return new Listing<OutdatedImage>("Service")
        .column("Service", OutdatedImage::getService)
        .column("Image", OutdatedImage::getImage)
        .column("Moved", "TAG MOVED", row -> row.getMovedTo().isEmpty() ? "" : "yes")
        .column("Newer", OutdatedImage::getNewer)
        .column("NewerMajor", "NEWER MAJOR", OutdatedImage::getNewerMajor)
        .field("MovedTo", "MOVED TO", OutdatedImage::getMovedTo)
        .field("Unchecked", OutdatedImage::getUnchecked)
        .field("Failed", OutdatedImage::getFailed)
        .addAll(rows);
  }
}
