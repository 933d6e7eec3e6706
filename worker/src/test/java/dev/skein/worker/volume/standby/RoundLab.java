package dev.skein.worker.volume.standby;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.common.time.Wait;
import dev.skein.host.file.ChecksummedFile;
import dev.skein.host.file.FileStatus;
import dev.skein.host.file.PathHandle;
import dev.skein.host.process.IoRunnable;
import dev.skein.host.process.Programs;
import dev.skein.proto.v1.RoundResult;
import dev.skein.proto.v1.StandbyRound;
import dev.skein.worker.volume.Watch;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;

/// An owner with two volumes and their standby, which are joined by pipes.
final class RoundLab {
  static final List<String> NAMES = List.of("db", "db-log");

  /// Longer than a tick of the kernel's clock.
  static final Duration SETTLING = Duration.ofMillis(25);

  final Path volumes;
  final Path spool;
  final Path directory;
  final StandbyCopy copy;

  /// What the next round goes through.
  UnaryOperator<OutputStream> wire = out -> out;

  IoRunnable beforeFreeze = () -> {};
  IoRunnable afterThaw = () -> {};
  Watch watch = () -> {};
  InstantSource clock = InstantSource.system();
  Duration settling = SETTLING;
  FetchPlan plan = FetchPlan.plain(InstantSource.system());
  int manyEntries = BusyEntries.ENTRIES_MIN;
  long readBudget;
  boolean isSealed;

  int freezes;

  RoundLab(Path owner, Path standby) throws IOException {
    volumes = owner.resolve("volumes");
    spool = volumes.resolve(".spool");
    directory = standby.resolve("standby");
    copy = new StandbyCopy(directory);
    for (var name : NAMES) {
      Files.createDirectories(data(name));
      Files.writeString(volumes.resolve(name).resolve("volume"), name);
    }
  }

  Path data(String volume) {
    return volumes.resolve(volume).resolve("_data");
  }

  Path file(String name) {
    return data("db").resolve(name);
  }

  Path copied(String name) {
    return copy.volumes().resolve("db/_data").resolve(name);
  }

  /// The other end of a fetch.
  interface Source {
    void serve(InputStream in, OutputStream out) throws Exception;
  }

  void fetch() throws Exception {
    var sender =
        new RoundSender(
            volumes,
            NAMES,
            spool,
            clock,
            new RoundSender.Limits(settling, readBudget, null, manyEntries));
    RoundSender.Pause pause =
        work -> {
          beforeFreeze.run();
          freezes++;
          var began = System.nanoTime();
          work.run(watch);
          var frozen = Duration.ofNanos(System.nanoTime() - began);
          afterThaw.run();
          return frozen;
        };
    fetch((in, out) -> {
      if (isSealed) {
        sender.serveSealed(in, out);
      } else {
        sender.serve(in, out, pause);
      }
    });
  }

  void fetch(Source source) throws Exception {
    var up = Pipe.open();
    var down = Pipe.open();
    var bugs = new ArrayList<Throwable>();
    var server =
        Thread.ofPlatform()
            .start(() -> {
              try (var in = Channels.newInputStream(up.source());
                  var out = Channels.newOutputStream(down.sink())) {
                source.serve(in, wire.apply(out));
              } catch (IOException _) {
                // The target fails too.
              } catch (Throwable e) {
                bugs.add(e);
              }
            });
    try (var in = Channels.newInputStream(down.source());
        var out = Channels.newOutputStream(up.sink())) {
      copy.fetch(NAMES, plan, in, out, _ -> {});
    } finally {
      assertThat(server.join(Duration.ofMinutes(2))).isTrue();
      assertThat(bugs).isEmpty();
      assertThat(spool.resolve("work")).doesNotExist();
    }
  }

  StandbyRound round() throws Exception {
    fetch();
    copy.commit();
    copy.apply();
    return copy.round();
  }

  /// The name of the source's index of the latest round.
  long index() throws IOException {
    return RoundResult.parseFrom(ChecksummedFile.read(directory.resolve("round"))).getIndex();
  }

  /// A wire that runs the action before the byte with this number, or never.
  static UnaryOperator<OutputStream> at(long position, IoRunnable action) {
    return out ->
        new FilterOutputStream(out) {
          private long left = position;

          @Override
          public void write(byte[] bytes, int from, int length) throws IOException {
            var first = left >= 0 && left < length ? (int) left : length;
            out.write(bytes, from, first);
            left -= length;
            if (first < length) {
              action.run();
              out.write(bytes, from + first, length - first);
            }
          }
        };
  }

  static UnaryOperator<OutputStream> cutAt(long position) {
    return out ->
        at(
                position,
                () -> {
                  out.close();
                  throw new IOException("cut");
                })
            .apply(out);
  }

  /// Waits until all that has changed so far is settled.
  void settle() throws IOException {
    var start = now();
    assertThat(Wait.upTo(Duration.ofSeconds(10)).until(() -> now() > start + SETTLING.toNanos()))
        .isTrue();
  }

  private long now() throws IOException {
    try (var file = PathHandle.open(Files.writeString(volumes.resolve(".clock"), "tick"))) {
      return FileStatus.of(file).ctimeNanos();
    }
  }

  /// Copies the volumes as they are now.
  void snapshot(Path to) throws IOException {
    var script = "rm -rf \"$1\" && mkdir \"$1\" && cp -a \"$2/db\" \"$2/db-log\" \"$1\"";
    Programs.output("sh", "-c", script, "sh", to.toString(), volumes.toString());
  }

  void assertCopied() throws IOException {
    assertCopied(volumes);
  }

  void assertCopied(Path expected) throws IOException {
    assertThat(differences(expected, copy.volumes())).isEmpty();
  }

  static List<String> differences(Path expected, Path actual) throws IOException {
    return TreeListing.differences(expected, actual, NAMES);
  }
}
