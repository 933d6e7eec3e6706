/// Calls into the C library, for what the JDK lacks.
@NullMarked
package dev.skein.host.libc;

import org.jspecify.annotations.NullMarked;
