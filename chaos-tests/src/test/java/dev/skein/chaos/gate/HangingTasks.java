package dev.skein.chaos.gate;

import dev.skein.chaos.fault.Fault;
import dev.skein.chaos.fault.FaultCatalogue;
import dev.skein.chaos.fault.FaultRequirement;
import dev.skein.chaos.fault.FaultTarget;
import dev.skein.chaos.fault.Injection;
import dev.skein.chaos.lab.ClusterCondition;
import dev.skein.cli.dev.ProcessServiceSpec;
import java.io.IOException;
import java.time.Duration;
import java.util.List;

/// The catalogue's `task.hang`, with one more task on the node. The gate's other tasks are replaced
/// within seconds. This one has a long grace period, so it hangs for as long as the fault lasts.
final class HangingTasks {
  static final String SERVICE = "hanging";
  private static final int PORT = 8099;

  static final Fault FAULT =
      new Fault(
          "task.hang-long",
          "The tasks of the node hang, and one of them is not replaced",
          "Health checks take them out of the mesh, and the service's replica counts as failing.",
          List.of(FaultRequirement.PROCESS),
          true,
          List.of(),
          HangingTasks::inject);

  private HangingTasks() {}

  private static Injection inject(FaultTarget site) throws IOException {
    var cluster = site.cluster();
    cluster.create(
        ProcessServiceSpec.of(SERVICE, 1, List.of("skein", "whoami"))
            .on("node.hostname==" + site.member().name())
            .stopGrace(site.deadman())
            .publish(PORT)
            .with(
                "TaskTemplate.ContainerSpec.Healthcheck",
                "{Test: [HTTP, '/health'], Interval: 1000000000, Timeout: 1000000000, Retries: 2,"
                    + " StartPeriod: 60000000000, StartInterval: 200000000}")
            .spec());
    cluster.await(ClusterCondition.converged(SERVICE), Duration.ofMinutes(2));
    var hang = FaultCatalogue.find("task.hang").orElseThrow().inject(site);
    return () -> {
      hang.end();
      cluster.remove(SERVICE);
    };
  }
}
