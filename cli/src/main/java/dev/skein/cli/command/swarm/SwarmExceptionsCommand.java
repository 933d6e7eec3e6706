package dev.skein.cli.command.swarm;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Confirmation;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.cli.framework.UsageException;
import dev.skein.common.text.UserText;
import dev.skein.proto.v1.ExceptionList;
import dev.skein.proto.v1.ServiceExceptionEntry;
import dev.skein.proto.v1.SettleExceptionsRequest;
import dev.skein.proto.v1.SettleExceptionsResponse;
import java.io.IOException;

/// `skein swarm exceptions`
final class SwarmExceptionsCommand {
  private SwarmExceptionsCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] [confirm|close] [SERVICE...]",
            "List the services' firewall exceptions, and the ways around their access control."
                + " An upgrade records the access that services had as unconfirmed exceptions:"
                + " confirm keeps them, and close removes them. Without SERVICE, both apply to all"
                + " services and standalone containers. Name a container as NODE/NAME.")
        .flags(ListingFlags.FORMAT, Confirmation.STRICT, Confirmation.ACCEPT_LOSSES)
        .examples(
            "skein swarm exceptions",
            "skein swarm exceptions confirm uploader prometheus",
            "skein swarm exceptions close")
        .calls(SwarmExceptionsCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var words = arguments.positional();
    if (words.isEmpty()) {
      return list(context, arguments, client);
    }
    var closes = words.getFirst().equals("close");
    if (!closes && !words.getFirst().equals("confirm")) {
      throw new UsageException(
          "\"%s\" is neither confirm nor close: put one of them before the services"
              .formatted(words.getFirst()));
    }
    var request =
        SettleExceptionsRequest.newBuilder()
            .setClose(closes)
            .addAllServices(words.subList(1, words.size()));
    var response =
        client.post(
            "/skein/v1/exceptions/settle",
            request.build(),
            SettleExceptionsResponse.getDefaultInstance());
    response.getWarningsList().forEach(context::warn);
    context.println(
        "%s %s."
            .formatted(
                closes ? "Closed" : "Confirmed",
                UserText.count(response.getSettled(), "exception")));
    if (response.getRemaining() > 0) {
      throw new FailureException(
          UserText.count(response.getRemaining(), "exception")
              + (closes ? " could not be closed." : " could not be confirmed."));
    }
    return ExitCode.SUCCESS;
  }

  private static int list(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var all = client.get("/skein/v1/exceptions", ExceptionList.getDefaultInstance());
    var listing =
        new Listing<ServiceExceptionEntry>("Service")
            .column("Service", ServiceExceptionEntry::getService)
            .column("Exception", ServiceExceptionEntry::getName)
            .column("State", entry -> entry.getUnconfirmed() ? "unconfirmed" : "confirmed")
            .column("Effect", ServiceExceptionEntry::getEffect)
            .addAll(all.getExceptionsList());
    return ListingFlags.print(context, arguments, listing.sortBy("Service"));
  }
}
