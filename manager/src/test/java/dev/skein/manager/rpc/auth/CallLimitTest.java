package dev.skein.manager.rpc.auth;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.ServerCall;
import org.junit.jupiter.api.Test;

final class CallLimitTest {

  @Test
  void whoeverHasAllCallsOpenGetsAnotherWhenOneEndsAndOthersGetTheirs() {
    var calls = new CallLimit();
    assertThat(calls.begin("w1", 1)).isTrue();
    assertThat(calls.begin("w1", 1)).isFalse();
    assertThat(calls.begin("w2", 1)).isTrue();

    calls.counted("w1", new ServerCall.Listener<String>() {}).onCancel();

    assertThat(calls.begin("w1", 1)).isTrue();
  }
}
