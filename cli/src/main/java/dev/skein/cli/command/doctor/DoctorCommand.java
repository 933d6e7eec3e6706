package dev.skein.cli.command.doctor;

import dev.skein.cli.client.ApiException;
import dev.skein.cli.client.EngineClient;
import dev.skein.cli.client.UnknownOutcomeException;
import dev.skein.cli.client.UnreachableException;
import dev.skein.cli.framework.Arguments;
import dev.skein.cli.framework.Command.Leaf;
import dev.skein.cli.framework.CommandContext;
import dev.skein.cli.framework.ExitCode;
import dev.skein.cli.framework.Flag;
import dev.skein.cli.progress.Poller;
import dev.skein.proto.v1.Diagnosis;
import dev.skein.proto.v1.Diagnosis.Finding;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/// `skein doctor`
public final class DoctorCommand {
  static final String COLUMNS = "{{.Node}}\t{{.Check}}\t{{.Result}}\t{{.Detail}}";

  private static final Duration SETTLE_PAUSE = Duration.ofSeconds(2);
  private static final Duration SETTLE_LIMIT = Duration.ofSeconds(10);

  private DoctorCommand() {}

  public static Leaf leaf() {
    return Leaf.of(
            "[OPTIONS]",
            "Diagnose problems and suggest fixes. The checks cover quorum, ports,"
                + " clocks, disks, kernel, containerd, certificates, versions and backups. A"
                + " manager checks all nodes, even without a quorum; a worker checks itself."
                + " The exit code is 1 if a check fails, or 125 if the daemon does not"
                + " respond.")
        .flags(
            Flag.bool("overlay", "Also test UDP between all nodes, using a temporary network"),
            Flag.bool("strict", "Exit with 1 on warnings too"),
            Flag.string(
                "format",
                "string",
                "Print all checks, including passed ones: 'table', 'json', or a template"
                    + " using .Node, .Check, .Result and .Detail"))
        .examples(
            "skein doctor",
            "skein doctor --overlay --format table",
            "skein doctor --strict --format json")
        .calls(DoctorCommand::run);
  }

  private static int run(CommandContext context, Arguments arguments, EngineClient client)
      throws IOException {
    FindingsPrinter findings = new FindingsPrinter();
    String format = arguments.text("format");
    // A wrong template fails before the checks take their time.
    findings.render(COLUMNS, format);
    int code;
    try {
      OfflineChecks.ruleOut(context);
      if (!arguments.is("overlay") || !withOverlay(context, client, findings)) {
        findings.add(ask(client));
      }
      boolean failed =
          findings.count(FindingsPrinter.FAILED) > 0
              || (arguments.is("strict") && findings.warns());
      code = failed ? ExitCode.FAILURE : ExitCode.SUCCESS;
    } catch (UnreachableException e) {
      new OfflineChecks(context).examine(e, findings);
      code = ExitCode.UNREACHABLE;
    }
    context.out().print(format == null ? findings.summary() : findings.render(COLUMNS, format));
    return code;
  }

  /// Prints the checks that fail after a set-up, and returns them. New nodes get a few seconds.
  public static List<Finding> showFailures(CommandContext context, EngineClient client) {
    var looks = new Poller<>(context, SETTLE_PAUSE.toNanos(), () -> failures(client));
    try {
      var _ = looks.within(SETTLE_LIMIT.toNanos()).until(List::isEmpty);
    } catch (IOException e) {
      context.warn("the checks of \"skein doctor\" could not run: " + e.getMessage());
      return List.of();
    }
    var failed = looks.answer();
    if (failed.isEmpty()) {
      context.println("No check of \"skein doctor\" fails.");
    } else {
      FindingsPrinter findings = new FindingsPrinter();
      findings.add(failed);
      context.println(findings.problems() + "Fix that, and run \"skein doctor\" again.");
    }
    return failed;
  }

  private static List<Finding> failures(EngineClient client) throws IOException {
    return ask(client).stream()
        .filter(each -> FindingsPrinter.result(each).equals(FindingsPrinter.FAILED))
        .toList();
  }

  /// @return false if there is no temporary network, as on a worker or without a quorum
  private static boolean withOverlay(
      CommandContext context, EngineClient client, FindingsPrinter findings) throws IOException {
    try {
      new NetworkDoctorCommand(context, client, findings).tryAllPairs();
      return true;
    } catch (ApiException | UnknownOutcomeException e) {
      findings.add(
          "(cluster)",
          "a temporary network",
          FindingsPrinter.FAILED,
          String.valueOf(e.getMessage()));
      return false;
    }
  }

  /// The daemon's findings.
  static List<Finding> ask(EngineClient client) throws IOException {
    return client.get("/skein/v1/doctor", Diagnosis.getDefaultInstance()).getFindingsList();
  }
}
