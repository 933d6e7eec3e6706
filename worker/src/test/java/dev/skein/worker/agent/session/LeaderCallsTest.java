package dev.skein.worker.agent.session;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.proto.v1.ControlGrpc;
import java.io.IOException;
import org.junit.jupiter.api.Test;

class LeaderCallsTest {

  /// An unchecked exception in the thread of a backup would end the daemon.
  @Test
  void aCallerThatOutlivesTheMembershipGetsAnOrdinaryFailure() {
    var calls =
        new LeaderCalls(() -> {
          throw new IllegalStateException("the connections to managers are closed");
        });

    assertThatThrownBy(() -> calls.ask(ControlGrpc::newBlockingStub, _ -> "answer"))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("closed");
  }
}
