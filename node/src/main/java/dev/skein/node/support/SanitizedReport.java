package dev.skein.node.support;

import static dev.skein.node.support.Findings.failure;
import static dev.skein.node.support.Findings.skipped;

import dev.skein.proto.v1.BundleFile;
import dev.skein.proto.v1.Diagnosis.Finding;
import dev.skein.proto.v1.Diagnosis.Severity;
import dev.skein.proto.v1.NodeReport;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Pattern;

/// One node's report, as far as it can be trusted: a node speaks only of itself, and within bounds.
///
/// @param node its label, unique and safe in a path
/// @param problem why there is no report; empty if there is one
record SanitizedReport(String node, NodeReport report, String problem) {
  static final int FINDINGS_MAX = 500;
  static final int LINE_CHARS_MAX = 1000;
  private static final int LABEL_CHARS_MAX = 64;
  private static final Pattern UNPRINTABLE = Pattern.compile("[\\p{Cc}\\p{Cf}]");

  /// A host name as a part of a path.
  static String label(String hostname) {
    return hostname.isEmpty()
        ? "_"
        : hostname
            .substring(0, Math.min(hostname.length(), LABEL_CHARS_MAX))
            .replaceAll("^\\.|[^\\w.-]", "_");
  }

  /// The node's findings about itself. If there are too many, passed ones go first.
  List<Finding> findings() {
    var own = report.getFindingsList().stream().filter(each -> each.getNode().isEmpty()).toList();
    var kept = new ArrayList<Finding>();
    if (own.isEmpty()) {
      kept.add(
          failure("daemon", "not checked: " + reason() + ". Run \"skein doctor\" on that node."));
    } else if (own.size() > FINDINGS_MAX) {
      own.stream()
          .sorted(Comparator.comparing(Finding::getPassed))
          .limit(FINDINGS_MAX)
          .forEach(kept::add);
      kept.add(skipped("further findings", (own.size() - FINDINGS_MAX) + " are left out"));
    } else {
      kept.addAll(own);
    }
    return kept.stream().map(each -> printable(node, each)).toList();
  }

  /// A finding that can't flood or command a terminal.
  static Finding printable(String node, Finding finding) {
    return Finding.newBuilder()
        .setNode(node)
        .setCheck(line(finding.getCheck()))
        .setPassed(finding.getPassed())
        .setAdvisory(finding.getAdvisory())
        .setSeverity(
            finding.getSeverity() == Severity.UNRECOGNIZED
                ? Severity.SEVERITY_UNSPECIFIED
                : finding.getSeverity())
        .setDetail(line(finding.getDetail()))
        .build();
  }

  /// The node's files under their names in the bundle, the missing ones too.
  List<BundleFile> files() {
    var directory = "nodes/" + node + "/";
    return report.getFilesCount() == 0
        ? List.of(SupportBundleFiles.missing(directory, reason()))
        : SupportBundleFiles.NAMES.stream().map(name -> file(directory, name)).toList();
  }

  private BundleFile file(String directory, String name) {
    for (var sent : report.getFilesList()) {
      if (sent.getName().equals(name)) {
        var file = SupportBundleFiles.bounded(directory + name, sent.getText());
        return sent.getMissing().isEmpty()
            ? file
            : file.toBuilder().setMissing(line(sent.getMissing())).build();
      }
    }
    return SupportBundleFiles.missing(directory + name, "the node did not send it");
  }

  private String reason() {
    return problem.isEmpty() ? "its report is empty" : line(problem);
  }

  private static String line(String text) {
    var cut = text.length() > LINE_CHARS_MAX ? text.substring(0, LINE_CHARS_MAX - 1) + "…" : text;
    return UNPRINTABLE.matcher(cut).replaceAll(" ");
  }
}
