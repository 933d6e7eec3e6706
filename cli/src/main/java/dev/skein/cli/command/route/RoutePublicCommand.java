package dev.skein.cli.command.route;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.proto.v1.Exposure;
import dev.skein.proto.v1.OpenAddress;
import java.io.IOException;

/// `skein route public`
final class RoutePublicCommand {
  private RoutePublicCommand() {}

  static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS]",
            "List endpoints that have no access control: routes without authentication"
                + " or an allow-list, published ports without an allow-list, and services on"
                + " the host network.")
        .flags(ListingFlags.FORMAT, Flag.bool("quiet", 'q', "Print only addresses"))
        .examples("skein route public")
        .readOnly()
        .calls(RoutePublicCommand::list);
  }

  private static int list(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var exposure = client.get("/skein/v1/exposure", Exposure.getDefaultInstance());
    var listing =
        new Listing<OpenAddress>("Address")
            .column("Address", OpenAddress::getAddress)
            .column("Kind", OpenAddress::getKind)
            .column("Service", OpenAddress::getService)
            .column("Remark", OpenAddress::getRemark)
            .addAll(exposure.getAddressesList());
    return ListingFlags.print(context, arguments, listing.sortBy("Service"));
  }
}
