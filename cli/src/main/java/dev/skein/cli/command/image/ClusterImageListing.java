package dev.skein.cli.command.image;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.format.Listing;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ListingFlags;
import dev.skein.cli.framework.UsageException;
import dev.skein.proto.v1.StoredImage;
import dev.skein.proto.v1.StoredImageList;
import java.io.IOException;
import java.util.List;

/// `skein image ls --cluster`
final class ClusterImageListing {
  private record Row(StoredImage image, String name) {}

  private ClusterImageListing() {}

  static int print(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    if (!ListingFlags.of(arguments).isEmpty()) {
      throw new UsageException("--filter can't be used with --cluster: give a repository instead");
    }
    boolean full = arguments.is("no-trunc") || arguments.is("digests");
    Listing<Row> listing =
        new Listing<Row>("Digest")
            .column("Name", Row::name)
            .column("Digest", row -> HumanUnits.digest(row.image().getDigest(), full))
            .column("Size", row -> HumanUnits.bytes(row.image().getSize()))
            .column("Copies", row -> row.image().getHoldersCount())
            .column("Holders", row -> String.join(",", row.image().getHoldersList()))
            .column(
                "PushedSince",
                "PUSHED",
                row -> HumanUnits.ago(row.image().getCreatedAt(), context.now()));
    StoredImageList all = client.get("/skein/v1/images", StoredImageList.getDefaultInstance());
    for (StoredImage image : all.getImagesList()) {
      for (String name : image.getTagsCount() == 0 ? List.of("<none>") : image.getTagsList()) {
        if (arguments.positional().stream().allMatch(asked -> matches(name, asked))) {
          listing.add(new Row(image, name));
        }
      }
    }
    return ListingFlags.print(context, arguments, listing);
  }

  private static boolean matches(String name, String asked) {
    return name.equals(asked) || name.startsWith(asked + ":");
  }
}
