package dev.skein.node.support;

import static dev.skein.node.support.Findings.failure;
import static dev.skein.node.support.Findings.ok;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.proto.v1.BundleFile;
import dev.skein.proto.v1.NodeReport;
import java.util.Collections;
import org.junit.jupiter.api.Test;

/// The reports of nodes that lie.
class BoundedReportTest {
  @Test
  void aNodeSpeaksOnlyOfItselfAndAnEmptyReportIsAFailure() {
    var report = NodeReport.newBuilder().addFindings(Findings.about("m1", ok("disk", "fine")));
    assertThat(new BoundedReport("w1", report.build(), "").findings())
        .extracting(each -> each.getNode() + " " + each.getCheck() + " " + each.getPassed())
        .containsExactly("w1 daemon false");
  }

  @Test
  void findingsAreFewShortAndPrintableAndFailuresSurviveTheCut() {
    var report =
        NodeReport.newBuilder()
            .addAllFindings(Collections.nCopies(BoundedReport.FINDINGS_MAX, ok("a", "b")))
            .addFindings(failure("disk\nok", "\u001b[2J".repeat(1000)));
    var findings = new BoundedReport("w1", report.build(), "").findings();

    assertThat(findings).hasSize(BoundedReport.FINDINGS_MAX + 1);
    assertThat(findings.getFirst().getCheck()).isEqualTo("disk ok");
    assertThat(findings.getFirst().getDetail())
        .hasSize(BoundedReport.LINE_CHARS_MAX)
        .doesNotContain("\u001b");
  }

  @Test
  void filesStayInTheNodesDirectoryAndAreCut() {
    var report = NodeReport.newBuilder();
    report.addFilesBuilder().setName("../m1/daemon.log").setText("forged");
    report.addFilesBuilder().setName(NodeFiles.LOG).setText("x".repeat(NodeFiles.BYTES_MAX + 1));
    var files = new BoundedReport(BoundedReport.label("../m1"), report.build(), "").files();

    assertThat(files)
        .extracting(BundleFile::getName)
        .isEqualTo(NodeFiles.NAMES.stream().map(name -> "nodes/_._m1/" + name).toList());
    assertThat(files.getFirst().getText()).hasSize(NodeFiles.BYTES_MAX);
    assertThat(files).noneMatch(file -> file.getMissing().isEmpty());
  }
}
