package dev.skein.node.identity;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.state.seal.SealException;
import dev.skein.state.seal.UnlockKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class IdentityStoreTest {

  private final TestAuthority authority =
      new TestAuthority("c1", Instant.parse("2026-03-01T12:00:00Z"));
  @TempDir private Path directory;
  private Path file;
  private IdentityStore store;

  @BeforeEach
  void open() {
    file = directory.resolve("identity.pem");
    store = new IdentityStore(file);
  }

  @Test
  void whatWasSavedIsLoadedAndOnlyItsOwnerMayReadIt() throws IOException {
    var identity = authority.worker("w1");

    store.save(identity);

    assertThat(store.load()).contains(identity);
    assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
        .isEqualTo("rw-------");
  }

  @Test
  void withoutAFileThereIsNoIdentity() throws IOException {
    assertThat(store.load()).isEmpty();
  }

  @Test
  void aKeyThatIsNotTheCertificatesIsRefused() throws IOException {
    store.save(authority.worker("w1"));
    var one = Files.readString(file);
    store.save(authority.worker("w2"));
    var other = Files.readString(file);
    var cut = one.indexOf("-----BEGIN CERTIFICATE");
    Files.writeString(
        file, one.substring(0, cut) + other.substring(other.indexOf("-----BEGIN CERTIFICATE")));

    assertThatThrownBy(store::load)
        .isInstanceOf(IOException.class)
        .hasMessageContaining(file.toString())
        .hasMessageContaining("the private key is not the certificate's");
  }

  @Test
  void aTruncatedFileIsRefusedByName() throws IOException {
    store.save(authority.worker("w1"));
    var text = Files.readString(file);
    Files.writeString(file, text.substring(0, text.length() / 2));

    assertThatThrownBy(store::load)
        .isInstanceOf(IOException.class)
        .hasMessageContaining("the node's identity in " + file + " is damaged");
  }

  @Test
  void lockingAndUnlockingKeepTheWrappingKey() throws IOException {
    var key = UnlockKey.generate(new SecureRandom());
    var identity = authority.manager("m1").withUnlockKey(key);
    var wrapping = store.wrappingKey();
    store.save(identity);
    assertThat(directory.resolve(IdentityStore.WRAPPING_KEY)).doesNotExist();

    var restarted = new IdentityStore(file);
    assertThatThrownBy(() -> restarted.unlock(UnlockKey.generate(new SecureRandom())))
        .isInstanceOf(SealException.class);
    assertThatThrownBy(restarted::load).hasMessageContaining("is locked");
    restarted.unlock(key);
    assertThat(restarted.load()).contains(identity);

    restarted.save(identity.withUnlockKey(null));
    assertThat(new IdentityStore(file).wrappingKey()).isEqualTo(wrapping);
  }

  @Test
  void aDemotedManagerStaysLockedUntilItsStateIsGone() throws IOException {
    var hasState = new AtomicBoolean(true);
    var guarding = new IdentityStore(file, hasState::get);
    guarding.save(authority.manager("n1").withUnlockKey(UnlockKey.generate(new SecureRandom())));
    guarding.save(authority.worker("n1"));
    assertThat(store.isLocked()).isTrue();

    hasState.set(false);
    guarding.save(authority.worker("n1"));
    assertThat(store.isLocked()).isFalse();
    assertThat(store.hasWrappingKey()).isFalse();
  }
}
