package dev.skein.system.released;

import dev.skein.testcluster.Command;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// A recorded `tar.gz` file, with a folder for each node and text files that describe the cluster.
record Archive(Path file) {
  /// The lines of a text file in the archive.
  List<String> lines(String name) throws Exception {
    return extract("--to-stdout", name);
  }

  /// Unpacks a node's data root as `data` in a directory.
  void unpack(String node, Path parent) throws Exception {
    var _ = extract("--directory=" + parent, "--strip-components=1", node);
  }

  private List<String> extract(String... arguments) throws Exception {
    var line = new ArrayList<>(List.of("tar", "--no-same-owner", "-xzf", file.toString()));
    line.addAll(List.of(arguments));
    return Command.run(line, Map.of()).ok().lines();
  }
}
