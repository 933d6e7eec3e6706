/// Finds the tunnel's problems.
@NullMarked
package dev.skein.manager.tunnel.query;

import org.jspecify.annotations.NullMarked;
