package dev.skein.node.certificate;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.node.identity.IdentityStore;
import dev.skein.state.seal.UnlockKey;
import java.nio.file.Path;
import java.security.SecureRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AutolockTest {
  @Test
  void anInterruptEndsTheWaitForANewKey(@TempDir Path directory) {
    var store = new IdentityStore(directory.resolve("identity.pem"));
    var key = UnlockKey.generate(new SecureRandom()).text();
    Thread.currentThread().interrupt();
    try {
      assertThatThrownBy(() -> Autolock.await(store, key))
          .hasMessageContainingAll("interrupted", "keep the former unlock key");
    } finally {
      assertThat(Thread.interrupted()).isTrue();
    }
  }
}
