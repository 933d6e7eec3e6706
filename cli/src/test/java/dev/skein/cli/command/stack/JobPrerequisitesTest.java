package dev.skein.cli.command.stack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.cli.framework.FailureException;
import dev.skein.proto.v1.StackService;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class JobPrerequisitesTest {
  private final List<StackService.Builder> all = new ArrayList<>();

  /// @param dependencies those that end with `?` are optional
  private StackService.Builder add(String name, String schedule, String... dependencies) {
    var service = StackService.newBuilder();
    service.getSpecBuilder().setName(name);
    if (!schedule.isEmpty()) {
      service.getSpecBuilder().getScheduleBuilder().setExpression(schedule);
    }
    for (var each : dependencies) {
      service
          .addDependsOnBuilder()
          .setService(each.replace("?", ""))
          .setOptional(each.endsWith("?"));
    }
    all.add(service);
    return service;
  }

  private List<String> before(String name) throws FailureException {
    return new JobPrerequisites(all.stream().map(StackService.Builder::build).toList())
        .of(name).stream()
            .map(each -> each.getService() + (each.getOptional() ? "?" : ""))
            .toList();
  }

  @Test
  void eachJobRunsOnceAfterThoseThatItNeeds() throws FailureException {
    add("db", "");
    add("dump", "@daily", "db");
    add("lint", "@manual", "dump");
    add("load", "@manual", "dump");
    add("all", "@manual", "lint?", "load", "db");
    assertThat(before("all")).containsExactly("dump", "lint?", "load");
  }

  @Test
  void theRunOfAServiceOrACronJobStartsNoOtherJob() throws FailureException {
    add("dump", "@daily");
    add("web", "", "dump");
    add("report", "@daily", "dump");
    assertThat(before("web")).isEmpty();
    assertThat(before("report")).isEmpty();
  }

  @Test
  void nothingRunsIfOneJobMayRunOnlyOnItsSchedule() {
    add("bill", "@monthly").getSpecBuilder().getScheduleBuilder().setScheduledOnly(true);
    add("mail", "@manual", "bill");
    assertThatThrownBy(() -> before("mail")).hasMessageContaining("bill runs only on its schedule");
  }
}
