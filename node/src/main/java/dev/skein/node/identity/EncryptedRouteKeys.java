package dev.skein.node.identity;

import dev.skein.common.file.DurableFile;
import dev.skein.host.file.FileTree;
import dev.skein.state.seal.DataKeyFile;
import dev.skein.state.seal.Keyring;
import dev.skein.state.seal.Sealer;
import dev.skein.state.seal.WrappingKey;
import dev.skein.worker.route.EncryptedRecord;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.security.interfaces.ECPrivateKey;
import java.util.Optional;
import javax.crypto.KDF;
import javax.crypto.spec.HKDFParameterSpec;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The node's copy of the routes' keys or of the tunnel's, in a directory that exists only with it.
///
/// A random key seals the copy, and a key derived from the node's private key wraps that one. Each
/// renewal brings another private key, so each certificate has a key file of its own. The new file
/// is written before the identity, and the old one is deleted after it: a crash loses nothing.
final class EncryptedRouteKeys implements EncryptedRecord {
  private static final Logger LOG = LoggerFactory.getLogger(EncryptedRouteKeys.class);
  private static final byte[] PURPOSE = "skein-routing-copy".getBytes(StandardCharsets.US_ASCII);
  private static final String KEY_SUFFIX = ".key";

  private final Path directory;
  private final Path file;
  // Its monitor guards the key files, so that they can't miss a renewal.
  private final IdentityStore identities;
  private final SecureRandom random;

  EncryptedRouteKeys(Path directory, IdentityStore identities, SecureRandom random) {
    this.directory = directory;
    this.file = directory.resolve("sealed");
    this.identities = identities;
    this.random = random;
  }

  @Override
  public Optional<byte[]> read() throws IOException {
    if (!Files.exists(file)) {
      return Optional.empty();
    }
    var sealer = new Sealer(keyring(), random);
    return Optional.of(sealer.open(Sealer.Kind.ROUTING, Files.readAllBytes(file)));
  }

  @Override
  public void write(byte[] plain) throws IOException {
    DurableFile.write(file, new Sealer(keyringOrNew(), random).seal(Sealer.Kind.ROUTING, plain));
  }

  @Override
  public void delete() throws IOException {
    synchronized (identities) {
      FileTree.delete(directory);
    }
  }

  /// Wraps the key for the identity that is about to be saved. A failure must not stop a renewal.
  void wrapFor(NodeIdentity next) {
    try {
      if (Files.exists(directory)) {
        DataKeyFile.save(keyFile(next), keyring(), wrapping(next), random);
      }
    } catch (IOException e) {
      LOG.warn("{} will not open with this node's next certificate: {}", file, e.getMessage());
    }
  }

  /// Deletes the key files of all other identities.
  void keepOnly(NodeIdentity saved) {
    if (!Files.isDirectory(directory)) {
      return;
    }
    try (var keyFiles = Files.newDirectoryStream(directory, "*" + KEY_SUFFIX)) {
      for (var each : keyFiles) {
        if (!each.equals(keyFile(saved))) {
          Files.delete(each);
        }
      }
    } catch (IOException e) {
      LOG.warn("a former key file stays in {}: {}", directory, e.toString());
    }
  }

  private Keyring keyring() throws IOException {
    synchronized (identities) {
      var identity = identity();
      return DataKeyFile.load(keyFile(identity), wrapping(identity), random);
    }
  }

  private Keyring keyringOrNew() throws IOException {
    synchronized (identities) {
      try {
        return keyring();
      } catch (IOException e) {
        // Nothing is lost with the former key, because the whole copy is about to be replaced.
        var identity = identity();
        var made = Keyring.generate(random);
        DurableFile.createDirectories(directory);
        DataKeyFile.save(keyFile(identity), made, wrapping(identity), random);
        return made;
      }
    }
  }

  private NodeIdentity identity() throws IOException {
    return identities.load().orElseThrow(() -> new IOException("this node has no identity"));
  }

  private Path keyFile(NodeIdentity identity) {
    return directory.resolve(identity.certificate().getSerialNumber().toString(16) + KEY_SUFFIX);
  }

  private static WrappingKey wrapping(NodeIdentity identity) {
    // The number itself, because providers encode a key in different ways.
    var secret = ((ECPrivateKey) identity.key()).getS().toByteArray();
    var derivation =
        HKDFParameterSpec.ofExtract().addIKM(secret).thenExpand(PURPOSE, Keyring.KEY_BYTES);
    try {
      return WrappingKey.of("node's", KDF.getInstance("HKDF-SHA256").deriveData(derivation));
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("HKDF is not usable on this JVM", e);
    }
  }
}
