package dev.skein.cli.command.doctor;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.TypedClient;
import dev.skein.cli.client.UnreachableException;
import dev.skein.cli.command.system.VersionCommand;
import dev.skein.cli.format.Json;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.FailureException;
import dev.skein.cli.framework.UsageException;
import dev.skein.proto.v1.BundleFile;
import dev.skein.proto.v1.Diagnosis;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/// `skein support-bundle`. The daemon collects and redacts; this packs what arrives.
public final class SupportBundleCommand {
  /// The daemon asks all nodes twice, for 40 seconds at most.
  private static final int SECONDS_MAX = 120;

  private final CommandContext context;
  private final ZipOutputStream zip;
  private final String directory;
  private final FindingsPrinter findings = new FindingsPrinter();
  private final List<String> missing = new ArrayList<>();

  private SupportBundleCommand(CommandContext context, ZipOutputStream zip, String directory) {
    this.context = context;
    this.zip = zip;
    this.directory = directory;
  }

  public static Leaf leaf() {
    return Leaf.of(
            "[FILE|-]",
            "Collect daemon logs, metrics, thread dumps and 'skein doctor' results in a"
                + " new zip file. On a manager, the bundle covers all nodes and the cluster"
                + " state. Anything not collected within two minutes is listed in"
                + " missing.txt.\n\n"
                + "The bundle includes names, image references and addresses. It excludes"
                + " secrets, configs, commands, keys, tokens, credentials, and the values of"
                + " environment variables, labels and options.")
        .examples("skein support-bundle", "skein support-bundle /tmp/outage.zip")
        .does(SupportBundleCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments) throws IOException {
    String name =
        "skein-support-"
            + context.now().truncatedTo(ChronoUnit.SECONDS).toString().replaceAll("[-:]", "");
    String target = arguments.positional().isEmpty() ? name + ".zip" : arguments.argument(0);
    if (target.isEmpty() || (target.equals("-") && context.terminal())) {
      throw new UsageException("name a file, or give - and redirect the output");
    }
    if (target.equals("-")) {
      new SupportBundleCommand(context, new ZipOutputStream(context.out()), name).pack();
      if (context.out().checkError()) {
        throw new FailureException("The bundle could not be written to standard output.");
      }
      return ExitCode.SUCCESS;
    }
    Path file = Path.of(target);
    OutputStream out = create(file);
    try (ZipOutputStream zip = new ZipOutputStream(out)) {
      new SupportBundleCommand(context, zip, name).pack();
    } catch (IOException | RuntimeException e) {
      Files.delete(file);
      throw e;
    }
    context.println(target);
    return ExitCode.SUCCESS;
  }

  private static OutputStream create(Path file) throws IOException {
    try {
      return Channels.newOutputStream(
          Files.newByteChannel(
              file,
              Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
              PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------"))));
    } catch (FileAlreadyExistsException e) {
      throw new FailureException(file + " exists: name a new file");
    }
  }

  private void pack() throws IOException {
    try {
      fetch();
      write("doctor.txt", findings.summary() + "\n" + findings.render(DoctorCommand.COLUMNS, null));
      write(
          "client.txt",
          "skein " + VersionCommand.version() + " asked " + context.endpoint() + "\n");
      write("missing.txt", String.join("\n", missing).indent(0));
    } catch (UncheckedIOException e) {
      throw new FailureException("The bundle can't be written: " + e.getMessage());
    }
    zip.finish();
    missing.forEach(line -> context.printError("Missing " + line));
  }

  private void fetch() throws IOException {
    try (EngineClient client = context.client(SECONDS_MAX)) {
      OfflineChecks.ruleOut(context);
      client.each("/skein/v1/support-bundle", BundleFile.getDefaultInstance(), this::add);
    } catch (UnreachableException | ApiException e) {
      missing.add("the daemon's answer: " + e.getMessage());
      OfflineChecks daemon = new OfflineChecks(context);
      if (e instanceof UnreachableException unreachable) {
        daemon.examine(unreachable, findings);
      }
      try {
        write("daemon.log", daemon.log());
      } catch (IOException noLog) {
        missing.add("daemon.log: " + noLog.getMessage());
      }
    }
  }

  private void add(BundleFile file) {
    String name = file.getName();
    String text = file.getText();
    String reason = file.getMissing();
    if (!reason.isEmpty()) {
      missing.add(name + ": " + reason);
    }
    if (name.contains("\\") || List.of(name.split("/")).contains("..")) {
      missing.add(name + ": the name leads out of the bundle");
    } else if (reason.isEmpty() || !text.isEmpty()) {
      write(name, text);
    }
    if (name.equals("doctor.json") && reason.isEmpty()) {
      try {
        findings.add(
            TypedClient.read(Json.parse(text), Diagnosis.getDefaultInstance()).getFindingsList());
      } catch (Json.SyntaxException | IOException e) {
        missing.add("doctor.txt: " + e.getMessage());
      }
    }
  }

  /// Throws unchecked, so that a full disk is not taken for a broken connection.
  private void write(String name, String text) {
    try {
      zip.putNextEntry(new ZipEntry(directory + "/" + name));
      zip.write(text.getBytes(UTF_8));
    } catch (IOException e) {
      throw new UncheckedIOException(e.getMessage(), e);
    }
  }
}
