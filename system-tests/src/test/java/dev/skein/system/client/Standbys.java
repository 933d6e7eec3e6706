package dev.skein.system.client;

import static dev.skein.testcluster.Cli.words;
import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.testcluster.Await;
import dev.skein.testcluster.Cli;
import java.time.Instant;

/// Watches the standbys of volumes, as `skein volume ls --cluster` shows them.
public final class Standbys {
  private Standbys() {}

  /// Waits until the volume's standby on that node has everything that was written before this
  /// call.
  public static void awaitCaughtUp(Cli cli, String volume, String node) throws Exception {
    var now = Instant.now();
    var list =
        words("volume ls --cluster --format '{{.Name}} {{.StandbyNode}} {{.StandbyInstant}}'");
    Await.soon(
        "the standby of %s on %s is newer than %s".formatted(volume, node, now),
        () ->
            assertThat(cli.ok(list).lines().map(line -> line.strip().split(" ", -1)))
                .anySatisfy(row -> {
                  assertThat(row).hasSize(3).startsWith(volume, node);
                  assertThat(Instant.parse(row[2])).isAfter(now);
                }));
  }
}
