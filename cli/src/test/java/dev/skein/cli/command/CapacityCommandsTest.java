package dev.skein.cli.command;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CapacityCommandsTest {
  private static final String REPORT =
      """
      {"Services": [
        {"ID": "s0", "Name": "007", "Obstacle": "a replica is tied to node w1"},
        {"ID": "s1", "Name": "shop_web", "Stack": "shop", "Change": true, "Days": 2, "Replicas": 3,
         "Typical": {"CPUs": 0.2, "NetworkBytes": -1}, "Peak": {"CPUs": 0.4, "NetworkBytes": -1},
         "Recommended": {"NanoCPUs": 350000000, "MemoryBytes": 67108864}}]}
      """;
  private static final String PLAN =
      """
      {"ID": "r1", "WattsSaved": 250,
       "Nodes": [{"ID": "a", "Name": "w1", "Emptied": true, "Reason": "volume v stays on it"},
         {"ID": "b", "Name": "w2", "Emptied": true}, {"ID": "c", "Name": "w3", "Emptied": true}],
       "Moves": [{"Replica": "db.1", "From": "w3", "To": "m1", "VolumeBytes": -1,
         "Move": {"FromNodeID": "c", "Volumes": ["data"]}}]}
      """;

  @AutoClose private CommandLineFixture skein;

  @BeforeEach
  void start() throws IOException {
    skein =
        new CommandLineFixture()
            .on("GET /skein/v1/capacity", REPORT)
            .on("GET /skein/v1/consolidation", PLAN)
            .on("POST /skein/v1/consolidation", PLAN);
  }

  @Test
  void reportsAndPlansOnlyRead() {
    assertThat(skein.run("capacity").out()).contains("0.2 / 0.4", "0.35 CPU, 64MiB");
    assertThat(skein.run("capacity", "--format", "csv").out().lines().skip(1))
        .containsExactly(
            "\"'007\",0,0,,,,,,,,,\"\",,0,0,,,\"\"",
            "\"shop_web\",3,2,0.2,0,0,,0.4,0,0,,\"\",0,0,0,0.35,67108864,\"\"");
    assertThat(skein.run("swarm", "consolidate", "--by", "usage", "--load", "1.5").out())
        .contains("emptied: volume v stays on it", "unknown", "250 W");
    assertThat(skein.requestLines()).allMatch(line -> line.startsWith("GET "));
    assertThat(skein.requestLines().getLast()).contains("loadFactor=1.5");
  }

  @Test
  void theTableRoundsAnIdleServicesUse() {
    skein.on(
        "GET /skein/v1/capacity",
        "{\"Services\": [{\"Typical\": {\"CPUs\": 6.85e-7}, \"Peak\": {\"CPUs\": 0.00215}}]}");
    assertThat(skein.run("capacity").out()).contains(" 0 / 0.002 ");
  }

  @ParameterizedTest
  @CsvSource({"0, 0 s", "0.00127, 2 min", "0.0833, 2 h", "1, 24 h", "14.2, 14 days"})
  void tablesWordAHistoryAndCsvKeepsItsNumber(String days, String words) {
    skein
        .on("GET /skein/v1/capacity", "{\"Services\": [{\"Days\": %s}]}".formatted(days))
        .on("GET /skein/v1/consolidation", "{\"Days\": %s}".formatted(days));

    assertThat(skein.run("capacity").out()).contains("  " + words + "  ");
    assertThat(skein.run("capacity", "--format", "csv").out()).contains("\"\",0," + days + ",");
    assertThat(skein.run("swarm", "consolidate", "--by", "usage").out())
        .contains("from " + words + " of data");
  }

  @Test
  void applyingKeepsTheRestOfTheSpecAndNamesWhatItSkips() {
    skein
        .on(
            "GET /services/s1",
            """
            {"Version": {"Index": 7}, "Spec": {"Name": "shop_web", "TaskTemplate": {"Resources":
              {"Reservations": {"GenericResources": [{"DiscreteResourceSpec": {"Kind": "gpu"}}]}}}}}
            """)
        .on("POST /services/s1/update?version=7", "{}")
        .on("GET /skein/v1/services/s1/convergence", "{\"State\": \"converged\"}");
    var result = skein.run("capacity", "--apply");

    assertThat(result.err()).contains("007 is skipped: a replica is tied to node w1");
    assertThat(result.code()).isEqualTo(1);
    assertThat(result.out())
        .contains("\"web\":", "reservations: {cpus: \"0.35\", memory: \"64M\"}", "are set");
    assertThat(skein.body("POST")).contains("gpu", "350000000", "67108864");
  }

  @Test
  void onlyANodeWithoutReplicasAndTheirVolumesMayBeSwitchedOff() {
    skein
        .on(
            "GET /swarm",
            """
            {"Rearrangement": {"ID": "r1", "State": "completed", "Message": "0 of 1 replicas moved",
              "EmptiedNodeIDs": ["a", "b", "c"]}}
            """)
        .on("GET /nodes", "[{\"ID\": \"c\", \"VolumeClaims\": [{\"Volume\": \"data\"}]}]")
        .on(
            "GET /tasks",
            """
            [{"NodeID": "a", "Status": {"State": "running"}},
             {"NodeID": "a", "Slot": 1, "Status": {"State": "shutdown"}},
             {"NodeID": "b", "Slot": 2, "Status": {"State": "running"}}]
            """);
    var result = skein.run("swarm", "consolidate", "--by", "usage", "--apply");

    assertThat(result.out())
        .contains("Keep w2 on: it has 1 replica. w2 stays paused.")
        .contains("Keep w3 on: it has the volume data.")
        .contains("switched off:\n  w1: volume v stays on it; drain it first")
        .endsWith("global services\n");
    assertThat(result.code()).isEqualTo(1);
  }

  @Test
  void stoppingNamesTheNodesThatStayPaused() {
    skein
        .on("POST /skein/v1/swarm/rebalance/stop", "{}")
        .on("GET /swarm", "{\"Rearrangement\": {\"EmptiedNodeIDs\": [\"a\"]}}")
        .on(
            "GET /nodes",
            """
            [{"ID": "a", "Spec": {"Availability": "pause"}, "Description": {"Hostname": "w1"}},
             {"ID": "b", "Spec": {"Availability": "pause"}, "Description": {"Hostname": "old"}}]
            """);
    assertThat(skein.run("swarm", "consolidate", "--stop").out())
        .contains("Stopped", "w1 stays paused", "--availability active w1")
        .doesNotContain("old");
  }

  @ParameterizedTest
  @CsvSource({
    "swarm consolidate --load 2 --apply, --load needs --by usage",
    "swarm consolidate --by usage --load 0, from 0.01 to 100",
    "swarm consolidate --by usage --format {{.ID}}, 'table, json or csv'",
    "capacity --apply --format json, does not go with"
  })
  void wrongOptionsCallNothing(String line, String error) {
    assertThat(skein.run(CommandLineFixture.words(line)).err()).contains(error);
    assertThat(skein.requestLines()).isEmpty();
  }

  @Test
  void aPlanByReservationsIsPrintedAsCsvToo() {
    skein
        .on("GET /nodes", "[]")
        .on("GET /services", "[]")
        .on(
            "POST /skein/v1/swarm/consolidate",
            """
            {"EmptiedNodeIDs": ["a"],
             "Moves": [{"ServiceID": "web", "Slot": 2, "FromNodeID": "a", "ToNodeID": "007"}]}
            """);

    var result = skein.run("swarm", "consolidate", "--format", "csv");

    assertThat(result.out().lines())
        .containsExactly("replica,from,to,volumes", "\"web.2\",\"a\",\"'007\",\"\"");
    assertThat(result.err()).isEqualTo("emptied: a\n");
  }

  @Test
  void aNodeKeepsAVolumeWhoseNameHasPlaceholdersUntilItHasMoved() {
    skein
        .on(
            "GET /swarm",
            """
            {"Rearrangement": {"ID": "r1", "State": "stopped", "Message": "0 of 1 replicas moved",
              "EmptiedNodeIDs": ["c"]}}
            """)
        .on("GET /tasks", "[]")
        .on(
            "GET /nodes",
            """
            [{"ID": "c", "VolumeClaims": [{"Service": "db", "Volume": "{{.Service.Name}}", "Slots": [1]}]}]
            """);

    assertThat(skein.run("swarm", "consolidate", "--by", "usage", "--apply").out())
        .contains("Keep w3 on", "No machine may be switched off.");
  }
}
