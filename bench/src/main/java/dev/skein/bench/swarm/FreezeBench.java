package dev.skein.bench.swarm;

import dev.skein.bench.Figures;
import dev.skein.bench.cluster.LocalCluster;
import dev.skein.cli.dev.DevNode;
import dev.skein.common.time.RealTime;
import dev.skein.common.time.Times;
import dev.skein.host.process.Programs;
import dev.skein.model.volume.StandbySettings;
import dev.skein.proto.v1.StandbyRound;
import dev.skein.proto.v1.VolumeJob;
import dev.skein.proto.v1.VolumeJobList;
import dev.skein.proto.v1.VolumeJobStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;

/// Compares a standby's freeze for one changing file among some files with that among ten times as
/// many.
@RealTime
record FreezeBench(SwarmUnderTest swarm, DevNode manager) {
  private static final int FILES_PER_DIRECTORY = 1_000;
  private static final int ROUNDS = 7;
  private static final long LOOK_AGAIN_MILLIS = 500;

  void run(int files) throws IOException {
    var few = freezeMillis("few", files);
    var many = freezeMillis("many", 10 * files);
    Figures.print(
        "median freeze among %d files; among %d".formatted(files, 10 * files),
        "%.1f ms; %.1f ms; %.2f times as long".formatted(few, many, many / few));
  }

  private double freezeMillis(String name, int files) throws IOException {
    var words = new ArrayList<>(List.of(LocalCluster.launcher(), "-H", manager.host()));
    words.addAll(List.of("service", "create", "--name", name, "--init"));
    words.add("--constraint=node.role==worker");
    words.add("--mount=source=%s,target=/data".formatted(name));
    words.addAll(List.of(swarm.sandbox().image(), "sh", "-c"));
    words.add("while echo row >>/data/rows; do sleep 0.2; done");
    Programs.output(words);
    fill(name, files);
    MoveMethods.skein(manager, "service update -d --standby-every 3s " + name);
    // The first rounds find the new files still unsettled.
    var freezes = new TreeMap<Long, Double>();
    LocalCluster.await(
        "the standby completes too few rounds",
        LOOK_AGAIN_MILLIS,
        () -> {
          var round = round(name);
          if (round.getNumber() > 2) {
            freezes.put(round.getNumber(), Times.duration(round.getFreeze()).toNanos() / 1e6);
          }
          return freezes.size() >= ROUNDS;
        });
    MoveMethods.skein(manager, "service rm " + name);
    return freezes.values().stream().sorted().toList().get(ROUNDS / 2);
  }

  private void fill(String name, int files) throws IOException {
    var data =
        swarm.nodes().stream()
            .map(node -> node.data().resolve("volumes").resolve(name).resolve("_data"))
            .filter(Files::exists)
            .findFirst()
            .orElseThrow();
    for (var i = 0; i < files; i++) {
      var directory = Files.createDirectories(data.resolve("d" + i / FILES_PER_DIRECTORY));
      Files.createFile(directory.resolve("f" + i));
    }
  }

  private StandbyRound round(String volume) throws IOException {
    try (var api = manager.client()) {
      return api
          .get("/skein/v1/volume-jobs", VolumeJobList.getDefaultInstance())
          .getJobsList()
          .stream()
          .map(VolumeJobStatus::getJob)
          .filter(job -> StandbySettings.isStandby(job) && job.getVolumesList().contains(volume))
          .map(VolumeJob::getRound)
          .findFirst()
          .orElse(StandbyRound.getDefaultInstance());
    }
  }
}
