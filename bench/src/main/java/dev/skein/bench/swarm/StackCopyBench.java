package dev.skein.bench.swarm;

import dev.skein.bench.Figures;
import dev.skein.bench.swarm.MoveMethods.Transport;
import dev.skein.cli.dev.DevNode;
import dev.skein.common.time.RealTime;
import dev.skein.common.time.Wait;
import dev.skein.host.file.FileStatus;
import dev.skein.host.process.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/// Times `skein stack deploy --data-from` at two sizes that differ tenfold, beside copying the same
/// files with `cp` or rsync. Fails if a copy differs from its source.
@RealTime
record StackCopyBench(SwarmUnderTest swarm, MoveMethods movers, Filler filler, int rounds) {
  private static final String SOURCE = "shop_data";

  /// Writes random files into a volume.
  @FunctionalInterface
  interface Filler {
    void fill(String volume, int files, int bytes) throws IOException;
  }

  /// Copies a tenth of the files, and then all, within a node and to the other node.
  void compare(int files, int bytes) throws Exception {
    var small = measure(Math.ceilDiv(files, 10), bytes);
    var large = measure(files, bytes);
    for (var i = 0; i < small.size(); i++) {
      Figures.print(
          "growth, files of %,d bytes, to %s".formatted(bytes, swarm.nodes().get(i).name()),
          "%.1f times for 10 times the files".formatted(large.get(i) / small.get(i)));
    }
  }

  /// Returns the median seconds for each node as the target.
  private List<Double> measure(int files, int bytes) throws Exception {
    deploy(movers.source(), "shop");
    filler.fill(SOURCE, files, bytes);
    Wait.sleep(FileStatus.SETTLED);
    var medians = new ArrayList<Double>();
    for (var target : swarm.nodes()) {
      var isLocal = target.equals(movers.source());
      var own = new ArrayList<Double>();
      var plain = new ArrayList<Double>();
      for (var round = 0; round < rounds; round++) {
        movers.tidy();
        plain.add(isLocal ? copyLocally() : movers.copy(SOURCE, Transport.SSH));
        movers.tidy();
        own.add(deploy(target, "--data-from shop staging"));
        var copied = target.data().resolve("volumes/staging_data/_data");
        Programs.output("diff", "-rq", movers.files(SOURCE).toString(), copied.toString());
        MoveMethods.skein(movers.manager(), "stack rm --volumes staging");
      }
      medians.add(Figures.median(own));
      Figures.print(
          "%,d files of %,d bytes, to %s".formatted(files, bytes, target.name()),
          "skein %.2f s, %s %.2f s, ratio %.2f"
              .formatted(
                  Figures.median(own),
                  isLocal ? "cp" : "rsync",
                  Figures.median(plain),
                  Figures.median(plain) / Figures.median(own)));
    }
    MoveMethods.skein(movers.manager(), "stack rm --volumes shop");
    return medians;
  }

  /// Returns the seconds that the command took.
  private double deploy(DevNode node, String arguments) throws IOException {
    var text =
        """
        services:
          db:
            image: %s
            command: sleep 86400
            stop_signal: SIGKILL
            volumes: ["data:/data"]
            deploy: {placement: {constraints: ["node.hostname==%s"]}}
        volumes:
          data:
        """
            .formatted(swarm.sandbox().image(), node.name());
    var file = Files.writeString(directory().resolve("compose.yaml"), text);
    var start = System.nanoTime();
    MoveMethods.skein(movers.manager(), "stack deploy -c %s %s".formatted(file, arguments));
    return (System.nanoTime() - start) / 1e9;
  }

  private double copyLocally() throws IOException {
    var start = System.nanoTime();
    MoveMethods.run(List.of(), "cp -a %s %s/plain".formatted(movers.files(SOURCE), directory()));
    MoveMethods.run(List.of(), "sync -f " + directory());
    return (System.nanoTime() - start) / 1e9;
  }

  private Path directory() {
    return swarm.sandbox().directory();
  }
}
