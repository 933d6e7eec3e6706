package dev.skein.node.support;

import static dev.skein.node.support.Findings.failure;
import static dev.skein.node.support.Findings.ok;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.BundleFile;
import dev.skein.proto.v1.NodeReport;
import java.util.Collections;
import org.junit.jupiter.api.Test;

/// The reports of nodes that lie.
class SanitizedReportTest {
  @Test
  void aNodeSpeaksOnlyOfItselfAndAnEmptyReportIsAFailure() {
    var report = NodeReport.newBuilder().addFindings(Findings.about("m1", ok("disk", "fine")));
    assertThat(new SanitizedReport("w1", report.build(), "").findings())
        .extracting(each -> each.getNode() + " " + each.getCheck() + " " + each.getPassed())
        .containsExactly("w1 daemon false");
  }

  @Test
  void findingsAreFewShortAndPrintableAndFailuresSurviveTheCut() {
    var report =
        NodeReport.newBuilder()
            .addAllFindings(Collections.nCopies(SanitizedReport.FINDINGS_MAX, ok("a", "b")))
            .addFindings(failure("disk\nok", "\u001b[2J".repeat(1000)));
    var findings = new SanitizedReport("w1", report.build(), "").findings();

    assertThat(findings).hasSize(SanitizedReport.FINDINGS_MAX + 1);
    assertThat(findings.getFirst().getCheck()).isEqualTo("disk ok");
    assertThat(findings.getFirst().getDetail())
        .hasSize(SanitizedReport.LINE_CHARS_MAX)
        .doesNotContain("\u001b");
  }

  @Test
  void filesStayInTheNodesDirectoryAndAreCut() {
    var report = NodeReport.newBuilder();
    report.addFilesBuilder().setName("../m1/daemon.log").setText("forged");
    report
        .addFilesBuilder()
        .setName(SupportBundleFiles.LOG)
        .setText("x".repeat(SupportBundleFiles.BYTES_MAX + 1));
    var files = new SanitizedReport(SanitizedReport.label("../m1"), report.build(), "").files();

    assertThat(files)
        .extracting(BundleFile::getName)
        .isEqualTo(SupportBundleFiles.NAMES.stream().map(name -> "nodes/_._m1/" + name).toList());
    assertThat(files.getFirst().getText()).hasSize(SupportBundleFiles.BYTES_MAX);
    assertThat(files).noneMatch(file -> file.getMissing().isEmpty());
  }
}
