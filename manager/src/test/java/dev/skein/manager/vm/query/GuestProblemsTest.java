package dev.skein.manager.vm.query;

import static dev.skein.proto.v1.ConvergenceState.CONVERGENCE_STATE_CONVERGED;
import static dev.skein.proto.v1.ConvergenceState.CONVERGENCE_STATE_VERIFYING;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.TextFormat;
import dev.skein.manager.plan.World;
import dev.skein.manager.problem.ProblemFinder;
import dev.skein.manager.problem.state.Observation;
import dev.skein.manager.service.query.Convergence;
import dev.skein.manager.service.query.ServiceCondition;
import dev.skein.manager.service.query.ServiceExplanation;
import dev.skein.manager.volume.plan.VmWorld;
import dev.skein.model.vm.Discs;
import dev.skein.proto.v1.Condition;
import dev.skein.proto.v1.ConvergenceRequest;
import dev.skein.proto.v1.ExplainServiceResponse;
import dev.skein.proto.v1.GuestReport;
import dev.skein.proto.v1.NodeState;
import dev.skein.proto.v1.Problem;
import dev.skein.proto.v1.RestartCondition;
import dev.skein.proto.v1.ServiceConvergence;
import dev.skein.proto.v1.ServiceSpec;
import dev.skein.proto.v1.TaskState;
import dev.skein.state.ChangeSets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class GuestProblemsTest {
  private static final String SILENT = "cards {state: STATE_SILENT assigned: '10.0.1.2'}";
  private static final String WORKS = "cards {state: STATE_WORKS assigned: '10.0.1.2'}";

  private final VmWorld machines = new VmWorld();
  private final World world = machines.world;
  private final ServiceSpec.Builder spec = VmWorld.machine("erp");

  private void report(String text) throws Exception {
    var task = world.slot("erp", 1);
    var status = task.getStatus().toBuilder().setGuest(TextFormat.parse(text, GuestReport.class));
    world.change(ChangeSets.status(task, status.build()));
  }

  private List<Problem> problems() {
    return ProblemFinder.of(new Observation(world.state(), Map.of(), List.of(), world.now()))
        .stream()
        .filter(problem -> problem.getService().equals("erp"))
        .toList();
  }

  private Condition condition() {
    return new ServiceCondition(world.state(), world.service("erp"), world.now()).condition;
  }

  private ExplainServiceResponse explained() {
    return ServiceExplanation.of(world.state(), world.service("erp"), world.now());
  }

  private ServiceConvergence convergence() {
    var request = ConvergenceRequest.getDefaultInstance();
    return Convergence.of(world.state(), world.service("erp"), request, world.now());
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          boot_failure: 'Shell>' | found nothing to boot | update --firmware bios erp
          cards {state: 2 assigned: '10.0.1.2'} | has not asked for DHCP | --network-card e1000 erp
          cards {state: 2 assigned: '10.0.1.2' asked_dhcp: true} | does not use its address 10.0.1.2 | console erp
          cards {state: 2 assigned: '10.0.1.2' addresses: '10.9.9.9'} | sends from 10.9.9.9 | update --network-add lan erp
          cards {state: 2} | has sent nothing on its LAN | console erp
          cards {state: 2 asked_dhcp: true} | gets no address by DHCP | DHCP server
          """)
  void eachSilenceIsOneProblemWithItsRepairUntilTheGuestWorks(
      String seen, String cause, String repair) throws Exception {
    machines.start(spec);
    world.pass(Duration.ofSeconds(10));
    report(seen);

    assertThat(problems()).extracting(Problem::getId).containsExactly("guest-silent/erp");
    var problem = problems().getFirst();
    assertThat(problem.getCondition()).isEqualTo(Condition.CONDITION_FAILING);
    assertThat(problem.getCause()).startsWith("The guest of erp.1 ").contains(cause);
    assertThat(problem.getRepair()).contains(repair).endsWith(".");
    assertThat(explained().getAsDesired()).isFalse();
    assertThat(convergence().getState()).isEqualTo(CONVERGENCE_STATE_CONVERGED);
    assertThat(convergence().getMessage()).isEqualTo(problem.getText());

    report(WORKS);
    assertThat(problems()).isEmpty();
    assertThat(condition()).isEqualTo(Condition.CONDITION_HEALTHY);
    assertThat(convergence().getGuestSilent()).isFalse();
  }

  @Test
  void aSecondCardThatIsSilentOnlyDegradesTheService() throws Exception {
    machines.start(spec);
    report(WORKS + SILENT);
    assertThat(problems().getFirst().getCondition()).isEqualTo(Condition.CONDITION_DEGRADED);
  }

  @Test
  void aGuestThatBootsIsNoProblemAndIsAwaitedForAWhile() throws Exception {
    machines.start(spec);
    report("cards {assigned: '10.0.1.2'}");

    world.pass(Duration.ofSeconds(89));
    assertThat(convergence().getState()).isEqualTo(CONVERGENCE_STATE_VERIFYING);
    world.pass(Duration.ofSeconds(1));
    assertThat(convergence().getState()).isEqualTo(CONVERGENCE_STATE_CONVERGED);
    assertThat(convergence().getMessage()).contains("may still be booting", "service explain erp");
    assertThat(explained().getSentences(1)).contains("may still be booting");
    assertThat(problems()).isEmpty();
  }

  @Test
  void anInstallerNeedsNoNetworkButMustBoot() throws Exception {
    spec.getTaskTemplateBuilder().getContainerSpecBuilder().addMounts(Discs.mount(0, "debian:12"));
    machines.start(spec);

    report(SILENT);
    assertThat(problems()).isEmpty();
    assertThat(convergence().getGuestSilent()).isFalse();
    report("boot_failure: 'No bootable device'");
    assertThat(problems()).hasSize(1);
  }

  @Test
  void theReportOfALostNodeSaysNothing() throws Exception {
    machines.start(spec);
    report(SILENT);
    world.nodeState("z", NodeState.NODE_STATE_DOWN);
    assertThat(problems()).extracting(Problem::getId).doesNotContain("guest-silent/erp");
  }

  private void startServer() {
    World.restartPolicy(spec).setCondition(RestartCondition.RESTART_CONDITION_ON_FAILURE);
    spec.getEndpointSpecBuilder().addPortsBuilder().setTargetPort(443).setPublishedPort(443);
    machines.start(spec);
  }

  @Test
  void aServerThatHasPoweredOffIsIdleAndStaysOff() {
    startServer();
    var off = world.slot("erp", 1);
    world.complete(off).work().changeLeader().nodeState("z", NodeState.NODE_STATE_DOWN);
    world.passWorking(Duration.ofDays(3)).nodeState("z", NodeState.NODE_STATE_READY).work();
    machines.join("y", _ -> {});
    world.drain("z").work();

    assertThat(world.tasks("erp")).singleElement().returns(off.getId(), task -> task.getId());
    assertThat(condition()).isEqualTo(Condition.CONDITION_IDLE);
    assertThat(problems()).isEmpty();
    assertThat(explained().getSentences(1)).contains("powered off", "'skein service start erp'");
  }

  @ParameterizedTest
  @CsvSource({"TASK_STATE_FAILED", "TASK_STATE_SHUTDOWN"})
  void aServerComesBackAfterACrashOrItsNodesShutdown(TaskState end) {
    startServer();
    world.report(world.slot("erp", 1), end, "").passWorking(Duration.ofMinutes(1));
    assertThat(world.running("erp")).hasSize(1);
    assertThat(world.tasks("erp")).hasSize(2);
  }
}
