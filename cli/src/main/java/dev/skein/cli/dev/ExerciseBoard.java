package dev.skein.cli.dev;

import dev.skein.proto.v1.LabView;
import java.io.IOException;

/// Tells the page about the exercises of `skein chaos`, which is found through
/// [java.util.ServiceLoader]. Thread-safe.
public interface ExerciseBoard {
  /// A view with only the exercises and the attempt. It starts no process and calls no daemon.
  LabView.Builder describe(DevCluster cluster) throws IOException;
}
