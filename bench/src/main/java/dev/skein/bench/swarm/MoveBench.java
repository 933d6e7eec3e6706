package dev.skein.bench.swarm;

import dev.skein.bench.Figures;
import dev.skein.bench.cluster.LocalCluster;
import dev.skein.bench.swarm.MoveMethods.Transport;
import dev.skein.common.time.RealTime;
import dev.skein.common.time.Wait;
import dev.skein.host.file.FileStatus;
import dev.skein.host.process.MemoryUse;
import dev.skein.host.process.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.function.BiFunction;

/// Moves volumes between two nodes, beside plain rsync, and runs the [CopyBench] and the
/// [StackCopyBench].
///
/// Arguments: parts (`speed,postgres,memory`; also `files`, `cp` and `stack`), links
/// (`free,gigabit`), megabytes (2000), files (1000000), rounds (3).
@RealTime
public record MoveBench(SwarmUnderTest swarm, MoveMethods movers, List<String> links, int rounds) {
  private static final int FILE_MEGABYTES = 50;
  private static final int FILES_PER_DIRECTORY = 1000;
  private static final Duration SAMPLE = Duration.ofMillis(200);

  /// Runs the chosen parts.
  public static void main(String[] args) throws Exception {
    var parts = args.length > 0 ? args[0] : "speed,postgres,memory";
    var links = List.of((args.length > 1 ? args[1] : "free,gigabit").split(","));
    var megabytes = args.length > 2 ? Integer.parseInt(args[2]) : 2000;
    var files = args.length > 3 ? Integer.parseInt(args[3]) : 1_000_000;
    var rounds = args.length > 4 ? Integer.parseInt(args[4]) : 3;
    Figures.printHost();
    try (var swarm = new SwarmUnderTest(Path.of(LocalCluster.launcher()))) {
      swarm.start(1, 1);
      var bench = new MoveBench(swarm, new MoveMethods(swarm), links, rounds);
      // Also warms the daemons up.
      bench.fill("small", 1, FILE_MEGABYTES << 20);
      bench.memory("small", FILE_MEGABYTES + " MB");
      if (parts.contains("speed") || parts.contains("memory")) {
        bench.fill("large", Math.ceilDiv(megabytes, FILE_MEGABYTES), FILE_MEGABYTES << 20);
      }
      if (parts.contains("speed")) {
        bench.speed("large");
      }
      if (parts.contains("files")) {
        bench.smallFiles(files);
      }
      if (parts.contains("cp")) {
        bench.copy(megabytes);
      }
      if (parts.contains("stack")) {
        var copies = new StackCopyBench(swarm, bench.movers, bench::write, rounds);
        copies.compare(Math.ceilDiv(megabytes, FILE_MEGABYTES), FILE_MEGABYTES << 20);
        copies.compare(files, 100);
      }
      if (parts.contains("memory")) {
        bench.memory("large", megabytes + " MB");
        bench.fill("many", files, 100);
        bench.memory("many", files + " new files");
        bench.fill("settled", files, 100);
        Wait.sleep(FileStatus.SETTLED);
        bench.memory("settled", files + " older files");
      }
      if (parts.contains("postgres")) {
        bench.postgres(megabytes);
      }
    }
    Figures.print("load at the end", Figures.load());
  }

  private void fill(String volume, int files, int bytes) throws IOException {
    MoveMethods.skein(movers.source(), "volume create " + volume);
    write(volume, files, bytes);
  }

  private void write(String volume, int files, int bytes) throws IOException {
    var random = new SplittableRandom(1);
    var content = new byte[bytes];
    for (var i = 0; i < files; i++) {
      var directory = movers.files(volume).resolve("d" + i / FILES_PER_DIRECTORY);
      if (i % FILES_PER_DIRECTORY == 0) {
        Files.createDirectory(directory);
      }
      random.nextBytes(content);
      Files.write(directory.resolve("f" + i), content);
    }
  }

  private void speed(String volume) throws Exception {
    compare(
        "copy",
        transport -> movers.copy(volume, transport),
        () -> movers.move(volume),
        (plain, move) -> "the move has %.2f of its speed".formatted(plain / move));
  }

  private void smallFiles(int files) throws Exception {
    fill("files", files, 100);
    Wait.sleep(FileStatus.SETTLED);
    compare(
        files + " files",
        transport -> movers.copy("files", transport),
        () -> movers.move("files"),
        (plain, move) -> "the move takes %.2f of it".formatted(move / plain));
  }

  private void copy(int megabytes) throws IOException {
    var copies = new CopyBench(swarm, movers, megabytes);
    for (var link : links) {
      movers.shape(link.equals("gigabit"));
      copies.compare(link);
    }
    movers.shape(false);
  }

  private void postgres(int megabytes) throws Exception {
    var database = new Database(swarm, movers, megabytes);
    Figures.print(
        "PostgreSQL's volume, with its log",
        Programs.output("du", "-sh", movers.files(Database.VOLUME).toString()).split("\t", 2)[0]);
    compare(
        "downtime",
        transport -> database.downtime(() -> database.stopCopyAndStart(transport)),
        () -> database.downtime(() -> movers.move(Database.VOLUME)),
        (plain, move) -> "the move takes %.2f of it".formatted(move / plain));
  }

  @FunctionalInterface
  private interface Plain {
    double seconds(Transport transport) throws Exception;
  }

  private void compare(
      String what, Plain plain, Callable<Double> move, BiFunction<Double, Double, String> ratio)
      throws Exception {
    for (var link : links) {
      movers.shape(link.equals("gigabit"));
      var plains = new EnumMap<Transport, List<Double>>(Transport.class);
      var moves = new ArrayList<Double>();
      var cpu = new ArrayList<Double>();
      for (var round = 0; round < rounds; round++) {
        for (var transport : Transport.values()) {
          movers.tidy();
          plains.computeIfAbsent(transport, _ -> new ArrayList<>()).add(plain.seconds(transport));
        }
        movers.tidy();
        var before = swarm.daemonCpuSeconds();
        moves.add(move.call());
        cpu.add(swarm.daemonCpuSeconds() - before);
      }
      var own = Figures.median(moves);
      Figures.print(
          "%s, %s link, move".formatted(what, link),
          "%.2f s; daemons' CPU %.2f s".formatted(own, Figures.median(cpu)));
      plains.forEach((transport, times) ->
          Figures.print(
              "%s, %s link, plain rsync, %s".formatted(what, link, transport),
              "%.2f s; %s"
                  .formatted(Figures.median(times), ratio.apply(Figures.median(times), own))));
    }
    movers.shape(false);
  }

  /// Prints the greatest anonymous memory of each daemon during a move.
  private void memory(String volume, String what) throws Exception {
    var daemons = new TreeMap<String, ProcessHandle>();
    for (var node : swarm.nodes()) {
      daemons.put(node.equals(movers.source()) ? "source" : "target", swarm.daemon(node));
    }
    movers.tidy();
    var peaks = new TreeMap<String, Long>();
    var move = new FutureTask<>(() -> movers.move(volume));
    var thread = Thread.ofPlatform().start(move);
    do {
      daemons.forEach((role, daemon) -> peaks.merge(role, megabytes(daemon), Math::max));
    } while (!thread.join(SAMPLE));
    Figures.print("move of " + what, "%.1f s; peak MB: %s".formatted(move.get(), peaks));
  }

  private static long megabytes(ProcessHandle process) {
    return new MemoryUse(process.pid()).anonymousBytes() >> 20;
  }
}
