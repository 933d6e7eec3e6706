package dev.skein.node.identity;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.skein.state.seal.SealException;
import dev.skein.state.seal.UnlockKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class EncryptedRouteKeysTest {
  private static final Instant NOW = Instant.parse("2026-03-01T12:00:00Z");
  private static final String KEYS = "the key of shop.example.com";

  private final TestAuthority authority = new TestAuthority("c1", NOW);
  @TempDir private Path directory;
  private IdentityStore store;

  @BeforeEach
  void save() throws IOException {
    store = restarted();
    store.save(authority.worker("w1"));
    assertThat(directory.resolve("routing")).doesNotExist();
    store.routing().write(KEYS.getBytes(ISO_8859_1));
  }

  private IdentityStore restarted() {
    return new IdentityStore(directory.resolve("identity.pem"));
  }

  private static String read(IdentityStore from) throws IOException {
    return new String(from.routing().read().orElseThrow(), ISO_8859_1);
  }

  private List<Path> files() throws IOException {
    try (var files = Files.list(directory.resolve("routing"))) {
      return files.toList();
    }
  }

  @Test
  void theCopySurvivesARenewalAndAnotherRootAndIsNotPlain() throws IOException {
    store.save(authority.worker("w1"));
    restarted().save(new TestAuthority("c1", NOW).worker("w1"));

    assertThat(read(restarted())).isEqualTo(KEYS);
    assertThat(files())
        .hasSize(2)
        .allSatisfy(file -> assertThat(file).content(ISO_8859_1).doesNotContain("shop"));
  }

  @Test
  void aRenewalThatBreaksOffLosesNothing() throws IOException {
    Files.createDirectories(directory.resolve("identity.pem.tmp/obstacle"));

    assertThatThrownBy(() -> store.save(authority.worker("w1"))).isInstanceOf(IOException.class);

    assertThat(read(restarted())).isEqualTo(KEYS);
  }

  @Test
  void autolockLocksTheCopy() throws IOException {
    var key = UnlockKey.generate(new SecureRandom());
    store.save(authority.manager("w1").withUnlockKey(key));

    var locked = restarted();
    assertThatThrownBy(() -> read(locked)).hasMessageContaining("is locked");
    locked.unlock(key);
    assertThat(read(locked)).isEqualTo(KEYS);
  }

  @Test
  void anotherNodeCannotOpenTheFiles(@TempDir Path elsewhere) throws IOException {
    var other = new IdentityStore(elsewhere.resolve("identity.pem"));
    var identity = authority.worker("w2");
    other.save(identity);
    var copied = Files.createDirectory(elsewhere.resolve("routing"));
    var keyName = identity.certificate().getSerialNumber().toString(16) + ".key";
    for (var file : files()) {
      Files.copy(file, copied.resolve(file.endsWith("sealed") ? "sealed" : keyName));
    }

    assertThatThrownBy(() -> read(other)).hasMessageContaining("does not open with the node's key");
  }

  @Test
  void damageIsNoticedStopsNoRenewalAndEndsWithTheNextWrite() throws IOException {
    for (var file : files()) {
      Files.writeString(file, "damaged");
    }
    assertThatThrownBy(() -> read(store)).isInstanceOf(SealException.class);

    store.save(authority.worker("w1"));
    store.routing().write(KEYS.getBytes(ISO_8859_1));

    assertThat(read(restarted())).isEqualTo(KEYS);
  }

  @Test
  void theCopyGoesWithTheIdentity() throws IOException {
    store.delete();

    assertThat(directory).isEmptyDirectory();
  }
}
