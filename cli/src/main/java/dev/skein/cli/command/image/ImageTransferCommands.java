package dev.skein.cli.command.image;

import dev.skein.cli.client.EngineClient;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.Command.Naming;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.Terminal;
import dev.skein.cli.framework.UsageException;
import dev.skein.model.image.ImageName;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/// `skein image push`, `load`, `import`, `tag` and `save`.
final class ImageTransferCommands {
  private static final Flag QUIET = Flag.bool("quiet", 'q', "Suppress progress output");

  private ImageTransferCommands() {}

  static Leaf push() {
    return Leaf.of(
            "[OPTIONS] NAME[:TAG]",
            "Upload an image from your local Docker, Podman or Buildah to the cluster."
                + " Only missing layers are sent.")
        .flags(QUIET)
        .examples("skein image push web:1", "SKEIN_BUILDER=podman skein image push web:1")
        .calls((context, arguments, client) -> {
          var name = tagged(arguments.argument(0));
          context.println(name.familiar() + "@" + transfers(context, arguments, client).push(name));
          return ExitCode.SUCCESS;
        });
  }

  static Leaf load() {
    return Leaf.of(
            "[OPTIONS]",
            "Load images from a \"docker save\" archive, an OCI archive or an OCI"
                + " directory. Images loaded on a manager are available cluster-wide.")
        .flags(
            Flag.string("input", 'i', "file", "Read from this path instead of standard input"),
            QUIET)
        .examples("skein image load -i web.tar", "docker save web:1 | skein image load")
        .calls((context, arguments, client) -> {
          transfers(context, arguments, client).load(input(arguments.text("input", "-")));
          return ExitCode.SUCCESS;
        });
  }

  static Leaf importFiles() {
    return Leaf.of(
            "[OPTIONS] FILE|- NAME[:TAG]",
            "Create an image from a root file system tarball, an OVA, OVF or ISO file,"
                + " or a disk (qcow2, vmdk, vdi, vhd, vhdx or raw). Images imported on a"
                + " manager are available cluster-wide.")
        .flags(
            Flag.list(
                "change",
                'c',
                "instruction",
                "Apply a Dockerfile instruction, such as CMD, ENV or USER"),
            Flag.choice("format", "Override the detected file format", "raw", "rootfs"),
            Flag.string("platform", "string", "Image platform").byDefault("the daemon's"),
            QUIET)
        .examples(
            "tar -C rootfs -c . | skein image import -c 'CMD [\"/app\"]' - app:1",
            "skein image import legacy.ova legacy:1")
        .calls((context, arguments, client) -> {
          transfers(context, arguments, client)
              .importFiles(
                  input(arguments.argument(0)),
                  tagged(arguments.argument(1)),
                  arguments.text("platform"),
                  arguments.texts("change"),
                  arguments.text("format"));
          return ExitCode.SUCCESS;
        });
  }

  static Leaf tag() {
    return Leaf.of("SOURCE[:TAG] TARGET[:TAG]", "Add the tag TARGET to the image SOURCE.")
        .naming(Naming.IMAGES)
        .examples("skein image tag web:1 web:stable")
        .calls((context, arguments, client) -> {
          transfers(context, arguments, client)
              .tag(arguments.argument(0), tagged(arguments.argument(1)));
          return ExitCode.SUCCESS;
        });
  }

  static Leaf save() {
    return Leaf.of(
            "[OPTIONS] IMAGE [IMAGE...]",
            "Write images to an archive that Skein, Docker, Podman and Buildah can load.")
        .flags(Flag.string("output", 'o', "file", "Write to this file instead of standard output"))
        .naming(Naming.IMAGES)
        .examples("skein image save -o web.tar web:1", "skein image save web:1 | gzip > web.tar.gz")
        .calls((context, arguments, client) -> {
          var output = arguments.text("output", "-");
          if (output.equals("-") && context.terminal()) {
            throw new UsageException("an archive is not for a terminal: use -o FILE");
          }
          transfers(context, arguments, client)
              .save(arguments.positional(), output.equals("-") ? null : Path.of(output));
          return ExitCode.SUCCESS;
        });
  }

  private static ImageTransfers transfers(
      CommandContext context, Arguments arguments, EngineClient client) {
    return new ImageTransfers(context, client, arguments.is("quiet"));
  }

  /// Null for standard input.
  private static @Nullable Path input(String name) throws IOException {
    if (!name.equals("-")) {
      return Path.of(name);
    }
    if (!Terminal.size().isEmpty()) {
      throw new UsageException("standard input is a terminal: name a file, or pipe an archive in");
    }
    return null;
  }

  private static ImageName tagged(String name) {
    if (!ImageName.isValid(name) || name.contains("@") || name.startsWith("-")) {
      throw new UsageException("\"" + name + "\" is not a valid repository/tag");
    }
    return ImageName.parse(name);
  }
}
