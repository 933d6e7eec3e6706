package dev.skein.state;

/// The order of a [SortedTree]'s keys. A search compares abbreviations, which lie side by side in
/// memory, and reads a key only if they are equal (like PostgreSQL's abbreviated keys).
interface KeyOrder<K> {
  /// The order of [String#compareTo].
  KeyOrder<String> TEXT =
      new KeyOrder<>() {
        private static final int BYTE_MAX = 0xFF;

        @Override
        public int compare(String a, String b) {
          return a.equals(b) ? 0 : a.compareTo(b);
        }

        // The first four characters, up to the first that is too large for a byte.
        @Override
        public int abbreviate(String key) {
          var bytes = 0;
          var next = 0;
          for (var i = 0; i < Integer.BYTES; i++) {
            if (next < BYTE_MAX) {
              next = i < key.length() ? Math.min(key.charAt(i), BYTE_MAX) : 0;
            }
            bytes = bytes << Byte.SIZE | next;
          }
          return bytes + Integer.MIN_VALUE;
        }
      };

  int compare(K a, K b);

  /// A number that is never greater for a lesser key.
  int abbreviate(K key);
}
