package dev.skein.state.seal;

import java.security.SecureRandom;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import javax.crypto.SecretKey;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;

/// The cluster's data keys: an id to AES-256 key map and the id that seals new data.
///
/// Immutable. Keys never appear in `toString`.
public final class Keyring {
  /// Length of a data key in bytes.
  public static final int KEY_BYTES = 32;

  /// Most keys held at once.
  public static final int KEYS_MAX = 16;

  private final int active;
  private final NavigableMap<Integer, SecretKey> keys = new TreeMap<>();

  private Keyring(int active, Map<Integer, byte[]> raw) {
    this.active = active;
    raw.forEach((id, bytes) -> keys.put(id, toKey(id, bytes)));
    if (keys.size() > KEYS_MAX) {
      throw new IllegalArgumentException(
          keys.size() + " data keys exceed " + KEYS_MAX + "; drop those no longer used");
    }
    if (!keys.containsKey(active)) {
      throw new IllegalArgumentException("active data key " + active + " is not there");
    }
  }

  /// A keyring with one fresh key, id 1, active.
  public static Keyring generate(SecureRandom random) {
    byte[] key = new byte[KEY_BYTES];
    random.nextBytes(key);
    return of(1, Map.of(1, key));
  }

  /// A keyring from raw keys, for example those a joining manager received.
  ///
  /// @param active id of the key that seals new data
  /// @param keys key id (positive) to 32 bytes
  /// @throws IllegalArgumentException on a bad id or length, too many keys, or an absent active key
  public static Keyring of(int active, Map<Integer, byte[]> keys) {
    return new Keyring(active, keys);
  }

  /// The id of the key that seals new data.
  public int activeId() {
    return active;
  }

  /// The raw keys by id, to wrap them or to deliver them to a joining manager over mutual TLS.
  public NavigableMap<Integer, byte[]> export() {
    TreeMap<Integer, byte[]> raw = new TreeMap<>();
    keys.forEach((id, key) -> raw.put(id, key.getEncoded()));
    return raw;
  }

  @Nullable SecretKey key(int id) {
    return keys.get(id);
  }

  SecretKey activeKey() {
    return Objects.requireNonNull(keys.get(active));
  }

  private static SecretKey toKey(int id, byte[] bytes) {
    if (id <= 0) {
      throw new IllegalArgumentException("data key id " + id + " is not positive");
    }
    if (bytes.length != KEY_BYTES) {
      throw new IllegalArgumentException(
          "data key " + id + " has " + bytes.length + " bytes instead of " + KEY_BYTES);
    }
    return new SecretKeySpec(bytes, "AES");
  }

  @Override
  public String toString() {
    return "Keyring[active=" + active + ", ids=" + keys.keySet() + "]";
  }
}
