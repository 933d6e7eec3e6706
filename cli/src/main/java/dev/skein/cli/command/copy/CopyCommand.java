package dev.skein.cli.command.copy;

import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.command.stack.StackArgument;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.image.NativeCrypto;
import dev.skein.host.archive.ConfinedTree;
import dev.skein.host.archive.TarPacker;
import dev.skein.host.archive.TarUnpacker;
import dev.skein.host.file.PathHandle;
import dev.skein.proto.v1.CopyRequest;
import dev.skein.proto.v1.CreatedCopy;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// `skein cp`
public final class CopyCommand {
  /// As in Docker, a local name with a colon is written with `./` before it.
  private static final Pattern REMOTE =
      Pattern.compile("(?:volume:([^/:]+)|(?!volume:[^/])([^./:][^/:]*)):(.+)", Pattern.DOTALL);

  private CopyCommand() {}

  public static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] SOURCE DESTINATION",
            "Copy files to or from a task or volume on any node. One argument is"
                + " SERVICE[.SLOT]:PATH, TASK:PATH or volume:NAME:PATH. The other is a local"
                + " path, or - for a tar stream. End SOURCE with /. to copy only the contents"
                + " of a directory.")
        .flags(
            Flag.string("node", "string", "Node that stores or receives the volume"),
            Flag.bool(
                "old", "Read the latest retained copy of the volume, or the copy whose ID is NAME"))
        .examples(
            "skein cp ./pg/. volume:shop_db:/",
            "skein cp web.2:/etc/nginx .",
            "skein cp volume:shop_db:/ - > db.tar")
        .calls(CopyCommand::run);
  }

  /// The request for an argument that names a task or a volume; null for a local path.
  static CopyRequest.@Nullable Builder remote(String argument) {
    var found = REMOTE.matcher(argument);
    if (!found.matches()) {
      if (argument.isEmpty() || argument.matches("[^./][^/]*:.*")) {
        throw new UsageException(
            "\"%s\" lacks a path: write SERVICE:PATH or volume:NAME:PATH".formatted(argument));
      }
      return null;
    }
    var request = CopyRequest.newBuilder().setPath(found.group(3));
    return found.group(1) == null
        ? request.setTask(found.group(2))
        : request.setVolume(found.group(1));
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    var from = remote(arguments.argument(0));
    var to = remote(arguments.argument(1));
    var request = to != null ? to : from;
    if (request == null || (from != null && to != null)) {
      throw new UsageException(
          "exactly one side must be a task or a volume; join two of them with - and a pipe");
    }
    if ((arguments.has("node") || arguments.is("old")) && !request.getTask().isEmpty()) {
      throw new UsageException("--node and --old are for volumes");
    }
    if (!request.getTask().isEmpty()) {
      request.setTask(StackArgument.resolve(context, request.getTask()));
    }
    var given = arguments.argument(to != null ? 0 : 1);
    var isStream = given.equals("-");
    var local = given.startsWith("/") ? given : Path.of("").toAbsolutePath() + "/" + given;
    if (to != null && !isStream) {
      if (!Files.exists(Path.of(local), LinkOption.NOFOLLOW_LINKS)) {
        throw new FailureException("no such file or directory: " + given);
      }
      request.setSourceName(ConfinedTree.baseName(local));
    }
    request
        .setInward(to != null)
        .setNode(arguments.text("node", ""))
        .setOldCopy(arguments.is("old"));
    if (client.endpoint() instanceof DaemonAddress.Tcp) {
      NativeCrypto.use();
    }
    var copy = client.post("/skein/v1/copies", request.build(), CreatedCopy.getDefaultInstance());
    var transfer = new CopyTransfer(context, client, copy, "the copy with node %s is incomplete");
    try (var root = PathHandle.clientsRoot()) {
      var tree = new ConfinedTree(root);
      if (to != null) {
        transfer.send(
            isStream ? System.in::transferTo : out -> TarPacker.packAll(tree, local, out));
      } else {
        var unpacker =
            new TarUnpacker(tree, local, context.root() ? null : TarUnpacker.Owner.SELF, true);
        var name = ConfinedTree.baseName(request.getPath());
        transfer.receive(isStream ? in -> print(context, in) : in -> unpacker.copy(in, name));
      }
    }
    if (!request.getVolume().isEmpty() && to != null) {
      context.println(
          "Copied to the volume %s on node %s.".formatted(request.getVolume(), copy.getNodeName()));
    }
    return ExitCode.SUCCESS;
  }

  private static void print(CommandContext context, InputStream archive) throws IOException {
    if (!context.printAll(archive)) {
      throw new IOException("the archive can't be written to standard output");
    }
  }
}
