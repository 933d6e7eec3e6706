package dev.skein.manager.alert.notify;

import static org.assertj.core.api.Assertions.assertThat;

import dev.skein.manager.alert.send.SendFailure;
import dev.skein.proto.v1.AlertChannelSpec;
import dev.skein.proto.v1.AlertMessage;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;

class ChannelDeliveryTest {
  private final ChannelDelivery delivery =
      new ChannelDelivery(
          (_, _) -> {
            throw SendFailure.ofHttp(429, Duration.ofSeconds(90));
          },
          Runnable::run);

  private boolean triesAt(int second) {
    var at = Instant.EPOCH.plusSeconds(second);
    delivery.send(AlertChannelSpec.getDefaultInstance(), AlertMessage.getDefaultInstance(), at);
    return delivery.isBusy();
  }

  @Test
  void theNextAttemptWaitsAsLongAsTheReceiverAsks() {
    assertThat(triesAt(0)).isTrue();
    delivery.finish(true, Instant.EPOCH);

    assertThat(triesAt(89)).isFalse();
    assertThat(triesAt(90)).isTrue();
  }
}
