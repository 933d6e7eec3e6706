package dev.skein.cli.command.copy;

import dev.skein.cli.client.DaemonAddress;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.command.stack.StackArgument;
import dev.skein.cli.format.HumanUnits;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Entry;
import dev.skein.cli.framework.Command.Group;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.framework.UsageException;
import dev.skein.cli.image.CommandWorkspace;
import dev.skein.cli.image.NativeCrypto;
import dev.skein.cli.vm.BootCommands;
import dev.skein.cli.vm.OvaWriter;
import dev.skein.common.file.DurableFile;
import dev.skein.common.text.UserText;
import dev.skein.proto.v1.CopyRequest;
import dev.skein.proto.v1.CreatedCopy;
import dev.skein.proto.v1.Firmware;
import dev.skein.proto.v1.VmExport;
import dev.skein.proto.v1.VmExportRequest;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicReference;

/// `skein vm export`. The node converts the disks, and the client puts them into a file.
public final class VmExportCommand {
  private VmExportCommand() {}

  public static Group group() {
    return new Group(
        "Export virtual machines (VMs). Use `skein service` to manage them.",
        new Entry("export", "Export a VM to a qcow2 or OVA file", VmExportCommand::leaf));
  }

  private static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS] SERVICE[.SLOT] FILE",
            "Export a point-in-time copy of a running or stopped VM. The file works"
                + " without Skein or the original image. FILE.qcow2 contains one disk;"
                + " FILE.ova contains all disks and the hardware description.")
        .flags(
            Flag.string(
                "checkpoint", "string", "Export this checkpoint instead of the current disks"),
            Flag.bool("force", "Overwrite an existing file"))
        .examples("skein vm export erp erp.ova", "skein vm export erp.2 erp.qcow2 --checkpoint old")
        .calls(VmExportCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    arguments.refuseEmpty("checkpoint");
    var given = arguments.argument(1);
    var isOva = given.toLowerCase(Locale.ROOT).endsWith(".ova");
    if (!isOva && !given.toLowerCase(Locale.ROOT).endsWith(".qcow2")) {
      throw new UsageException("the file's name must end in .qcow2 or .ova");
    }
    var file = Path.of(given).toAbsolutePath();
    requireFree(file, arguments.is("force"));
    var request =
        VmExportRequest.newBuilder()
            .setReplica(StackArgument.resolve(context, arguments.argument(0)))
            .setCheckpoint(arguments.text("checkpoint", ""))
            .setVmdk(isOva);
    if (isOva || client.endpoint() instanceof DaemonAddress.Tcp) {
      NativeCrypto.use();
    }
    var export = new AtomicReference<>(VmExport.getDefaultInstance());
    try (var workspace = new CommandWorkspace()) {
      var part = workspace.directoryIn(file.resolveSibling("")).resolve("export");
      Files.setAttribute(Files.createFile(part), "unix:mode", 0600);
      var body = CopyRequest.newBuilder().setExport(request).build();
      var copy = client.post("/skein/v1/copies", body, CreatedCopy.getDefaultInstance());
      context.announce("Reading the disks on node %s.".formatted(copy.getNodeName()));
      new CopyTransfer(context, client, copy, "the export from node %s has failed")
          .receive(in -> export.set(save(in, part, isOva)));
      DurableFile.sync(part);
      requireFree(file, arguments.is("force"));
      DurableFile.rename(part, file);
    }
    report(context, export.get(), file, isOva);
    return ExitCode.SUCCESS;
  }

  private static void requireFree(Path file, boolean force) throws FailureException {
    if (!Files.isDirectory(file.resolveSibling(".")) || Files.isDirectory(file)) {
      throw new FailureException(file + " is a directory, or lies in none that exists");
    } else if (!force && Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
      throw new FailureException(file + " exists: choose another name, or give --force");
    }
  }

  private static VmExport save(InputStream in, Path part, boolean isOva) throws IOException {
    VmExport export;
    do {
      export = VmExport.parseDelimitedFrom(in);
      if (export == null) {
        throw new IOException("the stream has broken off before the disks");
      }
    } while (export.getDisksCount() == 0);
    try (var out = Files.newOutputStream(part)) {
      if (isOva) {
        new OvaWriter(export).write(in, out);
      } else {
        OvaWriter.copy(in, export.getDisks(0).getFileBytes(), out);
      }
    }
    return export;
  }

  private static void report(CommandContext context, VmExport export, Path file, boolean isOva)
      throws IOException {
    export.getWarningsList().forEach(context::warn);
    if (export.getHardware().getTpm()) {
      context.warn(
          "the TPM's state stays behind: a disk that it unlocks asks for its recovery key");
    }
    if (export.getHardware().getFirmware() == Firmware.FIRMWARE_UEFI) {
      context.warn(
          "UEFI's variables stay behind, with the boot entries and enrolled keys: the guest needs a"
              + " loader at EFI/BOOT/BOOTX64.EFI");
    }
    var size = HumanUnits.bytes(Files.size(file));
    var disks = HumanUnits.count(export.getDisksCount(), "disk");
    context.println(
        UserText.oneLine(
            "Exported %s of %s to %s (%s).".formatted(disks, export.getName(), file, size)));
    context.println("Boot it with:");
    BootCommands.of(export, file.toString(), isOva).forEach(line -> context.println("  " + line));
  }
}
