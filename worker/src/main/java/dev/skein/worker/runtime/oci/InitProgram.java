package dev.skein.worker.runtime.oci;

import dev.skein.worker.runtime.RuntimeRejection;
import dev.skein.worker.runtime.StartResources.Bind;
import java.util.List;
import java.util.stream.Stream;

/// The program that `--init` makes process 1. It comes from the node, as in Docker.
public final class InitProgram {

  private static final String TARGET = "/sbin/docker-init";

  private InitProgram() {}

  /// The program's mount. Throws [RuntimeRejection] with what to install if the node has none.
  static Bind bind() throws RuntimeRejection {
    var program =
        HostCapabilities.init()
            .orElseThrow(() ->
                new RuntimeRejection(
                    "init needs docker-init, tini-static or catatonit on this node: install the"
                        + " package tini"));
    return new Bind(program, TARGET, true);
  }

  /// The command that runs `command` under the init.
  public static List<String> around(List<String> command) {
    return Stream.concat(Stream.of(TARGET, "--"), command.stream()).toList();
  }
}
