package dev.skein.manager.service.query;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.plan.World;
import dev.skein.manager.problem.state.Observation;
import dev.skein.proto.v1.NodeStats;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.ServiceTraffic;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class PortProblemsTest {
  private final World world =
      new World()
          .nodes("a")
          .create(World.replicated("web", 1))
          .create(World.replicated("idle", 0))
          .work();

  private List<String> problems(String service, double accepted, double refused) {
    var traffic =
        ServiceTraffic.newBuilder()
            .setServiceId(world.state().serviceByName(service).getId())
            .setConnectionsPerSecond(accepted)
            .setRefusedPerSecond(refused);
    var stats = Map.of("a", NodeStats.newBuilder().addServices(traffic).build());
    var seen = new Observation(world.state(), stats, List.of(), world.now());
    return PortProblems.of(seen).stream().map(Problem::getId).toList();
  }

  @Test
  void aPortThatTurnsAQuarterOfItsClientsAwayIsAProblem() {
    assertThat(problems("web", 0, 5)).containsExactly("port-refuses/web");
    assertThat(problems("web", 30, 10)).containsExactly("port-refuses/web");
    assertThat(problems("web", 100, 10)).isEmpty();
    assertThat(problems("web", 0, 0)).isEmpty();
  }

  @Test
  void aServiceWithoutReplicasRefusesOnPurpose() {
    assertThat(problems("idle", 0, 5)).isEmpty();
  }
}
