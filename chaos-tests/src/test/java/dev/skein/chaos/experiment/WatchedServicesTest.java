package dev.skein.chaos.experiment;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.chaos.check.ClusterSnapshot;
import dev.skein.chaos.check.ClusterSnapshot.ServiceView;
import dev.skein.chaos.check.ClusterSnapshot.TaskView;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

final class WatchedServicesTest {

  private static ClusterSnapshot snapshot(List<String> services, String... running) {
    return new ClusterSnapshot(
        0,
        services.stream().map(name -> new ServiceView(name, name, 1, false)).toList(),
        List.of(running).stream()
            .map(name -> new TaskView(name, name, 1, "w1", "running", "running", Set.of()))
            .toList());
  }

  @Test
  void aServiceIsWatchedIfItIsRequiredOrWasAlwaysConvergedBeforeTheFaults() {
    var watched = new WatchedServices("own"::equals);
    var before = List.of("own", "shop", "broken", "crashing");
    watched.of(snapshot(before, "shop"));
    watched.of(snapshot(before, "own", "shop", "crashing"));
    assertThat(watched.fix()).containsExactly("broken", "crashing");

    var after = watched.of(snapshot(List.of("own", "shop", "broken", "crashing", "later")));
    assertThat(after.services()).map(ServiceView::name).containsExactly("own", "shop");
  }
}
