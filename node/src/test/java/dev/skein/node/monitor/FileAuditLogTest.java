package dev.skein.node.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Times;
import dev.skein.proto.v1.AuditOutcome;
import dev.skein.proto.v1.AuditQuery;
import dev.skein.proto.v1.AuditRecord;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class FileAuditLogTest {
  @TempDir Path directory;
  private Instant now = Instant.parse("2026-03-02T09:00:00Z");

  private FileAuditLog open() {
    return new FileAuditLog(directory.resolve("audit"), "m1", () -> now);
  }

  private static AuditRecord.Builder change(String target) {
    return AuditRecord.newBuilder()
        .setAction("service.update")
        .setTarget(target)
        .setOutcome(AuditOutcome.AUDIT_OUTCOME_DONE);
  }

  private static AuditQuery.Builder all() {
    return AuditQuery.newBuilder().setTail(1000);
  }

  private static List<String> targets(FileAuditLog log, AuditQuery.Builder query) {
    return log.read(query.build()).getRecordsList().stream().map(AuditRecord::getTarget).toList();
  }

  @Test
  void filtersMatchWholeWordsAndTheTailIsTheLatest() throws IOException {
    try (var log = open()) {
      log.record(change("a").setUser("uid=0 auid=1000"));
      var between = Times.timestamp(now.plusSeconds(1));
      now = now.plusSeconds(2);
      log.record(change("b").setUser("uid=1000").setAction("secret.create"));
      log.record(change("c").setUser("tls=CN=alice,O=ops"));
      assertThat(targets(log, all().addUsers("tls=CN=alice"))).containsExactly("c");
      assertThat(targets(log, all().setTail(2))).containsExactly("b", "c");
      assertThat(targets(log, all().setSince(between))).containsExactly("b", "c");
      assertThat(targets(log, all().setUntil(between))).containsExactly("a");
      assertThat(targets(log, all().addUsers("uid=1000"))).containsExactly("b");
      assertThat(targets(log, all().addActions("service").addActions("sec")))
          .containsExactly("a", "c");
    }
  }

  @Test
  void theTargetFilterFindsNamesInTheDetails() throws IOException {
    try (var log = open()) {
      log.record(change("data").addDetails("From=w1").addDetails("To=w2"));
      log.record(change("cluster").addDetails("Nodes=w10,w2"));
      log.record(change("w1"));
      assertThat(targets(log, all().addTargets("w1"))).containsExactly("data", "w1");
      assertThat(targets(log, all().addTargets("w2"))).containsExactly("data", "cluster");
    }
  }

  @Test
  void aClientsTextIsBoundedAndForgesNoLine() throws IOException {
    try (var log = open()) {
      log.record(change("a\"}\n{\033[2K"));
      log.record(change("x".repeat(9999)).addAllDetails(Collections.nCopies(99, "y")));
      assertThat(targets(log, all()))
          .containsExactly("a\"}?{?[2K", "x".repeat(FileAuditLog.TEXT_CHARS_MAX) + "...");
      assertThat(log.read(all().build()).getRecords(1).getDetailsList())
          .hasSize(FileAuditLog.DETAILS_MAX + 1);
    }
  }

  @Test
  void aFloodOfRefusalsIsThinnedOut() throws IOException {
    try (var log = open()) {
      for (var i = 0; i < 500; i++) {
        log.recordFailedCall(change("" + i / 2).setFrom("10.0.0." + i / 2));
      }
      now = now.plusSeconds(60);
      log.recordFailedCall(change("later").setFrom("10.0.0.0"));
      assertThat(targets(log, all()))
          .hasSize(FileAuditLog.FAILED_CALLS_MAX + 1)
          .doesNotHaveDuplicates()
          .endsWith("later");
    }
  }

  @Test
  void linksAndLoginsAreReadButNotAmongTheChanges() throws IOException {
    try (var log = open()) {
      log.record(change("web"));
      now = now.plusSeconds(1);
      for (var action : List.of("dashboard.link", "login", "logout")) {
        log.record(change("link").setAction(action));
      }
      assertThat(targets(log, all())).containsExactly("web", "link", "link", "link");
    }
    assertThat(directory.resolve("audit/changes-0000000001.log")).content().doesNotContain("link");
  }

  @Test
  void damageIsReportedAndCostsNoOtherRecord() throws IOException {
    try (var log = open()) {
      log.record(change("before"));
    }
    Files.writeString(
        directory.resolve("audit/changes-0000000001.log"),
        "rubbish\n{\"Ti",
        StandardOpenOption.APPEND);
    try (var log = open()) {
      log.record(change("after"));
      assertThat(targets(log, all())).containsExactly("before", "after");
      assertThat(log.read(all().build()).getWarnings(0)).contains("damaged", "0001.log");
    }
  }

  @Test
  void aLogThatCannotBeWrittenSaysSoAndRecovers() throws IOException {
    var obstacle = Files.createFile(directory.resolve("audit"));
    try (var log = open()) {
      log.record(change("lost"));
      Files.delete(obstacle);
      log.record(change("kept"));
      assertThat(targets(log, all())).containsExactly("kept");
      assertThat(log.read(all().build()).getWarningsList())
          .containsExactly("m1 could not write 1 record");
    }
  }

  @Test
  void aDeletedLogCostsNoLaterRecord() throws IOException {
    try (var log = open()) {
      log.record(change("before"));
      Files.delete(directory.resolve("audit/changes-0000000001.log"));
      Files.delete(directory.resolve("audit"));
      log.record(change("after"));
      assertThat(targets(log, all())).containsExactly("after");
    }
  }

  @Test
  void theOldestFilesGoAndARestartWastesNone() throws IOException {
    for (var i = 0; i < 9; i++) {
      try (var files = new RotatingFiles(directory, "x", 4, 2)) {
        files.append((i + "\n").getBytes(StandardCharsets.UTF_8));
      }
    }
    try (var files = new RotatingFiles(directory, "x", 4, 2)) {
      assertThat(files.files()).map(files::lines).containsExactly(List.of("6", "7"), List.of("8"));
      for (var i = 0; i < 4; i++) {
        files.append((i + "\n").getBytes(StandardCharsets.UTF_8));
      }
      assertThat(files.files()).map(files::lines).containsExactly(List.of("1", "2"), List.of("3"));
    }
  }
}
