/// Small parts that any module may use, and that know nothing of Skein's objects. They make no
/// native calls, so the client also uses them on macOS.
@NullMarked
package dev.skein.common;

import org.jspecify.annotations.NullMarked;
