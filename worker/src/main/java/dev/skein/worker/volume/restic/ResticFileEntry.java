package dev.skein.worker.volume.restic;

import com.google.gson.Gson;
import java.io.BufferedReader;
import java.util.stream.Stream;

/// A file or directory in the output of `restic ls --json`.
record ResticFileEntry(String type, String path, long size, String mtime) {
  /// Parses the output, except for its first line, which describes the snapshot.
  static Stream<ResticFileEntry> all(BufferedReader output) {
    var gson = new Gson();
    return output.lines().skip(1).map(line -> gson.fromJson(line, ResticFileEntry.class));
  }
}
