/// Digests, and the files that hold passwords, keys and certificates.
@NullMarked
package dev.skein.common.crypto;

import org.jspecify.annotations.NullMarked;
