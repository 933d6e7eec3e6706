package dev.skein.state.seal;

import dev.skein.common.file.TextFile;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.PBEKeySpec;

/// An operator's passphrase, which seals backups. Immutable; never appears in `toString`.
///
/// A sealed backup is: `SKEINBAK`, the format (1 byte), a random salt (16), a check value (16), and
/// a [SealedOutputStream]. PBKDF2-HMAC-SHA-512 derives the stream's key and the check value, which
/// tells a wrong passphrase from damaged content. Each derivation takes about a second.

public final class Passphrase {
  private static final int BYTES_MIN = 12;
  private static final int BYTES_MAX = 1024;
  private static final byte[] MAGIC = "SKEINBAK".getBytes(StandardCharsets.US_ASCII);
  private static final int FORMAT = 1;
  private static final int SALT_BYTES = 16;
  private static final int CHECK_BYTES = 16;

  /// OWASP's number for this hash. It is part of the format, so a file can't ask for more work.
  private static final int ITERATIONS = 210_000;

  private static final byte[] BYTE_ORDER_MARK = "\uFEFF".getBytes(StandardCharsets.UTF_8);

  /// What may have sealed a backup, one character for each byte. The first seals new backups.
  private final List<String> forms;

  /// A passphrase for a new backup.
  ///
  /// @param bytes any bytes; a byte order mark with its encoding, and line ends at their end, don't
  ///   count, so that typing and a file give the same passphrase
  /// @throws SealException unless 12 to 1024 bytes remain
  public Passphrase(byte[] bytes) throws SealException {
    this(valid(List.of(text(TextFile.unmarked(bytes)))));
  }

  private Passphrase(List<String> forms) {
    this.forms = forms;
  }

  private static List<String> valid(List<String> candidates) throws SealException {
    var forms =
        candidates.stream()
            .filter(text -> text.length() >= BYTES_MIN && text.length() <= BYTES_MAX)
            .distinct()
            .toList();
    if (forms.isEmpty()) {
      throw new SealException(
          "a passphrase must have %d to %d characters".formatted(BYTES_MIN, BYTES_MAX));
    }
    return forms;
  }

  /// A passphrase that is in use already. The release c23cf14b took a file's byte order mark for a
  /// part of the passphrase. Its backups open with that file, and with the text of a file in UTF-8.
  public static Passphrase existing(byte[] bytes) throws SealException {
    String plain = text(TextFile.unmarked(bytes));
    return new Passphrase(valid(List.of(plain, text(bytes), text(BYTE_ORDER_MARK) + plain)));
  }

  /// The password of a restic repository. As in restic, it may have any length, and white space
  /// around it doesn't count.
  public static Passphrase ofRepository(byte[] bytes) {
    var plain = new String(TextFile.unmarked(bytes), StandardCharsets.ISO_8859_1);
    return new Passphrase(List.of(plain.replaceAll("\\A\\s+|(?<!\\s)\\s++\\z", "")));
  }

  /// Whether both are the same passphrase.
  public boolean isSameAs(Passphrase other) {
    return forms.equals(other.forms);
  }

  /// Whether it is too short for a backup file, and so easy to guess.
  public boolean isShort() {
    return forms.getFirst().length() < BYTES_MIN;
  }

  /// Derives the password that workers get for a repository. It opens no backup, and testing a
  /// guess against it is as slow as against a backup.
  ///
  /// @param repositoryId restic's random id, which serves as the salt
  public String deriveWorkerPassword(String repositoryId) {
    // This salt is longer than that of any backup, so the result is never a backup's key.
    var salt = ("skein-worker-key:" + repositoryId).getBytes(StandardCharsets.UTF_8);
    return HexFormat.of().formatHex(derive(forms.getFirst(), salt), 0, Keyring.KEY_BYTES);
  }

  private static String text(byte[] bytes) {
    int length = bytes.length;
    while (length > 0 && (bytes[length - 1] == '\n' || bytes[length - 1] == '\r')) {
      length--;
    }
    return new String(bytes, 0, length, StandardCharsets.ISO_8859_1);
  }

  /// Begins a sealed backup. Closing the result marks it as complete, and closes `out`.
  public OutputStream seal(OutputStream out, SecureRandom random) throws IOException {
    byte[] salt = new byte[SALT_BYTES];
    random.nextBytes(salt);
    byte[] derived = derive(forms.getFirst(), salt);
    out.write(MAGIC);
    out.write(FORMAT);
    out.write(salt);
    out.write(check(derived));
    return new SealedOutputStream(out, sealer(derived, random), Sealer.Kind.BACKUP);
  }

  /// Opens a sealed backup; see [SealedInputStream].
  ///
  /// @throws SealException if it is no backup, has a newer format, or needs another passphrase
  public InputStream open(InputStream in) throws IOException {
    if (!Arrays.equals(in.readNBytes(MAGIC.length), MAGIC)) {
      throw new SealException("this is not a backup of a Skein swarm");
    }
    int format = in.read();
    byte[] salt = in.readNBytes(SALT_BYTES);
    byte[] check = in.readNBytes(CHECK_BYTES);
    if (check.length < CHECK_BYTES) {
      throw new SealException("the backup is truncated");
    }
    if (format != FORMAT) {
      throw new SealException(
          "the backup has format %d, this program knows format %d: update skein on this node"
              .formatted(format, FORMAT));
    }
    byte[] derived = matching(salt, check);
    try {
      return new SealedInputStream(in, sealer(derived, new SecureRandom()), Sealer.Kind.BACKUP);
    } catch (SealException e) {
      throw new SealException("the backup is truncated or was altered", e);
    }
  }

  private byte[] matching(byte[] salt, byte[] check) throws SealException {
    for (String text : forms) {
      byte[] derived = derive(text, salt);
      if (MessageDigest.isEqual(check, check(derived))) {
        return derived;
      }
    }
    throw new SealException("the passphrase is wrong, or the backup's first bytes are damaged");
  }

  /// On a thread of its own: a virtual thread that computes this long keeps others from running,
  /// heartbeats among them.
  private static byte[] derive(String text, byte[] salt) {
    PBEKeySpec spec =
        new PBEKeySpec(
            text.toCharArray(), salt, ITERATIONS, (Keyring.KEY_BYTES + CHECK_BYTES) * Byte.SIZE);
    return CompletableFuture.supplyAsync(
            () -> pbkdf2(spec), Thread.ofPlatform().daemon().name("passphrase")::start)
        .join();
  }

  /// One at a time, so that many requests take one processor at most.
  private static synchronized byte[] pbkdf2(PBEKeySpec spec) {
    try {
      return SecretKeyFactory.getInstance("PBKDF2WithHmacSHA512").generateSecret(spec).getEncoded();
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("PBKDF2 is not usable on this JVM", e);
    }
  }

  private static byte[] check(byte[] derived) {
    return Arrays.copyOfRange(derived, Keyring.KEY_BYTES, derived.length);
  }

  private static Sealer sealer(byte[] derived, SecureRandom random) {
    return new Sealer(Keyring.of(1, Map.of(1, Arrays.copyOf(derived, Keyring.KEY_BYTES))), random);
  }
}
