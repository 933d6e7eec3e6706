package dev.skein.cli.command;

import static dev.skein.cli.command.CommandLineFixture.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.cli.train.FakeDaemon.Answer;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.List;
import org.junit.jupiter.api.Test;

class VolumeCommandsTest {
  private static final String VOLUMES =
      """
      {"Volumes": [
        {"Name": "data", "Node": "w2", "Bytes": 2048, "Replicas": ["db.1"],
         "LastBackup": "2026-03-01T09:00:00Z", "BackupProblem": "overdue"},
        {"Name": "data", "Node": "w1", "NodeID": "n1", "Bytes": -1,
         "Retired": {"ID": "j/data", "Path": "/j1", "ExpiresAt": "2026-03-02T12:00:00Z"}},
        {"Name": "spare", "Node": "w1", "Bytes": 0}]}
      """;

  private static Answer job(String phase, String ofJob, String ofStatus) {
    return Answer.json(
        200,
        """
        {"Jobs": [{"Source": "w1", "Target": "w2"%s, "Job": {"ID": "j1", "Type": "move",
          "Volumes": ["data"], "Bytes": 2048, "SourceNodeID": "n1", "TargetNodeID": "n2",
          "Phase": "%s"%s}}]}
        """
            .formatted(ofStatus, phase, ofJob));
  }

  private static CommandLineFixture moving(Answer... polls) throws IOException {
    var left = new ArrayDeque<>(List.of(polls));
    return new CommandLineFixture()
        .on("GET /skein/v1/volumes", VOLUMES)
        .on("POST /skein/v1/volumes/data/move", () -> job("copying", "", ""))
        .on("GET /skein/v1/volume-jobs", () -> left.size() > 1 ? left.remove() : left.element());
  }

  @Test
  void theClustersVolumesAreListedWithTheirOldCopies() throws IOException {
    try (var skein = moving()) {
      assertThat(skein.run(words("volume ls --cluster")).out().replaceAll("  +", "|").lines())
          .map(line -> line.replaceAll("\\|$", ""))
          .containsExactly(
              "VOLUME NAME|NODE|SIZE|REPLICA|LAST BACKUP|STATUS",
              "data|w2|2KiB|db.1|3 hours ago|backup overdue",
              "data|w1|old copy, kept until 2026-03-02 12:00 UTC",
              "spare|w1|0B|none");
      assertThat(skein.run(words("volume ls --cluster -q -f dangling=true")).out())
          .isEqualTo("spare\n");
      assertThat(skein.run(words("volume ls --cluster -q -f name=at")).out()).isEqualTo("data\n");
      assertThat(skein.run(words("volume ls --cluster -f label=a")).code()).isEqualTo(2);
    }
  }

  @Test
  void abandoningNamesReplicasAndSendsNothingIfOneIsMalformed() throws IOException {
    try (var skein = new CommandLineFixture().on("POST /skein/v1/services/", "{}")) {
      assertThat(skein.run(words("volume abandon db.1 db")).err()).contains("give SERVICE.SLOT");
      assertThat(skein.requestLines()).noneMatch(line -> line.startsWith("POST"));

      assertThat(skein.run(words("volume abandon my.db.12")).out()).isEqualTo("my.db.12\n");
      assertThat(skein.requestLines()).contains("POST /skein/v1/services/my.db/abandon?slot=12");
    }
  }

  @Test
  void standbysAreListedWithTheirNodesAndAges() throws IOException {
    var volumes =
        """
        {"Volumes": [
          {"Name": "a", "Node": "w1", "Standby": {"Node": "w2", "Age": 72500000000,
           "Round": {"Instant": "2026-03-01T11:58:47Z"}, "Problem": "node w2 is down"}},
          {"Name": "b", "Node": "w1", "Standby": {"Node": "w3"}},
          {"Name": "c", "Node": "w1", "Standby": {}}]}
        """;
    var jobs =
        """
        {"Jobs": [{"Source": "w1", "Target": "w2", "RoundAge": 12000000000, "Job": {"ID": "s1",
          "Type": "standby", "Volumes": ["a"], "Phase": "copying",
          "Round": {"Number": 7, "Took": 900000000, "Freeze": 40000000, "SentBytes": 2048}}}]}
        """;
    try (var skein =
        new CommandLineFixture()
            .on("GET /skein/v1/volumes", volumes)
            .on("GET /skein/v1/volume-jobs", jobs)) {
      assertThat(skein.run(words("volume ls --cluster")).out().replaceAll("  +", "|").lines())
          .map(line -> line.replaceAll("\\|$", ""))
          .containsExactly(
              "VOLUME NAME|NODE|SIZE|REPLICA|LAST BACKUP|STANDBY|STATUS",
              "a|w1|0B|none|w2, 1m12s old|standby: node w2 is down",
              "b|w1|0B|none|w3, no copy yet",
              "c|w1|0B|none|none");
      var fields = "{{.StandbyNode}},{{.StandbyAge}},{{.StandbyInstant}}";
      assertThat(skein.run(words("volume ls --cluster --format " + fields)).out().lines())
          .containsExactly("w2,1m12s,2026-03-01T11:58:47Z", "w3,,", ",,");
      assertThat(skein.run(words("volume jobs s1")).out())
          .contains("12s old; round 7 took 900 ms, froze for 40 ms and sent 2KiB");
    }
  }

  @Test
  void aFailoverSaysWhatItLosesBeforeItBeginsAndHowToRescueThat() throws IOException {
    var job =
        """
        {"Jobs": [{"Source": "w1", "Target": "w2", "RoundAge": 50000000000, "Job": {"ID": "j1",
          "Type": "restore", "StandbyID": "s1", "Volumes": ["data"], "SourceNodeID": "n1",
          "TargetNodeID": "n2", "Phase": "%s", "LostAt": "2026-03-01T11:59:21.200Z",
          "Round": {"Instant": "2026-03-01T11:59:10Z"}}}]}
        """;
    try (var skein =
        moving(Answer.json(200, job.formatted("done")))
            .on("POST /skein/v1/volumes/data/failover", job.formatted("copying"))) {
      var dry = skein.run(words("volume failover data --dry-run"));
      assertThat(dry.out()).isEqualTo("The standby of data on w2 is 50s old.\n");
      assertThat(dry.err())
          .contains("12s of writes, from 2026-03-01T11:59:10Z until w1 counted as down");
      assertThat(skein.requestLines()).filteredOn(line -> line.startsWith("POST")).hasSize(1);

      var result = skein.run(words("volume failover data"));

      assertThat(result.code()).isZero();
      assertThat(result.out())
          .containsSubsequence(
              "is 50s old",
              "data: taking over",
              "Failed over data from w1 to w2.",
              "skein cp --old volume:acc587b4205f:/. DIR");
      assertThat(skein.run(words("volume failover -d data")).out()).isEqualTo("j1\n");
    }
  }

  @Test
  void aMigrationEndsWithItsPause() throws IOException {
    var job =
        """
        {"Jobs": [{"Source": "w1", "Target": "w2", "Task": "erp.1", "Job": {"ID": "j1",
          "Type": "migration", "SourceNodeID": "n1", "TargetNodeID": "n2", "Phase": "%s",
          "Pause": 120000000}}]}
        """;
    try (var skein =
        moving(Answer.json(200, job.formatted("done")))
            .on(
                "POST /skein/v1/tasks/erp/migrate",
                () -> Answer.json(200, job.formatted("copying")))) {
      assertThat(skein.run(words("task migrate erp --dry-run")).out())
          .isEqualTo("Would migrate erp.1 from w1 to w2.\n");
      assertThat(skein.run(words("task migrate erp")).out().lines())
          .containsExactly(
              "erp.1: copying",
              "Migrated erp.1 from w1 to w2.",
              "The guest was paused for 120 ms.");
    }
  }

  @Test
  void aMoveIsFollowedThroughAChangeOfLeaderUntilItsTasksRun() throws IOException {
    try (var skein =
        moving(
            job("finishing", "", ", \"Progress\": {\"BytesDone\": 1024, \"BytesTotal\": 2048}"),
            Answer.json(503, "{\"message\": \"no leader\"}"),
            job("done", "", ", \"Waiting\": [\"db.1\"]"),
            job("done", ", \"SourceDone\": \"done\"", ", \"Downtime\": 1500000000"))) {
      var result = skein.run(words("volume move data --to w2 --rate 1m --keep-old 2d"));

      assertThat(result.err()).isEmpty();
      assertThat(result.out().lines())
          .containsExactly(
              "data: copying",
              "data: finishing, 1KiB of 2KiB (50%)",
              "data: starting the tasks",
              "Moved data (2KiB) from w1 to w2.",
              "The tasks were down for 1.5 s.",
              "The old copy stays in /j1 on w1 until 2026-03-02 12:00 UTC.");
      assertThat(skein.body("POST")).contains("1048576", "172800000000000");
    }
  }

  @Test
  void aFailedMoveEndsWithItsMessage() throws IOException {
    try (var skein = moving(job("failed", ", \"Message\": \"node w2 is down\"", ""))) {
      assertThat(skein.run(words("volume move -q data --to w2")))
          .isEqualTo(
              new CommandLineFixture.Result(1, "", "The move of data failed: node w2 is down\n"));
    }
  }

  @Test
  void anInterruptedOrDetachedMoveGoesOn() throws IOException {
    try (var skein = moving(job("copying", "", "")).interruptAfter(2)) {
      assertThat(skein.run(words("volume move -d data --to w2")).out()).isEqualTo("j1\n");

      var result = skein.run(words("volume move data --to w2"));

      assertThat(result.code()).isEqualTo(124);
      assertThat(result.err()).contains("skein volume cancel j1");
    }
  }

  @Test
  void onlyAnOldCopyIsDiscarded() throws IOException {
    try (var skein = moving().on("DELETE ", "{}")) {
      assertThat(skein.run(words("volume discard spare")).err()).contains("no old copy of spare");
      assertThat(skein.run(words("volume discard data")).code()).isZero();
      assertThat(skein.requestLines())
          .filteredOn(line -> line.startsWith("DELETE"))
          .containsExactly("DELETE /skein/v1/nodes/n1/retired-volumes/j%2Fdata");
    }
  }

  @Test
  void aNodeThatIsForgottenRetiresNothing() throws IOException {
    var done =
        """
        {"Jobs": [{"Source": "n1", "Target": "w2", "Job": {"ID": "j1", "Type": "restore",
          "Volumes": ["data"], "SourceNodeID": "n1", "TargetNodeID": "n2", "Phase": "done"}}]}
        """;
    try (var skein = moving(Answer.json(200, done))) {
      var result = skein.run(words("volume jobs j1"));
      assertThat(result.code()).isZero();
      assertThat(result.out()).doesNotContain("retires");
    }
  }
}
