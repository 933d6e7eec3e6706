package dev.skein.worker.volume.store;

import dev.skein.host.file.ChecksummedFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Remembers which nodes have used a directory of volumes. The record lies among the volumes, so it
/// follows their disk, and the managers can pass a former node's claims to the present node.
public final class VolumeNodeHistory {
  private static final Logger LOG = LoggerFactory.getLogger(VolumeNodeHistory.class);

  /// No volume's name begins with a dot.
  private static final String FILE = ".nodes";

  private static final int FORMER_MAX = 8;

  private VolumeNodeHistory() {}

  /// Records the present node, and returns the former nodes' ids, the latest first. A full disk or
  /// a damaged record does not keep the node from starting.
  ///
  /// @param mark a file outside the volumes that says that the record was written. If the record is
  ///   missing later, so is the volumes' disk, and the store makes no empty volumes.
  public static List<String> succeed(VolumeStore volumes, String nodeId, Path mark) {
    List<String> former = List.of();
    try {
      var file = file(volumes.directory());
      if (Files.exists(mark)) {
        volumes.requireForNew(file);
        if (!Files.exists(file)) {
          LOG.warn("{} is missing: is the disk of the volumes mounted?", file);
          return former;
        }
      }
      var stored = read(file);
      former = stored.stream().filter(id -> !id.equals(nodeId)).limit(FORMER_MAX).toList();
      var all = Stream.concat(Stream.of(nodeId), former.stream()).toList();
      if (!all.equals(stored)) {
        ChecksummedFile.write(file, String.join("\n", all).getBytes(StandardCharsets.UTF_8), true);
      }
      volumes.requireForNew(file);
      Files.write(mark, new byte[0]);
    } catch (IOException e) {
      LOG.warn("cannot record that the volumes are this node's: {}", e.toString());
    }
    return former;
  }

  /// Returns the record's file in a directory of volumes.
  public static Path file(Path directory) {
    return directory.resolve(FILE);
  }

  /// Returns the ids of the nodes that have used a directory of volumes, the latest first.
  public static List<String> nodes(Path directory) {
    return read(file(directory));
  }

  private static List<String> read(Path file) {
    try {
      return Files.size(file) == 0
          ? List.of()
          : new String(ChecksummedFile.read(file), StandardCharsets.UTF_8).lines().toList();
    } catch (NoSuchFileException e) {
      return List.of();
    } catch (IOException e) {
      LOG.warn("replicas of this machine's former nodes will not return to it: {}", e.toString());
      return List.of();
    }
  }
}
