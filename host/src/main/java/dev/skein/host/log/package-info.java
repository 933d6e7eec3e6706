/// Reads the daemon's own log, and removes secrets from it.
@NullMarked
package dev.skein.host.log;

import org.jspecify.annotations.NullMarked;
