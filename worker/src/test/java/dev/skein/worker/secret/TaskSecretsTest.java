package dev.skein.worker.secret;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import dev.skein.model.service.RuntimeKind.FileArrival;
import dev.skein.model.task.SecretVariables;
import dev.skein.proto.v1.DispatcherMessage;
import dev.skein.worker.runtime.StartResources;
import dev.skein.worker.runtime.TaskSpec;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

final class TaskSecretsTest {

  @Test
  void theGuardFromALeaderOfThePreviousReleaseNeedsNoFile() throws Exception {
    var message = DispatcherMessage.newBuilder();
    var task = message.getAssignmentsBuilder().addUpdatedBuilder();
    task.getTaskBuilder().setId("t1");
    task.getSpecBuilder().getContainerSpecBuilder().addSecrets(SecretVariables.OLDER_WORKER_GUARD);
    var secrets = new TaskSecrets(new TmpfsDirectories("test", List.of()));
    secrets.received(message.build());

    var given = new StartResources(Map.of(), ByteString.EMPTY, null, List.of());
    assertThat(secrets.provide(TaskSpec.of("t1", List.of("true")), FileArrival.DIRECTORY, given))
        .isEqualTo(given);
  }
}
