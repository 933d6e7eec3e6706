/// The HTTP proxy's process: its program, and the daemon's side, which starts, adopts and retires
/// it.
@NullMarked
package dev.skein.ingress.process;

import org.jspecify.annotations.NullMarked;
