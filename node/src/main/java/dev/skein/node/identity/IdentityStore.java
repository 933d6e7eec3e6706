package dev.skein.node.identity;

import dev.skein.common.file.DurableFile;
import dev.skein.manager.member.ca.Pem;
import dev.skein.proto.v1.NodeRole;
import dev.skein.state.seal.BoringSsl;
import dev.skein.state.seal.Keyring;
import dev.skein.state.seal.Sealer;
import dev.skein.state.seal.UnlockKey;
import dev.skein.state.seal.WrappingKey;
import dev.skein.worker.route.EncryptedRecord;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.security.Signature;
import java.util.Arrays;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/// The identity on disk: one file, replaced as a whole, so that key, certificate and root always
/// match. Thread-safe.
///
/// A manager's wrapping key lies beside it. With autolock, the one file holds both, sealed under
/// the unlock key, so a change of that key is atomic too.
public final class IdentityStore {
  /// The name of the wrapping key's file.
  public static final String WRAPPING_KEY = "wrapping.key";

  private static final String SEALED = "SKEIN LOCKED IDENTITY";

  private final Path file;
  private final Path wrappingFile;
  private final BooleanSupplier guardsState;
  private final SecureRandom random = new SecureRandom();

  private final EncryptedRouteKeys routing;
  private final EncryptedRouteKeys tunnelKey;
  // Null while the file is plain or still locked.
  private @Nullable Opened opened;

  private record Opened(UnlockKey key, WrappingKey wrapping) {}

  public IdentityStore(Path file) {
    this(file, () -> false);
  }

  /// @param guardsState whether the wrapping key still opens a manager's state on this disk
  public IdentityStore(Path file, BooleanSupplier guardsState) {
    this.file = file;
    this.wrappingFile = file.resolveSibling(WRAPPING_KEY);
    this.guardsState = guardsState;
    this.routing = new EncryptedRouteKeys(file.resolveSibling("routing"), this, random);
    this.tunnelKey = new EncryptedRouteKeys(file.resolveSibling("tunnel-key"), this, random);
  }

  /// The place for the node's copy of the routes' keys. It opens only with the saved identity.
  public EncryptedRecord routing() {
    return routing;
  }

  /// Like [#routing], for the private key of the tunnel between nodes.
  public EncryptedRecord tunnelKey() {
    return tunnelKey;
  }

  /// Replaces the identity durably, sealed if it has an unlock key. Only the owner can read it.
  public synchronized void save(NodeIdentity identity) throws IOException {
    routing.wrapFor(identity);
    tunnelKey.wrapFor(identity);
    replace(identity);
    routing.keepOnly(identity);
    tunnelKey.keepOnly(identity);
  }

  private void replace(NodeIdentity identity) throws IOException {
    var text =
        Pem.encode(Pem.PRIVATE_KEY, identity.key().getEncoded())
            + Pem.encode(identity.certificate())
            + identity.trustRoot();
    var plain = text.getBytes(StandardCharsets.US_ASCII);
    var isManager = identity.subject().role() == NodeRole.NODE_ROLE_MANAGER;
    // Workers get no key, but a demoted manager stays locked until its state is deleted.
    var key = !isManager && guardsState.getAsBoolean() ? unlockKey() : identity.unlockKey();
    if (key != null) {
      seal(plain, key);
      return;
    }
    if (opened != null && isManager) {
      DurableFile.write(wrappingFile, opened.wrapping.key().getEncoded());
    }
    DurableFile.write(file, plain);
    opened = null;
  }

  private void seal(byte[] identity, UnlockKey key) throws IOException {
    var wrapping = hasWrappingKey() ? wrappingKey() : WrappingKey.generate(random);
    var plain =
        ByteBuffer.allocate(Keyring.KEY_BYTES + identity.length)
            .put(wrapping.key().getEncoded())
            .put(identity);
    var sealed = key.sealer(random).seal(Sealer.Kind.LOCKED_KEYS, plain.array());
    DurableFile.write(file, Pem.encode(SEALED, sealed).getBytes(StandardCharsets.US_ASCII));
    keep(key, wrapping);
  }

  private void keep(UnlockKey key, WrappingKey wrapping) throws IOException {
    opened = new Opened(key, wrapping);
    if (Files.deleteIfExists(wrappingFile)) {
      DurableFile.sync(file.resolveSibling("."));
    }
  }

  /// Whether the identity can't be loaded before [#unlock].
  public synchronized boolean isLocked() throws IOException {
    return opened == null && Files.exists(file) && read().contains(SEALED);
  }

  /// Opens a sealed file and keeps the key in memory.
  ///
  /// @throws SealException if the key is wrong or the file was altered
  public synchronized void unlock(UnlockKey key) throws IOException {
    keep(key, WrappingKey.of("local", Arrays.copyOf(open(key), Keyring.KEY_BYTES)));
  }

  private byte[] open(UnlockKey key) throws IOException {
    byte[] sealed;
    try {
      sealed = Pem.decode(SEALED, read());
    } catch (IllegalArgumentException | IllegalStateException e) {
      throw damaged(e);
    }
    return key.sealer(random).open(Sealer.Kind.LOCKED_KEYS, sealed);
  }

  /// The key that the file is sealed under; null if it is plain or still locked.
  public synchronized @Nullable UnlockKey unlockKey() {
    return opened == null ? null : opened.key;
  }

  public synchronized boolean hasWrappingKey() {
    return opened != null || Files.exists(wrappingFile);
  }

  /// The key that wraps a manager's data keys; created if there is none.
  public synchronized WrappingKey wrappingKey() throws IOException {
    return opened != null ? opened.wrapping : WrappingKey.localFile(wrappingFile, random);
  }

  /// Deletes the identity, the wrapping key and the copies of other keys.
  public synchronized void delete() throws IOException {
    routing.delete();
    tunnelKey.delete();
    Files.deleteIfExists(file);
    Files.deleteIfExists(wrappingFile);
    opened = null;
  }

  private String read() throws IOException {
    return Files.readString(file, StandardCharsets.ISO_8859_1);
  }

  private IOException damaged(RuntimeException e) {
    return new IOException("the node's identity in " + file + " is damaged: " + e.getMessage(), e);
  }

  /// The identity saved last; empty if there is none.
  ///
  /// @throws IOException if it is unusable; the message names the file
  public synchronized Optional<NodeIdentity> load() throws IOException {
    if (!Files.exists(file)) {
      return Optional.empty();
    }
    if (isLocked()) {
      throw new IOException("the node's identity in " + file + " is locked");
    }
    try {
      var text =
          opened == null
              ? read()
              : new String(open(opened.key), StandardCharsets.ISO_8859_1)
                  .substring(Keyring.KEY_BYTES);
      var certificates =
          Pem.certificates(text.substring(Math.max(0, text.indexOf("-----BEGIN CERTIFICATE"))));
      if (certificates.size() < 2) {
        throw new IllegalArgumentException(certificates.size() + " certificates instead of two");
      }
      var identity =
          new NodeIdentity(
              Pem.privateKey(text),
              certificates.getFirst(),
              certificates.subList(1, certificates.size()),
              unlockKey());
      requireKeyOf(identity);
      return Optional.of(identity);
    } catch (IllegalArgumentException e) {
      throw damaged(e);
    }
  }

  private static void requireKeyOf(NodeIdentity identity) {
    try {
      var probe = new byte[] {1, 2, 3, 4};
      var signature = Signature.getInstance("SHA256withECDSA", BoringSsl.orJavas("SunEC"));
      signature.initSign(identity.key());
      signature.update(probe);
      var signed = signature.sign();
      signature.initVerify(identity.certificate());
      signature.update(probe);
      if (!signature.verify(signed)) {
        throw new IllegalArgumentException("the private key is not the certificate's");
      }
    } catch (GeneralSecurityException e) {
      throw new IllegalArgumentException("the private key cannot be used", e);
    }
  }
}
