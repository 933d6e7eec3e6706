package dev.skein.bench.swarm;

import dev.skein.bench.Figures;
import dev.skein.bench.cluster.LocalCluster;
import dev.skein.common.time.RealTime;
import dev.skein.host.process.Programs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;

/// Times `skein cp` beside `tar` over SSH. The client runs on the nodes' switch, and reaches the
/// manager over SSH too.
@RealTime
final class CopyBench {
  private final SwarmUnderTest swarm;
  private final MoveMethods movers;
  private final int megabytes;
  private final Path directory;

  CopyBench(SwarmUnderTest swarm, MoveMethods movers, int megabytes) throws IOException {
    this.swarm = swarm;
    this.movers = movers;
    this.megabytes = megabytes;
    directory = Files.createDirectory(swarm.sandbox().directory().resolve("client"));
    // The client takes ssh from its PATH, and ssh ignores HOME.
    var ssh =
        "#!/bin/sh\nexec %s -o ControlPersist=1 %s \"$@\"\n"
            .formatted(Programs.require("ssh"), movers.sshOptions());
    Files.setPosixFilePermissions(
        Files.writeString(directory.resolve("ssh"), ssh),
        PosixFilePermissions.fromString("rwx------"));
    run("mkdir files; head -c %dM /dev/urandom >files/data".formatted(megabytes));
  }

  /// Copies one file to each node and back.
  void compare(String link) throws IOException {
    var manager = movers.manager();
    var skein =
        "%s -H ssh://%s%s".formatted(LocalCluster.launcher(), manager.address(), manager.socket());
    for (var node : swarm.nodes()) {
      var where =
          "%s, %s link".formatted(node.equals(manager) ? "called node" : "other node", link);
      var ssh = "ssh " + node.address();
      var peer = directory.resolve("peer");
      run("mkdir peer back");
      print(
          "cp to " + where,
          time("tar -cf - -C files . | %s tar -xf - -C %s".formatted(ssh, peer)),
          "%s cp --node %s files/. volume:copied:/".formatted(skein, node.name()));
      var tar = time("%s tar -cf - -C %s . | tar -xf - -C back".formatted(ssh, peer));
      run("rm back/data");
      print("cp from " + where, tar, skein + " cp volume:copied:/. back");
      run("cmp files/data back/data; rm -r peer back");
      MoveMethods.skein(node, "volume rm --node self copied");
    }
  }

  private void print(String what, double tar, String copy) throws IOException {
    var before = swarm.daemonCpuSeconds();
    var own = time(copy);
    var cpuMillis = (swarm.daemonCpuSeconds() - before) * 1000;
    Figures.print(
        what,
        "%.1f s; tar over ssh %.1f s; %.2f of its speed; daemons' CPU %.1f ms/MB"
            .formatted(own, tar, tar / own, cpuMillis / megabytes));
  }

  /// Returns the seconds until a script has ended and its data is on the disk.
  private double time(String script) throws IOException {
    run("sync -f .");
    var start = System.nanoTime();
    run(script + "; sync -f .");
    return (System.nanoTime() - start) / 1e9;
  }

  private void run(String script) throws IOException {
    var command = new ArrayList<>(swarm.outside());
    var setup = "cd %s; export PATH=$PWD:$PATH; ".formatted(directory);
    command.addAll(List.of("sh", "-ec", setup + script));
    MoveMethods.run(command, "sh");
  }
}
